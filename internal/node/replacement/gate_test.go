package replacement

import (
	"context"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
)

// manual is a clock that a test moves.
type manual struct{ at time.Time }

func (m *manual) clock() *selfcheck.Clock {
	c := selfcheck.NewClock(func() time.Time { return m.at })
	m.at = c.At(0)
	return c
}

func TestGate(t *testing.T) {
	var m manual
	g := NewGate(m.clock(), 0)
	var told []time.Time
	g.Attach(func(until time.Time) { told = append(told, until) })
	if len(told) != 1 || !told[0].IsZero() {
		t.Errorf("alone: told %v", told)
	}
	step := func(what string, d time.Duration, do func(), passed bool) {
		t.Helper()
		m.at = m.at.Add(d)
		do()
		if g.Passed() != passed {
			t.Errorf("%s: passed %v", what, g.Passed())
		}
	}
	tick := func(want time.Duration) func() {
		return func() {
			t.Helper()
			if got := g.renew(); got != want {
				t.Errorf("it has stood for %v, want %v", got, want)
			}
		}
	}
	step("alone", time.Hour, tick(0), true)
	step("not alone", 0, func() { g.Arm(true) }, true)
	if last := told[len(told)-1]; last != m.at.Add(3*time.Second) {
		t.Errorf("the server may serve until %s, now is %s", last, m.at)
	}
	step("a late tick", 2900*time.Millisecond, tick(0), true)
	step("stopped", time.Minute, func() {}, false)
	step("an answer that was here already", 0, g.Contact, false)
	step("the others seem gone", 0, func() { g.Arm(false) }, false)
	step("a tick", 0, tick(time.Minute), false)
	step("stopped while the members are asked", time.Hour, tick(time.Hour), false)
	step("they were asked", time.Second, tick(0), true)
	step("alone again", 0, func() { g.Arm(false) }, true)
	step("for long", time.Hour, tick(0), true)
	if !told[len(told)-1].IsZero() {
		t.Error("the server still has a limit")
	}
	step("a late answer", 0, g.Contact, true)
}

// TestSlotWasHandedOverBeforeItsFreezeWasNoted: a member's question is faster than the timer, each time.
func TestSlotWasHandedOverBeforeItsFreezeWasNoted(t *testing.T) {
	var m manual
	g := NewGate(m.clock(), 0)
	g.Arm(true)
	for range 2 {
		if g.Unnoted() {
			t.Error("it has not stood still")
		}
		m.at = m.at.Add(time.Minute)
		if !g.Unnoted() || g.renew() == 0 || !g.Unnoted() {
			t.Error("the standstill passes for noted")
		}
		g.note()
		if g.Unnoted() || g.Passed() {
			t.Error("members must get answers now, and clients not yet")
		}
		g.renew()
	}
}

func TestWriteAfterAStandstillWasDatedByItsEnd(t *testing.T) {
	var m manual
	g := NewGate(m.clock(), 0)
	check := func(what string, after time.Duration, want func() time.Time) {
		t.Helper()
		m.at = m.at.Add(after)
		if got := g.Date(m.at.UnixMilli()); got != want().UnixMilli() {
			t.Errorf("%s: a write is dated %d ms back", what, m.at.UnixMilli()-got)
		}
	}
	now := func() time.Time { return m.at }

	check("alone", time.Hour, now)
	g.Arm(true)
	check("a late tick", 2900*time.Millisecond, now)

	g.renew()
	began := m.at
	before := func() time.Time { return began }
	admitted, _ := g.Enter(t.Context())
	check("not noticed yet", time.Minute, before)
	if g.StoodSince(admitted) {
		t.Error("the standstill passes for noticed")
	}

	g.renew()
	check("the members are being asked", time.Second, before)
	g.renew()
	check("they have been asked", 0, now)

	later, _ := g.Enter(t.Context())
	if !g.StoodSince(admitted) || g.StoodSince(later) || g.StoodSince(0) {
		t.Error("only the write from before has met a standstill")
	}

	g.Arm(false)
	check("alone again", time.Hour, now)
}

// A contact within the limit costs next to nothing, and allocates nothing.
func TestGateAllocatesNothing(t *testing.T) {
	g := NewGate(selfcheck.NewClock(nil), 0)
	g.Arm(true)
	if n := testing.AllocsPerRun(100, func() {
		g.Contact()
		g.Wait(context.Background())
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkGatePassed(b *testing.B) {
	g := NewGate(selfcheck.NewClock(nil), time.Minute)
	g.Arm(true)
	for b.Loop() {
		g.Wait(context.Background())
	}
}
