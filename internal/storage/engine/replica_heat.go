package engine

import (
	"errors"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// Reads change no copy, so only an owner knows which keys are hot. This file has both ends of
// telling a holder: with each value, and for all keys from time to time.

// ErrColdReplica says that a copy was declined because the memory for copies has hotter ones.
var ErrColdReplica = errors.New("the memory for copies has hotter ones")

// justUsed is up to how many idle seconds a refill counts as a new write. It may be one that was made
// while its slot had no holder.
const justUsed = 1

// Replica is a copy with what its owner knows of its use.
type Replica struct {
	Key, Value []byte
	Type       Type
	Deadline   int64
	Heat       Heat
	Paged      bool   // Value is the bytes of a Part
	Successor  bool   // and the present copy stays until the last one: paged_successor.go
	Refill     bool   // it is sent because it is there, and not because it has changed
	Redate     Redate // see Arrival
}

// StoreReplica is SetReplica or SetReplicaPart with heat. One more error is ErrColdReplica, for a refill.
func (t *Txn) StoreReplica(c *Replica) error {
	err := t.admitReplica(c)
	if err != nil {
		return err
	}

	switch {
	case c.Successor:
		return t.extendSuccessor(c.Key, c.Value, c.Redate)
	case c.Paged:
		err = t.SetReplicaPart(c.Key, c.Type, c.Value, c.Deadline, c.Redate)
	case c.Redate != nil:
		err = t.SetReplica(c.Key, c.Type, c.Redate(c.Value, false), c.Deadline)
	default:
		err = t.SetReplica(c.Key, c.Type, c.Value, c.Deadline)
	}
	if err == nil && c.Heat != 0 {
		t.HeatReplica(c.Key, c.Heat)
	}
	return err
}

// HeatReplica gives a copy the heat of its original, and reports whether there is one. The entries of a
// reserve that is still being fetched keep their own.
func (t *Txn) HeatReplica(key []byte, heat Heat) (found bool) {
	l, r := t.live(key)
	if l != 0 && t.st.replica {
		if heat.AsReads() != r.freq() {
			t.s.e.replicas.survey.changed.Add(t.s.chargeOf(r))
		}
		tick := t.s.timesOf(t.slot).heated
		if heat.IsPromised() && t.s.book != nil {
			tick = secondOf(t.Now()) // the bar of a class goes by the true time
		}
		t.s.setHeat(l, r, heat, tick)
	}

	return l != 0
}

// admitReplica refuses a copy that could not stay, before anything is evicted for it.
func (t *Txn) admitReplica(c *Replica) error {
	e := t.s.e
	if !e.KeepsReplicas() {
		return nil
	}

	size := int64(len(c.Value))
	if c.Paged {
		head, _ := parsePart(c.Value)
		if head.before != 0 {
			return nil
		}
		size = int64(head.size)
	}

	switch {
	case size > e.replicaLimit() && !e.hasUnused(size):
		return errs.ErrNoMemory
	case !c.Refill || c.Heat.Idle() <= justUsed:
		return nil
	case t.s.wantsReplica(t.db, c.Key, c.Heat, size, 0, refillMargin, t.Now()) || t.Has(c.Key):
		e.replicas.survey.changed.Add(refillChange * size)
		return nil
	}

	return ErrColdReplica
}

// KeyHeat is what an owner tells of one key.
type KeyHeat struct {
	Slot uint16
	Name []byte // package dbkey
	Heat Heat
	Size int // of the value
}

// CheckReplica gives a copy the heat of its original. If there is no copy, it reports whether the
// owner should send one. wholeSlot says that the owner is telling the heat of all keys of the slot.
// For coming, see WantsRefill.
func (e *Engine) CheckReplica(k KeyHeat, wholeSlot bool, coming, now int64) (has, wanted bool) {
	t := e.LockAny(k.Slot)
	defer t.Unlock()
	if !t.st.replica {
		return t.st.reserve && t.Has(t.SelectName(k.Name)), false
	}

	t.now = now
	if wholeSlot {
		t.s.timesOf(t.slot).heated = secondOf(now)
	}

	key := t.SelectName(k.Name)
	if t.HeatReplica(key, k.Heat) {
		return true, false
	}

	return false, t.s.wantsReplica(t.db, key, k.Heat, int64(k.Size), coming, wantMargin, now)
}

// ageEvery is after how many seconds the copies of a slot are walked to hold their idle times at rank.MaxIdle.
const ageEvery = (aheadFrom - rank.MaxIdle) / 2

// AgeReplicas lets time pass for the copies of the maps' slots. Their owner then has to tell only the heat of keys
// that were used since. It may overwrite the maps.
func (e *Engine) AgeReplicas(slots []HeatMap) {
	tick := secondOf(e.now())
	inReplica := func(slot uint16, fn func(*replicaTimes)) {
		t := e.LockAny(slot)
		defer t.Unlock()

		if t.st.replica {
			fn(t.s.timesOf(slot))
		}
	}

	due := slots[:0]
	for _, m := range slots {
		inReplica(m.Slot, func(times *replicaTimes) {
			if tick-times.aged < ageEvery {
				times.heated = tick
			} else {
				due = append(due, m)
			}
		})
	}

	// The time in a header wraps, so a copy that is left alone would become hot again.
	e.eachInSlots(due, func(m *HeatMap, s *shard, _ loc, r record) {
		if r.freq() == 0 || !s.slot(m.Slot).replica {
			return
		}
		if passed := tick - min(s.timesOf(m.Slot).heated, tick); s.heatOfReplica(r).Idle()+passed > rank.MaxIdle {
			r.holdIdle(tick)
		}
	})
	for _, m := range due {
		inReplica(m.Slot, func(times *replicaTimes) {
			times.heated = tick
			times.aged = tick
		})
	}
}

// holdIdle dates the last access of a record rank.MaxIdle before a tick.
func (r *record) holdIdle(tick uint32) {
	const ticks = 1<<timeBits - 1
	r.lo = r.lo&^(ticks<<timeShift) | ((tick-rank.MaxIdle)&ticks)<<timeShift
	write32(r.p, r.lo)
}

// Describe returns the size of a key's value and the heat that its copy should have, without counting.
func (t *Txn) Describe(key []byte) (size int, heat Heat, found bool) {
	l, r := t.live(key)
	if l == 0 {
		return 0, 0, false
	}

	return t.s.sizeOfValue(r), t.s.heatForReplica(l, r, tickOf(t.Now())), true
}

// OpenToCopy is OpenToWrite with the heat that the key's copy should have, in one lookup.
func (t *Txn) OpenToCopy(key []byte) (it Item, heat Heat, found bool) {
	l, r := t.readable(key)
	if l == 0 {
		return it, 0, false
	}

	heat = t.s.heatForReplica(l, r, tickOf(t.Now()))

	return t.lend(r), heat, true
}

// heatForReplica is heatOf, but a spared record never idles as long as all of them fit into the share, and
// has no mark otherwise. The index of a framework's cache is seldom read, and its loss leaves old pages behind.
//
// Nor do logins and locks idle. In a busy cache, rows would push their copies out within seconds of their last use.
// A holder lets all copies age, so both count as used again, and are in the owner's next list too.
func (s *shard) heatForReplica(l loc, r record, tick uint32) Heat {
	g := &s.segs[s.segOf(l)]
	h := s.heatOf(g, r, tick) &^ rank.Spared

	if r.lasting() && s.e.LastingPercent() > 0 && s.e.lastingBytes.Load() < s.e.replicaLimit() {
		s.noteUse(r)

		return rank.Spared | h&rank.Promised
	}
	if !h.Marked() || h.IsPromised() || !s.e.hasShareForIdlers() {
		return h
	}

	s.noteUse(r)
	if h.Idle() > 0 {
		h -= Heat(h.Idle())
		if s.e.returns.PartOf(s.familyOf(r)).Late() {
			h++ // a second: if the share cannot hold them all, the smallest families stay
		}
	}

	return h
}

// hasShareForIdlers reports whether the copies of the shelter and of minor keys, which have up to a sixth of the
// entries' bytes, fit into the hot part of the share.
func (e *Engine) hasShareForIdlers() bool { return e.replicaLimit() >= e.ceiling.Load()/5 }

// EachHeat calls fn for the entries of the maps' slots, under the shard's lock. The name is borrowed.
// It may change the order of the maps.
func (e *Engine) EachHeat(slots []HeatMap, fn func(KeyHeat)) {
	walk := heatWalk{tick: tickOf(e.now())}
	e.eachInSlots(slots, func(_ *HeatMap, s *shard, l loc, r record) { fn(walk.visit(s, l, r)) })
}

// SomeHeat is EachHeat for a few entries of one slot. Positions are those of SlotKeys.
func (e *Engine) SomeHeat(slot uint16, at uint64, fn func(KeyHeat)) (next uint64, done bool) {
	s, _ := e.at(slot)
	s.mu.Lock()
	defer s.unlock()

	now := e.now()
	walk := heatWalk{tick: tickOf(now)}
	next, _ = s.step(slot, at, stepEntries, now, func(l loc, r record, _ uint64) { fn(walk.visit(s, l, r)) })
	return next, next >= scanEnd
}

type heatWalk struct {
	tick uint32
	name []byte
}

// visit describes a record, and keeps the time of its last access from wrapping.
func (w *heatWalk) visit(s *shard, l loc, r record) KeyHeat {
	const ticks = 1<<timeBits - 1
	if (w.tick-r.lo>>timeShift)&ticks >= aheadFrom {
		w.tick = tickOf(s.e.now()) // it may have been read since the walk began
	}
	if (w.tick-r.lo>>timeShift)&ticks > rank.MaxIdle {
		r.holdIdle(w.tick)
	}

	w.name = dbkey.Append(w.name[:0], s.e.dbOf(r), s.key(r))
	return KeyHeat{Slot: r.slot(), Name: w.name, Heat: s.heatForReplica(l, r, w.tick), Size: s.sizeOfValue(r)}
}
