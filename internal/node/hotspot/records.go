package hotspot

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/lww"
	"github.com/ringcache/ringcache/internal/node/rulestore"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

// orderGap is the distance at which rules are numbered, so that others fit between them.
const orderGap = 1 << 32

// record is the last word about the rule for one pattern.
type record struct {
	Keys   string `json:"keys"`
	Rule   string `json:"rule"` // "": removed
	Order  int64  `json:"order"`
	Stamp  uint64 `json:"stamp"`
	Writer string `json:"writer"`
	User   string `json:"user"`
	AtMS   int64  `json:"at_ms"`
}

// Head implements rulestore.Record.
func (r record) Head() rulestore.Head {
	return rulestore.Head{Keys: r.Keys, Rule: r.Rule, Stamp: r.Stamp, Writer: r.Writer}
}

func ruleSchema() lww.Schema[record] {
	return rulestore.Schema(lww.Schema[record]{Name: "hot key rules", Command: "RC.RULES", File: "hotkeys.json"},
		func(a, b record) int { return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(b.Keys, a.Keys)) })
}

// live returns the records that hold a rule which this release understands, and those rules.
func live(records []record) (kept []record, rules []hotkey.Rule) {
	return rulestore.Live(records, hotkey.ParseRule)
}

// insertRule puts a rule at a position from 1, in place of any with its pattern. With position 0 it
// takes that one's place, or goes before the first rule that would hide it, or else last.
func insertRule(rules []hotkey.Rule, r hotkey.Rule, position int) (_ []hotkey.Rule, index int) {
	index = position - 1
	if position == 0 {
		index = slices.IndexFunc(rules, func(o hotkey.Rule) bool { return o.Covers(r.Pattern) })

		// A wider rule of one database would hide it there.
		hides := func(o hotkey.Rule) bool { return r.Covers(o.Pattern) }
		partly := slices.IndexFunc(rules, func(o hotkey.Rule) bool { return o.Overlaps(r.Pattern) && !hides(o) })
		if !r.OneDB && partly >= 0 && (index < 0 || partly < index) && !slices.ContainsFunc(rules[partly:], hides) {
			index = partly
		}
	}
	rules = slices.DeleteFunc(slices.Clone(rules), func(o hotkey.Rule) bool { return o.Pattern == r.Pattern })
	if index < 0 || index > len(rules) {
		index = len(rules)
	}
	return slices.Insert(rules, index, r), index
}

// difference returns the records that turn old into rules, written as template says. It leaves
// other records alone where it can, so that changes on different nodes do not undo each other.
func difference(old []record, rules []hotkey.Rule, template record) (news []record) {
	before := map[string]record{}
	for _, r := range old {
		before[r.Keys] = r
	}
	var last int64
	for i, rule := range rules {
		r, known := before[rule.Pattern.String()]
		was := r
		delete(before, r.Keys)
		next := last + 2*orderGap
		if i+1 < len(rules) {
			next = cmp.Or(before[rules[i+1].Pattern.String()].Order, next)
		}
		if !known || r.Order <= last || i+1 < len(rules) && r.Order > next && next > last {
			r.Order = last + max((next-last)/64, 1)
		}
		if r.Rule != rule.String() {
			r.Keys, r.Rule, r.User, r.AtMS = rule.Pattern.String(), rule.String(), template.User, template.AtMS
		}
		last = r.Order
		if r != was {
			r.Stamp, r.Writer = template.Stamp, template.Writer
			news = append(news, r)
		}
	}
	for template.Keys = range before {
		news = append(news, template)
	}
	return news
}
