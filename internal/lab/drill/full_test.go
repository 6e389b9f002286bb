package drill

import (
	"strings"
	"testing"
	"time"
)

func fullDrill(t *testing.T, scenario string) Options {
	o := short(t, scenario)
	o.Full, o.Nodes, o.MaxMemory, o.Keys, o.Rate, o.BinRequests = true, 2, "16mb", 100, 100, 100
	o.Before, o.Duration = time.Second, time.Second
	return o
}

// One node has no room for the keys of both, so they survive only in the warm files.
func TestRollingRestartOfFullNodesKeepsTheirKeys(t *testing.T) {
	t.Parallel()
	o := fullDrill(t, "rolling-seedless")

	// Half of all slots change hands at once, which takes a node's heap up to 10 MiB beyond its grant, the more the
	// less CPU its collector gets. It evicts as much, whatever its size. On 16 MiB that would hide what the files do.
	o.MaxMemory = "64mb"
	o.Args = append(o.Args, "--join-steps=1")
	r, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	r.Judge(Limits{Kept: 70})
	if len(r.Missed) > 0 {
		t.Error(r.Missed, r.Summary.Check.Examples)
	}
	const fit = 2 * 64 << 20 / 4096
	kept := r.Summary.Kept
	if kept.All.Stored > fit || kept.All.Stored < fit/2 || kept.Control.Found < fit/2 {
		t.Errorf("%#v, want on both sides about the %d keys that fit", kept, fit)
	}
}

func TestFullDrillRefusesNodesWithRoom(t *testing.T) {
	t.Parallel()
	o := fullDrill(t, "join")
	o.Kept, o.NoControl = 10, true
	_, err := Run(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), "is not full") {
		t.Errorf("got %v", err)
	}
}
