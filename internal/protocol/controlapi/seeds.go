package controlapi

import (
	"fmt"
	"slices"
	"strings"
)

// noteGoneSeeds warns of seeds that lead to no member. An absent one may be restarting, and is reported as such.
func (s *Status) noteGoneSeeds(nodes []Node) {
	var gone, at []string
	for i := range nodes {
		for _, seed := range nodes[i].Figures.SeedsGone {
			if !slices.ContainsFunc(s.Absent, func(a Absent) bool { return a.Addr == seed }) {
				gone = append(gone, seed)
				at = append(at, nodes[i].Addr)
			}
		}
	}
	if len(gone) == 0 {
		return
	}

	slices.Sort(gone)
	at = slices.Compact(at)
	where := strings.Join(at, ", ")
	if len(at) > 3 {
		where = fmt.Sprintf("%s and %d more", at[0], len(at)-1)
	}

	s.Notes = append(s.Notes, fmt.Sprintf("seeds are gone: no member answers at %s; set seeds to present members on %s, or a start may miss the cluster",
		strings.Join(slices.Compact(gone), ", "), where))
}
