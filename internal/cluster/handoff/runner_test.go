package handoff

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// RealSlots makes a transfer.Transfer, which tests inside this package cannot import.
var RealSlots func(*engine.Engine) Slots

func newEngine(tb testing.TB, o engine.Options) *engine.Engine {
	tb.Helper()
	o.Now = func() int64 { return time.Now().UnixMilli() }
	o.NoBackground = true
	if o.MaxBytes == 0 {
		o.MaxBytes = 16 << 20
	}
	o.Shards = 1
	o.Seed = cmp.Or(o.Seed, 1)
	e, err := engine.New(o)
	if err != nil {
		tb.Fatal(err)
	}
	e.TrackChanges()
	tb.Cleanup(func() {
		if err := e.Close(); err != nil {
			tb.Error(err)
		}
	})
	return e
}

// group is some Runners that reach each other by calls which take a moment.
type group struct {
	mu      sync.Mutex
	runners []*Runner
	slots   []Slots
	engines []*engine.Engine
	cut     map[[2]int]bool // pairs that do not reach each other, lower first
	calls   int
}

var errCut = errors.New("the link is cut")

func newGroup(t *testing.T, n int) *group {
	g := &group{cut: map[[2]int]bool{}}
	for i := range n {
		e := newEngine(t, engine.Options{})
		s := RealSlots(e)
		t.Cleanup(s.(interface{ Close() }).Close)
		g.engines = append(g.engines, e)
		g.slots = append(g.slots, s)
		g.runners = append(g.runners, NewRunner(RunnerOptions{Self: Peer{nodeID(i), 1}, Log: e, Slots: s, Send: g.sender(i)}))
	}
	return g
}

func (g *group) sender(from int) Sender {
	return func(ctx context.Context, a Ask) (Answer, error) {
		other := int(a.To[19]) - 1
		g.mu.Lock()
		g.calls++
		cut := g.cut[[2]int{min(from, other), max(from, other)}]
		g.mu.Unlock()
		if cut {
			<-ctx.Done()
			return Answer{}, errCut
		}
		t := time.NewTimer(time.Millisecond)
		defer t.Stop()
		select {
		case <-t.C:
		case <-ctx.Done():
			return Answer{}, ctx.Err()
		}
		answer := g.runners[other].Release(requestOf(Peer{nodeID(from), 1}, a))
		var err error
		if answer.Report != nil { // the asker changes its times, so it gets a copy as over the wire
			answer.Report, err = reconcile.Decode(answer.Report.Encode())
		}
		return answer, err
	}
}

func (g *group) setCut(a, b int, cut bool) {
	g.mu.Lock()
	g.cut[[2]int{min(a, b), max(a, b)}] = cut
	g.mu.Unlock()
}

func (g *group) adopt(node int, t *Targets) { g.runners[node].Adopt(t, false, func() {}) }

func (g *group) servers(slot uint16) (out []int) {
	for i, s := range g.slots {
		if s.Serving(slot) {
			out = append(out, i)
		}
	}
	return out
}

func (g *group) close() {
	for _, r := range g.runners {
		r.Close()
	}
}

func want(t *testing.T, g *group, slot uint16, owner int) {
	t.Helper()
	if by := g.servers(slot); len(by) != 1 || by[0] != owner {
		t.Fatalf("slot %d is served by %v, want %d alone", slot, by, owner)
	}
}

func TestRunnerMovesSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()
		g.adopt(0, targets([]int{0}, make([]int, MaxSlots)))
		want(t, g, 0, 0) // alone: at once
		all, owner := []int{0, 1, 2}, make([]int, MaxSlots)
		for s := range owner {
			owner[s] = s % 3
		}
		// The joiner knows first: it waits for the others and repeats.
		g.adopt(2, targets(all, owner))
		pass(300 * time.Millisecond)
		want(t, g, 2, 0)
		want(t, g, MaxSlots-1, 0)
		g.adopt(1, targets(all, owner))
		g.adopt(0, targets(all, owner))
		pass(100 * time.Millisecond)
		for s := range uint16(MaxSlots) {
			want(t, g, s, int(s%3))
		}
		if gained, lost := g.runners[0].Progress(); gained != 0 || lost != 0 {
			t.Fatalf("node 0 still gains %d and loses %d slots", gained, lost)
		}
	})
}

func TestRunnerNewViewVoidsOldQuestions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()
		g.adopt(0, targets([]int{0}, []int{0}))
		g.setCut(0, 1, true)
		g.adopt(1, targets([]int{0, 1}, []int{1}))
		pass(3 * time.Second)
		want(t, g, 0, 0)
		// The slot goes back before the old owner ever heard of the move: the
		// questions end, and nothing keeps calling.
		g.setCut(0, 1, false)
		both := targets([]int{0, 1}, []int{0})
		g.adopt(1, both)
		g.adopt(0, both)
		pass(time.Second)
		g.mu.Lock()
		before := g.calls
		g.mu.Unlock()
		pass(10 * time.Second)
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.calls != before {
			t.Fatalf("%d calls although nothing is left to ask", g.calls-before)
		}
		want(t, g, 0, 0)
	})
}

