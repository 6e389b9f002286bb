package controlapi

import (
	"fmt"
	"slices"
)

// HeavyLoss is the share of the keys whose loss is an incident.
const HeavyLoss = 0.01

// Removals count the entries that a process has removed, by cause.
type Removals struct {
	Ended   int64 `json:"ended"` // expired, or deleted by clients
	Evicted int64 `json:"evicted"`
	Dropped int64 `json:"dropped"` // in moves and returns, and from the warm file
}

// RestartLoss compares the members before and after one of them has restarted, and says which keys
// the cluster has lost; "" if none.
func RestartLoss(before, after []Node, restartedID string) string {
	var had, has int64
	for i := range before {
		had += before[i].Figures.Keys
	}

	var removed Removals
	for _, n := range after {
		var earlier Removals // a new process counts from zero
		i := slices.IndexFunc(before, func(b Node) bool { return b.ID == n.ID })
		if i >= 0 && n.ID != restartedID {
			earlier = before[i].Figures.Removals
		}

		// CONFIG RESETSTAT can set a counter back.
		now := n.Figures.Removals
		removed.Ended += max(now.Ended-earlier.Ended, 0)
		removed.Evicted += max(now.Evicted-earlier.Evicted, 0)
		removed.Dropped += max(now.Dropped-earlier.Dropped, 0)
		has += n.Figures.Keys
	}

	// A full cache evicts for every new key, so evictions count only as far as keys are missing.
	missing := had - has
	lost := max(missing-removed.Ended, min(missing, removed.Evicted), removed.Dropped)

	// The number of keys in a full cache varies with their sizes, also without a restart.
	wavers := removed.Evicted > 0 && removed.Dropped == 0 && float64(lost) < HeavyLoss*float64(had)
	if lost == 0 || wavers {
		return ""
	}

	return fmt.Sprintf("the cluster lost about %d of its %d keys and has %d now; meanwhile %d entries were evicted, %d dropped, and %d expired or deleted",
		lost, had, has, removed.Evicted, removed.Dropped, removed.Ended)
}
