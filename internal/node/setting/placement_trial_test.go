package setting

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/placement"
)

// zonedRule is the default ring, and then a function of the zones.
type zonedRule func(zones []string, t *placement.Table)

func (zonedRule) Name() string                                     { return "mine" }
func (zonedRule) Place(nodes []placement.Node, t *placement.Table) { placement.Ring(nodes, t) }
func (r zonedRule) PlaceInZones(nodes []placement.Node, zones []string, t *placement.Table) {
	placement.Ring(nodes, t)
	if zones[0] != "" {
		r(zones, t)
	}
}

func TestFaultsThatShowOnlyWithZonesWarnAndRefuseNothing(t *testing.T) {
	calls := 0
	for name, c := range map[string]struct {
		rule zonedRule
		want string
	}{
		"sound": {func([]string, *placement.Table) {}, ""},
		"panics without eu": {
			func(zones []string, _ *placement.Table) { _ = zones[slices.Index(zones, "eu")] },
			`"other-zone", "third-zone", the placement mine panics (runtime error: index out of range [-1])`,
		},
		"names no node without eu": {
			func(zones []string, t *placement.Table) { t[7] = uint16(slices.Index(zones, "eu")) },
			"gives 1 of the slots no owner",
		},
		"panics with one zone": {
			func(zones []string, _ *placement.Table) { _ = slices.Compact(slices.Sorted(slices.Values(zones)))[1] },
			`with 2 nodes in the zone "third-zone"`,
		},
		"is no function": {
			func(zones []string, t *placement.Table) {
				calls++
				t[7] = uint16(calls % len(zones))
			},
			"gives another table each time",
		},
	} {
		for _, zone := range []string{"eu", "us"} {
			got := strings.Join(PlacementWarnings(c.rule, zone), "\n")
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "\n") {
				t.Errorf("%s, on a node in %s: the warnings are %q, want one with %q", name, zone, got, c.want)
			}
		}

		v := Values{Placement: "mine", PlaceSlots: c.rule}
		if err := v.ValidatePlacement(); err != nil {
			t.Errorf("%s is refused: %v", name, err)
		}
	}
}

// alwaysPanics does not look at zones.
type alwaysPanics struct{}

func (alwaysPanics) Name() string                             { return "mine" }
func (alwaysPanics) Place([]placement.Node, *placement.Table) { panic("not yet") }

func TestAPanicAtTheStartEndsNoNode(t *testing.T) {
	v := Values{Placement: "mine", PlaceSlots: alwaysPanics{}}
	err := v.ValidatePlacement()

	warnings := PlacementWarnings(v.PlaceSlots, "eu")
	if err != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0], "with one node without a zone, the placement mine panics (not yet)") {
		t.Errorf("the error is %v, and the warnings are %q; want only a warning of the panic", err, warnings)
	}
}
