package main

import (
	"slices"

	"github.com/ringcache/ringcache/internal/lab/published"
)

// reading picks one value from each run of a contender.
type reading struct {
	contender string
	figure    figure
	periods   []string
}

// goal is a limit on a median. It is a number, or that many times another median. A limit of zero says
// "never", so it holds for every run.
type goal struct {
	title   string
	reading reading
	atLeast bool
	limit   float64
	times   reading
}

func read(contender string, f figure, periods ...string) reading {
	return reading{contender, f, periods}
}

// Lost logins and locks have the limit 0, because ring-cache loses none of this application's in peace.
var goals = []goal{
	{title: "lost logins in planned events", reading: read(ringcache, loginsLost, planned...)},
	{title: "the same without replicas", reading: read("ringcache-none", loginsLost, planned...)},
	{title: "locks granted twice in planned events", reading: read(ringcache, locksLost, planned...)},
	{title: "the same without replicas", reading: read("ringcache-none", locksLost, planned...)},
	{title: "stale values in planned events", reading: read(ringcache, stale, planned...)},
	{title: "the same without replicas", reading: read("ringcache-none", stale, planned...)},
	{title: "keys kept in a restart in place, %", reading: read(ringcache, keysKept, "in-place"), atLeast: true, limit: 99.9},
	{title: "in a freeze", reading: read(ringcache, keysKept, "freeze"), atLeast: true, limit: 98},
	{
		title:   "loads a second in a rolling restart, against Valkey's",
		reading: read(ringcache, meanLoads, "rolling"), limit: 1, times: read(valkey, meanLoads, "rolling"),
	},
	{
		title:   "with 50 % for replicas, against 1.1 times peace",
		reading: read("ringcache-all", meanLoads, "rolling"), limit: 1.1, times: read("ringcache-all", meanLoads, peaceBefore),
	},
	{
		title:   "reads that load after a drain, %, against Valkey's",
		reading: read(ringcache, laterMisses, "drain"), limit: 1, times: read(valkey, laterMisses, "drain"),
	},
	{
		title:   "the same without replicas",
		reading: read("ringcache-none", laterMisses, "drain"), limit: 1, times: read("valkey-none", laterMisses, "drain"),
	},
}

// goals judges the study "full".
func (o outcome) goals() string {
	text := tableHead([]string{"ring-cache"}, []string{"measured", "limit", ""})
	for _, g := range goals {
		text += tableRow(slices.Concat([]string{g.title}, o.judge(g)))
	}

	return text
}

func (o outcome) judge(g goal) (cells []string) {
	values := o.values(g.reading)
	base := []float64{1}
	if g.times.contender != "" {
		base = o.values(g.times)
	}
	if len(values) == 0 || len(base) == 0 {
		return []string{"", "", "**not measured**"}
	}

	judged := published.Median(values)
	if g.limit == 0 {
		judged = slices.Max(values)
	}

	limit := g.limit * published.Median(base)
	verdict := "met"
	if (g.atLeast && judged < limit) || (!g.atLeast && judged > limit) {
		verdict = "**missed**"
	}

	decimals := g.reading.figure.decimals
	return []string{published.Spread(values, decimals), published.Number(limit, decimals), verdict}
}

func (o outcome) values(r reading) []float64 { return r.figure.in(o.runs[r.contender], r.periods...) }
