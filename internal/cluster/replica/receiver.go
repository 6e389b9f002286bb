package replica

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// bestFor is how long the quickest Batch of a stream says how fast the way is.
	bestFor = 10 * time.Minute
	// maxStreams bounds the processes that streams come from; the one that was
	// silent longest gives way.
	maxStreams = 4096
)

// Receiver stores the copies that other nodes stream to this one. It is safe for
// concurrent use.
type Receiver struct {
	run *handoff.Runner
	eng *engine.Engine

	mu      sync.Mutex
	streams map[topology.NodeID]*inbound
	flushes atomic.Uint64 // of the engine, that copies were dropped for

	stored, refused, gaps atomic.Uint64
}

// inbound is what is known of the stream of one process.
type inbound struct {
	mu     sync.Mutex // held while a Batch is taken
	peer   handoff.Peer
	stream uint64
	number uint64
	answer Ack   // to the last Batch
	best   int64 // least difference between arrival and Sent
	bestAt int64 // when it was seen
	used   int64 // ms; guarded by Receiver.mu

	evictions int64 // of copies, at the last answer
}

// Ack is what a receiver answers to a Batch.
type Ack struct {
	// Refused are slots of records that were not taken: no copies of them are kept.
	Refused []handoff.Range
	// Differs says that Held, the slots that copies are kept of, are not those
	// that Count and Sum mean.
	Differs bool
	Held    []handoff.Range
	// Lacked are the parts that were not stored, numbered from 0 in the order of the Batch.
	Lacked []handoff.Range
	// Heat says that the receiver's release takes heat maps.
	Heat bool
	// Types says that it takes entries of all databases and types.
	Types bool
	// Seals says that it takes the word that its copies lack no change.
	Seals bool

	// Unstored says that values had no room, none of them younger than UnstoredAge ms: unstored.go.
	Unstored    bool
	UnstoredAge int64
	// Wants are the keys of the list that it asks for, numbered from 0.
	Wants []handoff.Range
	// CopiedReads adds up the reads of the listed keys that it has.
	CopiedReads int64
	// Keys answers a recordCount; nil without one.
	Keys *KeyCount
}

// GapError says that a Batch does not follow the one before: the stream has to
// begin anew.
type GapError struct{ Want uint64 }

func (e *GapError) Error() string { return fmt.Sprintf("batch %d is the next", e.Want) }

// NewReceiver makes the receiver of a node. The Slots of run are those of eng.
func NewReceiver(run *handoff.Runner, eng *engine.Engine) *Receiver {
	v := &Receiver{run: run, eng: eng, streams: map[topology.NodeID]*inbound{}}
	v.flushes.Store(eng.Flushes())
	return v
}

func (v *Receiver) inbound(p handoff.Peer) *inbound {
	v.mu.Lock()
	defer v.mu.Unlock()
	in := v.streams[p.ID]
	if in == nil {
		if len(v.streams) >= maxStreams {
			oldest := p.ID
			for id, o := range v.streams {
				if oldest == p.ID || o.used < v.streams[oldest].used {
					oldest = id
				}
			}
			delete(v.streams, oldest)
		}
		in = new(inbound)
		v.streams[p.ID] = in
	}
	in.used = v.eng.Now()
	return in
}

// Receive stores a Batch. A Batch that was taken before is answered as
// it was then. Errors: *GapError, or what is wrong with the Batch.
func (v *Receiver) Receive(p handoff.Peer, b *Batch) (Ack, error) {
	v.dropFlushed()
	in := v.inbound(p)
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.peer != p || in.stream != b.Stream {
		if b.Number != 1 || in.peer == p && b.Stream < in.stream || in.peer.Boot > p.Boot && !v.run.Alive(p) {
			v.gaps.Add(1)
			return Ack{}, &GapError{1}
		}
		in.peer, in.stream, in.number, in.bestAt = p, b.Stream, 0, 0
		in.evictions, _ = v.eng.EvictedReplicas()
		// What the streams before have left is not kept up to date any more.
		v.run.DropCopies(func(slot uint16, of handoff.Peer) bool { return of != p || v.run.Copies().Unclaimed(slot) })
	}
	switch b.Number {
	case in.number:
		return in.answer, nil
	case in.number + 1:
	default:
		v.gaps.Add(1)
		return Ack{}, &GapError{in.number + 1}
	}
	t, err := v.take(p, b, in.late(v.eng.Now(), b))
	if err == nil {
		v.noteEvictions(in, &t)
		in.number, in.answer = b.Number, t
	}
	return t, err
}

// late returns how long a Batch has waited, at the sender and on its way, as far
// as others of the last minutes were quicker there, in ms. So a time to live does
// not grow by that, though the clocks of two nodes have nothing in common but
// their pace.
func (in *inbound) late(now int64, b *Batch) int64 {
	way := now - b.Sent - b.Age
	if in.bestAt == 0 || way < in.best || now-in.bestAt > bestFor.Milliseconds() {
		in.best, in.bestAt = way, now
	}
	return max(b.Age, 0) + way - in.best
}

