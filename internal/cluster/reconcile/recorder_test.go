package reconcile

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

type fakeLog struct {
	now, keys, trimmed int64
	changes, until     uint64
	on                 bool
	trims              int
}

func (l *fakeLog) Now() int64                     { return l.now }
func (l *fakeLog) ListChanges(on bool)            { l.on, l.until = on, 0 }
func (l *fakeLog) ListUntil(changes uint64)       { l.on, l.until = l.changes < changes, changes }
func (l *fakeLog) Listed() (int64, int64, uint64) { return l.keys, 100, l.changes }
func (l *fakeLog) TrimChanges(before int64)       { l.trimmed, l.trims = before, l.trims+1 }

func TestLoneNodeStopsListingBetweenTicks(t *testing.T) {
	for seeded, want := range map[bool]uint64{false: loneChanges, true: 0} {
		l := &fakeLog{now: 1e12}
		r := NewRecorder(l, seeded)
		r.Members(map[topology.NodeID]bool{{1}: true})
		if !l.on || l.until != want {
			t.Errorf("seeded %v, at the start: %+v", seeded, l)
		}
		r.Tick(0)
		if !l.on || l.until != want {
			t.Errorf("seeded %v, after a tick: %+v", seeded, l)
		}
		r.Expect(topology.NodeID{2}, 0)
		if !l.on || l.until != 0 {
			t.Errorf("seeded %v, with a node to wait for: %+v", seeded, l)
		}
	}
}

func TestRecorder(t *testing.T) {
	l := &fakeLog{now: 1e12}
	r := NewRecorder(l, false)
	members := func(owns ...bool) func() {
		m := map[topology.NodeID]bool{}
		for i, o := range owns {
			m[topology.NodeID{byte(i)}] = o
		}
		return func() { r.Members(m) }
	}
	for _, step := range []struct {
		what  string
		do    func()
		after int64
		on    bool
	}{
		{"joining", members(false), 0, false},
		{"alone", members(true), 0, true},
		{"alone, busy and without seeds", func() { l.changes = loneChanges }, 1, false},
		{"whole", members(true, true, true), 0, false},
		{"a suspect", func() { r.Suspect(true) }, 0, true},
		{"cleared", func() { r.Suspect(false) }, linger, false},
		{"one died", members(true, true), diedFor - 1, true},
		{"it is joining", members(true, true, false), 0, true},
		{"it is back", members(true, true, true), linger, false},
		{"it drains", members(true, true, false), 0, false},
		{"it has left", members(true, true), leftFor - 1, true},
		{"for good", func() {}, linger, false},
		{"it borrows entries", r.Borrow, 0, true},
		{"their lender still keeps them", func() {}, leftFor - 1, true},
		{"the loan is over", func() {}, linger, false},
		{"another member misses one", func() {
			l.keys = 100
			r.Expect(topology.NodeID{9}, 0)
		}, 0, true},
	} {
		step.do()
		if step.after > 0 {
			l.now += step.after
			r.Tick(0)
		}
		if l.on != step.on {
			t.Errorf("%s: listing is %v", step.what, l.on)
		}
	}
	if l.trimmed != l.now-recent {
		t.Error("a full log made no room for a new absence")
	}
	l.now += diedFor
	r.Tick(5)
	if !l.on || l.trimmed != 5 {
		t.Errorf("while slots fade: %+v", l)
	}
}

func TestChangesAreListedOnlyBrieflyForAClaim(t *testing.T) {
	log := &fakeLog{now: 1000}
	r := NewRecorder(log, true)
	r.Members(map[topology.NodeID]bool{{1}: true, {2}: true})
	log.now += 2 * linger
	r.Tick(0)

	log.now += trimEvery
	claimed := log.now
	r.Claim()
	log.now += claimedWithin - 1
	r.Moving()
	r.Tick(0)
	if !log.on || (log.trimmed != claimed-1) {
		t.Fatalf("before the claim is due, the list is on: %v, and begins at %d; want it on, from %d", log.on, log.trimmed, claimed-1)
	}

	log.now++
	r.Moving()
	r.Tick(0)
	if log.on {
		t.Error("the list stays on after the claim, while slots move; want it off")
	}
}

func TestIdleNodeKeptWalkingItsChangeLog(t *testing.T) {
	l := &fakeLog{now: 1e12}
	r := NewRecorder(l, true)
	r.Members(map[topology.NodeID]bool{{1}: true})
	for end := l.now + diedFor; l.now < end; l.now += 1000 {
		r.Tick(0)
	}
	if l.trims > 12 {
		t.Errorf("%d walks in the hour that it waited for others", l.trims)
	}
	l.now += linger
	r.Tick(0)
	if l.on || l.trimmed <= l.now {
		t.Errorf("the log outlived the wait: %+v", l)
	}
}

func TestFirstNodeListedTheBulkLoadOfANewCluster(t *testing.T) {
	l := &fakeLog{now: 1e12}
	r := NewRecorder(l, false)
	r.Members(map[topology.NodeID]bool{{1}: true})
	r.Members(map[topology.NodeID]bool{{1}: true, {2}: true})
	r.Tick(0)
	if !l.on || l.until != loneChanges || !r.Settled() {
		t.Errorf("after a join: %+v", l)
	}

	r.Suspect(true)
	r.Tick(0)
	if !l.on || l.until != 0 || r.Settled() {
		t.Errorf("with a suspect: %+v", l)
	}
}

func TestLogEndedBeforeASlowSaverWasBack(t *testing.T) {
	l := &fakeLog{now: 1e12}
	r := NewRecorder(l, true)
	self, saver := topology.NodeID{1}, topology.NodeID{2}

	r.Members(map[topology.NodeID]bool{self: true, saver: false})
	r.AwaitSaver(saver, time.Hour)
	r.Members(map[topology.NodeID]bool{self: true})

	for minute := 1; minute <= 70; minute++ {
		l.now += time.Minute.Milliseconds()
		r.Tick(0)

		if (minute < 60 && !l.on) || (minute == 70 && l.on) {
			t.Fatalf("after %d minutes, changes are listed: %v", minute, l.on)
		}
	}
}

func TestLongListIsGivenUpOnlyIfNothingNeedsIt(t *testing.T) {
	for name, tc := range map[string]struct {
		keys    int64
		prepare func(*Recorder)
		trims   int
	}{
		"it is long":       {lightList + 1, func(*Recorder) {}, 1},
		"it is short":      {lightList, func(*Recorder) {}, 0},
		"a member is away": {lightList + 1, func(r *Recorder) { r.Expect(topology.NodeID{1}, 0) }, 0},
		"entries fade":     {lightList + 1, (*Recorder).Doubt, 0},
	} {
		log := &fakeLog{now: 1e12}
		r := NewRecorder(log, true)
		tc.prepare(r)

		log.keys = tc.keys
		r.Lighten()
		if log.trims != tc.trims {
			t.Errorf("%s: the list was trimmed %d times, want %d", name, log.trims, tc.trims)
		}
	}
}
