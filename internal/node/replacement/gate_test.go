package replacement

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
)

func TestGateClosesByItselfInAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var told time.Time
		f.Attach(func(until time.Time) { told = until })
		f.freeze(time.Hour)
		if !f.gate.Passed() || !told.IsZero() {
			t.Errorf("want no limit for a node that is alone; the server has %v", told)
		}

		f.see(alive)
		if want := f.now().Add(defaultHoldDown); !told.Equal(want) {
			t.Errorf("the server may serve until %v, want %v", told, want)
		}

		f.freeze(time.Minute)
		if f.gate.Passed() {
			t.Error("a request passes before the standstill is noticed")
		}

		f.see(dead)
		if f.gate.Passed() {
			t.Error("a request passes because the others seem gone")
		}

		pass(recheckWait)
		if !f.gate.Passed() || !told.IsZero() || (f.gate.Checks() != 1) {
			t.Errorf("want no limit after one check; the server has %v after %d", told, f.gate.Checks())
		}
	})
}

// A member's question is faster than the timer, each time.
func TestNoSlotIsHandedOverBeforeItsFreezeIsNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, alive).run()
		for range 2 {
			if f.gate.Unnoted() {
				t.Error("it has not stood still")
			}

			f.barrier.busyFor(time.Second)
			f.freeze(time.Minute)
			f.Adopted()
			if !f.gate.Unnoted() {
				t.Error("the standstill passes for noted")
			}

			pass(time.Second)
			if f.gate.Unnoted() || f.gate.Passed() {
				t.Error("members must get answers now, and clients not yet")
			}
			pass(time.Minute)
		}
	})
}

func TestRequestGivesUpOnABarrierThatStaysBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, alive).run()
		f.barrier.busyFor(time.Minute)
		f.freeze(time.Minute)

		brief, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if f.gate.Wait(brief) == nil {
			t.Error("a request passes because its time is up")
		}

		began := time.Now()
		if err := f.gate.Wait(t.Context()); (err != nil) || (time.Since(began) != maxGateWait) {
			t.Errorf("a request ends with %v after %v, want it to pass after %v", err, time.Since(began), maxGateWait)
		}
		pass(time.Minute)
	})
}

func TestWriteAfterAStandstillIsDatedByItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, alive).run()
		g := f.gate
		wantDate := func(what string, want time.Time) {
			t.Helper()
			if got := g.Date(f.now().UnixMilli()); got != want.UnixMilli() {
				t.Errorf("%s: a write is dated %d ms back", what, f.now().UnixMilli()-got)
			}
		}

		began := f.now()
		admitted, _ := g.Enter(t.Context())
		f.freeze(time.Minute)
		wantDate("not noticed yet", began)
		if g.StoodSince(admitted) {
			t.Error("the standstill passes for noticed")
		}

		pass(recheckWait / 2)
		wantDate("the members are being asked", began)

		later, _ := g.Enter(t.Context())
		wantDate("they have been asked", f.now())
		if !g.StoodSince(admitted) || g.StoodSince(later) || g.StoodSince(0) {
			t.Error("only the write from before has met a standstill")
		}

		f.see()
		f.freeze(time.Hour)
		wantDate("alone", f.now())
	})
}

func TestCommandsOfASecludedNodeWaitForOneCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, suspect).run()
		pass(time.Minute)
		if f.gate.UseKeys() {
			t.Fatal("a command passes without a check")
		}

		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := f.gate.Enter(ctx); (err != nil) || (time.Since(began) != time.Second/deadlineShare) {
			t.Errorf("an embedded call ends with %v after %v, want it to run after a quarter of its second", err, time.Since(began))
		}

		if !f.gate.AwaitCheck(t.Context(), 0) || (time.Since(began) != CheckWait) || (f.gate.Checks() != 1) {
			t.Errorf("want a command to pass when the check ends; %d checks in %v", f.gate.Checks(), time.Since(began))
		}
	})
}

func TestAdmissionAllocatesNothing(t *testing.T) {
	g := NewGate(selfcheck.NewClock(nil), time.Minute)
	g.until.Store(int64(time.Hour))

	allocations := testing.AllocsPerRun(100, func() {
		g.keys.Store(keysUnused)
		g.Contact()
		_, _ = g.Enter(context.Background())
		_ = g.Wait(context.Background())
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want none", allocations)
	}
}

func BenchmarkGatePassed(b *testing.B) {
	g := NewGate(selfcheck.NewClock(nil), time.Minute)
	g.until.Store(int64(time.Hour))

	for b.Loop() {
		_ = g.Wait(context.Background())
	}
}
