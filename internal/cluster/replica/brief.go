package replica

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// Most Batches have a few keys. Storing those costs less than handing them to a goroutine that may
// wait, so an event loop does it, unless anything is unusual.

const (
	// briefRecords and briefBytes bound a Batch that an event loop stores.
	briefRecords = 128
	briefBytes   = 128 << 10
)

// brief reports whether the Batch is well formed, small, and only sets and removes single keys.
func (b *Batch) brief() bool {
	if b.Len() == 0 || b.Len() > briefRecords {
		return false
	}
	plain, bytes := true, 0
	err := b.records(func(r record) {
		bytes += len(r.key) + len(r.value)
		switch r.kind {
		case recordSet, recordPut, recordDelete:
		case recordDrop:
			plain = plain && !dbkey.IsWhole(r.key)
		default:
			plain = false
		}
	})
	return err == nil && plain && bytes <= briefBytes
}

// receiveBrief is Receive for a caller that must not wait. It reports whether it has taken the
// whole Batch. Otherwise Receive has to follow.
// That may store some records again, which does no harm: each has its key's latest value.
//
// longHold tells whether a shard may be locked for long.
func (v *Receiver) receiveBrief(p handoff.Peer, b *Batch, longHold func() bool) (answer Ack, done bool) {
	if v.flushes.Load() != v.eng.Flushes() || !b.brief() {
		return answer, false
	}
	in := v.inbound(p)
	if !in.mu.TryLock() {
		return answer, false
	}
	defer in.mu.Unlock()
	if in.peer != p || in.stream != b.Stream || b.Number != in.number+1 {
		return answer, false
	}
	answer = Ack{Heat: true, Types: true, Seals: true}
	late, stored := in.late(v.eng.Now(), b), uint64(0)
	v.run.Copies().TryWrite(p, func(holds func(slot uint16) bool) {
		done = true
		b.each(func(r record) {
			done = done && holds(r.slot) && !v.run.Copies().CrowdedOut(r.slot) && !longHold()
			if done && v.put(&r, late) {
				stored++
			} else {
				answer.noteRefusal(&r)
			}
		})
	})
	if done {
		v.stored.Add(stored)
		v.noteEvictions(in, &answer)
		in.number = b.Number
		in.answer = answer
	}
	return answer, done
}
