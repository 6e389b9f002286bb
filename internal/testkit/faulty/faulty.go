// Package faulty owns placements and an eviction policy with the everyday bugs of a program's own code.
// The product never imports it. Its values are immutable.
package faulty

import (
	"bytes"
	"slices"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/placement"
)

// The zone that a Placement needs, and how many slots it puts there, from slot 0 on.
const (
	Zone      = "eu"
	ZoneSlots = placement.Slots / 4
)

// Placement expects a node with weight in Zone. Its value says what it does without one, and is its name.
type Placement string

// The bugs.
const (
	Panics Placement = "panics"
	Leaves Placement = "leaves" // the zone's slots without an owner
)

// Name implements placement.Strategy.
func (p Placement) Name() string { return string(p) }

// Place implements placement.Strategy. It is never called.
func (Placement) Place(nodes []placement.Node, t *placement.Table) { placement.Ring(nodes, t) }

// PlaceInZones gives most of the other slots another owner than the default ring does, so that a change to that
// ring moves keys between all members.
func (p Placement) PlaceInZones(nodes []placement.Node, zones []string, t *placement.Table) {
	placement.Ring(nodes, t)
	slices.Reverse(t[:])

	inZone := slices.Clone(nodes)
	for i := range inZone {
		if zones[i] != Zone {
			inZone[i].Weight = 0
		}
	}

	var preferred placement.Table
	placement.Ring(inZone, &preferred)
	if p == Panics {
		_ = nodes[preferred[0]] // NoOwner is out of range
	}

	copy(t[:ZoneSlots], preferred[:])
}

// Policy keeps drafts longest, such as "report:1:draft". It expects every key to have three parts.
type Policy struct{}

// Class implements eviction.Policy.
func (Policy) Class(w eviction.Write) int {
	if string(bytes.Split(w.Key, []byte(":"))[2]) == "draft" {
		return 1
	}

	return 0
}

// Score implements eviction.Policy.
func (Policy) Score(g eviction.Segment) int64 { return int64(g.Class)<<48 - int64(g.Age) }

// Judge implements eviction.Policy.
func (Policy) Judge(eviction.Record) eviction.Verdict { return eviction.Drop }
