package clustertest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/testkit/faulty"
)

// startInZones starts a, b and c with a faulty placement. Only c is in the zone that it needs.
func startInZones(t *testing.T, s *Sim, bug faulty.Placement) {
	s.Change = func(o *node.Options) {
		withReplica("keep")(o)
		o.PlaceSlots = bug
		if o.Host == "c" {
			o.Zone = faulty.Zone
		}
	}

	replicaCluster(t, s, 1, "c", "a", "b")
}

// wantPlacementFinding takes a cause, or "" for no such finding.
func wantPlacementFinding(t *testing.T, s *Sim, cause string) {
	t.Helper()
	pass(5 * time.Second)

	report := s.Do("a", "RING", "HISTORY", "PICTURE").Text()
	found := strings.Contains(report, `"rule":"placement"`)
	if found != (cause != "") || (found && !strings.Contains(report, `"cause":"`+cause+`"`)) {
		t.Errorf("want the cause %q for the placement in %.1500s", cause, report)
	}
}

func TestKeysOutliveAFaultyPlacementAndGoBackWithItsZone(t *testing.T) {
	for bug, causes := range map[faulty.Placement]struct{ with, without string }{
		faulty.Panics: {"panic_for_replicas", "panic"},
		faulty.Leaves: {"", "filled"},
	} {
		t.Run(bug.Name(), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				startInZones(t, s, bug)
				keys := newLedger(t, s)
				copied(t, s, 1, "a", "b", "c")
				before := s.Get("a").Node.View()
				wantPlacementFinding(t, s, causes.with)

				die(s, "c")
				keys.check()
				keys.write("changed", "new")
				keys.write("deleted", "")
				wantPlacementFinding(t, s, causes.without)

				s.Add("c", "a")
				keys.check()
				wantPlacementFinding(t, s, causes.with)
				if moves := topology.Diff(before, s.Get("a").Node.View()).Moves; len(moves) > 0 {
					t.Errorf("%d runs of slots have another owner than the rule gave them", len(moves))
				}
			})
		})
	}
}

// reportsLast protects the keys that begin with "report", while they take at most two fifths of the memory.
type reportsLast struct{}

func (reportsLast) Class(w eviction.Write) int {
	if bytes.HasPrefix(w.Key, []byte("report")) {
		return 1
	}

	return 0
}

func (reportsLast) Score(g eviction.Segment) int64 {
	turn := int64(g.Class)
	if g.Class == 1 && g.ClassBytes[1] > g.MaxBytes*2/5 {
		turn = -1
	}

	return turn<<48 - int64(g.Age)
}

func (reportsLast) Judge(eviction.Record) eviction.Verdict { return eviction.Drop }

func TestRollingRestartKeepsTheKeysOfAFullClusterUnderACustomPolicy(t *testing.T) {
	const reports = rowsToFill / 5 // over a quarter of what fits

	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		h := newHeated(t, s, 0, func(o *node.Options) {
			o.MaxMemory = fullMemory
			o.WarmDir = dir
			o.Replicas = 1
			o.Eviction = reportsLast{}
		})
		pass(4 * time.Second) // until holders accept the slots that have just moved
		h.write("report", reports)
		h.write("row", rowsToFill)
		pass(15 * time.Second)
		keys := h.servedKeys()

		wantReports := func(when string) {
			t.Helper()
			missing := 0
			for i := range reports {
				if !h.has(fmt.Sprint("report", i)) {
					missing++
				}
			}
			if missing > 0 {
				t.Errorf("%s, %d of %d protected keys are missing", when, missing, reports)
			}
		}

		for _, pair := range [][2]string{{"a", "b"}, {"b", "c"}, {"c", "a"}} {
			h.drain(pair[0])
			wantReports("while " + pair[0] + " is away")
			h.join(pair[0], pair[1])
			pass(15 * time.Second)
		}

		wantReports("in the end")
		if left := h.servedKeys(); left < keys*95/100 {
			t.Errorf("%d of %d keys are left, want 95 %%", left, keys)
		}
	})
}
