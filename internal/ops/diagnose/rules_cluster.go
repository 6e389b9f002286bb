package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
)

// The rules about the cluster as a whole.

func misses(s *draft) *Finding {
	w, commands := s.watch(history.Misses), s.watch(history.Commands)
	if !w.open() || s.explained(w) {
		return nil
	}
	f := finding(Warning, w.since, say("Misses are {0}", "未命中次数{0}", rise(w)))
	// The cause is judged on the first seconds, so that it does not change as the curves fall.
	const window = 10 * second
	end := min(w.since+w.within+window, s.a.fed*second)
	around := func(series history.Series, from int64) (before, after float64) {
		return s.a.mean(series, from-window, from), s.a.mean(series, from, end)
	}
	hit0, hit1 := around(history.Hits, w.since)
	missed0, missed1 := around(history.Misses, w.since)
	expired0, expired1 := around(history.Expired, w.since-2*second)
	switch {
	case commands.near(w.since, causeSlack) && keptPace(hit0, hit1, missed0, missed1):
		f.because("traffic", say("Clients read more; the hit ratio is about as usual.", "客户端读请求增加，命中率基本不变。")).detail(s.reading(commands))
	case missed1 > missed0 && hit1 < 1.2*hit0 && expired1-expired0 > 0.7*(missed1-missed0):
		f.because("expiry", say("Many keys expired together.", "大量键同时过期。")).
			step(say("Add a random part to the TTLs, so that keys expire at different times.", "给 TTL 加上随机抖动，避免同时过期。"), "")
	default:
		f.step(say("Ask why one of the keys missed.", "查询某个键未命中的原因。"), s.ringcache("why KEY"))
	}
	return f.detail(s.reading(w)).step(say("Check that the database copes.", "确认数据库能否承受。"), "")
}

// gauge is a warning for the database's figure. Nobody knows whether more of another is bad.
func gauge(s *draft) *Finding {
	w := s.database
	if w.series == history.Misses || !w.open() || s.explained(w) {
		return nil
	}
	f := finding(Warning, w.since, say("{0} is {1}", "{0} {1}", s.title(w), rise(w)))
	whole := !slices.ContainsFunc(s.all, func(m *member) bool { return m.present && m.Old })
	// The band of a cache that was idle has seen nothing, so look at the misses themselves too.
	began := w.since - causeSlack
	steady := s.a.mean(history.Misses, w.since, w.since+w.within+causeSlack) < 1.25*s.a.mean(history.Misses, began-minute, began)+2*idleReads
	if missed := s.watch(history.Misses); whole && steady && len(s.found) == 0 && missed.left == 0 && !missed.near(w.since, minute) {
		f.because("outside", say("Misses are as usual: the load does not come through the cache.", "未命中次数正常：负载并非来自缓存。"))
	}
	return f.detail(s.reading(w)).step(say("Look at the database's running queries and its other clients.", "检查数据库正在执行的查询及其他客户端。"), "")
}

func errorReplies(s *draft) *Finding {
	w := s.watch(history.Errors)
	if len(s.live) == 0 || s.explained(w) {
		return nil
	}
	return s.while(w, func(since int64) *Finding {
		worst := slices.MaxFunc(s.live, func(a, b *member) int { return int(a.Figures.Errors - b.Figures.Errors) })
		return finding(Warning, since, say("Error replies are {0}", "错误响应{0}", rise(w))).
			step(say("See which errors.", "查看错误类型。"), worst.redisCLI("INFO errorstats"))
	})
}

func changing(s *draft) *Finding {
	i := slices.IndexFunc(s.Summaries, func(r ChangeSummary) bool { return r.EndedMS == 0 })
	if len(s.Changes) == 0 && (i < 0 || !s.Past) {
		return nil
	}
	f := finding(Info, 0, say("Slots are moving", "槽正在迁移"))
	if i >= 0 {
		r := &s.Summaries[i]
		f.Node, f.Addr, f.SinceMS, f.Title = r.Node, r.Addr, r.BeganMS, r.title()
	} else {
		f.SinceMS = s.Changes[0].BeganMS
	}
	f.detail(say("Keys that have yet to move are served, but not counted.", "尚未迁移的键仍可访问，但不计入键数。"))
	if slices.ContainsFunc(s.Changes, func(c change) bool { return c.Paused }) {
		return f.step(say("The transfer of keys is paused. Resume it when you are ready.", "键的迁移已暂停，可随时继续。"), s.ringcache("migrate resume"))
	}
	return f.step(say("Nothing to do. You can follow its progress.", "无需操作，可查看进度。"), s.ringcache("migrate watch"))
}

// unusualCurves names the curves that are out of their band when no rule knows why.
func unusualCurves(s *draft) *Finding {
	if len(s.found) > 0 {
		return nil
	}
	open := slices.DeleteFunc(s.unusual(s.AtMS-history.CoarseStep), func(w watched) bool {
		// The cluster's p99 is that of another member each second, and members have rules of their own.
		return !w.open() || w.calm > 0 || w.series == history.P99 || w.of != nil && w.series != history.Misses
	})
	if len(open) == 0 {
		return nil
	}
	f := finding(Info, open[0].since, say("Higher than usual: {0}", "高于平时：{0}", s.title(open[0])))
	for _, w := range open {
		f.detail(s.reading(w))
	}
	return f
}

func fullSoon(s *draft) *Finding {
	if s.Capacity.Days <= 0 || s.Capacity.Days > 3 {
		return nil
	}
	return finding(Info, 0, s.Capacity.Text).step(s.Capacity.OneMore, s.ringcache("cluster plan add"))
}

func refusals(s *draft) *Finding {
	count, _ := s.a.sumOver(history.Refused, s.AtMS-10*minute, s.AtMS)
	if count == 0 {
		return nil
	}
	return finding(Info, 0, say("Large values refused in the last 10 minutes: {0}", "最近 10 分钟拒绝了 {0} 个大值", number(count))).
		step(say("See which keys, and who writes them.", "查看是哪些键、由谁写入。"), s.ringcache("bigkeys"))
}

func allWell(s *draft) *Finding {
	if len(s.live) == 0 {
		f := finding(Info, 0, say("There are no figures for this time", "该时刻没有数据"))
		f.Rule = "unknown"
		return f
	}
	f := finding(OK, 0, say("All is well", "一切正常"))
	f.Rule = "ok"
	if s.Total.Hits+s.Total.Misses > 0 {
		f.detail(say("{0} commands a second, hit ratio {1}.", "每秒 {0} 条命令，命中率 {1}。", number(s.Total.Commands), percent(s.Total.HitRatio)))
	}
	for _, m := range s.all {
		if m.present && m.Old && len(f.Details) < 3 {
			f.detail(say("There are no current figures from {0}.", "没有 {0} 的最新数据。", m.Addr))
		}
	}
	return f
}
