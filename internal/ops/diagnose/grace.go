package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// maxGraceKeys bounds the rules that one finding names.
const maxGraceKeys = 4

// servedUnder sums up the rules under which expired values are being served, and names their keys.
func servedUnder(rules []controlapi.ProtectRule) (controlapi.Grace, string) {
	var sum controlapi.Grace
	var keys []string
	for _, r := range rules {
		if r.Grace.SinceMS != 0 {
			sum.Add(r.Grace)
			keys = append(keys, r.Keys)
		}
	}

	if len(keys) > maxGraceKeys {
		keys = append(keys[:maxGraceKeys], "…")
	}

	return sum, strings.Join(keys, ", ")
}

func (f *Finding) detailServed(g controlapi.Grace) {
	f.detail(say("Since {0}, {1} reads have got a value up to {2} past its TTL. Beyond the rule's grace they miss.",
		"自 {0} 起，{1} 次读取得到了过期的值，最多超出 TTL {2}。超过规则的 grace 后将不再命中。",
		time.UnixMilli(g.SinceMS).UTC().Format("15:04:05 UTC"), number(g.Served), duration(g.OldestMS)))

	if g.Rejected {
		f.detail(say("Some readers reject such values and query all the same, as Symfony, Rails and Keyv do. They gain nothing.",
			"部分读取方会丢弃这些值并照常查询数据库（如 Symfony、Rails 和 Keyv），因此不会受益。"))
	}
}

// ofGraceWithoutWhen returns a finding for the first rule that was written with grace but without when=outage, or none.
func ofGraceWithoutWhen(rules []controlapi.ProtectRule, connection string) []Finding {
	i := slices.IndexFunc(rules, func(r controlapi.ProtectRule) bool { return r.LacksWhen })
	if i < 0 {
		return nil
	}

	r := rules[i]
	f := finding(Warning, 0, say("The rule for {0} serves expired values only while an outage is declared",
		"{0} 的规则只在宣告故障期间返回过期的值", r.Keys))
	f.Rule = "protect-grace"
	f.detail(say("It has grace without when=outage. No node notices an outage by itself.", "该规则有 grace 但没有 when=outage。节点不会自行发现故障。"))

	f.step(say("See what it covers. It must cover nothing that grants access, such as logins or locks.",
		"查看该规则覆盖哪些键。切勿覆盖任何用于授权的键，如登录状态或锁。"), "ringcache protect rule try "+ShellWord(r.Rule)+" "+connection)
	f.step(say("Let a health check declare the outage, and repeat that for as long as the database is down.",
		"让健康检查宣告故障，并在数据库不可用期间不断续期。"), "ringcache protect outage --for 30s "+connection)

	if r.Origin == controlapi.RuleByConfig {
		f.step(say("Add when=outage to the rule in protect-rules. That ends this finding.", "在 protect-rules 中为该规则加上 when=outage，此提示随即消失。"), "")
	} else {
		f.step(say("Set the rule with when=outage. That ends this finding.", "带上 when=outage 重新设置该规则，此提示随即消失。"),
			"ringcache protect rule set "+ShellWord(r.Rule)+" "+connection)
	}

	return []Finding{*f}
}

// ofSlowLoads returns a finding for the first prefix whose loads have slowed down without a declared outage, or none.
func ofSlowLoads(all *controlapi.Protection, connection string) []Finding {
	for _, p := range all.Prefixes {
		d := p.Slowdown
		if d.NowMS == 0 || inOutage(all.Outages, p) {
			continue
		}

		f := finding(Warning, 0, say("Loads of {0} have slowed down from {1} ms to {2} ms",
			"{0} 的回源耗时从 {1} ms 升至 {2} ms", p.Keys, number(d.UsualMS), number(d.NowMS)))
		f.detail(say("A short wait for the application's pool of database connections, such as 300 ms, keeps its workers free.",
			"缩短应用等待数据库连接池的时间（例如 300 ms），可避免工作进程被占满。"))
		f.Rule = "slow-loads"

		declare := "ringcache protect outage --for 5m --keys " + ShellWord(p.Keys) + " " + connection
		switch {
		case awaitsOutage(all.Rules, p):
			f.step(say("If the database is in trouble, declare an outage. Rules with when=outage then serve expired values.",
				"如果数据库确有问题，请宣告故障。带 when=outage 的规则随即会返回过期的值。"), declare)
		case d.Offer != "":
			f.detail(say("The rule {0} keeps values that are stored from then on, and serves them past their TTL while an outage is declared.",
				"规则 {0} 会保留此后写入的值，并在宣告故障期间超出 TTL 继续返回。", d.Offer))
			f.step(say("See what that rule would cover. It must cover nothing that grants access.",
				"查看该规则会覆盖哪些键。切勿覆盖任何用于授权的键。"), "ringcache protect rule try "+ShellWord(d.Offer)+" "+connection)
			f.step(say("Once it is set, declare an outage.", "设置该规则后，宣告故障。"), declare)
		default:
			f.step(say("Check the database. Cached pages with a prefix of their own can outlast an outage; see how.",
				"请检查数据库。拥有独立前缀的缓存页面可在故障期间继续返回，方法见此命令。"), "ringcache protect outage --help")
		}

		return []Finding{*f}
	}

	return nil
}
