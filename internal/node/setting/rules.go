package setting

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

const rulesType = "rules"

// Rules are the four settings with rules about keys, parsed.
type Rules struct {
	Classes  []keyclass.Class
	Protect  []protection.Rule
	Compress []keypattern.Pattern
	HotKeys  []hotkey.Rule
}

// ParseRules fails only for values that Validate refuses.
func (v *Values) ParseRules() (r Rules, err error) {
	var faults [4]error
	r.Classes, faults[0] = keyclass.ParseSetting(v.KeyClasses)
	r.Protect, faults[1] = protection.ParseAll(v.ProtectRules)
	r.Compress, faults[2] = parseCompress(v.Compress)
	r.HotKeys, faults[3] = parseHotKeys(v.HotKeyRules)

	return r, errors.Join(faults[:]...)
}

// rules is the kind of such a setting. each says what one rule consists of.
func rules[T any](p *[]string, parse func([]string) ([]T, error), most int, each string) Kind {
	k := Kind{Type: rulesType, Separator: ";", Limit: fmt.Sprintf("up to %d, each %s", most, each)}
	verbatim := func(item string) (string, string, error) { return item, item, nil }

	return list(k, p, verbatim).checked(func() error {
		_, err := parse(*p)
		return err
	})
}

func keyClasses(p *[]string) Kind {
	return rules(p, keyclass.ParseSetting, keyclass.MaxClasses,
		fmt.Sprintf("a name, the word high, up to %d patterns, and perhaps quota=SIZE or quota=N%%", keyclass.MaxPatterns))
}

func protectRules(p *[]string) Kind {
	return rules(p, protection.ParseAll, protection.MaxRules, "a key or prefix* followed by options")
}

func compressRules(p *[]string) Kind {
	return rules(p, parseCompress, controlapi.MaxCompressRules, "a prefix followed by *")
}

func hotKeyRules(p *[]string) Kind {
	return rules(p, parseHotKeys, hotkey.MaxRules, "a key or prefix* followed by never, ask, auto or pin")
}

func parseHotKeys(lines []string) ([]hotkey.Rule, error) {
	return hotkey.ParseRules(strings.Join(lines, "\n"))
}

func parseCompress(words []string) (patterns []keypattern.Pattern, err error) {
	if len(words) > controlapi.MaxCompressRules {
		return nil, fmt.Errorf("there are %d rules, limit %d; use shorter prefixes", len(words), controlapi.MaxCompressRules)
	}

	for _, word := range words {
		p, err := keypattern.Parse(word)
		if err != nil {
			return nil, fmt.Errorf("%w; semicolons separate rules", err)
		}

		// Whoever writes "on" or "zstd" here would otherwise get a rule for the key of that name.
		if !keypattern.IsExplicit(word) {
			return nil, fmt.Errorf("%.64q is no prefix; write one like product:*, or * for all keys, or nothing to turn compression off", word)
		}
		patterns = append(patterns, p)
	}

	return patterns, nil
}
