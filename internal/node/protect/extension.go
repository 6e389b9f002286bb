package protect

import (
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/node/rulestore"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// A release ignores a rule that has an option which it does not know, and drops unknown fields of a
// record. But it keeps and passes on a record that it ignores. So a rule with later options is two records
// of one stamp: the rule without them, which every release follows, and an extension with the whole rule.
// When an earlier release changes or removes the first, the stamps differ and the extension is void.

// extensionSuffix follows the pattern in the Keys of an extension. No pattern ends so.
const extensionSuffix = " +"

func (r record) isExtension() bool { return strings.HasSuffix(r.Keys, extensionSuffix) }

func extensionOf(base record, all []record) (extension record, found bool) {
	i := slices.IndexFunc(all, func(r record) bool { return r.Keys == base.Keys+extensionSuffix })
	if i < 0 {
		return record{}, false
	}
	return all[i], true
}

// split returns the records that stand for a new one.
func (r record) split(all []record) []record {
	extension := record{Base: rulestore.Base{Keys: r.Keys + extensionSuffix, Stamp: r.Stamp, Writer: r.Writer}}
	if rule, err := protection.ParseRule(r.Rule); err == nil && rule != rule.Basic() {
		extension.Rule = r.Rule
		r.Rule = rule.Basic().String()
	}

	if _, had := extensionOf(r, all); !had && extension.Rule == "" {
		return []record{r}
	}
	return []record{r, extension}
}

// rule returns the rule of a record, with the options of its extension.
func (r record) rule(all []record) (rule protection.Rule, ok bool) {
	rule, err := protection.ParseRule(r.Rule)
	if err != nil || r.isExtension() {
		return rule, false
	}

	extension, _ := extensionOf(r, all)
	whole, err := protection.ParseRule(extension.Rule)
	if err == nil && extension.Stamp == r.Stamp && extension.Writer == r.Writer {
		return whole, true
	}
	return rule, true
}
