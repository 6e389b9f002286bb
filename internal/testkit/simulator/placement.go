package simulator

import (
	"slices"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/faulty"
)

// addPlacement gives every seventh seed a faulty placement. It draws nothing, so a seed has the same acts without it.
func (d *author) addPlacement(seed uint64) {
	if seed%7 != 4 {
		return
	}

	d.script[0].Options["placement"] = faulty.Panics.Name()
	if seed%2 == 1 {
		d.script[0].Options["placement"] = faulty.Leaves.Name()
	}
}

// addUnsharded makes every third script of a kind unsharded. It draws nothing either.
func (d *author) addUnsharded(number uint64) {
	if number%3 == 2 {
		d.script[0].Options["placement"] = ring.NameUnsharded
	}
}

// choosePlacement reads the option of the act cluster. w.mu is held.
func (w *world) choosePlacement(a Act) {
	w.placement = faulty.Placement(a.Options["placement"])
	if !slices.Contains([]faulty.Placement{"", faulty.Panics, faulty.Leaves, ring.NameUnsharded}, w.placement) {
		w.tb.Fatalf("%s: placement is %q; allowed: %s, %s, %s", a, w.placement, faulty.Panics, faulty.Leaves, ring.NameUnsharded)
	}
}

// placeFaultily puts only the second machine of each site into the zone that the placement needs. So the zone
// comes and goes with that machine.
func (w *world) placeFaultily(o *node.Options, m *machine) {
	if w.placement == "" {
		return
	}
	if w.placement == ring.NameUnsharded { // it is built in, and has no fault
		o.Placement = ring.NameUnsharded
		return
	}

	o.PlaceSlots = w.placement
	if m.name == eastNames[1:2] || m.name == westNames[1:2] {
		o.Zone = faulty.Zone
	}
}