// take stores what a Batch carries.
func (v *Receiver) take(p handoff.Peer, b *Batch, late int64) (t Ack, err error) {
	var refused, lacked handoff.Set
	parts := uint16(0)
	some := make([]record, 0, min(b.Len(), MaxRecords)) // to be stored in one go
	store := func() {
		if len(some) > 0 {
			v.store(p, some, late, &refused, &lacked, &t)
			some = some[:0]
		}
	}
	err = b.records(func(r record) {
		switch r.kind {
		case recordReset:
			store()
			if r.ttl == resetMirror || v.run.AcceptCopies(p, r.slot, r.ttl == resetSecond) != "" {
				// What is here of it from before is not kept up to date any more.
				v.run.EndCopies(p, r.slot)
				refused.Add(r.slot)
			}
		case recordClaim:
			store()
			if !v.takeClaim(p, &r) {
				refused.Add(r.slot)
			}
		case recordSettle:
			store()
			v.takeSettlement(p, &r)
		case recordEnd:
			store()
			v.run.EndCopies(p, r.slot)
		case recordSeal:
			store()
			v.run.SealCopies(p, r.slot, max(v.eng.Now()-late-r.ttl, 1))
		case recordList:
			store()
			v.takeList(p, r.key, &t)
		case recordCount:
			store()
			t.Keys = v.countCopies(p, r.key)
		case recordPart:
			r.number = parts
			some, parts = append(some, r), parts+1
		default:
			some = append(some, r)
		}
	})
	if err != nil {
		return t, err
	}
	store()
	t.Refused, t.Heat, t.Types, t.Seals = refused.Ranges(), true, true, true
	t.Lacked = lacked.Ranges()
	v.refused.Add(uint64(refused.Len()))
	if b.Len() == 0 {
		held := v.run.Copies().Held(p)
		t.Differs = held.Len() != b.Count || sumOf(&held) != b.Sum
		if t.Differs {
			t.Held = held.Ranges()
		}
	}
	return t, nil
}

// store changes the copies of one process.
func (v *Receiver) store(p handoff.Peer, some []record, late int64, refused, lacked *handoff.Set, answer *Ack) {
	for i := 0; i < len(some) && v.eng.Compressing(); i++ {
		v.eng.CatchUp(len(some[i].value)) // before Write, which a takeover waits for
	}
	v.run.Copies().Write(p, func(holds func(slot uint16) bool) {
		var heat []engine.HeatMap // applied last, since the maps of neighbours share their work
		for _, r := range some {
			if !holds(r.slot) {
				refused.Add(r.slot)
				continue
			}
			switch {
			case v.run.Copies().CrowdedOut(r.slot):
				answer.noteRefusal(&r)
				if r.kind == recordPart {
					lacked.Add(r.number)
				}
			case r.kind == recordClear:
				v.eng.DropSlot(r.slot)
			case r.kind == recordDrop && dbkey.IsWhole(r.key):
				flushed, _ := dbkey.Split(r.key)
				v.eng.DropDB(r.slot, flushed)
			case r.kind == recordHeat:
				heat = append(heat, engine.HeatMap{Slot: r.slot, Entries: r.key})
			case v.put(&r, late):
				v.stored.Add(1)
			case r.kind == recordPart:
				lacked.Add(r.number)
			default:
				answer.noteRefusal(&r)
			}
		}
		v.eng.ApplyHeatMaps(heat)
	})
}

// put stores or removes one copy, and reports whether it stored. What has no room is not there: an
// older value must not stay.
func (v *Receiver) put(r *record, late int64) (stored bool) {
	tx := v.eng.LockAny(r.slot)
	defer tx.Unlock()
	deadline := int64(0)
	if r.ttl > 0 {
		deadline = max(tx.Now()+r.ttl-late, 1) // one that has passed removes the key
	}
	key := r.key
	if r.kind == recordPut || r.kind == recordPart || r.kind == recordDrop {
		key = tx.SelectName(key)
	}
	if r.kind == recordSet || r.kind == recordPut || r.kind == recordPart {
		stored = tx.StoreReplica(&engine.Replica{
			Key: key, Value: r.value, Type: r.typ, Deadline: deadline,
			Heat: r.heat, Paged: r.kind == recordPart, Refill: r.why != whyChanged,
		}) == nil
	}
	if !stored {
		tx.Invalidate(key)
	}
	return stored
}

// dropFlushed drops all copies once everything in the engine was flushed, copies
// included: the senders hear of it and send them again.
func (v *Receiver) dropFlushed() {
	if n := v.eng.Flushes(); v.flushes.Swap(n) != n {
		v.run.DropCopies(func(uint16, handoff.Peer) bool { return false })
	}
}

// ReceiverFigures count since the start.
type ReceiverFigures struct {
	Stored  uint64 // values
	Refused uint64 // slots
	Gaps    uint64 // batches that did not follow
	Streams int    // processes that copies came from
	Slots   int    // with copies, now
}

// Figures returns what the receiver has done.
func (v *Receiver) Figures() ReceiverFigures {
	f := ReceiverFigures{Stored: v.stored.Load(), Refused: v.refused.Load(), Gaps: v.gaps.Load()}
	v.mu.Lock()
	f.Streams = len(v.streams)
	v.mu.Unlock()
	c := v.run.Copies()
	for slot := range uint16(handoff.MaxSlots) {
		if _, ok := c.Of(slot); ok {
			f.Slots++
		}
	}
	return f
}