// TestRunnerUnnoticedAbsence: node 1 took node 0 for dead and its slot over, and
// node 0 never noticed. When node 1 sees it again it reminds node 0, which asks
// for the slot.
func TestRunnerUnnoticedAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()
		both := targets([]int{0, 1}, []int{0})
		g.adopt(0, both)
		g.adopt(1, both)
		pass(time.Second)
		want(t, g, 0, 0)
		g.setCut(0, 1, true)
		g.adopt(1, targets([]int{1}, []int{1}))
		pass(time.Second)
		if by := g.servers(0); len(by) != 2 {
			t.Fatalf("a split cluster serves the slot on %v, want on both sides", by)
		}
		_ = g.engines[0].Set(0, []byte("kept"), nil, 0)
		_ = g.engines[0].Set(0, []byte("deleted"), nil, 0)
		_, _ = g.engines[1].Delete(0, []byte("deleted"))
		g.setCut(0, 1, false)
		g.adopt(1, both)
		pass(2 * time.Second)
		want(t, g, 0, 0)
		if _, _, err := g.engines[0].Get(0, []byte("kept"), nil); err != nil || g.slots[0].Keys(0) != 1 {
			t.Errorf("the owner has %d keys (%v), want the one that the other side did not delete", g.slots[0].Keys(0), err)
		}
	})
}

func TestRunnerWakesWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()
		g.adopt(0, targets([]int{0}, []int{0}))
		moved := targets([]int{0, 1}, []int{1})
		g.adopt(1, moved)
		changed := g.runners[1].Changed()
		if g.slots[1].Serving(0) {
			t.Fatal("served before the old owner agreed")
		}
		g.adopt(0, moved)
		for !g.slots[1].Serving(0) {
			<-changed
			changed = g.runners[1].Changed()
		}
		want(t, g, 0, 1)
	})
}

// TestRunnerServesUntilTheSlowest: while a third member does not answer, the old
// owner goes on serving; it stops for one round trip only.
func TestRunnerServesUntilTheSlowest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 3)
		defer g.close()
		g.adopt(0, targets([]int{0}, []int{0}))
		all := []int{0, 1, 2}
		g.adopt(0, targets(all, []int{1}))
		g.adopt(1, targets(all, []int{1}))
		for range 100 { // node 2 has no view yet
			want(t, g, 0, 0)
			pass(10 * time.Millisecond)
		}
		g.adopt(2, targets(all, []int{1}))
		gap := time.Duration(0)
		for range 1000 {
			if len(g.servers(0)) == 0 {
				gap += 100 * time.Microsecond
			}
			pass(100 * time.Microsecond)
		}
		want(t, g, 0, 1)
		if gap > 2*time.Millisecond {
			t.Errorf("nobody served the slot for %v; a call takes 1ms", gap)
		}
	})
}

// The chores of a woken process may run before anything has noticed its standstill.
func TestListedChangesOutlastAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()

		for node := range 2 {
			g.adopt(node, targets([]int{0, 1}, []int{0, 1}))
		}
		pass(time.Second)
		synctest.Wait() // chores are due at this very moment, and must not run amid the steps below

		r := g.runners[0]
		log := &jumpingLog{Log: g.engines[0]}
		r.With(func(*Barrier) {
			r.o.Log = log
			r.rec = reconcile.NewRecorder(recordedLog{log, r.b}, true)
			r.rec.Members(r.b.cur.owners())
			r.rec.Claim()
		})
		changed := changes.Record{Key: 7, Stamp: g.engines[0].Stamps().Tick(log.Now()), Kind: changes.Changed}
		g.engines[0].AddChanges(0, changes.Changes{Records: []changes.Record{changed}})

		log.ahead.Store(time.Minute.Milliseconds())
		pass(2 * remindInterval)
		if listed := g.slots[0].Changed(0, false); len(listed.Records) != 1 {
			t.Errorf("after a standstill the log has %+v; want the key that was changed before it", listed)
		}
	})
}

// jumpingLog has the clock of a process that has stood still.
type jumpingLog struct {
	Log
	ahead atomic.Int64 // ms
}

func (l *jumpingLog) Now() int64 { return l.Log.Now() + l.ahead.Load() }

func TestRetire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		defer g.close()
		g.adopt(0, targets([]int{0}, []int{0, 0, 0, 0}))
		g.runners[0].Retire()
		if by := g.servers(3); len(by) != 0 {
			t.Fatalf("a retired node still serves")
		}
		g.adopt(0, targets([]int{0, 1}, []int{0, 0, 0, 0}))
		if by := g.servers(3); len(by) != 0 {
			t.Fatal("a retired node serves again")
		}
		g.adopt(1, targets([]int{0, 1}, []int{1, 1, 1, 1}))
		pass(time.Second)
		want(t, g, 3, 1)
	})
}

func TestCloseEndsQuestions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, 2)
		g.setCut(0, 1, true)
		g.adopt(1, targets([]int{0, 1}, []int{1}))
		g.close()
		g.adopt(1, targets([]int{1}, []int{1}))
		if by := g.servers(0); len(by) != 0 {
			t.Fatal("a closed runner set a bit")
		}
	})
}

// pass lets virtual time go by.
func pass(d time.Duration) { <-time.After(d) }
