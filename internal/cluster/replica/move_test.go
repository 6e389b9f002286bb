package replica

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// moveTest is a node 1, from, that serves all slots, copies the
// first ones to node 0, and gives them up to it.
type moveTest struct {
	*streamTest
	giver     *handoff.Runner
	transfers [2]*transfer.Transfer
	r         *rand.Rand
	truth     map[string]kept // by slot and key; ttl is the deadline
	lost      func() bool     // an answer to RELEASE
	calls     int             // of TAKE
}

const (
	moveSlots = 60 // that move
	moveKeys  = 12 // of every slot
)

func newMoveTest(tb testing.TB, seed uint64, o StreamOptions) *moveTest {
	m := &moveTest{r: rand.New(rand.NewPCG(seed, 5)), truth: map[string]kept{}}
	s := &streamTest{tb: tb, owner: handoff.Peer{ID: nodeID(1), Boot: 1}}
	m.streamTest = s
	now := func() int64 { return time.Now().UnixMilli() }
	var opened uint64
	open := func() *engine.Engine {
		opened++
		e, err := engine.New(engine.Options{Seed: opened, Now: now, MaxBytes: 32 << 20, Shards: 16, NoBackground: true})
		if err != nil {
			tb.Fatal(err)
		}
		e.TrackChanges()
		tb.Cleanup(func() { e.Close() })
		return e
	}
	s.from, s.to = open(), open()
	m.transfers = [2]*transfer.Transfer{transfer.New(transfer.Options{Engine: s.to, Boot: 1, Send: m.fetch}),
		transfer.New(transfer.Options{Engine: s.from, Boot: 1, OnImported: func(by handoff.Export, slots, full []handoff.Range) { m.giver.Taken(by, slots, full) }})}
	m.transfers[0].SetPaused(true)
	m.giver = handoff.NewRunner(handoff.RunnerOptions{Self: s.owner, Log: s.from, Slots: m.transfers[1], Send: func(_ context.Context, a handoff.Ask) (handoff.Answer, error) {
		return s.run.Release(requestOf(a, 1)), nil
	}})
	s.run = handoff.NewRunner(handoff.RunnerOptions{Self: handoff.Peer{ID: nodeID(0), Boot: 1}, Log: s.to, Slots: m.transfers[0], Send: func(_ context.Context, a handoff.Ask) (handoff.Answer, error) {
		<-time.After(100 * time.Microsecond)
		v := m.giver.Release(requestOf(a, 0))
		if v.Agreed {
			s.streams.AwaitTaker(holderOfTest, new(handoff.SetOf(a.Gained)))
		}
		if m.lost != nil && m.lost() {
			return handoff.Answer{}, errors.New("lost")
		}
		return v, nil
	}})
	s.receiver = NewReceiver(nodeID(0), s.run, s.to)
	o.Engine, o.Send = s.from, s.send
	o.Post = s.post
	o.Process = s.owner.Process()
	o.Histories = m.giver.Copies()
	o.Importing = m.transfers[1].Importing
	s.streams = NewStreams(o)
	m.giver.SetStreams(s.streams)
	m.adopt(0)
	synctest.Wait()
	return m
}

func requestOf(a handoff.Ask, from int) handoff.Request {
	return handoff.Request{From: handoff.Peer{ID: nodeID(from), Boot: 1}, Ranges: a.Ranges, Last: a.Last, Ask: a.ID, Gained: a.Gained,
		Stamp: a.Stamp, Long: a.Long, Which: a.Which, NoCopies: from == 0} // only node 1 has streams
}

func (m *moveTest) close() {
	m.streams.Close()
	m.run.Close()
	m.giver.Close()
	for _, t := range m.transfers {
		t.Close()
	}
}

// adopt lets both nodes adopt targets that give the first slots to node 0.
func (m *moveTest) adopt(first int) {
	owner := make([]int, handoff.MaxSlots)
	for i := range owner {
		if i >= first {
			owner[i] = 1
		}
	}
	t := targets([]int{0, 1}, owner)
	m.run.Adopt(t, false, func() {})
	m.giver.Adopt(t, false, func() {})
}

// copy has the first slots copied.
func (m *moveTest) copy() { m.planBelow(moveSlots) }

func (m *moveTest) any() (slot uint16, key []byte) {
	return uint16(m.r.IntN(moveSlots)), fmt.Appendf(nil, "k%d", m.r.IntN(moveKeys))
}

