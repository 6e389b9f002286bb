package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/protection"
)

// OfProtectionTrouble returns the findings that no advice answers: for a database in trouble, for the first
// rule that lacks when=outage, does harm or has stopped matching, and for the greatest flood of reads for rows
// that do not exist. Offers of classes come last.
func OfProtectionTrouble(p *controlapi.Protection, connection string) (found []Finding) {
	found = slices.Concat(OfOutages(p, connection), ofSlowLoads(p, connection), ofGraceWithoutWhen(p.Rules, connection))

	for _, r := range p.Rules {
		if f := harmfulRule(r); f != nil {
			f.step(say("Change the rule, or remove it.", "修改或删除该规则。"), "ringcache protect rule list "+connection)
			f.Rule = "protect-harm"
			found = append(found, *f)
			break
		}
	}

	for _, r := range p.Rules {
		if r.Unmatched.ForMS > 0 {
			f := unmatchedRule(r).step(say("Change the rule, or remove it.", "修改或删除该规则。"), "ringcache protect rule list "+connection)
			f.Rule = "protect-unmatched"
			found = append(found, *f)
			break
		}
	}

	var worst controlapi.LoadedPrefix
	for _, row := range p.Prefixes {
		if inOutage(p.Outages, row) { // its rows exist, but the database fails
			continue
		}

		greater := row.Flood.Loaded == worst.Flood.Loaded && row.Flood.Reads > worst.Flood.Reads
		if greater || (row.Flood.Loaded && !worst.Flood.Loaded) {
			worst = row
		}
	}
	if worst.Flood.Reads > 0 {
		f := missingRows(worst).step(say("See the misses of each prefix.", "查看各前缀的未命中。"), "ringcache protect "+connection)
		f.Rule = "missing-rows"
		found = append(found, *f)
	}
	return append(found, ofClassOffers(p.Classes, connection)...)
}

func harmfulRule(r controlapi.ProtectRule) *Finding {
	switch r.Harm {
	case controlapi.HarmLoads:
		return finding(Warning, 0, say("Loads of {0} have risen under its rule, from {1} to {2} a minute",
			"{0} 的回源在规则生效后从每分钟 {1} 次升至 {2} 次", r.Keys, number(r.Before.Loads), number(r.Now.Loads))).
			detail(say("The rule ends values sooner. holdoff does so after every delete, also the loader's own; overtaken does not.",
				"该规则使值提前过期。holdoff 在每次删除后都会如此，包括回源方自己的删除；overtaken 则不会。"))
	case controlapi.HarmWaits:
		return finding(Warning, 0, say("Readers of {0} wait in vain under its rule", "{0} 的读取方因规则而无效等待", r.Keys)).
			detail(say("Its rows are missing, its loads take longer than collapse, or its loaders read the cache on a connection that waits.",
				"可能是数据行不存在、回源耗时超过 collapse，或回源方在正在等待的连接上读取了缓存。"))
	}
	return nil
}

func unmatchedRule(r controlapi.ProtectRule) *Finding {
	title := say("The rule for {0} has stopped matching", "{0} 的规则已不再匹配任何键", r.Keys)
	if r.Unmatched.Successor == "" {
		return finding(Info, 0, title).detail(say("No such key was read or written for an hour or more.", "至少一小时没有读写过这样的键。"))
	}

	return finding(Warning, 0, title).detail(say("{0} is loaded without a rule. With versions=any, the rule covers every version.",
		"{0} 正在回源且没有规则。加上 versions=any 后，该规则适用于所有版本。", r.Unmatched.Successor))
}

// missingRows is only a hint for keys that are never loaded: those of a deny list are meant to be missing.
func missingRows(p controlapi.LoadedPrefix) *Finding {
	level := Info
	if p.Flood.Loaded {
		level = Warning
	}
	f := finding(level, 0, say("Missing rows: {0} has {1} misses a minute that nobody stores",
		"缓存穿透：{0} 每分钟有 {1} 次未命中之后没有写入", p.Keys, number(p.Flood.Reads)))
	f.detail(say("If each is a query, the rows do not exist or the database fails. No rule helps.",
		"如果每次都会查询数据库，说明数据行不存在或数据库出错。规则对此无效。"))

	if 2*p.Flood.Repeated >= p.Flood.Reads {
		return f.detail(say("The same keys recur: let the application store a marker for a missing row, with a short TTL.",
			"相同的键反复出现：请让应用为不存在的行写入一个 TTL 较短的空值标记。"))
	}
	return f.detail(say("The keys are ever new, so a marker would not help: check IDs before the query, or limit the rate of their sender.",
		"键总是新的，空值标记无效：请在查询前校验 ID，或对请求方限流。"))
}

// stampedesWithoutAdvice reports whether a prefix has a stampede for which no rule is safe.
func stampedesWithoutAdvice(p controlapi.LoadedPrefix) bool {
	l := p.PerMinute
	return p.Withheld != "" && l.Duplicates >= max(leastStampede, l.Loads/10)
}

// withheldAdvice is a hint, since the duplicates may be those of a lock or a counter, which query nothing.
func withheldAdvice(p controlapi.LoadedPrefix) *Finding {
	return finding(Info, 0, say("{0} seems to send {1} duplicate loads a minute to the database: `ringcache protect` says why it offers no rule",
		"{0} 每分钟似乎向数据库发出 {1} 次重复回源：`ringcache protect` 会说明为何不建议规则", p.Keys, number(p.PerMinute.Duplicates)))
}

// outlastsCollapse reports whether the advice for a prefix adds the option slow.
func outlastsCollapse(p controlapi.LoadedPrefix) bool {
	advice, _ := protection.ParseRule(p.Advice) // without one, no option is set
	current, _ := protection.ParseRule(p.Rule)
	return advice.Slow > current.Slow
}
