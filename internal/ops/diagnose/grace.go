package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// maxGraceKeys bounds the rules that one finding names.
const maxGraceKeys = 4

// OfGrace returns one finding for all rules under which expired values are being served, or none.
func OfGrace(rules []controlapi.ProtectRule, connection string) []Finding {
	var sum controlapi.Grace
	var keys []string
	for _, r := range rules {
		if r.Grace.SinceMS != 0 {
			sum.Add(r.Grace)
			keys = append(keys, r.Keys)
		}
	}

	if len(keys) == 0 {
		return nil
	}
	if len(keys) > maxGraceKeys {
		keys = append(keys[:maxGraceKeys], "…")
	}

	since := time.UnixMilli(sum.SinceMS).UTC().Format("15:04:05 UTC")
	f := finding(Warning, sum.SinceMS, say("The database is slow or down: readers of {0} get expired values",
		"数据库变慢或不可用：{0} 的读取方正在得到过期的值", strings.Join(keys, ", ")))
	f.detail(say("Since {0}, {1} reads have got a value up to {2} past its TTL. Beyond the rule's grace they miss.",
		"自 {0} 起，{1} 次读取得到了过期的值，最多超出 TTL {2}。超过规则的 grace 后将不再命中。", since, number(sum.Served), duration(sum.OldestMS)))
	f.step(say("Check the database. This ends by itself when reloads are on time.", "请检查数据库。回源恢复及时后会自动结束。"), "ringcache protect "+connection)
	f.Rule = "grace"

	return []Finding{*f}
}

// servesExpired reports whether the finding of OfGrace covers a prefix.
func servesExpired(rules []controlapi.ProtectRule, p controlapi.LoadedPrefix) bool {
	return slices.ContainsFunc(rules, func(r controlapi.ProtectRule) bool { return r.Rule == p.Rule && r.Grace.SinceMS != 0 })
}

// ofSlowLoads returns a finding for the first prefix whose loads have slowed down, or none.
func ofSlowLoads(prefixes []controlapi.LoadedPrefix, connection string) []Finding {
	for _, p := range prefixes {
		d := p.Slowdown
		if d.NowMS == 0 {
			continue
		}

		f := finding(Warning, 0, say("Loads of {0} have slowed down from {1} ms to {2} ms",
			"{0} 的回源耗时从 {1} ms 升至 {2} ms", p.Keys, number(d.UsualMS), number(d.NowMS)))
		f.detail(say("A short wait for the application's pool of database connections, such as 300 ms, keeps its workers free.",
			"缩短应用等待数据库连接池的时间（例如 300 ms），可避免工作进程被占满。"))
		f.step(say("Check the database, and see the loads of each prefix.", "请检查数据库，并查看各前缀的回源。"), "ringcache protect "+connection)
		f.Rule = "slow-loads"

		return []Finding{*f}
	}

	return nil
}
