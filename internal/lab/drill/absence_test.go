package drill

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
)

func TestShortSplitKeepsAllKeys(t *testing.T) {
	t.Parallel()
	if err := checkHost("127.1.0.1"); err != nil {
		t.Skip(err)
	}
	o := short(t, "split")
	o.NoControl, o.Away, o.Audit, o.Duration, o.BinRequests = true, time.Second, 4000, time.Second, 100
	o.Timeout = shortTimeout
	r, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	r.Judge(Limits{Kept: 100})
	if len(r.Missed) > 0 {
		t.Error(r.Missed, r.Summary.Check.Examples)
	}
	s := r.Summary
	if s.Kept.All.Stored != 2000 || s.Kept.Majority.Stored < 1100 || s.Kept.Majority.Stored > 1550 {
		t.Errorf("%#v, want 2000 keys and two thirds of them with the majority", s.Kept)
	}
	if s.Errors == 0 || s.Control.Reads != 0 || s.WorstDrop != 0 {
		t.Errorf("%d errors, %d reads of a control, drop %v", s.Errors, s.Control.Reads, s.WorstDrop)
	}
}

func TestSplitLeavesClientsOnBothSides(t *testing.T) {
	n, single := testNetwork(t)
	other := n.add("127.0.0.1:1") // stays down
	n.split(single.index)
	if !single.isCut(outside) || !single.isCut(other.index) || !other.isCut(aside) || other.isCut(outside) {
		t.Errorf("cuts %v", n.cuts)
	}
	c, err := n.dialAside(t.Context(), single.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, err := say(c, "one", 30*time.Second); got != "one" {
		t.Errorf("a client on the node's side got %q, %v", got, err)
	}
}

// Every lost lock and counter is counted once, whether an attempt meets it or not.
func TestLostLocksAreSeen(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, o := t.Context(), short(t, "locks")
	f, err := newNodeSet(&o)
	must(err)
	sys, err := newRing(f)
	must(err)
	defer sys.close()
	must(sys.start(ctx, 1))
	c, err := client.Open(ctx, client.Options{Seeds: sys.addrs(), Timeout: time.Minute})
	must(err)
	defer c.Close()
	var game contest
	must(game.store(ctx, c, 0, 4))
	_, err = c.Remove(ctx, lockKey(1), tallyKey(1), lockKey(2), tallyKey(2))
	must(err)
	for _, n := range []int{0, 1, 0, 1} {
		game.attempt(ctx, c, n)
	}
	must(game.verify(ctx, c, 0, 4))
	if want := (Locks{Attempts: 8, SecondHolders: 2, CountersAnew: 2}); game.sum != want {
		t.Errorf("%+v, want %+v", game.sum, want)
	}
}

func TestRecoveryAndMedian(t *testing.T) {
	o := reportOptions(t)
	r := &run{o: o, main: filled(o, 30, 100, 90), control: filled(o, 30, 100, 90), recoveries: []time.Duration{5 * time.Second}}
	for _, second := range []int{14, 15, 25} { // only 15 is 10 to 20 s after the heal
		c := &cell{requests: 100, reads: 100, hits: 40, origin: 60}
		c.latency.Record(100 * time.Millisecond)
		r.main.cells[second].Store(c)
	}
	if got := r.recovery(); Points(got.Drop) != "-5.00" || got.Origin != 1.5 {
		t.Errorf("%+v, want 5 points and 1.5 times", got)
	}
	if got, want := r.median(0, 30), (Median{Worst: 100, Control: 1, Slow: 3}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestLimitsOfAbsences(t *testing.T) {
	limits := Limits{Kept: 99.9, KeptMajority: 100, HealDrop: 2, HealOrigin: 1.2, Median: time.Millisecond}
	for want, s := range map[string]Summary{
		"":                         {Kept: Kept{All: Share{200_000, 199_800}}, Recovery: &Recovery{2, 1.2}, Locks: &Locks{Failed: 9}},
		"199799 of 200000":         {Kept: Kept{All: Share{200_000, 199_799}}},
		"199999 of the majority's": {Kept: Kept{Majority: Share{200_000, 199_999}}},
		"2.10 points":              {Recovery: &Recovery{Drop: 2.1}},
		"1.30 times":               {Recovery: &Recovery{Origin: 1.3}},
		"1 locks":                  {Locks: &Locks{SecondHolders: 1}},
		"1 counters":               {Locks: &Locks{CountersAnew: 1}},
		"worst second 2.0 ms":      {Median: Median{Worst: 2}},
	} {
		r := Report{Summary: s}
		r.Judge(limits)
		if len(r.Missed) != min(1, len(want)) || !strings.Contains(strings.Join(r.Missed, ""), want) {
			t.Errorf("missed %q, want %q", r.Missed, want)
		}
	}
	if got := (Share{1_000_000, 999_999}).String(); got != "99.999%" {
		t.Errorf("one lost key shows as %s", got)
	}
}
