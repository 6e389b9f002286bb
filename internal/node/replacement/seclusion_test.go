package replacement

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// running is a running gate of a node that suspects its two members.
type running struct {
	*Gate
	checks, rechecks atomic.Int32
}

func watch(t *testing.T, check func(*Gate) outcome) *running {
	w := &running{Gate: NewGate(selfcheck.NewClock(time.Now), 0)}
	w.Arm(true)

	go w.run(t.Context(), watched{ // ends with the test
		cluster: func() cluster { return cluster{members: 3, suspects: true} },
		recheck: func(Absence) { w.rechecks.Add(1) },
		check: func(_, _ time.Duration) outcome {
			w.checks.Add(1)
			return check(w.Gate)
		},
	})

	return w
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func findNobody(*Gate) outcome { return alone }

func TestSeclusionNeedsAWholeHoldDownWithoutCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, findNobody)
		for range 5 {
			pass(defaultHoldDown - time.Millisecond)
			if !w.UseKeys() {
				t.Fatal("a node with commands is secluded")
			}
		}

		pass(defaultHoldDown + 2*gateTick)
		for range 2 { // one that is held does not count as a client
			if w.UseKeys() {
				t.Error("a command passes without a check")
			}
		}
		if w.checks.Load() != 0 {
			t.Error("the only check is spent before a command waits for it")
		}
	})
}

// The answer of a peer says nothing about the slots.
func TestContactDoesNotEndASeclusionButBeginsItsCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, func(*Gate) outcome {
			<-time.After(CheckWait)
			return rejoined
		})
		pass(time.Minute)

		w.Contact()
		pass(CheckWait / 2)
		if w.UseKeys() || w.checks.Load() != 1 {
			t.Errorf("a command passes, or %d checks have begun", w.checks.Load())
		}

		pass(CheckWait)
		if !w.UseKeys() || w.rechecks.Load() != 0 {
			t.Errorf("a command waits, or the barrier has asked %d more times", w.rechecks.Load())
		}
	})
}

// Without gossip it can never merge. Sparse commands must not begin the same refusals again and again.
func TestNodeThatCannotRejoinRefusesOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, func(g *Gate) outcome {
			g.outdate()
			<-time.After(5 * time.Second)
			time.AfterFunc(gateTick, g.Contact) // its last dial
			return apart
		})
		pass(time.Minute)

		if w.AwaitCheck(t.Context(), time.Second) {
			t.Error("an outdated node lets a command pass")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := w.Enter(ctx); err == nil {
			t.Error("it lets an embedded call pass")
		}

		pass(time.Minute)
		if !w.UseKeys() {
			t.Error("it holds commands again")
		}
	})
}

// Members reach this node, which reaches none of them.
func TestProbesOfOneWayCauseOneRecheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, findNobody)
		for range 30 {
			w.UseKeys()
			w.Probed(t.Context(), topology.NodeID{1}, func() {})
			pass(time.Second)
		}
		if rechecks := w.rechecks.Load(); rechecks != 1 {
			t.Errorf("%d rechecks", rechecks)
		}

		w.Contact()
		pass(gateTick)
		if rechecks := w.rechecks.Load(); rechecks != 2 {
			t.Errorf("%d rechecks after the first answer", rechecks)
		}
	})
}

func TestAdmissionAllocatesNothing(t *testing.T) {
	g := NewGate(selfcheck.NewClock(nil), time.Minute)
	g.Arm(true)

	allocations := testing.AllocsPerRun(100, func() {
		g.watchSeclusion(false)
		_, _ = g.Enter(context.Background())
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestMemberThatHasProbedASecludedNodeIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t, findNobody)
		pass(2 * defaultHoldDown)
		if !w.secluded() {
			t.Fatal("the node is not secluded")
		}

		// It takes the node back after this probe, and sends clients to it.
		prober := topology.NodeID{1}
		w.Probed(t.Context(), prober, func() {})

		if !w.isolation.wasProbedBy(prober) || w.isolation.wasProbedBy(topology.NodeID{2}) {
			t.Error("the check would not give just the prober more time")
		}
	})
}
