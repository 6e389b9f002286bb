package replica

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// streamTest is a node 1 that serves all slots and keeps copies at node 0.
type streamTest struct {
	tb       testing.TB
	from, to *engine.Engine
	run      *handoff.Runner
	receiver *Receiver
	streams  *Streams
	owner    handoff.Peer

	histories *histories // of the owner

	mu    sync.Mutex
	fault func(b *Batch) (before, after error) // of a call; the Batch is taken if before is nil
	calls int

	posts bool // Batches are posted, and arrive at once
}

func newStreamTest(tb testing.TB, o StreamOptions) *streamTest { return newSharingTest(tb, o, 0) }

// newSharingTest gives copies a share of the memory.
func newSharingTest(tb testing.TB, o StreamOptions, share float64) *streamTest {
	s := &streamTest{tb: tb, owner: handoff.Peer{ID: nodeID(1), Boot: 1}, posts: true}
	now := func() int64 { return time.Now().UnixMilli() }
	var opened uint64
	open := func() *engine.Engine {
		opened++
		e, err := engine.New(engine.Options{Seed: opened, Now: now, MaxBytes: 32 << 20, Shards: 16, NoBackground: true, ReplicaShare: share})
		if err != nil {
			tb.Fatal(err)
		}
		e.TrackChanges()
		tb.Cleanup(func() { e.Close() })
		return e
	}
	s.from, s.to = open(), open()
	s.histories = new(histories)
	first := s.openedAfter(new(changes.History))
	for slot := range uint16(handoff.MaxSlots) {
		s.histories[slot].Store(first)
		s.from.SetServing(slot, true)
	}
	s.run = handoff.NewRunner(handoff.RunnerOptions{Self: handoff.Peer{ID: nodeID(0), Boot: 1}, Log: s.to, Slots: transfer.New(transfer.Options{Engine: s.to}), Send: func(context.Context, handoff.Ask) (handoff.Answer, error) {
		return handoff.Answer{}, errors.New("nobody is asked")
	}})
	owner := make([]int, handoff.MaxSlots)
	for i := range owner {
		owner[i] = 1
	}
	s.run.Adopt(targets([]int{0, 1}, owner), false, func() {})
	s.receiver = NewReceiver(nodeID(0), s.run, s.to)
	o.Engine, o.Send = s.from, s.send
	o.Post = s.post
	o.Process = s.owner.Process()
	o.Histories = s.histories
	if o.Importing == nil {
		o.Importing = func(uint16) bool { return false }
	}
	s.streams = NewStreams(o)
	return s
}

// histories stand in for the owner's barrier.
type histories [handoff.MaxSlots]atomic.Pointer[changes.History]

func (h *histories) History(slot uint16) *changes.History { return h[slot].Load() }

// openedAfter returns the History with which the owner opens a slot.
func (s *streamTest) openedAfter(past *changes.History) *changes.History {
	clock := s.from.Stamps()
	h := past.Clone()
	h.Writer = changes.Writer{Process: s.owner.Process(), Since: clock.TickToMilli(s.from.Now())}
	clock.Hear(h.Advance(h.Writer, h.Writer.Since), s.from.Now())
	clock.TickToMilli(s.from.Now())

	return h
}

// close ends everything; the bubble of synctest must not outlive it.
func (s *streamTest) close() {
	s.streams.Close()
	s.run.Close()
}

func (s *streamTest) send(_ context.Context, _ handoff.Peer, _ string, b *Batch) (Ack, error) {
	s.mu.Lock()
	s.calls++
	fault := s.fault
	s.mu.Unlock()
	var before, after error
	if fault != nil {
		before, after = fault(b)
	}
	if before != nil {
		return Ack{}, before
	}
	<-time.After(200 * time.Microsecond)
	t, err := s.serve(b)
	if after != nil {
		return Ack{}, after
	}
	return t, err
}

func (s *streamTest) setFault(f func(b *Batch) (error, error)) {
	s.mu.Lock()
	s.fault = f
	s.mu.Unlock()
}

// post loses a Batch for which the fault has an error, as a connection does that breaks.
func (s *streamTest) post(_ handoff.Peer, _ string, b *Batch) bool {
	s.mu.Lock()
	fault := s.fault
	s.mu.Unlock()

	if !s.posts {
		return false
	}
	if fault != nil {
		if lost, _ := fault(b); lost != nil {
			return true
		}
	}
	if reply := s.reply(b); len(reply) > 0 {
		s.tb.Errorf("a posted Batch is answered with %q", reply)
	}

	return true
}

func (s *streamTest) plan() { s.planBelow(handoff.MaxSlots) }

