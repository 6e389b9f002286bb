package hotkey

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

func TestIdleTrackerEndsNoWindows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var windows atomic.Int64
		var moved atomic.Bool
		d := NewDetector(DefaultSample)
		tr := NewTracker(Options{OnWindow: func([]Count) { windows.Add(1) }, Owns: func(string) bool { return !moved.Load() }})
		tr.SetRules([]Rule{NewRule(keypattern.Pattern{Key: "pinned"}, Pin)})
		go tr.Run(t.Context(), d)
		<-time.After(time.Hour + Window/2)
		for name, stir := range map[string]func(){
			"one sample": func() { d.Add(1, "k", DefaultSample, false, 1) },
			"a burst":    func() { access(d, "k", 9000, 0, 1) },
			"a report":   func() { tr.Report(1, []Count{{Key: "k", Rates: Rates{Reads: 9000}}}) },
		} {
			windows.Store(0)
			stir()
			<-time.After(Window)
			if len(tr.Top()) != 1 || tr.Top()[0].Wanted.Reads < DefaultSample {
				t.Errorf("after %s, the busiest keys are %+v", name, tr.Top())
			}
			<-time.After(time.Hour)
			if windows.Load() > 20 || len(tr.Top()) > 0 || tr.Level("k") != None {
				t.Errorf("an hour after %s: %d windows, and the keys %+v", name, windows.Load(), tr.Keys())
			}
		}
		for want := range 2 {
			moved.Store(want == 0)
			if len(tr.Keys()) != want {
				t.Errorf("the pin has not followed its slot: %+v", tr.Keys())
			}
		}
	})
}

func TestBatchLosesNoSample(t *testing.T) {
	d, lengths := NewDetector(DefaultSample), []int{0, 1, keyRoom, MaxKeyLen - 1, MaxKeyLen, MaxKeyLen + 1, 1 << 16}
	for round := range 101 {
		if round == 100 {
			d.batch.mu.Lock() // as if another goroutine were counting it
		}
		for _, n := range lengths {
			d.Add(0, strings.Repeat("k", n), 2, false, n)
		}
	}
	d.batch.mu.Unlock()
	top, _ := d.Rotate(Window)
	for _, c := range top {
		if c.Rates != (Rates{Reads: 202, Bytes: 202 * int64(len(c.Key))}) {
			t.Errorf("a key of %d bytes has %+v", len(c.Key), c.Rates)
		}
	}
	if n := testing.AllocsPerRun(5, func() { access(d, "k", 5000, 0, 1) }); len(top) != 5 || n > 0 || d.Dropped() > 0 {
		t.Errorf("%d keys, %v allocations, %d dropped samples", len(top), n, d.Dropped())
	}
}

func TestSteadyKeyRaisesNoAlarm(t *testing.T) {
	d := NewDetector(1)
	for window := range 4 {
		access(d, "k", 2500, 0, 1)
		if window > 1 && len(d.alarmed()) > 0 {
			t.Errorf("an alarm in window %d", window)
		}
		d.Rotate(Window)
	}
}
