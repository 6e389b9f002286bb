package controlapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Copies says how many keys, and how many recent hits, have a copy at the member that would take
// over. Where nothing was measured, the share is not known.
type Copies struct {
	CopiedKeys    int64 `json:"copied_keys"`
	MeasuredKeys  int64 `json:"measured_keys"`
	CopiedReads   int64 `json:"copied_reads"`
	MeasuredReads int64 `json:"measured_reads"`

	// While copies are refilled: the keys that this has to go through, those still to come, and how many
	// a second it does; 0 if that is not known yet.
	RefillKeys     int64 `json:"refill_keys,omitempty"`
	RefillLeftKeys int64 `json:"refill_left_keys,omitempty"`
	RefillRate     int64 `json:"refill_rate,omitempty"`
}

// Add adds the counts of another member.
func (c *Copies) Add(other Copies) {
	c.CopiedKeys += other.CopiedKeys
	c.MeasuredKeys += other.MeasuredKeys
	c.CopiedReads += other.CopiedReads
	c.MeasuredReads += other.MeasuredReads
	c.RefillKeys += other.RefillKeys
	c.RefillLeftKeys += other.RefillLeftKeys
	c.RefillRate += other.RefillRate
}

// AddUnreplicated adds the keys of a member without replicas to a complete sum. Such a member does not sample its
// reads, so their share is not known any more.
func (c *Copies) AddUnreplicated(keys int64) {
	if keys > 0 {
		c.MeasuredKeys += keys
		c.CopiedReads = 0
		c.MeasuredReads = 0
	}
}

// Refill describes the progress of a refill; "" if there is none.
func (c Copies) Refill() string {
	if c.RefillLeftKeys <= 0 || c.RefillKeys < c.RefillLeftKeys {
		return ""
	}

	text := fmt.Sprintf("%d%% of %d keys", 100*(c.RefillKeys-c.RefillLeftKeys)/c.RefillKeys, c.RefillKeys)
	if c.RefillRate > 0 {
		text += fmt.Sprintf(", about %v left", time.Duration(max(c.RefillLeftKeys/c.RefillRate, 1))*time.Second)
	}

	return text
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

// judgeCopies accounts for members that do not replicate as the others do.
func (s *Status) judgeCopies(nodes []Node) {
	if !slices.ContainsFunc(nodes, func(n Node) bool { return n.Answers && n.Figures.Replicas > 0 }) {
		return
	}

	byReplicas := map[string][]string{}
	byAfterCrash := map[string][]string{}
	for i := range nodes {
		n := &nodes[i]
		if !n.Answers {
			continue
		}

		choice := cmp.Or(n.Figures.AfterCrash, "a release without it")
		byAfterCrash[choice] = append(byAfterCrash[choice], n.Addr)
		if n.Figures.AfterCrash == "" { // nor does that release tell its replicas
			continue
		}

		count := strconv.Itoa(n.Figures.Replicas)
		byReplicas[count] = append(byReplicas[count], n.Addr)
		if n.Figures.Replicas == 0 {
			s.Copies.AddUnreplicated(n.Figures.Keys)
		}
	}

	s.noteDifference("replicas", byReplicas, "a key has only as many as its owner asks for")
	s.noteDifference("after-crash", byAfterCrash, "copies outlast a crash only where it is keep")
}

// noteDifference warns if a setting has more than one value, each with the addresses of its members.
func (s *Status) noteDifference(setting string, byValue map[string][]string, effect string) {
	if len(byValue) < 2 {
		return
	}

	var groups []string
	for _, value := range slices.Sorted(maps.Keys(byValue)) {
		addrs := byValue[value]
		group := value + " on " + addrs[0]
		if len(addrs) > 1 {
			group += fmt.Sprintf(" and %d more", len(addrs)-1)
		}
		groups = append(groups, group)
	}

	s.Notes = append(s.Notes, "members differ in "+setting+" ("+strings.Join(groups, "; ")+"): "+effect)
}
