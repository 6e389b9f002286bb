package adminhttp

import (
	"context"
	"errors"
	"testing"
	"time"
)

func lists(others bool, err error) func(context.Context) (bool, error) {
	return func(context.Context) (bool, error) { return others, err }
}

func TestLoneNodeWaitsAMinuteForListedOthers(t *testing.T) {
	for _, c := range []struct {
		name      string
		discovery func(context.Context) (bool, error)
		members   int
		after     time.Duration
		ready     bool
	}{
		{"others are listed", lists(true, nil), 1, 59 * time.Second, false},
		{"they never answer", lists(true, nil), 1, time.Minute, true},
		{"it has reached one, which owns no slots", lists(true, nil), 2, 0, true},
		{"only itself is listed", lists(false, nil), 1, 0, true},
		{"discovery fails", lists(false, errors.New("no DNS")), 1, 0, false},
		{"discovery fails for good", lists(false, errors.New("no DNS")), 1, time.Minute, true},
		{"it has no discovery", nil, 1, 0, true},
	} {
		began := time.Unix(1e6, 0)
		s := solitude{othersListed: c.discovery}
		s.begin(began)

		err := s.check(t.Context(), refilledSource(0, c.members), began.Add(c.after))
		if (err == nil) != c.ready {
			t.Errorf("%s: the probe says %v, want ready: %v", c.name, err, c.ready)
		}
	}
}

func TestOnlyTheFirstRefilledProbeWaitsForOthers(t *testing.T) {
	s := startAdmin(t, Options{OthersListed: lists(true, nil)})

	for _, step := range []struct {
		name    string
		members int
		path    string
		want    int
	}{
		{"alone", 1, "/readyz", 200},
		{"alone", 1, "/readyz?refilled", 503},
		{"alone", 1, "/readyz?refilled&pause=60s", 503},
		{"joined", 3, "/readyz?refilled", 200},
		{"the others have died", 1, "/readyz?refilled", 200},
	} {
		s.Attach(refilledSource(0, step.members))

		if status, body := get(t, s, step.path); status != step.want {
			t.Errorf("%s: %s gives %d %q, want %d", step.name, step.path, status, body, step.want)
		}
	}
}
