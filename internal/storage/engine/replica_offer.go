package engine

import (
	"math"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// A refill names its keys before it sends their values. This file is how a holder chooses among them, so
// that no value travels which it has already, or would evict at once.

// Appetite tells an owner what is worth offering to this holder.
type Appetite struct {
	// ColdBelow is the size below which it takes values that nobody has used lately; AnySize if it has room.
	ColdBelow int64
	// Spare says that it has room enough for a search for the keys that it lacks to pay.
	Spare bool
	// Roomy says that it will not have to choose among its copies soon, and so needs no heat.
	Roomy bool
}

// AnySize is Appetite.ColdBelow of a holder with room.
const AnySize = math.MaxInt32

// sparePart is the part of the share, as a divisor, that has to be free for Appetite.Spare.
const sparePart = 16

// ReplicaAppetite returns the present Appetite.
func (e *Engine) ReplicaAppetite() Appetite {
	// Telling the heat of all keys takes a while, so it has to begin well before the first eviction.
	a := Appetite{Roomy: e.used.Load() < e.ceiling.Load()/2}
	a.Spare = e.takesColdReplica(e.replicaLimit()/sparePart, e.now())

	a.ColdBelow = e.replicas.survey.tinyBelow.Load()
	if e.takesColdReplica(0, e.now()) {
		a.ColdBelow = AnySize
	}

	return a
}

// Takes tells whether a holder with this appetite might want a key.
func (a Appetite) Takes(k KeyHeat) bool {
	return k.Heat.Used() || k.Heat.Idle() <= justUsed || int64(k.Size) < a.ColdBelow
}

func (e *Engine) takesColdReplica(size, now int64) bool {
	if e.KeepsReplicas() {
		return e.hasRoomForReplica(size, now)
	}

	return e.used.Load()+size <= e.ceiling.Load()-2*e.headroom() // see rightsOf
}

// WantsRefill tells whether StoreReplica would keep the refill of a key that has no copy yet.
// coming are the bytes that were asked for just before, and will take their room first.
func (t *Txn) WantsRefill(k KeyHeat, coming int64) bool {
	size := int64(k.Size)
	if k.Heat.Idle() <= justUsed {
		return true
	}
	if !t.s.e.KeepsReplicas() {
		return t.s.e.takesColdReplica(size+coming, t.Now())
	}

	db, key := dbkey.Split(k.Name)
	return t.s.wantsReplica(db, key, k.Heat, size, coming, refillMargin, t.Now())
}

// Digest returns a hash of the type and value of a key that is the same on all nodes, and its deadline.
// It is 0 for an absent key, and for a paged one, which would take too long.
func (t *Txn) Digest(key []byte) (digest uint64, deadline int64) {
	it, _, found := t.OpenToWrite(key)
	if !found || it.Paged {
		return 0, 0
	}

	return xxh3.Hash(it.Value) + uint64(it.Type), it.Deadline
}

// ShortenReplica gives a copy an earlier deadline, and reports whether it could do so in place.
func (t *Txn) ShortenReplica(key []byte, deadline int64) bool {
	w := write{mutation: t.mutation(byNode, EventTTL, key)}
	w.deadline = deadline
	w.now = t.Now()

	l, r := t.s.before(&w.mutation)
	if l == 0 || w.lapses() || !t.st.takesCopies() || t.s.formOf(deadline) != r.form() || deadline > t.s.deadline(r) {
		return false
	}

	defer t.mutated()

	return t.s.setDeadline(&w, l)
}
