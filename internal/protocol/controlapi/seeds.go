package controlapi

import (
	"fmt"
	"slices"
	"strings"
)

// noteGoneSeeds warns of seeds that lead to no member. An absent one may be restarting, and is reported as such.
// Other seeds are advised only where nothing else is known to be wrong.
func (s *Status) noteGoneSeeds(nodes []Node) {
	var gone, at, apart []string
	for i := range nodes {
		f := &nodes[i].Figures
		if f.JoinFailure != "" {
			s.Notes = append(s.Notes, fmt.Sprintf("%s is still trying to join its cluster: %s", nodes[i].Addr, f.JoinFailure))
			continue
		}

		for _, seed := range f.SeedsGone {
			switch {
			case slices.ContainsFunc(s.Absent, func(a Absent) bool { return a.Addr == seed }):
			case slices.Contains(f.SeedsApart, seed):
				apart = append(apart, seed)
			default:
				gone = append(gone, seed)
				at = append(at, nodes[i].Addr)
			}
		}
	}

	if len(apart) > 0 {
		slices.Sort(apart)
		s.Notes = append(s.Notes, fmt.Sprintf("seeds that run have not joined: %s; ask them for their status, or read their logs",
			strings.Join(slices.Compact(apart), ", ")))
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