// planBelow has the first slots copied, as far as they are served.
func (s *streamTest) planBelow(slots uint16) { s.streams.Plan(s.placementBelow(slots)) }

var holderOfTest = handoff.Peer{ID: nodeID(0), Boot: 1}

func (s *streamTest) placementBelow(slots uint16) Placement {
	return Placement{
		Members:  []Target{{Peer: holderOfTest, Addr: "0"}, {Peer: s.owner}},
		Openings: s.streams.Openings(),
		Self:     1,
		Want:     1,
		Serving:  s.from.Serving,
		Holders:  func(_ uint16, room []int) []int { return append(room, 0) },
		Owner: func(slot uint16) int {
			if slot >= slots || !s.from.Serving(slot) {
				return -1
			}
			return 1
		},
	}
}

func (s *streamTest) wait(want int) {
	s.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if got, _ := s.streams.Wait(ctx, want, Mark{}); got != want {
		s.tb.Fatalf("%d copies, want %d; %+v", got, want, s.streams.Figures())
	}
}

type kept struct {
	value string
	ttl   int64 // ms that are left; 0: none
}

func content(e *engine.Engine) map[string]kept {
	m := map[string]kept{}
	for slot := range uint16(handoff.MaxSlots) {
		if e.SlotStats(slot).Keys == 0 {
			continue
		}
		e.HottestFirst(slot, func(key []byte, it engine.Item) bool {
			k := kept{value: fmt.Sprint(it.Type, "/", string(it.Value))}
			if it.Deadline != 0 {
				k.ttl = it.Deadline - e.Now()
			}
			m[fmt.Sprintf("%d/%s", slot, key)] = k
			return true
		})
	}
	return m
}

// same compares the copies with what they are of; a copy may not live longer.
func (s *streamTest) same() {
	s.tb.Helper()
	want, got := content(s.from), content(s.to)
	for k, v := range want {
		g, ok := got[k]
		if !ok || g.value != v.value || (g.ttl == 0) != (v.ttl == 0) || g.ttl > v.ttl+1 || g.ttl < v.ttl-2000 {
			s.tb.Fatalf("%s is %+v, its copy %+v, %v", k, v, g, ok)
		}
	}
	for k := range got {
		if _, ok := want[k]; !ok {
			s.tb.Fatalf("there is a copy of %s, which is not there", k)
		}
	}
}

// churn changes n keys at random.
func (s *streamTest) churn(r *rand.Rand, n int) {
	for i := range n {
		slot := uint16(r.IntN(300))
		key := fmt.Appendf(nil, "k%d", r.IntN(20))
		tx, err := s.from.Lock(slot)
		if err != nil {
			s.tb.Fatal(err)
		}
		tx.Select([]engine.DB{0, 0, 1, 15}[r.IntN(4)])
		switch r.IntN(6) {
		case 3:
			err = tx.Put(key, engine.TypeHash, fmt.Appendf(nil, "v%d", i), 0)
		case 0:
			tx.Delete(key)
		case 1:
			tx.SetDeadline(key, tx.Now()+int64(r.IntN(60_000))+1000)
		case 2:
			err = tx.Set(key, fmt.Appendf(nil, "v%d", i), tx.Now()+int64(r.IntN(60_000))+1000)
		default:
			err = tx.Set(key, fmt.Appendf(nil, "v%d", i), 0)
		}
		tx.Unlock()
		if err != nil {
			s.tb.Fatal(err)
		}
	}
}

// TestStream: what was there and what changes is copied, with the time that it has
// left; a flush and an end leave nothing.
func TestStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		r := rand.New(rand.NewPCG(1, 1))
		s.churn(r, 5000)
		s.plan()
		s.wait(1)
		s.same()
		for range 20 {
			s.churn(r, 500)
			<-time.After(5 * time.Millisecond)
		}
		s.wait(1)
		s.same()
		if st := s.to.Stats(); st.ServedKeys != 0 || st.ReplicaKeys == 0 {
			t.Errorf("%d keys are served, %d spare", st.ServedKeys, st.ReplicaKeys)
		}
		f := s.streams.Figures().Targets[0]
		if f.LagKeys != 0 || f.LagMs != 0 || f.Full != handoff.MaxSlots || f.Slots != handoff.MaxSlots {
			t.Errorf("%+v", f)
		}
		for _, db := range []engine.DB{1, 0} {
			s.from.Keyspace(nil).In(db).FlushDB()
			s.churn(r, 100)
			s.wait(1)
			s.same()
		}
		s.from.Flush()
		s.churn(r, 100)
		s.wait(1)
		s.same()
		for slot := range uint16(200) {
			s.from.SetServing(slot, false)
			s.from.DropSlot(slot)
		}
		s.plan()
		s.wait(1)
		s.same()
	})
}