func nameOf(slot uint16, key []byte) string { return fmt.Sprintf("%d/%s", slot, key) }

// use lets clients read and write at whoever serves a slot. A read must find what
// was written last, or nothing.
func (m *moveTest) use(n int) {
	for range n {
		slot, key := m.any()
		e := m.from
		if m.to.Serving(slot) {
			e = m.to
		}
		tx, err := e.Lock(slot)
		if err != nil {
			continue // nobody does at the moment
		}
		name, fault := nameOf(slot, key), ""
		switch k := m.r.IntN(16); {
		case k == 0:
			tx.Delete(key)
			delete(m.truth, name)
		case k == 1:
			deadline := tx.Now() + int64(m.r.IntN(2000)) + 1
			if tx.SetDeadline(key, deadline) {
				v := m.truth[name]
				v.ttl = deadline
				m.truth[name] = v
			}
		case k == 2: // as an eviction
			tx.Invalidate(key)
		case k < 7:
			v := kept{value: fmt.Sprintf("v%d", m.r.Uint32())}
			if m.r.IntN(3) == 0 {
				v.ttl = tx.Now() + int64(m.r.IntN(2000)) + 1
			}
			if err = tx.Set(key, []byte(v.value), v.ttl); err != nil {
				fault = err.Error()
			}
			m.truth[name] = v
		default:
			it, found := tx.Get(key)
			fault = m.wrong(name, it, found)
		}
		tx.Unlock()
		if fault != "" {
			m.tb.Fatal(fault)
		}
	}
}

// wrong tells whether an item is not what was written last, or lives longer.
func (m *moveTest) wrong(name string, it engine.Item, found bool) string {
	want, ok := m.truth[name]
	now := m.from.Now()
	switch {
	case !found:
	case !ok:
		return fmt.Sprintf("%s is %q, and was deleted", name, it.Value)
	case string(it.Value) != want.value:
		return fmt.Sprintf("%s is %q, the latest is %q", name, it.Value, want.value)
	case want.ttl != 0 && (it.Deadline == 0 || it.Deadline > want.ttl):
		return fmt.Sprintf("%s lives until %d, not %d", name, it.Deadline, want.ttl)
	case want.ttl == 0 && it.Deadline != 0:
		return name + " has a time to live"
	case want.ttl != 0 && now > want.ttl:
		return fmt.Sprintf("%s lives at %d and ended at %d", name, now, want.ttl)
	}
	return ""
}

// look compares everything that node 0 serves, and returns how many keys it has.
func (m *moveTest) look() (keys int) {
	m.tb.Helper()
	for slot := range uint16(moveSlots) {
		if !m.to.Serving(slot) {
			continue
		}
		for i := range moveKeys {
			key := fmt.Appendf(nil, "k%d", i)
			tx := m.to.LockAny(slot)
			it, found := tx.Peek(key)
			fault := m.wrong(nameOf(slot, key), it, found)
			tx.Unlock()
			if fault != "" {
				m.tb.Fatal(fault)
			}
			if found {
				keys++
			}
		}
	}
	return keys
}

// fetch carries the commands of node 0's import.
func (m *moveTest) fetch(_ context.Context, _ handoff.Peer, urgent bool, args [][]byte, _ *resp.Space) (resp.Value, error) {
	if urgent {
		m.calls++
	}
	<-time.After(100 * time.Microsecond)
	w := resp.Writer{Proto: 2}
	m.transfers[1].Serve(nodeID(0), command.Lookup(args[0]), args, &w)
	v, _, err := new(resp.ReplyParser).Next(w.Buf, nil)
	return v, err
}

// settled waits until node 0 serves the slots that move.
func (m *moveTest) settled() {
	m.tb.Helper()
	for range 2000 {
		if gained, _ := m.run.Progress(); gained == 0 && m.to.Serving(0) {
			return
		}
		<-time.After(time.Millisecond)
	}
	m.tb.Fatal("the slots are not opened")
}

// TestRandomMoves: while clients read and write, slots move whose keys were copied;
// calls and answers are lost. What the next owner has is what was written last, and
// in the end nothing is lost.
func TestRandomMoves(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() {
		seeds = 4
	}
	kept, found := 0, 0
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			m := newMoveTest(t, seed, StreamOptions{})
			defer m.close()
			k, f := m.once()
			kept, found = kept+k, found+f
		})
	}
	if kept < int(seeds)*moveSlots/3 || found == 0 {
		t.Errorf("%d slots of %d kept copies, with %d keys", kept, int(seeds)*moveSlots, found)
	}
	t.Logf("%d slots of %d kept copies, with %d keys", kept, int(seeds)*moveSlots, found)
}

