package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// keptCalls is how many calls of earlier rounds a key's history begins with.
	keptCalls = 40
	// maxHistories bounds the keys of each kind of finding whose history is written. The others get a line.
	maxHistories = 100
)

// keyCase is what the judge has of one key from round to round.
type keyCase struct {
	key     string
	judge   *judge
	history []*call
}

func newKeyCase(key string) *keyCase { return &keyCase{key: key, judge: newJudge()} }

// finding is the first harm of its kind, or the first lag, that a key has shown in a round.
type finding struct {
	verdict
	key     string
	call    *call
	history []*call
}

// report is what one round has shown.
type report struct {
	clock    clock
	fault    *fault
	evidence []string // the state of replication before the fault

	tally    tally
	findings []finding
}

// hear judges the calls that a key has had in the round.
func (r *report) hear(k *keyCase, calls []*call) {
	k.history = slices.Concat(k.history[max(0, len(k.history)-keptCalls):], calls)
	reported := map[harm]bool{}

	for _, c := range calls {
		if c.failure == "" {
			r.tally.Answered++
		} else {
			r.tally.Failed++
		}

		v := k.judge.step(c, r.fault)
		r.tally.addExcuses(v.excuses)
		if (v.harm == "" && v.lag == 0) || reported[v.harm] {
			continue
		}
		reported[v.harm] = true
		r.findings = append(r.findings, finding{verdict: v, key: k.key, call: c, history: k.history})

		if v.harm != "" {
			r.tally.addHarm(v.harm, 1)
		} else {
			r.tally.Lags++
			r.tally.LongestLag = max(r.tally.LongestLag, v.lag)
		}
	}
}

// sum returns the figures once all keys have been heard.
func (r *report) sum() tally {
	t := r.tally
	t.Faults = 1
	if len(t.Harm) > 0 {
		t.Harmful = 1
	}
	if r.fault.replaced > 0 {
		t.Replaced = 1
	}

	t.addStart(r.row(), outcomes{Faults: 1, Harmful: t.Harmful})
	if r.fault.twoOut {
		t.Harmful = 0
		t.Harm = nil
	}

	return t
}

// row says what the cluster was doing when the fault began.
func (r *report) row() string {
	switch f := r.fault; {
	case f.twoOut:
		return twoOutRow
	case f.inMove:
		return f.move.kind.row()
	default:
		return restRow
	}
}

// line sums the round up.
func (r *report) line() string {
	f := r.fault
	replaced := "not replaced"
	if f.replaced > 0 {
		replaced = fmt.Sprintf("replaced after %.1fs", (f.replaced - f.began).Seconds())
	}

	return fmt.Sprintf("fault %d at %s, %v, %s, %s, whole %.1fs after its return: %s",
		f.number, r.clock.wall(f.began), f, r.row(), replaced, (f.settled - f.healed).Seconds(), r.tally.findings())
}

// text returns the whole report: the fault, a line for each finding, the evidence for lags, and the histories.
func (r *report) text() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s\n%s\n\n", r.line(), r.tally.calls())
	for _, m := range r.moments() {
		fmt.Fprintln(&text, m.text)
	}

	slices.SortStableFunc(r.findings, func(a, b finding) int { return cmp.Compare(a.call.ended, b.call.ended) })
	fmt.Fprint(&text, "\n== Findings, in the order of time\n")
	for _, found := range r.findings {
		fmt.Fprintf(&text, "%s: %s\n", found.title(), r.describe(found.call))
	}

	fmt.Fprintf(&text, "\n== Replication before the fault\n%s\n", strings.Join(r.evidence, "\n"))

	written := map[harm]int{}
	for _, found := range r.findings {
		written[found.harm]++
		if written[found.harm] <= maxHistories {
			fmt.Fprintf(&text, "\n== %s\n%s", found.title(), r.historyOf(found))
		}
	}

	return text.String()
}

func (f finding) title() string {
	what := string(f.harm)
	if f.harm == "" {
		what = fmt.Sprintf("lag of at least %v before fault %d", f.lag.Round(time.Millisecond), f.lagFault.number)
	}

	return fmt.Sprintf("%s (slot %d), %s", f.key, ring.SlotString(f.key), what)
}

// moment is a line of a history.
type moment struct {
	at   time.Duration
	text string
}

// moments returns the steps of the fault.
func (r *report) moments() (all []moment) {
	f := r.fault
	for _, m := range []moment{
		{f.began, fmt.Sprintf("%s of node %d begins", f.kind, f.machine+1)},
		{f.struck, "it has taken effect"},
		{f.replaced, "the other nodes show it without slots"},
		{f.healed, "it is brought back"},
		{f.settled, "cluster wait --replicated has returned"},
	} {
		if m.at > 0 {
			all = append(all, moment{m.at, r.when(m.at) + "  ---- " + m.text})
		}
	}

	return all
}

// historyOf returns a key's calls among the steps of the fault.
func (r *report) historyOf(found finding) string {
	all := r.moments()
	for _, c := range found.history {
		line := r.describe(c)
		if c == found.call {
			line += "   <==== " + cmp.Or(string(found.harm), "lag")
		}
		all = append(all, moment{c.sent, line})
	}
	slices.SortStableFunc(all, func(a, b moment) int { return cmp.Compare(a.at, b.at) })

	var text strings.Builder
	for _, m := range all {
		fmt.Fprintln(&text, m.text)
	}

	return text.String()
}

func (r *report) describe(c *call) string {
	way := c.door
	if c.node != unknownNode {
		way += fmt.Sprint(" to node ", c.node+1)
	}
	took := float64(c.ended-c.sent) / float64(time.Millisecond)

	return fmt.Sprintf("%s %7.1fms  %-20s  %-20s  %s", r.when(c.sent), took, way, c.request(), c.outcome())
}

// when gives an instant by the wall clock, for the nodes' logs, and from the beginning of the fault.
func (r *report) when(instant time.Duration) string {
	return fmt.Sprintf("%s %+8.3fs", r.clock.wall(instant), (instant - r.fault.began).Seconds())
}
