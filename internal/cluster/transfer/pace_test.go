package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
)

func TestPace(t *testing.T) {
	none := limits{NoRateLimit, NoByteLimit}
	idle := allowance{share: 1, idle: true}
	busy := allowance{share: 1}
	strained := allowance{share: 0.25}

	for _, c := range []struct {
		name         string
		limits       limits
		giver, taker allowance
		want         float64 // keys per second, of which each is 2 µs of work and 100 bytes
	}{
		{"idle", none, idle, idle, 500_000},
		{"requests fare well", none, busy, busy, 500_000},
		{"the giver's suffer", none, strained, idle, 125_000},
		{"the taker's suffer", none, idle, strained, 125_000},
		{"the floor", none, allowance{share: 0.001}, busy, FloorRate},
		{"a deadline", none, allowance{share: 0.25, needed: 300_000}, strained, 300_000},
		{"a limit of keys", limits{5000, NoByteLimit}, idle, idle, 5000},
		{"a limit of bytes", limits{NoRateLimit, 100_000}, idle, idle, 1000},
		{"a limit and a deadline", limits{5000, NoByteLimit}, allowance{share: 1, needed: NoRateLimit}, busy, 5000},
	} {
		var p pace
		var passed time.Duration
		moved := 0
		for range 500 {
			keys, _ := p.size(c.limits)
			work := time.Duration(keys) * time.Microsecond
			r := round{keys: keys, bytes: 100 * keys, call: work, storing: work, giver: report{work: work, allowance: c.giver}, taker: c.taker}
			passed += 2*work + p.after(&r, c.limits)
			moved += keys
		}

		if rate := float64(moved) / passed.Seconds(); rate < 0.98*c.want || rate > 1.02*c.want {
			t.Errorf("%s: %.0f keys/s, want %.0f", c.name, rate, c.want)
		}
	}
}

func TestThePaceFollowsTheWaitsOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pace
		shareAfter := func(everyFourth time.Duration) float64 {
			for i := range 400 {
				pass(5 * time.Millisecond)
				p.noteWait(100*time.Microsecond+time.Duration(i%4/3)*everyFourth, 1000)
			}
			return p.throttle.share()
		}

		if got := [3]float64{shareAfter(0), shareAfter(5 * time.Millisecond), shareAfter(0)}; got != [3]float64{1, minShare, 1} {
			t.Errorf("shares before, during and after congestion: %v", got)
		}
	})
}

func TestTheAllowanceFollowsRequestsAndDeadlines(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		var sum tally
		g := p.giver
		g.o.Requests = func() (all, slow uint64) { return sum.all, sum.slow }

		for range 100 { // in peace, 5 % are slow
			sum.all += 1000
			sum.slow += 50
			g.Sample(sum.all)
		}

		for _, c := range []struct {
			each tally
			want allowance
		}{
			{tally{}, allowance{share: 1, idle: true}},
			{tally{all: 100, slow: 8}, allowance{share: 1}},
			{tally{all: 100, slow: 20}, allowance{share: minShare}},
			{tally{all: 100, slow: 20, pulls: 15}, allowance{share: 1}},
		} {
			for range 20 {
				pass(timing.Tick)
				sum.all += c.each.all
				sum.slow += c.each.slow
				g.figures.pulls.Add(c.each.pulls)
				g.allowance()
			}
			if got := g.allowance(); got != c.want {
				t.Errorf("%+v: %+v, want %+v", c.each, got, c.want)
			}
		}

		p.set("k", "v", 0)
		g.SetDeadline(time.Now().Add(4 * time.Second))
		for _, want := range []float64{0.5, 1, NoRateLimit} {
			if got := g.allowance().needed; got != want {
				t.Errorf("%g keys/s are needed, want %g", got, want)
			}
			pass(time.Second)
		}
	})
}

func TestPullShare(t *testing.T) {
	var n Transfer
	for _, tc := range []struct {
		pulls, commands uint64
		want            float64
	}{{0, 0, 0}, {5, 100, 0.05}, {5, 200, 0}, {8, 200, 1}, {108, 250, 1}} {
		n.figures.pulls.Store(tc.pulls)
		n.Sample(tc.commands)
		if got := n.Figures().PullShare; got < tc.want-1e-5 || got > tc.want+1e-5 {
			t.Errorf("after %d of %d requests: %g, want %g", tc.pulls, tc.commands, got, tc.want)
		}
	}
}
