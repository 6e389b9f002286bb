package main

import "slices"

// figure is one number about a period, as the manual's tables show it.
type figure struct {
	title    string
	decimals int
	of       func(*period) float64
}

var (
	took        = figure{"seconds until settled", 0, func(p *period) float64 { return p.Took }}
	meanLoads   = figure{"loads a second", 0, func(p *period) float64 { return float64(p.Counts[loads]) / p.Seconds }}
	peakLoads   = figure{"loads a second, worst 10 s", 0, (*period).worstLoads}
	laterMisses = figure{"reads that load once settled, %", 1, func(p *period) float64 {
		return share(p.Counts[loads]-p.BeforeWatch[loads], p.Counts[reads]-p.BeforeWatch[reads])
	}}
	failed     = counting("failed requests", failedRequests)
	slow       = counting("requests slower than 20 ms", slowRequests)
	loginsLost = counting("lost sessions", lostLogins)
	locksLost  = counting("locks granted twice", lostLocks)
	stale      = counting("stale values", staleValues)
	keysKept   = figure{"keys kept, %", 1, func(p *period) float64 { return share(p.Kept, p.Sampled) }}
	keyCount   = figure{"number of keys, % of before", 1, func(p *period) float64 { return share(p.Keys, p.KeysBefore) }}
	cpuEach    = figure{"CPU a request, µs", 0, (*period).microsEach}
	proxyCPU   = figure{"the proxy's CPU a request, µs", 0, (*period).proxyMicrosEach}
	peerBytes  = figure{"MiB between nodes", 1, func(p *period) float64 { return float64(p.PeerBytes) / (1 << 20) }}
	resident   = figure{"resident MiB", 0, func(p *period) float64 { return float64(p.Resident >> 20) }}
	verdicts   = figure{"failure reports", 0, func(p *period) float64 { return float64(p.Deaths) }}
	p99        = figure{"p99, ms", 0, func(p *period) float64 { return 1000 * p.P99.Seconds() }}
)

var eventFigures = []figure{
	took, meanLoads, peakLoads, laterMisses, failed, p99, loginsLost, locksLost, counting("lost tag sets", lostTagSets),
	counting("counters set back", countersBack), stale, counting("stale pages", stalePages), counting("torn values", wrongValues),
	keysKept, keyCount, cpuEach, peerBytes, resident,
}

var moveFigures = []figure{
	took, slow, p99, meanLoads, loginsLost, locksLost, stale, keysKept, peerBytes, failed,
}

var scaleFigures = []figure{took, verdicts, failed, p99, loginsLost, locksLost, stale, keysKept, cpuEach, peerBytes}

var proxyFigures = []figure{
	inPool(0, "loads", loads), inPool(0, "failed requests", failedRequests), inPool(0, "requests turned away", turnedAway),
	inPool(0, "old reads after a failed delete", undeleted),
}

// inPool counts in one of poolNames.
func inPool(pool int, title string, c counter) figure {
	return figure{title, 0, func(p *period) float64 { return float64(p.Pools[pool].Counts[c]) }}
}

// poolFigures are those of all pools.
func poolFigures() (all []figure) {
	for pool, name := range poolNames {
		all = append(all,
			figure{name + ": loads, % of requests", 1, func(p *period) float64 { return p.Pools[pool].loadShare() }},
			figure{name + ": p99, ms", 0, func(p *period) float64 { return 1000 * p.Pools[pool].P99.Seconds() }},
			inPool(pool, name+": failed requests", failedRequests),
			inPool(pool, name+": requests turned away", turnedAway),
			inPool(pool, name+": old reads after a failed delete", undeleted),
		)
	}

	return all
}

func without(figures []figure, unwanted ...figure) []figure {
	return slices.DeleteFunc(slices.Clone(figures), func(f figure) bool {
		return slices.ContainsFunc(unwanted, func(other figure) bool { return other.title == f.title })
	})
}

var throughputs = []figure{
	{"commands answered in the first 15 s, %", 0, func(p *period) float64 { return 100 * p.Overload.before() / p.Overload.Offered }},
	{"lowest throughput for 5 s, relative to the first 15 s", 2, func(p *period) float64 { return p.Overload.worst() / p.Overload.before() }},
	{"throughput in the last 15 s, relative to the first", 2, func(p *period) float64 { return p.Overload.last() / p.Overload.before() }},
}

func isThroughput(title string) bool {
	return slices.ContainsFunc(throughputs, func(f figure) bool { return f.title == title })
}

var overloadFigures = slices.Concat(throughputs, []figure{
	verdicts,
	{"seconds until settled after the overload", 0, func(p *period) float64 { return p.Overload.Recovery }},
	failed, loginsLost, locksLost, stale,
})

func counting(title string, c counter) figure {
	return figure{title, 0, func(p *period) float64 { return float64(p.Counts[c]) }}
}

func share(part, whole int) float64 { return 100 * float64(part) / float64(max(1, whole)) }

// in has a value for each run that got through all those periods: the sum over them.
func (f figure) in(runs []*result, periods ...string) (values []float64) {
	for _, r := range runs {
		sum := 0.0
		found := 0
		for _, p := range r.Periods {
			if slices.Contains(periods, p.Name) {
				sum += f.of(p)
				found++
			}
		}

		if found == len(periods) {
			values = append(values, sum)
		}
	}

	return values
}
