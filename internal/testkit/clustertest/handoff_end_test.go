package clustertest

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// TestWarmRestartInAMoveLostTheExported: what a node kept for another is there when
// it comes back.
func TestWarmRestartInAMoveLostTheExported(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		openWarm(t, s, "a", dir, "a")
		keys := 0
		for slot := range uint16(ring.Slots) {
			if slot%64 == 0 {
				wantText(t, s.Do("a", "SET", keyOf(slot), "v"), "OK")
				keys++
			}
		}
		b := s.Open("b", nil, "a:7001")
		b.Node.Transfer().SetPaused(true)
		if err := b.Node.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Settled(watched()...)
		gone := s.Get("a").Node.Transfer().Figures().Exported
		if gone == 0 {
			t.Fatal("no slot with keys has moved")
		}
		s.Kill("a")
		a := openWarm(t, s, "a", dir, "b")
		s.Settled(watched()...)
		if n := a.Node.Engine().Stats().Keys; n != int64(keys) {
			t.Fatalf("%d keys are back of %d", n, keys)
		}
		b.Node.Transfer().SetPaused(false)
		pass(time.Minute)
		for slot := uint16(0); slot < ring.Slots; slot += 64 {
			v, _ := s.Follow(1, "a", "GET", keyOf(slot))
			wantText(t, v, "v")
		}
	})
}

// TestExportedContentIsDroppedInTime: a taker that never comes does not keep memory.
func TestExportedContentIsDroppedInTime(t *testing.T) {
	inMoveWith(t, withoutReplicas, set(), func(t *testing.T, m *move) {
		m.Net.Block("b", "a", true) // a pause alone would end in time
		pass(9 * time.Minute)
		if n := m.a.Node.Engine().Stats().Keys; n != 1 {
			t.Fatalf("after 9 minutes a has %d keys", n)
		}
		pass(90 * time.Second)
		if n := m.a.Node.Engine().Stats().Keys; n != 0 {
			t.Fatalf("after more than 10 minutes a has %d keys", n)
		}

		m.Net.Block("b", "a", false)
		wantText(t, m.Do("b", "GET", m.key), "")
	})
}

// TestDrainWaitsForTheTaker: the leaving node keeps its keys until they are taken,
// or until its time is over.
func TestDrainWaitsForTheTaker(t *testing.T) {
	inMove(t, set(), func(t *testing.T, m *move) {
		m.release(t)
		wantText(t, m.Do("b", "SET", m.key, "new"), "OK")
		m.a.Node.Transfer().SetPaused(true)
		done := make(chan error, 1)
		go func() { done <- m.b.Node.Drain(t.Context()) }()
		pass(5 * time.Second)
		select {
		case err := <-done:
			t.Fatalf("it left before its keys were taken: %v", err)
		default:
		}
		m.a.Node.Transfer().SetPaused(false)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		wantText(t, m.Do("a", "GET", m.key), "new")
	})
}
