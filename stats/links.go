package stats

import "time"

// Link is this node's end of a link to another cluster, the twin.
type Link struct {
	Name   string
	State  string        // "up", "catching-up" or "down"
	Paused bool          // no values travel
	Heard  time.Duration // since the twin last had nothing more to tell

	OwedKeys, OwedBytes int64 // changed here, and not yet dropped by the twin
	BacklogBytes        int64 // the limit of OwedBytes

	SentBytes, ReceivedBytes int64
	Drops, Values            int64 // received
	ValuesLeftOut            int64 // for lack of budget or memory
	AgedSlots                int64 // here, because the twin was flushed or lost track of its changes

	// ExpectedHitRatio is what this node's reads would get at the twin, 0 to 1; -1 without a sample.
	ExpectedHitRatio float64
}
