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
// Options of a still later release are in an extension of the extension.

// extensionSuffix follows the pattern in the Keys of an extension. No pattern ends so.
const extensionSuffix = " +"

// extensions is how many a rule can have.
const extensions = 3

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
	var forms [1 + extensions]string
	if rule, err := protection.ParseRule(r.Rule); err == nil {
		forms = [...]string{rule.Basic().String(), rule.Extended().String(), rule.Unyielding().String(), rule.String()}
	}

	r.Rule = forms[0]
	records := []record{r}

	for i := range extensions {
		_, had := extensionOf(r, all)
		r = record{Base: rulestore.Base{Keys: r.Keys + extensionSuffix, Stamp: r.Stamp, Writer: r.Writer}}
		if forms[i+1] != forms[i] {
			r.Rule = forms[i+1]
		}

		if had || r.Rule != "" {
			records = append(records, r)
		}
	}

	return records
}

// rule returns the rule of a record, with the options of its extensions.
func (r record) rule(all []record) (rule protection.Rule, ok bool) {
	rule, err := protection.ParseRule(r.Rule)
	if err != nil || r.isExtension() {
		return rule, false
	}

	for range extensions {
		extension, _ := extensionOf(r, all)
		whole, err := protection.ParseRule(extension.Rule)
		if err == nil && extension.Stamp == r.Stamp && extension.Writer == r.Writer {
			rule = whole
		}

		r.Keys += extensionSuffix
	}

	return rule, true
}