func (m *moveTest) once() (kept, found int) {
	slow := time.Duration(m.r.IntN(8)) * time.Millisecond
	faults := rand.New(rand.NewPCG(m.r.Uint64(), 7))
	lossy := faults.IntN(2) == 0
	m.setFault(func(b *Batch) (before, after error) {
		<-time.After(slow)
		switch {
		case lossy && faults.IntN(12) == 0:
			before = errors.New("lost")
		case lossy && faults.IntN(12) == 0:
			after = errors.New("the answer is lost")
		case lossy && faults.IntN(200) == 0:
			before = &GapError{1}
		}
		return before, after
	})
	answers := rand.New(rand.NewPCG(m.r.Uint64(), 7))
	m.lost = func() bool { return lossy && answers.IntN(3) == 0 }
	m.use(400)
	m.copy()
	for range 30 {
		m.use(40)
		<-time.After(time.Duration(m.r.IntN(4)) * time.Millisecond)
	}
	m.adopt(moveSlots)
	for range 40 {
		m.use(10)
		m.look()
		<-time.After(time.Duration(m.r.IntN(2000)) * time.Microsecond)
	}
	m.settled()
	found = m.look()
	kept = m.run.Counts().Kept
	m.copy()
	for range 20 {
		m.use(20)
		m.look()
		<-time.After(time.Duration(m.r.IntN(4)) * time.Millisecond)
	}
	return kept, found
}

// TestCopiesNeedNoTake: keys that were copied are at the next owner when it opens the
// slot; the rest is taken from the owner before, which drops the slot afterwards.
func TestCopiesNeedNoTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMoveTest(t, 1, StreamOptions{})
		defer m.close()
		for slot := range uint16(moveSlots) {
			for i := range moveKeys {
				if err := m.from.Set(slot, fmt.Appendf(nil, "k%d", i), []byte("old"), 0); err != nil {
					t.Fatal(err)
				}
			}
		}
		m.copy()
		<-time.After(100 * time.Millisecond)
		if n := m.to.Stats().ReplicaKeys; n != moveSlots*moveKeys {
			t.Fatalf("%d keys were copied", n)
		}
		for slot := range uint16(moveSlots) { // some change before, at the last moment
			if slot%2 == 0 {
				_ = m.from.Set(slot, []byte("k1"), []byte("new"), 0)
			}
		}
		m.adopt(moveSlots)
		m.settled()
		if n := m.run.Counts().Kept; n != moveSlots {
			t.Errorf("%d slots kept their copies", n)
		}
		for slot := range uint16(moveSlots) {
			want := "old"
			if slot%2 == 0 {
				want = "new"
			}
			if got := m.get(slot, "k1"); got != want {
				t.Fatalf("k1 of slot %d is %q, want %q", slot, got, want)
			}
			before := m.calls
			if got := m.get(slot, "k0"); got != "old" || m.calls != before {
				t.Fatalf("a key of slot %d that was copied is %q after %d calls", slot, got, m.calls-before)
			}
		}
		m.transfers[0].SetPaused(false)
		<-time.After(5 * time.Second)
		for slot := range uint16(moveSlots) {
			if n := m.to.SlotStats(slot).Keys; n != moveKeys || m.from.SlotStats(slot).Keys != 0 {
				t.Fatalf("slot %d has %d keys, and %d at the owner before", slot, n, m.from.SlotStats(slot).Keys)
			}
		}
		// Added are those that were not there; more would have come twice.
		if f, added := m.transfers[0].Figures(), m.to.Stats().Added; f.Windows != 0 || int64(f.Moved+f.Pulled) != added {
			t.Errorf("%+v, of which %d were added", f, added)
		}
	})
}

// get is a GET at node 0.
func (m *moveTest) get(slot uint16, key string) string {
	m.tb.Helper()
	if w := m.transfers[0].Window(slot); w != nil {
		tx := m.to.LockAny(slot)
		untouched := tx.Untouched([]byte(key))
		tx.Unlock()
		if untouched {
			m.transfers[0].Pull(w, [][]byte{[]byte(key)}, time.Second)
		}
	}
	v, _, err := m.to.Get(slot, []byte(key), nil)
	if err != nil && !errors.Is(err, errs.ErrNotFound) {
		m.tb.Fatal(err)
	}
	return string(v)
}
