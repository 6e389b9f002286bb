package main

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// rounds is how often a loss must show. Each run of the new build must then be worse than each of the release,
	// which for equal builds has a chance of 1 in 70 even where calls fail at random.
	rounds = 4

	// The quiet clients have lost if their p99 is above both of these.
	tolerableP99 = 20 * time.Millisecond
	p99Factor    = 3
)

// trial is all runs of one case.
type trial struct {
	drawnCase
	runs      map[string][]*outcome // by the name of the build
	candidate string
	valkey    string
	findings  []string
}

// toRepeat returns the builds whose next runs could still refute a finding.
func (t *trial) toRepeat(o *options) (due []build) {
	if len(t.lossesTo(o.release.name)) > 0 {
		due = append(due, o.release)
	}
	if t.place.losesKeys() && t.difference() != "" {
		due = append(due, o.valkey)
	}

	if len(due) == 0 {
		return nil
	}

	return append(due, o.candidate)
}

// judge returns the faults of the new build, and its losses.
func (t *trial) judge(release build) (findings []string) {
	for _, run := range t.runs[t.candidate] {
		if run.wrong != "" {
			findings = append(findings, "WRONG: "+run.wrong)
			break
		}
	}
	if difference := t.difference(); difference != "" {
		findings = append(findings, "WRONG: "+difference)
	}

	for _, loss := range t.lossesTo(release.name) {
		findings = append(findings, "LOST to "+release.name+": "+loss)
	}

	return findings
}

// difference describes a confirmed answer that is not Valkey's. Either server may have evicted a key, if
// the place is so. The answer must then differ in all runs of both.
func (t *trial) difference() string {
	runs := t.runs[t.candidate]
	right := t.runs[t.valkey][0].answers

	for _, name := range slices.Sorted(maps.Keys(right)) {
		differs := func(run *outcome) bool {
			answer, served := run.answers[name]
			agrees := func(valkey *outcome) bool { return valkey.answers[name] == answer }

			return served && !slices.ContainsFunc(t.runs[t.valkey], agrees)
		}

		first := slices.IndexFunc(runs, differs)
		if first >= 0 && (!t.place.losesKeys() || all(runs, differs)) {
			return fmt.Sprintf("%s gave %s, and on Valkey %s", name, runs[first].answers[name], right[name])
		}
	}

	return ""
}

// lossesTo describes in what all runs of the new build are worse than all of a release.
func (t *trial) lossesTo(release string) (losses []string) {
	ours := t.runs[t.candidate]
	theirs := t.runs[release]

	failed := func(run *outcome) int { return run.failed }
	fewest := slices.Min(each(ours, failed))
	most := slices.Max(each(theirs, t.unserved))

	if fewest > most {
		losses = append(losses, fmt.Sprintf("%v calls failed, and there %v; the first with %.200q", each(ours, failed), each(theirs, failed), ours[0].firstFailure))
	} else if name := t.servedOnlyBy(theirs); name != "" {
		losses = append(losses, fmt.Sprintf("%s fails with %.200q", name, ours[0].failures[name]))
	}

	for _, activity := range slices.Sorted(maps.Keys(ours[0].latencies)) {
		p99 := func(run *outcome) time.Duration { return run.p99(activity).Round(100 * time.Microsecond) }

		if best := slices.Min(each(ours, p99)); best > tolerableP99 && best > p99Factor*slices.Max(each(theirs, p99)) {
			losses = append(losses, fmt.Sprintf("p99 of %s is %v, and there %v", activity, each(ours, p99), each(theirs, p99)))
		}
	}

	return losses
}

// unserved counts the calls that have failed or got a wrong answer. To refuse one of the latter is no loss.
func (t *trial) unserved(run *outcome) int {
	count := run.failed
	for name, right := range t.runs[t.valkey][0].answers {
		if answer, served := run.answers[name]; served && answer != right {
			count++
		}
	}

	return count
}

// servedOnlyBy returns a call that always fails on the new build, and always gets the right answer in other runs.
// The counts would hide it behind another call that the new build serves for the first time.
func (t *trial) servedOnlyBy(theirs []*outcome) string {
	right := t.runs[t.valkey][0].answers

	for _, name := range slices.Sorted(maps.Keys(right)) {
		fails := func(run *outcome) bool { return run.failures[name] != "" }
		serves := func(run *outcome) bool {
			answer, served := run.answers[name]
			return served && answer == right[name]
		}

		if all(t.runs[t.candidate], fails) && all(theirs, serves) {
			return name
		}
	}

	return ""
}

func all(runs []*outcome, holds func(*outcome) bool) bool {
	return !slices.Contains(each(runs, holds), false)
}

func each[T any](runs []*outcome, figure func(*outcome) T) (figures []T) {
	for _, run := range runs {
		figures = append(figures, figure(run))
	}

	return figures
}
