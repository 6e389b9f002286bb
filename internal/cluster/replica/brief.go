package replica

import (
	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// Most Batches have a few keys. Storing those costs less than handing them to a goroutine that may
// wait, so an event loop does it, unless anything is unusual.

const (
	// briefRecords and briefBytes bound a Batch that an event loop stores.
	briefRecords = 1024
	briefBytes   = 128 << 10
)

// receiveBrief is Receive for a caller that must not wait. It reports whether it has taken the
// whole Batch. Otherwise Receive has to follow.
// That may store some records again, which does no harm: each has its key's latest value.
//
// longHold tells whether a shard may be locked for long.
func (v *Receiver) receiveBrief(p handoff.Peer, b *Batch, longHold func() bool) (answer Ack, done bool) {
	if v.flushes.Load() != v.eng.Flushes() || b.size() == 0 || b.size() > briefBytes {
		return answer, false
	}
	if plain, wellFormed := b.check(); !plain || !wellFormed || b.Len() > v.briefRecords() {
		return answer, false
	}

	now := v.eng.Now()
	in := v.inbound(p, now)
	if !in.mu.TryLock() {
		return answer, false
	}
	defer in.mu.Unlock()
	if in.peer != p || in.stream != b.Stream || b.Number != in.number+1 || len(in.aside.shards) > 0 {
		return answer, false
	}

	a := in.begin(now, b)
	a.writing, a.locked = v.run.Copies().TryLock(p)
	done = a.locked

	// A takeover may come between this and Receive, so it gives up only where one cut ends and the next begins.
	shard := -1
	b.each(func(r record) {
		if done && (r.isKey() || (r.kind == recordChange)) && (int(r.slot&b.ShardMask) != shard) {
			shard = int(r.slot & b.ShardMask)
			done = a.writing.Holds(r.slot) && !longHold()
		}

		switch {
		case done && r.isKey():
			v.prefetch(&a)
			v.changeCopies(&a, &r)
		case done && (r.kind == recordChange):
			v.changeCopies(&a, &r)
		case done && (r.kind == recordCut):
			v.advanceShard(&a, b, &r)
		}
	})
	v.unlock(&a)

	if !done {
		return answer, false
	}
	return v.conclude(&a, b), true
}

// briefRecords is how many records an event loop stores at once.
func (v *Receiver) briefRecords() int {
	if v.eng.Compressing() { // that takes longer, and a worker also helps the compressor to keep up
		return briefRecords / 8
	}

	return briefRecords
}
