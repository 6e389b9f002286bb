package setting

import (
	"fmt"
	"hash/crc32"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// What several rows say in Key.UnlessSame.
const (
	// cannotJoin marks the settings that the handshake between members checks. No status can find them different.
	cannotJoin = "the node cannot join, and its log says why"

	refusesLarger   = "a node with a lower limit refuses what is larger, and drops it in a move"
	evictsByNode    = "what is evicted depends on the node that has the key"
	followsOwnRules = "each follows its own; give all the same setting and release"
	refusesLogins   = "a client may be refused by some nodes"
	endsScripts     = "a script may be ended on some nodes only"
	waitsDiffer     = "some nodes replace a silent member sooner than others"
)

// Shared is a setting that must be the same on all members, with this node's value.
type Shared struct {
	Name       string
	UnlessSame string
	// Value is the same text wherever the setting has the same effect. It is "" for a secret that is not set.
	Value  string
	Secret bool // Value must not leave the node
}

// Shared returns the settings that members compare. changed has the text of those that were set while the node ran.
func (v Values) Shared(changed map[string]string) (all []Shared) {
	for _, k := range Keys(&v, new(Process)) {
		if k.UnlessSame == "" || k.UnlessSame == cannotJoin {
			continue
		}

		// The node has accepted these texts, and TestTable checks the defaults.
		text, isChanged := changed[k.Name]
		if isChanged {
			reflect.ValueOf(k.field).Elem().SetZero() // auto leaves a field as it is
			_, _ = k.Set(text)
		} else if k.serverDefault && reflect.ValueOf(k.field).Elem().IsZero() {
			_, _ = k.Set(k.Default)
		}

		all = append(all, Shared{Name: k.Name, UnlessSame: k.UnlessSame, Value: k.spell(), Secret: k.Secret})
	}

	return all
}

// spell returns the value of the key's field as an operator would write it. Lists name keys, so they get a digest.
func (k *Key) spell() string {
	if k.Default == auto && reflect.ValueOf(k.field).Elem().IsZero() {
		return auto
	}

	switch field := k.field.(type) {
	case *bool:
		if *field {
			return k.Choices[0]
		}
		return k.Choices[1]
	case *int:
		return k.spellNumber(int64(*field))
	case *int64:
		return k.spellNumber(*field)
	case *float64:
		return fmt.Sprintf("%g%%", math.Round(1e4*max(*field, 0))/100)
	case *time.Duration:
		return max(*field, 0).String()
	case *[]string:
		return k.spellList(*field)
	}

	return reflect.ValueOf(k.field).Elem().String()
}

func (k *Key) spellNumber(n int64) string {
	if strings.HasPrefix(k.Type, "size") {
		return FormatSize(n)
	}

	return strconv.FormatInt(max(n, 0), 10) // a stated 0 is stored as -1
}

func (k *Key) spellList(items []string) string {
	text := strings.Join(slices.Sorted(slices.Values(items)), "\n")

	switch {
	case k.Secret:
		return text
	case text == "":
		return "none"
	}

	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text)))
}
