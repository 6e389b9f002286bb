package setting

import (
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/placement"
)

// A node that starts knows only its own zone, and a rule may count on any. So the trial has that zone beside two
// that no rule knows, and takes each away in turn. It only warns: a cluster may never meet those nodes, and one
// that does must be able to start.

// nodesPerTrialZone is 2, since many rules treat a lone node apart.
const nodesPerTrialZone = 2

// PlacementWarnings tries a program's own placement on clusters that a node in a zone could find itself in.
// It describes the first for which each kind of fault shows.
func PlacementWarnings(s placement.Strategy, zone string) (warnings []string) {
	if s == nil {
		return nil
	}

	seen := map[placementFault]bool{}
	for _, zones := range trialZones(s, zone) {
		kind, what := tryZones(OwnPlacement(s), zones)
		if kind != noFault && !seen[kind] {
			seen[kind] = true
			warnings = append(warnings, fmt.Sprintf("with %s, the placement %s %s", describeZones(zones), s.Name(), what))
		}
	}

	return warnings
}

type placementFault int

const (
	noFault placementFault = iota
	panics
	leavesSlots
	varies
)

// trialZones returns the zones of the nodes of each cluster to try.
func trialZones(s placement.Strategy, own string) [][]string {
	trials := [][]string{{""}, {"", ""}, {"", "", ""}}
	if _, zoned := s.(placement.Zoned); !zoned {
		return trials
	}

	all := []string{own, "other-zone", "third-zone"}
	for present := 1<<len(all) - 1; present > 0; present-- {
		var zones []string
		for i := range nodesPerTrialZone * len(all) {
			if zone := i % len(all); present&(1<<zone) != 0 {
				zones = append(zones, all[zone])
			}
		}
		trials = append(trials, zones)
	}

	return append(trials, []string{own})
}

func tryZones(p ring.Placement, zones []string) (placementFault, string) {
	nodes := make([]ring.Node, len(zones))
	for i, zone := range zones {
		nodes[i] = ring.Node{ID: trialID(i), Weight: 1, Zone: zone}
	}

	var first, again ring.Table
	f := ring.PlaceGuarded(p, nodes, &first)
	ring.PlaceGuarded(p, nodes, &again)

	switch {
	case f.Panicked():
		return panics, fmt.Sprintf("panics (%s): such a cluster would place all slots by the default ring", f.Panic)
	case f.Unowned > 0:
		return leavesSlots, fmt.Sprintf("gives %d of the slots no owner: such a cluster would place those by the default ring", f.Unowned)
	case first != again:
		return varies, "gives another table each time: such nodes would disagree about the owners; do not read a clock or a map's order"
	}

	return noFault, ""
}

// trialID returns the ID of one of up to nine nodes. They are in order.
func trialID(i int) string { return strings.Repeat(fmt.Sprint(i+1), 40) }

// describeZones words the nodes of a trial, as in `4 nodes in the zones "eu", "other-zone"`.
func describeZones(zones []string) string {
	nodes := fmt.Sprintf("%d nodes", len(zones))
	if len(zones) == 1 {
		nodes = "one node"
	}

	var names []string
	for _, zone := range zones[:(len(zones)+1)/nodesPerTrialZone] {
		names = append(names, fmt.Sprintf("%q", zone))
	}

	switch {
	case strings.Join(zones, "") == "":
		return nodes + " without a zone"
	case len(names) == 1:
		return nodes + " in the zone " + names[0]
	}

	return nodes + " in the zones " + strings.Join(names, ", ")
}
