package collector

import (
	"testing"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
)

func TestTheLackOfAReplicaKeepsItsDateUntilOneIsComplete(t *testing.T) {
	var w standbyWatch
	for i, step := range []struct {
		what    string
		present *diagnose.Standbys
		want    int64
	}{
		{"alone", &diagnose.Standbys{}, 1},
		{"a replica fills", &diagnose.Standbys{Filling: []string{"b"}}, 1},
		{"it is complete", &diagnose.Standbys{Complete: []string{"b"}, Filling: []string{"c"}}, 0},
		{"it has gone", &diagnose.Standbys{Filling: []string{"c"}}, 4},
		{"no primary", nil, 0},
		{"the primary again", &diagnose.Standbys{}, 6},
	} {
		w.note(step.present, int64(i+1))

		got := w.latest.Load()
		if ((got == nil) != (step.present == nil)) || ((got != nil) && (got.LackingSinceMS != step.want)) {
			t.Errorf("%s: want a lack since %d, got %+v", step.what, step.want, got)
		}
	}
}
