package main

import (
	"slices"

	"github.com/ringcache/ringcache/placement"
)

// euTenants puts the keys of some tenants on nodes of the zone "eu", and all others as usual.
type euTenants struct{}

// Name must change whenever the rule does.
func (euTenants) Name() string { return "eu-tenants-1" }

// Place is not called for a strategy that has PlaceInZones.
func (euTenants) Place(nodes []placement.Node, t *placement.Table) { placement.Ring(nodes, t) }

func (euTenants) PlaceInZones(nodes []placement.Node, zones []string, t *placement.Table) {
	placement.Ring(nodes, t)

	// A second ring, on which only the nodes in the zone have a weight.
	inZone := slices.Clone(nodes)
	for i := range inZone {
		if zones[i] != "eu" {
			inZone[i].Weight = 0
		}
	}
	var preferred placement.Table
	placement.Ring(inZone, &preferred)

	for _, tag := range []string{"{acme}", "{globex}", "{initech}"} {
		slot := placement.Slot(tag)
		if preferred[slot] != placement.NoOwner { // else the zone has no node
			t[slot] = preferred[slot]
		}
	}
}
