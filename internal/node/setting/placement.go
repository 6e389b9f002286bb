package setting

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/placement"
)

// OwnPlacement returns a program's strategy as the ring's packages call it; nil for nil.
func OwnPlacement(s placement.Strategy) ring.Placement {
	if s == nil {
		return nil
	}

	return ownPlacement{s}
}

type ownPlacement struct{ strategy placement.Strategy }

func (p ownPlacement) Name() string { return p.strategy.Name() }

// Place hands out copies, so that the strategy may sort or change them.
func (p ownPlacement) Place(nodes []ring.Node, t *ring.Table) {
	public := make([]placement.Node, len(nodes))
	zones := make([]string, len(nodes))
	for i, n := range nodes {
		public[i] = placement.Node{ID: n.ID, Weight: n.Weight}
		zones[i] = n.Zone
	}

	if zoned, ok := p.strategy.(placement.Zoned); ok {
		zoned.PlaceInZones(public, zones, (*placement.Table)(t))
	} else {
		p.strategy.Place(public, (*placement.Table)(t))
	}
}

// Unsharded tells whether all keys have one slot. A program's own placement of that name is only a placement.
func (v *Values) Unsharded() bool {
	return (v.Placement == ring.NameUnsharded) && (v.PlaceSlots == nil)
}

// placementNames are the values of the key placement.
func placementNames(own []string) []string {
	names := ring.Names()
	if !slices.Contains(own, ring.NameUnsharded) {
		names = append(names, ring.NameUnsharded)
	}

	return append(names, own...)
}

// ValidatePlacement refuses a placement that does not exist or must not be used.
func (v *Values) ValidatePlacement() error {
	if v.Unsharded() {
		return nil
	}
	if v.Placement == ring.NameOneOwner {
		return fmt.Errorf("%w: the name %q is reserved; write placement: %s", errs.ErrConfig, v.Placement, ring.NameUnsharded)
	}
	if v.PlaceSlots == nil {
		_, err := ring.New(v.Placement, ring.Params{Tokens: v.Tokens, Bound: v.Bound})
		return err
	}
	if err := checkPlacement(v.Placement, OwnPlacement(v.PlaceSlots)); err != nil {
		return fmt.Errorf("%w: %w", errs.ErrConfig, err)
	}

	return nil
}

// checkPlacement refuses a placement that other nodes would take for another one,
// or that is no function of the nodes: it is asked twice about some.
func checkPlacement(name string, p ring.Placement) error {
	switch {
	case name != p.Name():
		return fmt.Errorf("placement is %q, but PlaceSlots is called %q: leave Placement empty", name, p.Name())
	case slices.Contains(ring.Names(), name) || name == "":
		return fmt.Errorf("PlaceSlots is called %q: it needs a name of its own, not one of %s", name, strings.Join(ring.Names(), ", "))
	}
	nodes := []ring.Node{}
	for i := range 3 {
		nodes = append(nodes, ring.Node{ID: trialID(i), Weight: 1})
		var first, again ring.Table
		if ring.Try(p, nodes, &first).Panicked() {
			continue // see PlacementWarnings
		}
		for s := range again {
			again[s] = uint16(s) // what Place leaves alone shows
		}
		ring.Try(p, nodes, &again)
		for s, owner := range first {
			switch {
			case owner != again[s]:
				return fmt.Errorf("PlaceSlots %q gives slot %d of %d nodes to node %d, then to node %d: it must give each slot the same owner each time", name, s, len(nodes), owner, again[s])
			case owner != ring.NoOwner && int(owner) >= len(nodes):
				return fmt.Errorf("PlaceSlots %q gives slot %d to node %d of %d", name, s, owner, len(nodes))
			}
		}
	}
	return nil
}
