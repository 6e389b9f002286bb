package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// The rules in this file judge what history cannot show, from answers that the console, top and
// `cluster status` ask for. Their steps get connection: the flags with which a command reaches the cluster.

const (
	maxProblems = 5 // named in a finding
	// leastStampede is the number of duplicate loads a minute below which advice is only a hint.
	// Two readers that happen to meet make a large share of a prefix that is seldom loaded.
	leastStampede = 30
)

// OfStatus returns the findings that follow from a status, the weightiest first.
func OfStatus(status *controlapi.Status, connection string) []Finding {
	return slices.Concat(ofState(status, connection), ofQuotas(status.Classes, connection), ofSettings(status.Differing, connection))
}

// ofState returns a finding if the status is degraded. History shows neither a disagreement nor a
// broken path between two members, and waits some seconds before it blames one.
func ofState(status *controlapi.Status, connection string) []Finding {
	if status.State != controlapi.StateDegraded || onlyStepsApart(status.Problems) {
		return nil
	}
	f := finding(Warning, 0, say("The cluster is degraded", "集群已降级")).
		detail(problemsOf(status.Problems[:min(len(status.Problems), maxProblems)])).
		step(say("See all problems.", "查看全部问题。"), "ringcache cluster status "+connection)
	f.Rule = "status"
	return []Finding{*f}
}

// OfProtection returns a finding for the prefix that most needs a rule, or none. It is a warning
// for a stampede, during which the hit ratio may be as usual. Those of OfProtectionTrouble follow.
func OfProtection(p *controlapi.Protection, connection string) []Finding {
	var f *Finding
	if i := slices.IndexFunc(p.Prefixes, lacksCollapse); i >= 0 {
		f = duplicateLoads(p.Prefixes[i], connection)
	} else if i := slices.IndexFunc(p.Prefixes, stampedesWithoutAdvice); i >= 0 {
		f = withheldAdvice(p.Prefixes[i])
	} else if i := slices.IndexFunc(p.Prefixes, func(p controlapi.LoadedPrefix) bool { return p.Advice != "" }); i >= 0 {
		f = finding(Info, 0, say("A delete overtakes {1} loads of {0} a minute: `ringcache protect` names the rule for it",
			"{0} 每分钟有 {1} 次回源期间发生了删除：`ringcache protect` 会给出对应的规则", p.Prefixes[i].Keys, number(p.Prefixes[i].PerMinute.Raced)))
	} else {
		return OfProtectionTrouble(p, connection)
	}
	f.Rule = "protect"
	return slices.Insert(OfProtectionTrouble(p, connection), len(OfOutages(p, connection)), *f) // an outage comes first
}

// lacksCollapse follows the node's advice, so that only the node says what share of duplicates is too much.
func lacksCollapse(p controlapi.LoadedPrefix) bool {
	collapses := func(rule string) bool {
		r, err := protection.ParseRule(rule)
		return err == nil && r.Collapse > 0
	}
	return (collapses(p.Advice) && !collapses(p.Rule)) || outlastsCollapse(p)
}

func duplicateLoads(p controlapi.LoadedPrefix, connection string) *Finding {
	l := p.PerMinute
	if l.Duplicates < leastStampede {
		return finding(Info, 0, say("{0} sends {1} duplicate loads a minute to the database: `ringcache protect` names the rule for it",
			"{0} 每分钟向数据库发出 {1} 次重复回源：`ringcache protect` 会给出对应的规则", p.Keys, number(l.Duplicates)))
	}
	return finding(Warning, 0, say("Stampede: {0} sends {1} duplicate loads a minute to the database",
		"缓存击穿：{0} 每分钟向数据库发出 {1} 次重复回源", p.Keys, number(l.Duplicates))).
		detail(say("That is {0} of its loads, estimated from the last ten minutes or less.",
			"占其回源的 {0}，按最近至多十分钟估算。", percent(float64(l.Duplicates)/float64(max(l.Loads, l.Duplicates))))).
		step(say("See the rule that would save them.", "查看可避免重复回源的规则。"), "ringcache protect "+connection)
}

// Headline returns the top finding for a status: the one that Agree gives the console and top.
// advice asks every member, so it is called only if its answer can matter. If it fails, as with an
// earlier release or for a user who may not ask, it counts as none.
func Headline(status *controlapi.Status, advice func() (controlapi.Protection, error)) controlapi.Finding {
	history := Finding{Rule: status.Finding.Rule, Level: status.Finding.Level, Title: Words{EN: status.Finding.Title}}
	top, _ := Agree(history, nil, OfStatus(status, ""))
	if top.Acute() {
		return top.Brief()
	}
	if p, err := advice(); err == nil {
		top, _ = Agree(top, nil, OfProtection(&p, ""))
	}
	return top.Brief()
}

// Agree adds findings of the present, the weightiest first, to those from history. A warning takes
// the top unless an incident has it. The arguments are left as they are.
func Agree(top Finding, also, present []Finding) (Finding, []Finding) {
	also = slices.Clone(also)
	changing := top.Rule == "changing"
	for _, f := range present {
		switch {
		case !f.Incident():
			also = append(also, f)
		case f.Rule == "status" && top.Acute(): // which says more
		case f.Rule == "status" && changing, top.Acute(): // views differ for a moment at each step of a change
			after := 0
			for after < len(also) && also[after].Incident() {
				after++
			}
			also = slices.Insert(also, after, f)
		case top.Rule == "ok":
			top = f
		default:
			top, also = f, slices.Insert(also, 0, top)
		}
	}
	return top, also
}
