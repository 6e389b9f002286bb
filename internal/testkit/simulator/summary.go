package simulator

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Summary adds up runs. What it never counts is a hole in the generator.
type Summary struct {
	Runs, Failed int
	Took         time.Duration
	Counts       map[string]int
	pairs        map[[2]string]bool // of verbs, where the second came after the first in one run

	found, unchecked int // see Result
}

// Add counts a run.
func (s *Summary) Add(script Script, r Result) {
	if s.Counts == nil {
		s.Counts, s.pairs = map[string]int{}, map[[2]string]bool{}
		for name := range verbs {
			s.Counts["act "+name] = 0
		}
	}
	s.Runs++
	s.found += r.Found
	s.unchecked += r.Unchecked
	s.Took += r.Took
	if len(r.Findings) > 0 {
		s.Failed++
	}
	for what, n := range r.Counts {
		s.Counts[what] += n
	}
	for i, later := range script {
		for _, earlier := range script[:i] {
			s.pairs[[2]string{earlier.Verb, later.Verb}] = true
		}
	}
}

// Unchecked is the percentage of the values found by audits that could have been gone without a finding.
func (s *Summary) Unchecked() float64 { return 100 * float64(s.unchecked) / float64(max(s.found, 1)) }

// Unreached lists the acts and rules that no run has come to.
func (s *Summary) Unreached() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Counts)), func(what string) bool { return s.Counts[what] > 0 })
}

func (s *Summary) String() string {
	var b strings.Builder
	acts := 0
	for _, what := range slices.Sorted(maps.Keys(s.Counts)) {
		fmt.Fprintf(&b, "%10d  %s\n", s.Counts[what], what)
		if strings.HasPrefix(what, "act ") {
			acts += s.Counts[what]
		}
	}
	// Nothing comes before the set-up.
	possible := len(verbs) * (len(verbs) - 1)
	fmt.Fprintf(&b, "%d runs, %d with findings; %d acts, %d of %d pairs of acts; %v of virtual time\n",
		s.Runs, s.Failed, acts, len(s.pairs), possible, s.Took.Round(time.Minute))
	fmt.Fprintf(&b, "unchecked: %.1f %% (%d of %d values that audits found)\n", s.Unchecked(), s.unchecked, s.found)
	if unreached := s.Unreached(); len(unreached) > 0 {
		fmt.Fprintf(&b, "never reached: %s\n", strings.Join(unreached, "; "))
	}
	return b.String()
}
