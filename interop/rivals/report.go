package main

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
)

// The goals of ring-cache under keep.
const (
	maxPeaceLoads = 0.85 // full, over Valkey's
	maxKillLoads  = 1.0  // full, the worst ten seconds over Valkey's worst
	maxKillMinute = 1.1  // with room, the worst minute over the same minute in peace

	maxCompressedLoads = 1.0 // full of records, over those of a Valkey with more memory
)

var errMissed = errors.New("a goal was missed")

// report is the results of runs with the same options.
type report []*result

// find returns nil if there was no such run.
func (results report) find(fill, event, product string) *result {
	for _, r := range results {
		if r.runID == (runID{fill, event, product}) {
			return r
		}
	}
	return nil
}

// peace returns the run of the same cluster without an event, or nil.
func (results report) peace(r *result) *result {
	product := r.Product
	if r.Fill == room && product == fade { // with room, after-crash changes nothing before a crash
		product = keep
	}

	for _, peace := range []*result{results.find(r.Fill, control, r.Product), results.find(r.Fill, control, product)} {
		if peace != nil && (r.Fill == room || peace.Replicas == r.Replicas) {
			return peace
		}
	}
	return nil
}

func (results report) print(out io.Writer) error {
	var crashed, moved report
	for _, r := range results {
		if r.Move == nil {
			crashed = append(crashed, r)
		} else {
			moved = append(moved, r)
		}
	}
	return errors.Join(crashed.printCrashes(out), moved.printMoves(out))
}

func (results report) printCrashes(out io.Writer) error {
	if len(results) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)

	fmt.Fprintln(w, "Database loads a second, from the event on. A read that fails is a load, but no miss.")
	fmt.Fprintln(w, "RUN\tMEAN\tWORST 10 S\tWORST MINUTE\tOVER PEACE\tMISSES, WORST 10 S\tRESIDENT\tSENT LATE")
	for _, r := range results {
		overPeace := "-"
		if peace := results.peace(r); peace != nil {
			overPeace = fmt.Sprintf("%.2f", r.worstMinuteOver(peace))
		}
		fmt.Fprintf(w, "%v\t%.1f\t%.1f\t%.1f\t%s\t%.1f\t%d MiB\t%.1f s\n", r.runID, mean(r.watched(loads)), r.worst(loads, 10),
			r.worst(loads, 60), overPeace, r.worst(misses, 10), infoSum(r.ServersBefore, "used_memory_rss")>>20, r.Lag)
	}

	fmt.Fprintln(w, "\nWhat users feel, from the event on. In brackets are the losses that WAIT had confirmed.")
	fmt.Fprintln(w, "RUN\tFAILED REQUESTS\tLOST LOGINS\tLOCKS\tTAG SETS\tOLD VALUES\tOLD PAGES\tWAIT CONFIRMED")
	for _, r := range results {
		fmt.Fprintf(w, "%v\t%d\t", r.runID, r.total(failedRequests))
		for _, lost := range []counter{lostLogins, lostLocks, lostTagSets} {
			fmt.Fprintf(w, "%d (%d)\t", r.total(lost), r.total(lost.confirmed()))
		}
		fmt.Fprintf(w, "%d\t%d\t%d of %d\n", r.total(oldValues), r.total(oldPages), r.total(confirmedWrites), r.total(awaitedWrites))
	}

	fmt.Fprintln(w)
	return w.Flush()
}

// goal is a figure with its upper limit.
type goal struct {
	what            string
	measured, limit float64
}

// goals returns those that a run has to meet, as far as the runs to compare it with were made.
func (results report) goals(r *result) (goals []goal) {
	if r.Move != nil && r.Product == ringcache {
		return results.moveGoals(r)
	}
	if r.Product != keep {
		return nil
	}

	if r.Fill == room {
		lost := 0
		for _, c := range []counter{lostLogins, lostLocks, lostTagSets} {
			lost += sum(r.Counts[c.confirmed()])
		}
		goals = append(goals, goal{"confirmed logins, locks and tag sets lost", float64(lost), 0})

		if peace := results.peace(r); peace != nil && r.Event == "kill" {
			goals = append(goals, goal{"loads of the worst minute over peace", r.worstMinuteOver(peace), maxKillMinute})
		}
		return goals
	}

	rival := results.find(full, r.Event, valkey)
	switch {
	case rival == nil:
	case r.Compressed:
		goals = append(goals, goal{"loads over Valkey's", mean(r.watched(loads)) / mean(rival.watched(loads)), maxCompressedLoads},
			goal{"loads of the worst 10 s over Valkey's", r.worst(loads, 10) / rival.worst(loads, 10), maxCompressedLoads})
	case r.Event == control:
		goals = append(goals, goal{"loads over Valkey's", mean(r.watched(loads)) / mean(rival.watched(loads)), maxPeaceLoads})
	case r.Event == "kill":
		goals = append(goals, goal{"loads of the worst 10 s over Valkey's", r.worst(loads, 10) / rival.worst(loads, 10), maxKillLoads})
	}
	return goals
}

// judge prints the goals. It fails if one was missed, or if a run cannot be trusted.
func (results report) judge(out io.Writer) error {
	var missed, flaws error
	for _, r := range results {
		flaws = errors.Join(flaws, r.flaw())

		for _, g := range results.goals(r) {
			verdict := "met"
			if g.measured > g.limit {
				verdict = "MISSED"
				missed = errMissed
			}
			fmt.Fprintf(out, "%-6s  %v: %s: %.3g, at most %g\n", verdict, r.runID, g.what, g.measured, g.limit)
		}
	}
	return errors.Join(missed, flaws)
}

// flaw says why a run does not show what its name claims.
func (r *result) flaw() error {
	switch {
	case r.Counts[wrongValues] != nil:
		return fmt.Errorf("%v returned values that nobody wrote: %q", r.runID, r.Examples[wrongValues])
	case r.Fill == full && r.Event == rolling.name && r.Events[len(r.Events)-1].At > float64(r.Before+len(r.watched(reads))):
		return fmt.Errorf("%v: the restarts have outlasted the load; raise -watch", r.runID)
	case r.Retrained && r.Event == rolling.name:
		return fmt.Errorf("%v: nodes that came back empty have trained on the measured records, which flatters it; repeat the run", r.runID)
	case r.Retrained:
		return fmt.Errorf("%v has trained on the measured records, which flatters it; repeat the run", r.runID)
	case r.Fill == full && infoSum(r.ServersBefore, "evicted_keys") == 0:
		return fmt.Errorf("%v was not full; raise -rows or -row-size", r.runID)
	case r.Fill == room && infoSum(r.ServersAfter, "evicted_keys") > 0:
		return fmt.Errorf("%v had no room; raise -room-memory", r.runID)
	case r.Fill == room && r.Counts[confirmedWrites] == nil:
		return fmt.Errorf("%v: WAIT confirmed no write, so no confirmed one could be lost", r.runID)
	}
	return nil
}
