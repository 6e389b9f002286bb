package timing

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestPeakKnowsTheLongestOfEachSpan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Peak
		for _, took := range []time.Duration{3, 9, 2, 5, 1} {
			p.Note(took)
			<-time.After(time.Second)
		}
		for seconds, want := range []time.Duration{0, 1, 5, 5, 9, 9} {
			if got := p.Within(time.Duration(seconds)*time.Second + Tick); got != want {
				t.Errorf("within %d s: %d, want %d", seconds, got, want)
			}
		}

		for took := time.Duration(5000); took > 0; took-- {
			p.Note(took)
			<-time.After(Tick / 10)
		}
		if len(p.samples) > int(Patience/Tick)+1 {
			t.Errorf("it keeps %d samples", len(p.samples))
		}
	})
}

func TestSlownessNeedsTwoPeersAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPeers()
		for i, step := range []struct {
			peer byte
			took time.Duration
			slow int
		}{{1, Answer, 1}, {1, Answer, 1}, {2, Answer, 2}, {3, Slow, 3}, {4, 0, 3}, {3, 0, 2}} {
			p.Note(topology.NodeID{step.peer}, step.took, Reach|Load)
			if slow, starved := p.Slowness(); slow != step.slow || starved != (i >= 2) || p.Timeout() != 4*Answer {
				t.Errorf("step %d: %d are slow, starved is %v, the timeout %s", i, slow, starved, p.Timeout())
			}
		}

		<-time.After(Spell)
		if slow, starved := p.Slowness(); slow > 0 || starved || p.Timeout() != Answer {
			t.Error("silence passes for slowness")
		}

		<-time.After(time.Minute)
		p.Prune()
		if len(p.of) > 0 {
			t.Error("former peers are remembered")
		}
	})
}

func TestSilenceAddsUpOverCallsUntilAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPeers()
		peer := topology.NodeID{1}
		for range 2 {
			for calls := range time.Duration(5) {
				began := time.Now()
				<-time.After(Call)
				p.Prune()
				if got := p.Overdue(peer, began); got != (calls+1)*Call {
					t.Errorf("silent for %s after %d calls", got, calls+1)
				}
			}
			p.Note(peer, 0, Load)
		}

		if p.HeardSince(peer, time.Time{}) {
			t.Error("a probe passes for a call")
		}
	})
}

func TestNotingAnAnswerAllocatesNothing(t *testing.T) {
	p := NewPeers()
	if n := testing.AllocsPerRun(100, func() { p.Note(topology.NodeID{1}, time.Millisecond, Reach|Load) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
