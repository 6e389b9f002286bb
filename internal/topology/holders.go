package topology

import "slices"

// HeldRange is a run of slots with the same holders, by their index in a View: the
// owner, then those that keep copies.
type HeldRange struct {
	First, Last uint16
	Members     []int
}

// Holders splits ranges by who keeps their copies.
func (v *View) Holders(ranges []OwnedRange, replicas int) (runs []HeldRange) {
	for _, r := range ranges {
		for slot := r.First; slot <= r.Last; slot++ {
			members := v.Successors([]int{r.Owner}, slot, replicas)
			if n := len(runs); n > 0 && runs[n-1].Last+1 == slot && slices.Equal(runs[n-1].Members, members) {
				runs[n-1].Last = slot
				continue
			}
			runs = append(runs, HeldRange{slot, slot, members})
		}
	}
	return runs
}

// FrameByOwners orders runs so that the first and the last mention of each owner is
// as an owner. Clients such as redis-py keep one role for an address, the first or
// the last that they read, and leave "replicas" out of FLUSHALL and SCAN. The price
// is two slots of each owner that are listed without their copies.
func FrameByOwners(runs []HeldRange) []HeldRange {
	var ends [2][]HeldRange
	var middle []HeldRange
	taken := map[int]int{}
	for _, r := range runs {
		for owner := r.Members[0]; taken[owner] < len(ends) && r.First <= r.Last; r.First++ {
			end := &ends[taken[owner]]
			*end = append(*end, HeldRange{r.First, r.First, r.Members[:1]})
			taken[owner]++
		}
		if r.First <= r.Last {
			middle = append(middle, r)
		}
	}
	return slices.Concat(ends[0], middle, ends[1])
}
