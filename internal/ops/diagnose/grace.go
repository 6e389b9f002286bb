package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// maxGraceKeys bounds the rules that one finding names.
const maxGraceKeys = 4

// OfGrace returns the findings of a database in trouble: one for the declared outages, and one for the
// rules that have guessed at one.
func OfGrace(p *controlapi.Protection, connection string) []Finding {
	return append(ofOutages(p, connection), ofGuessedOutage(p.Rules, connection)...)
}

// servedUnder sums up the rules of one form under which expired values are being served, and names their keys.
func servedUnder(rules []controlapi.ProtectRule, declared bool) (controlapi.Grace, string) {
	var sum controlapi.Grace
	var keys []string
	for _, r := range rules {
		if r.Grace.SinceMS != 0 && r.Grace.Declared == declared {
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

func ofGuessedOutage(rules []controlapi.ProtectRule, connection string) []Finding {
	sum, keys := servedUnder(rules, false)
	if keys == "" {
		return nil
	}

	f := finding(Warning, sum.SinceMS, say("The database is slow or down: readers of {0} get expired values",
		"数据库变慢或不可用：{0} 的读取方正在得到过期的值", keys))
	f.detailServed(sum)
	f.detail(say("This is a guess from misses that nobody has stored. If the database is healthy, add when=outage to the rule.",
		"这是根据未命中后无人写入而作出的推测。如果数据库正常，请为规则加上 when=outage。"))
	f.step(say("Check the database. This ends by itself when reloads are on time.", "请检查数据库。回源恢复及时后会自动结束。"), "ringcache protect "+connection)
	f.Rule = "grace"

	return []Finding{*f}
}

// servesExpired reports whether the finding of OfGrace covers a prefix.
func servesExpired(rules []controlapi.ProtectRule, p controlapi.LoadedPrefix) bool {
	return slices.ContainsFunc(rules, func(r controlapi.ProtectRule) bool { return r.Rule == p.Rule && r.Grace.SinceMS != 0 })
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
