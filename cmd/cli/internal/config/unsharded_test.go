package config

import (
	"testing"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/placement"
)

func loadWith(t *testing.T, custom setting.Custom, flags ...Flag) *setting.Values {
	t.Helper()

	c, err := Load(Input{Memory: machine, Custom: custom, Flags: flags})
	if err != nil {
		t.Fatal(err)
	}

	return (*setting.Values)(&c.Options)
}

func wantSameLimits(t *testing.T, got, want *setting.Values) {
	t.Helper()

	if (got.MaxValue != want.MaxValue) || (got.MaxCollection != want.MaxCollection) {
		t.Errorf("want max-value %d and max-collection %d, got %d and %d", want.MaxValue, want.MaxCollection, got.MaxValue, got.MaxCollection)
	}
}

func TestUnshardedNodeHasTheLimitsOfASingleOne(t *testing.T) {
	wantSameLimits(t, loadWith(t, setting.Custom{}, Flag{"placement", "unsharded"}), loadWith(t, setting.Custom{}, Flag{"single", "on"}))
}

// namesake is a program's own placement from before there was a built-in one of its name.
type namesake struct{}

func (namesake) Name() string { return "unsharded" }

func (namesake) Place(nodes []placement.Node, t *placement.Table) {
	t.Clear()
	for i, n := range nodes {
		for slot := 0; (n.Weight > 0) && (slot < len(t)); slot++ {
			t[slot] = uint16(i)
		}
	}
}

func TestOwnPlacementCalledUnshardedKeepsItsMeaning(t *testing.T) {
	custom := setting.Custom{Placements: map[string]func() placement.Strategy{"unsharded": func() placement.Strategy { return namesake{} }}}
	if err := custom.Validate(); err != nil {
		t.Fatal(err)
	}

	own := loadWith(t, custom, Flag{"placement", "unsharded"})
	if own.Unsharded() || (own.PlaceSlots != namesake{}) {
		t.Errorf("want the program's own placement, got %v", own.PlaceSlots)
	}
	wantSameLimits(t, own, loadWith(t, setting.Custom{}))
}
