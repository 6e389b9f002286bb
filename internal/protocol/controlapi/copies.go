package controlapi

import (
	"fmt"
	"slices"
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

// judgeCopies accounts for members that have no replicas while others do.
func (s *Status) judgeCopies(nodes []Node) {
	if !slices.ContainsFunc(nodes, hasReplicas) {
		return
	}

	for i := range nodes {
		if n := &nodes[i]; n.Answers && n.Figures.Replicas == 0 {
			s.Copies.AddUnreplicated(n.Figures.Keys)
		}
	}
}

func hasReplicas(n Node) bool { return n.Answers && n.Figures.Replicas > 0 }
