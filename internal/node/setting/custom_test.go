package setting

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/placement"
)

type namedRing string

func (n namedRing) Name() string { return string(n) }

func (namedRing) Place(nodes []placement.Node, t *placement.Table) { placement.Ring(nodes, t) }

func TestNamesOfAProgramsOwnPolicies(t *testing.T) {
	none := func() eviction.Policy { return nil }

	for name, want := range map[string]string{
		"custom":                "",
		"logins-last.2":         "",
		"lru":                   "built-in",
		"allkeys-lru":           "built-in",
		"Logins":                "small letters",
		"":                      "small letters",
		strings.Repeat("x", 33): "up to 32",
	} {
		err := Custom{Policies: map[string]func() eviction.Policy{name: none}}.Validate()
		if (want == "") != (err == nil) || (err != nil && (!errors.Is(err, errs.ErrConfig) || !strings.Contains(err.Error(), want))) {
			t.Errorf("%q: %v, want %q", name, err, want)
		}
	}
}

func TestFaultyConstructorsAreNamed(t *testing.T) {
	custom := Custom{
		Policies: map[string]func() eviction.Policy{"absent": func() eviction.Policy { return nil }},
		Placements: map[string]func() placement.Strategy{
			"right":  func() placement.Strategy { return namedRing("right") },
			"wrong":  func() placement.Strategy { return namedRing("other") },
			"absent": func() placement.Strategy { return nil },
		},
	}

	for _, c := range []struct{ policy, placement, want string }{
		{"lru", "ring", "[]"},
		{"lru", "right", "[]"},
		{"absent", "ring", `"absent" has returned nil`},
		{"lru", "absent", `"absent" has returned nil`},
		{"lru", "wrong", `"wrong" calls itself "other"`},
	} {
		faults := custom.Construct(&Values{Policy: c.policy, Placement: c.placement})
		if got := fmt.Sprint(faults); !strings.Contains(got, c.want) || (c.want == "[]") != (len(faults) == 0) {
			t.Errorf("%s and %s: %s, want %s", c.policy, c.placement, got, c.want)
		}
	}
}
