package adminhttp

import (
	"testing"
	"time"
)

func refilledSource(keys uint64, members int) *fakeSource {
	src := &fakeSource{}
	src.stats.Member.State = "active"
	src.stats.Handoff.TransferredKeys = keys
	src.stats.Cluster.Members = members
	src.stats.Cluster.Owners = 1

	return src
}

func TestRolloutPausesOnlyWhileOthersServe(t *testing.T) {
	for _, c := range []struct {
		name        string
		first, then *fakeSource
		after       time.Duration
		ready       bool
	}{
		{"within the pause", refilledSource(9, 3), refilledSource(9, 3), 59 * time.Second, false},
		{"after it", refilledSource(9, 3), refilledSource(9, 3), time.Minute, true},
		{"a new cluster, and then a move", refilledSource(0, 3), refilledSource(9, 3), time.Second, true},
		{"the others have gone", refilledSource(9, 3), refilledSource(9, 1), time.Second, true},
	} {
		var p rolloutPause
		began := time.Unix(1e6, 0)
		_ = p.check(c.first, pace{pause: time.Minute}, began) // starts the pause
		if err := p.check(c.then, pace{pause: time.Minute}, began.Add(c.after)); (err == nil) != c.ready {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

type agedSource struct {
	*fakeSource
	oldest bool
}

func (s agedSource) HasRunLongest() bool { return s.oldest }

func TestOneNodeIsReadyAtOnceAfterAStopOfAll(t *testing.T) {
	for _, oldest := range []bool{true, false} {
		var p rolloutPause

		err := p.check(agedSource{refilledSource(9, 3), oldest}, pace{pause: time.Minute}, time.Unix(1e6, 0))
		if (err == nil) != oldest {
			t.Errorf("it has run longest: %v; the probe says %v, want only that node to skip the pause", oldest, err)
		}
	}
}

func TestPauseIsAParameterOfTheProbe(t *testing.T) {
	s := startAdmin(t, Options{})
	s.Attach(refilledSource(9, 3))

	for query, want := range map[string]int{
		"":                   200,
		"refilled":           200,
		"refilled&pause=0s":  200,
		"refilled&pause=1h":  503,
		"refilled&pause=60":  400,
		"refilled&pause=-1s": 400,
		"refilled&pause=2h":  400,

		"refilled&pause=1h&rollout=1h": 503,
		"refilled&pause=1h&rollout=9s": 200,
		"refilled&pause=1h&rollout=90": 400,
	} {
		if status, body := get(t, s, "/readyz?"+query); status != want {
			t.Errorf("%s: %d %q, want %d", query, status, body, want)
		}
	}
}

func TestPausesOfManyPodsOutlastHelmWait(t *testing.T) {
	chart := pace{pause: time.Minute, rollout: 150 * time.Second}

	for pods, want := range map[int]time.Duration{2: time.Minute, 3: 44 * time.Second, 5: 24 * time.Second, 25: 0, 50: 0} {
		var p rolloutPause
		began := time.Unix(1e6, 0)
		now := began
		for p.check(refilledSource(9, pods), chart, now) != nil {
			now = now.Add(time.Second)
		}

		if paused := now.Sub(began); paused != want {
			t.Errorf("one of %d pods pauses for %v, want %v", pods, paused, want)
		}
		if err := p.check(refilledSource(9, pods-1), chart, now); err != nil {
			t.Errorf("when the next of %d pods stops: %v", pods, err)
		}
	}
}
