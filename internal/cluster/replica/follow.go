package replica

import (
	"encoding/binary"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// A follower that takes over has to judge the other copies of its slot. So it keeps the owner's change log while there
// may be any: that of a second holder, which is a little behind, or that of a member which is absent. At all other times
// it notes only a floor.

// listsFrom returns Batch.ListsFrom.
func (t *target) listsFrom() keylog.Stamp {
	p := t.s.plan.Load()
	if t.s.eng.Lists() || t.handingOver.Load() {
		return t.s.eng.ListsFrom()
	}
	if !p.shared {
		return 0
	}

	from := t.s.stamp()
	for _, other := range p.receivers {
		from = min(from, keylog.Stamp(other.settledAt.Load()))
	}
	return max(from, 1)
}

// noteChange adds what the receiver's change log needs of a record.
func (w *writer) noteChange(r keylog.Record) {
	switch {
	case r.Flags&keylog.ByClient == 0:
	case r.Flags&keylog.Flush != 0:
		w.b.add(recordRemove, r.Slot, int64(r.Last), r.Name)
	case w.b.ListsFrom == 0:
		w.b.Latest = max(w.b.Latest, r.Last)
	default:
		var key [fingerprintBytes + 1]byte
		binary.BigEndian.PutUint32(key[:], engine.Fingerprint(r.Name))
		key[fingerprintBytes] = byte(r.Kind())
		w.b.append(&record{kind: recordChange, slot: r.Slot, ttl: int64(r.Last), key: key[:]})
	}
}

// takeChange carries out a recordChange.
func (v *Receiver) takeChange(a *arrival, r *record) {
	change := changes.Record{Key: uint64(binary.BigEndian.Uint32(r.key)), Stamp: keylog.Stamp(r.ttl), Kind: changes.Kind(r.key[fingerprintBytes])}
	v.eng.AddChanges(r.slot, changes.Changes{Records: []changes.Record{change}})
	a.in.listed.Add(r.slot)
}

// takeRemoval carries out a recordRemove.
func (v *Receiver) takeRemoval(a *arrival, r *record) {
	scope := changes.Scope(r.key)
	v.eng.AddChanges(r.slot, changes.Changes{Removals: []changes.Removal{{Scope: scope, Stamp: keylog.Stamp(r.ttl)}}})
	a.in.listed.Add(r.slot)
}

// removePrefix carries out a recordClear for a purge. The owner names each key that it has, but the copy may have others.
func (v *Receiver) removePrefix(slot uint16, prefix engine.Prefix) {
	v.eng.RemoveIf(slot, handoff.Redundant.Cause(), func(db engine.DB, key []byte, _ uint32) bool { return prefix.Covers(db, key) })
}

// trimLogs follows a heartbeat. The stream's slots are held for writing.
func (v *Receiver) trimLogs(a *arrival, b *Batch) {
	in := a.in
	from := b.ListsFrom
	if from == 0 {
		from = b.Position + 1
	}
	if (from == in.trimmed) || in.listed.Empty() {
		return
	}

	in.trimmed = from
	for slot := range in.listed.All() {
		if !a.writing.Holds(slot) || !v.eng.TrimSlot(slot, from) {
			in.listed.Remove(slot)
		}
	}
}