// TestStreamFaults: calls fail before and after they were taken, the receiver
// forgets, what is there is more than fits into a queue: in the end both sides
// have the same, and never an older value than before.
func TestStreamFaults(t *testing.T) {
	lost := errors.New("lost")
	for _, tc := range []struct {
		name  string
		fault func(r *rand.Rand) func(b *Batch) (error, error)
	}{
		{"calls are lost", func(r *rand.Rand) func(*Batch) (error, error) {
			return func(*Batch) (error, error) {
				if r.IntN(3) == 0 {
					return lost, nil
				}
				return nil, nil
			}
		}},
		{"answers are lost", func(r *rand.Rand) func(*Batch) (error, error) {
			return func(*Batch) (error, error) {
				if r.IntN(3) == 0 {
					return nil, lost
				}
				return nil, nil
			}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStreamTest(t, StreamOptions{})
				defer s.close()
				r := rand.New(rand.NewPCG(2, 2))
				s.setFault(tc.fault(rand.New(rand.NewPCG(3, 3))))
				s.plan()
				for range 30 {
					s.churn(r, 300)
					<-time.After(10 * time.Millisecond)
				}
				s.wait(1)
				s.same()
				if f := s.streams.Figures(); f.Resyncs != 0 {
					t.Errorf("%d slots were sent anew", f.Resyncs)
				}
			})
		})
	}
}

// TestStreamGap: a receiver that has lost its place, or what it had, gets
// what it lacks again.
func TestStreamGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		r := rand.New(rand.NewPCG(1, 1))
		s.churn(r, 3000)
		s.plan()
		s.wait(1)
		in := s.receiver.inbound(s.owner, 0)
		in.mu.Lock()
		in.number += 5 // as if batches had been taken that were not sent
		in.mu.Unlock()
		s.churn(r, 10)
		<-time.After(10 * time.Millisecond)
		s.wait(1)
		s.same()
		if f, g := s.streams.Figures(), s.receiver.Figures(); f.Resyncs != handoff.MaxSlots || g.Gaps != 1 {
			t.Errorf("%d slots were sent anew, %d gaps", f.Resyncs, g.Gaps)
		}
		s.to.Flush() // an idle stream notices, too
		<-time.After(3 * time.Second)
		s.wait(1)
		s.same()
	})
}

// TestStreamPace: what is there is sent no faster than allowed, what changes at
// once.
func TestStreamPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{Rate: 1000})
		defer s.close()
		for i := range 4000 {
			if err := s.from.Set(uint16(i), []byte("k"), []byte("v"), 0); err != nil {
				t.Fatal(err)
			}
		}
		start := time.Now()
		s.plan()
		<-time.After(time.Second)
		if err := s.from.Set(3999, []byte("now"), []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Millisecond)
		if !hasKey(s.to, 3999, "now") {
			t.Error("a change waits for what was there before")
		}
		s.wait(1)
		if took := time.Since(start); took < 3200*time.Millisecond || took > 5*time.Second {
			t.Errorf("4000 keys at 1000 per second took %v", took)
		}
		s.same()
	})
}

func hasKey(e *engine.Engine, slot uint16, key string) bool {
	tx := e.LockAny(slot)
	defer tx.Unlock()
	return tx.Has([]byte(key))
}

// TestStreamDelay: a batch that waits on its way does not give anything more time
// to live.
func TestStreamDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)
		s.setFault(func(b *Batch) (error, error) {
			<-time.After(700 * time.Millisecond)
			return nil, nil
		})
		deadline := s.from.Now() + 5000
		if err := s.from.Set(1, []byte("k"), []byte("v"), deadline); err != nil {
			t.Fatal(err)
		}
		s.wait(1)
		tx := s.to.LockAny(1)
		defer tx.Unlock()
		if it, ok := tx.Peek([]byte("k")); !ok || it.Deadline > deadline+1 || it.Deadline < deadline-5 {
			t.Errorf("the copy lives until %d, the key until %d", it.Deadline, deadline)
		}
	})
}

func nodeID(i int) (id topology.NodeID) {
	id[19] = byte(i + 1)
	return id
}

// targets have the members 0 to n, and the owner of each slot.
func targets(members, owner []int) *handoff.Targets {
	t := &handoff.Targets{Hash: uint64(len(members))}
	for _, m := range members {
		t.Members = append(t.Members, handoff.Peer{ID: nodeID(m), Boot: 1})
	}
	for _, o := range owner {
		t.Owner, t.Hash = append(t.Owner, uint16(o)), t.Hash*31+uint64(o)
	}
	return t
}
