package config

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

// WriteRules writes rules about keys as a part of a configuration file.
func WriteRules(w io.Writer, kinds []controlapi.Rules) {
	for _, kind := range kinds {
		kind.Rules = toState(kind)

		if err := checkRules(kind); err != nil {
			fmt.Fprintf(w, "# Edit this list before you use it: %v\n", err)
		}

		if len(kind.Rules) == 0 {
			fmt.Fprintf(w, "%s: []\n", kind.Setting)
		} else {
			fmt.Fprintf(w, "%s:\n", kind.Setting)
		}

		// YAML's single quotes leave stars, colons and the escapes of a pattern alone.
		for _, r := range kind.Rules {
			fmt.Fprintf(w, "  - '%s' # %s\n", strings.ReplaceAll(r.Text, "'", "''"), originText(r))
		}
		for _, r := range kind.Overruled {
			fmt.Fprintf(w, "  # %s, but overruled: %s\n", originText(r), r.Text)
		}
	}
}

// toState returns what a file must state to get the rules of a kind. That is never the stock class, which would
// become the user's own and stop yielding, but it is its absence.
func toState(kind controlapi.Rules) []controlapi.Rule {
	rules := slices.Clone(kind.Rules)

	hasStockName := func(r controlapi.Rule) bool { return strings.HasPrefix(r.Text, keyclass.StockName+" ") }
	if (kind.Setting == controlapi.SettingClasses) && !slices.ContainsFunc(rules, hasStockName) {
		return append(rules, controlapi.Rule{Text: keyclass.StockOff, Origin: controlapi.RuleByConfig})
	}

	return slices.DeleteFunc(rules, func(r controlapi.Rule) bool { return r.Origin == controlapi.RuleByDefault })
}

func originText(r controlapi.Rule) string {
	if r.Origin == controlapi.RuleByCommand {
		return "set by command"
	}
	return "configured"
}

// checkRules finds a list that its setting would refuse. Commands and the file each have a limit of
// their own, so together they can exceed it.
func checkRules(kind controlapi.Rules) error {
	var items []string
	for _, r := range kind.Rules {
		items = append(items, r.Text)
	}

	for _, key := range setting.Keys(new(setting.Values), new(setting.Process)) {
		if key.Name == kind.Setting {
			_, err := key.Set(strings.Join(items, key.Separator))
			return err
		}
	}
	return nil // it is a setting of a later release
}
