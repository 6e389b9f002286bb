// Package setting owns the table of configuration keys (table.go): the name, default, range
// and help text of each, and the field that it sets. Flags, variables, the YAML file,
// docs/reference/configuration.md and the defaults and checks of ringcache.Open all follow from it.
// The package never reads files, flags or the environment, and keeps no state.
package setting

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// EnvPrefix begins every variable that configures ring-cache.
const EnvPrefix = "RINGCACHE_"

// ProfileProduction is the only value of profile.
const ProfileProduction = "production"

// Defaults that no row can state, because the server's default is a share or "auto".
const (
	DefaultMaxMemory   = 256 << 20
	DefaultJoinTimeout = 10 * time.Second
	DefaultDrainStall  = time.Minute // ends a drain that makes no progress
	DefaultDrainLimit  = time.Hour   // ends one that does

	minBufferLimit = 64 << 20
)

// The range of max-value, and its defaults, in bytes.
const (
	LeastMaxValue, GreatestMaxValue = 1 << 10, 512 << 20
	// LeastMaxCollection and GreatestMaxCollection bound max-collection.
	LeastMaxCollection, GreatestMaxCollection = 64 << 10, 1 << 30

	clusterMaxValue, singleMaxValue = 256 << 10, 16 << 20
	clusterMaxCollection            = 64 << 20
)

// standsInForOne tells whether the node is single or unsharded. While text is being read, a program's own placement is
// known only by its name.
func (v *Values) standsInForOne(p *Process) bool {
	return v.Single || (v.Unsharded() && (p.Custom.Placements[v.Placement] == nil))
}

// defaultMaxValue is greater for a single node and an unsharded cluster, which stand in for one Redis.
func (v *Values) defaultMaxValue(p *Process) string {
	if !v.standsInForOne(p) {
		return FormatSize(clusterMaxValue)
	}
	return FormatSize(max(min(singleMaxValue, v.MaxMemory/4)&^(LeastMaxValue-1), clusterMaxValue))
}

// defaultMaxCollection leaves those two all that the engine allows one.
func (v *Values) defaultMaxCollection(p *Process) string {
	if !v.standsInForOne(p) {
		return FormatSize(clusterMaxCollection)
	}

	half := (v.MaxMemory / 2) &^ (1<<20 - 1)
	return FormatSize(min(max(half, clusterMaxCollection), GreatestMaxCollection))
}

// Key is one row of the table.
type Key struct {
	Name    string // "max-memory"; flag --max-memory, variable RINGCACHE_MAX_MEMORY
	Group   string // heading in the documentation
	Default string // as text; "" is none
	Usage   string // lower case, without a full stop
	Example string // a realistic value
	Secret  bool   // never printed
	// UnlessSame says what goes wrong unless all members of a cluster have the same value. If it is "", they may differ.
	UnlessSame string
	Kind

	// A range protects against mistakes in text, so a Go program may exceed it unless
	// the key is strict.
	strict bool
	// serverDefault says that Default does not apply to a Go program's Options.
	serverDefault bool
	// follows replaces Default where that depends on earlier keys of the table.
	follows func() string
}

// DefaultNow is the default, given the values of the earlier keys.
func (k *Key) DefaultNow() string {
	if k.follows != nil {
		return k.follows()
	}
	return k.Default
}

// Set parses text into the key's field and returns the value as it is shown to people.
func (k *Key) Set(text string) (shown string, err error) {
	if !k.keepsSpaces {
		text = strings.TrimSpace(text)
	}
	if text == "" && k.Default != "" {
		return "", errors.New("has no value; give one or leave the key out")
	}
	if removed, found := removedValues[k.Name]; found && strings.EqualFold(text, removed) {
		return "", fmt.Errorf("the value %s was removed; %s", removed, SeeChangelog)
	}
	shown, err = k.set(text)
	if k.Secret && shown != "" {
		shown = "(set)"
	}
	return shown, err
}

// Env is the name of the key's environment variable.
func (k *Key) Env() string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(k.Name, "-", "_"))
}

// Help is the usage together with the allowed values, for flags.
func (k *Key) Help() string {
	usage := k.Usage
	if k.UnlessSame != "" {
		usage += "; must be the same on all nodes"
	}

	switch {
	case len(k.Choices) > 0:
		return usage + " (" + strings.Join(k.Choices, ", ") + ")"
	case k.Limit != "" && k.Type != "text":
		return usage + " (" + k.Limit + ")"
	}
	return usage
}

// WithDefaults returns v with its zero fields set. Applying it twice changes nothing.
func (v Values) WithDefaults() Values {
	if v.PlaceSlots != nil && v.Placement == "" {
		v.Placement = v.PlaceSlots.Name()
	}
	v.MaxMemory = cmp.Or(v.MaxMemory, DefaultMaxMemory)
	for _, k := range Keys(&v, new(Process)) {
		if k.Default != "" && !k.serverDefault && reflect.ValueOf(k.field).Elem().IsZero() {
			_, _ = k.Set(k.DefaultNow()) // TestTable checks every default
		}
	}
	v.BufferLimit = cmp.Or(v.BufferLimit, max(minBufferLimit, v.MaxMemory/4, 2*int64(v.MaxValue)))
	v.LinkBacklog = cmp.Or(v.LinkBacklog, max(8<<20, v.MaxMemory/100))
	v.JoinTimeout = cmp.Or(v.JoinTimeout, DefaultJoinTimeout)
	v.Bound = cmp.Or(v.Bound, ring.DefaultBound)
	v.Logger = cmp.Or(v.Logger, slog.New(slog.DiscardHandler))
	return v
}

// DrainLimit is the longest time that a drain may take.
func (v *Values) DrainLimit() time.Duration { return cmp.Or(v.DrainTimeout, DefaultDrainLimit) }

// Validate returns everything that is wrong with the values of a Go program, after
// WithDefaults. Each error wraps errs.ErrConfig and names the field and its key.
func (v Values) Validate() error {
	var faults []error
	fields := map[string]any{}
	add := func(key string, err error) {
		if err != nil {
			name := fieldName(reflect.ValueOf(&v).Elem(), fields[key])
			faults = append(faults, fmt.Errorf("%w: %s (%s): %w", errs.ErrConfig, name, key, err))
		}
	}
	for _, k := range Keys(&v, new(Process)) {
		fields[k.Name] = k.field
		if k.check != nil {
			add(k.Name, k.check(k.strict))
		}
	}
	for _, r := range Conflicts(&v, nil) {
		add(r.Keys[0], r.Err)
	}
	return errors.Join(faults...)
}

// fieldName finds the field of a struct that ptr points to.
func fieldName(in reflect.Value, ptr any) string {
	for f, v := range in.Fields() {
		if v.Addr().Interface() == ptr {
			return f.Name
		}
		if v.Kind() == reflect.Struct {
			if name := fieldName(v, ptr); name != "" {
				return f.Name + "." + name
			}
		}
	}
	return ""
}
