package controlapi

import (
	"fmt"
	"slices"
	"strings"
)

// namedInANote is how many proxies a note spells out.
const namedInANote = 5

// noteOwnerOnlyProxies names the proxies that leave the cluster's replicas unused.
func (s *Status) noteOwnerOnlyProxies(nodes []Node) {
	var names []string
	for i := range nodes {
		names = append(names, nodes[i].Figures.OwnerOnlyProxies...)
	}
	if len(names) == 0 || !slices.ContainsFunc(nodes, hasReplicas) {
		return
	}

	slices.Sort(names)
	names = slices.Compact(names)
	which := strings.Join(names[:min(len(names), namedInANote)], ", ")
	if len(names) > namedInANote {
		which += " and others"
	}

	s.Notes = append(s.Notes, fmt.Sprintf("proxies that read no replicas, and so fail reads while a node is silent: %s; "+
		"give them profile: production, or replica-reads: on", which))
}
