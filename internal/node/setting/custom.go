package setting

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/ringcache/ringcache/eviction"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/placement"
)

// Custom is cli.Options for the packages below that, and is documented there.
type Custom struct {
	Policies   map[string]func() eviction.Policy
	Placements map[string]func() placement.Strategy
}

// PolicyNames returns them in the order of the alphabet.
func (c Custom) PolicyNames() []string { return slices.Sorted(maps.Keys(c.Policies)) }

// PlacementNames returns them in the order of the alphabet.
func (c Custom) PlacementNames() []string { return slices.Sorted(maps.Keys(c.Placements)) }

// Validate returns all faults of the names and constructors. Each wraps errs.ErrConfig.
func (c Custom) Validate() error {
	var faults []error
	check := func(kind, name string, builtIn, missing bool) {
		if why := faultOfCustom(name, builtIn, missing); why != "" {
			faults = append(faults, fmt.Errorf("%w: this program's %s %q %s", errs.ErrConfig, kind, name, why))
		}
	}

	for _, name := range c.PolicyNames() {
		check("policy", name, slices.Contains(engine.Policies(), engine.OwnPolicyName(name)), c.Policies[name] == nil)
	}
	for _, name := range c.PlacementNames() {
		check("placement", name, slices.Contains(ring.Names(), name), c.Placements[name] == nil)
	}

	return errors.Join(faults...)
}

func faultOfCustom(name string, builtIn, missing bool) string {
	// Files and commands may spell a choice in any case, and a View has room for 32 bytes.
	wellFormed := regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,31}$`)

	switch {
	case !wellFormed.MatchString(name):
		return "needs a name of up to 32 small letters, digits, dots, hyphens and underscores"
	case builtIn:
		return "has the name of a built-in one; choose another"
	case missing:
		return "has no constructor"
	}

	return ""
}

// Construct fills in the policy and the placement that v names, if they are the program's own.
func (c Custom) Construct(v *Values) (faults []Conflict) {
	if construct := c.Policies[v.Policy]; construct != nil {
		v.Eviction = construct()
		if v.Eviction == nil {
			faults = append(faults, Conflict{[]string{"policy"}, fmt.Errorf("the constructor of %q has returned nil", v.Policy)})
		}
	}

	if c.Placements[v.Placement] != nil {
		var err error
		v.PlaceSlots, err = c.Placement(v.Placement)
		if err != nil {
			faults = append(faults, Conflict{[]string{"placement"}, err})
		}
	}

	return faults
}

// Placement constructs and tries the placement of a name in PlacementNames.
func (c Custom) Placement(name string) (placement.Strategy, error) {
	strategy := c.Placements[name]()

	switch {
	case strategy == nil:
		return nil, fmt.Errorf("the constructor of %q has returned nil", name)
	case strategy.Name() != name:
		return nil, fmt.Errorf("%q calls itself %q; the program must list it under that name", name, strategy.Name())
	}

	return strategy, checkPlacement(name, OwnPlacement(strategy))
}
