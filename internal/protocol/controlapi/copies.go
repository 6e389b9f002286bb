package controlapi

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Copies says how many keys, and how many recent hits, have a copy at the member that would take
// over. Where nothing was measured, the share is not known.
type Copies struct {
	CopiedKeys    int64 `json:"copied_keys"`
	MeasuredKeys  int64 `json:"measured_keys"`
	CopiedReads   int64 `json:"copied_reads"`
	MeasuredReads int64 `json:"measured_reads"`
}

// Add adds the counts of another member.
func (c *Copies) Add(other Copies) {
	c.CopiedKeys += other.CopiedKeys
	c.MeasuredKeys += other.MeasuredKeys
	c.CopiedReads += other.CopiedReads
	c.MeasuredReads += other.MeasuredReads
}

// OfKeys returns the share of the keys that have a copy, or -1 if it is not known.
func (c Copies) OfKeys() float64 { return measuredShare(c.CopiedKeys, c.MeasuredKeys) }

// OfReads returns the share of the hits whose key has a copy, or -1 if it is not known.
func (c Copies) OfReads() float64 { return measuredShare(c.CopiedReads, c.MeasuredReads) }

func measuredShare(copied, measured int64) float64 {
	if measured <= 0 {
		return -1
	}

	return min(1, float64(copied)/float64(measured))
}

// The values of Figures.AfterCrash. It is empty from a release that lacks the setting.
const (
	AfterCrashFade = "fade"
	AfterCrashKeep = "keep"
)

// afterCrashNote warns if what becomes of a copy depends on which member holds it.
func afterCrashNote(nodes []Node) string {
	replicated := false
	byChoice := map[string][]string{}
	for i := range nodes {
		if n := &nodes[i]; n.Answers {
			replicated = replicated || n.Figures.Replicas > 0
			byChoice[n.Figures.AfterCrash] = append(byChoice[n.Figures.AfterCrash], n.Addr)
		}
	}
	if !replicated || len(byChoice) < 2 {
		return ""
	}

	var groups []string
	for _, choice := range slices.Sorted(maps.Keys(byChoice)) {
		addrs := byChoice[choice]
		if choice == "" {
			choice = "a release without it"
		}

		group := choice + " on " + addrs[0]
		if len(addrs) > 1 {
			group += fmt.Sprintf(" and %d more", len(addrs)-1)
		}
		groups = append(groups, group)
	}

	return "members differ in after-crash (" + strings.Join(groups, "; ") + "): copies outlast a crash only where it is keep"
}
