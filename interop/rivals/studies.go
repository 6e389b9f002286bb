package main

import (
	"strconv"
	"strings"
)

// study is a group of clusters whose results stand side by side in the manual.
type study struct {
	name       string
	flags      string // of all its contenders
	contenders []contender
	figures    []figure // of each period
}

// args are the flags of one run. All have the same names and number of logins, and no crawlers, because the manual shows medians.
func (s study) args(who contender, seed int) []string {
	return append(strings.Fields(s.flags+" "+who.flags), "-varied=false", "-workers=0", "-seed", strconv.Itoa(seed))
}

// contender is one column of a study.
type contender struct {
	name    string // of its saved results
	title   string
	product string
	flags   string
	// bestOf names contenders of the study "policies". This one gets the eviction policy of that with the fewest loads.
	bestOf []string
}

const (
	// firstSeed is that of the first run. It draws the commands of logins, locks, counters and tags, and the victims.
	firstSeed = 201

	// The sizes are fixed, so that the median of several seeds means something.
	fullCluster = "-row-size 500 -zipf 0.9 -rate 4000 -writes 10 -fits 80 -rewarm -peace 8s -watch 5s -least 10s -away 12s "
	flooded     = "-events overload-join -settle 15s -rows 60000 -row-size 100 -rate 50 -logins 500 -locks 100 -warm 0 -peace 0s -watch 1s "
	lightLoad   = "-short -settle 3m -memory 64 -rows 50000 -row-size 100 -rate 1000 -idle 5s -peace 8s "
	plainLoad   = "-short -memory 64 -row-size 100 -zipf 0.9 -popularity steady -rate 8000 -peace 0s -watch 10s -warm 0 -events half-writes,mostly-reads "
	noReplicas  = "-replicas 0 -events in-place,rolling,drain,join,kill"
)

var (
	ringDefault   = contender{name: ringcache, title: "ring-cache", product: ringcache}
	valkeyDefault = contender{name: valkey, title: "Valkey", product: valkey}
	valkeyTuned   = contender{name: valkey, title: "Valkey", product: valkey, bestOf: []string{"lru", "lfu"}}
	bothProducts  = []contender{ringDefault, valkeyDefault}
)

// studies run in this order. The first two make the README's table.
var studies = []study{
	{
		name:    "policies",
		flags:   fullCluster + "-events none -peace 3s",
		figures: []figure{meanLoads, loginsLost, locksLost},
		contenders: []contender{
			{name: "lru", title: "LRU", product: valkey, flags: "-valkey-policy allkeys-lru"},
			{name: "lfu", title: "LFU", product: valkey},
			{name: "lru-none", title: "LRU, no replicas", product: valkey, flags: "-valkey-policy allkeys-lru -replicas 0"},
			{name: "lfu-none", title: "LFU, no replicas", product: valkey, flags: "-replicas 0"},
		},
	},
	{
		name:    "full",
		flags:   fullCluster + "-events in-place,rolling,freeze,drain,join,kill,silent",
		figures: eventFigures,
		contenders: []contender{
			{name: ringcache, title: "ring-cache, 25 % for replicas", product: ringcache},
			{name: "ringcache-all", title: "ring-cache, 50 %", product: ringcache, flags: "-ring-flags --replica-memory=50%"},
			{name: valkey, title: "Valkey, 50 %", product: valkey, bestOf: valkeyTuned.bestOf},
			{name: "ringcache-none", title: "ring-cache, no replicas", product: ringcache, flags: noReplicas},
			{name: "valkey-none", title: "Valkey, no replicas", product: valkey, flags: noReplicas, bestOf: []string{"lru-none", "lfu-none"}},
		},
	},
	{"real-size", fullCluster + "-memory 1228 -rewarm=false -warm 3000000 -events in-place,rolling,freeze,drain,join", []contender{ringDefault, valkeyTuned}, eventFigures},
	{"bad-moments", fullCluster + "-fits 1000 -rewarm=false -warm 0 -peace 0s -away 3s -events bulk-kill,stall-kill,freeze-kill,join-kill", bothProducts, eventFigures},
	{"cost-full", plainLoad + "-fits 75", bothProducts, costFigures},
	{"cost-room", plainLoad + "-fits 400", bothProducts, costFigures},
	{"overload-250", flooded + "-millicores 250", bothProducts, overloadFigures},
	{"overload-100", flooded + "-millicores 100", bothProducts, overloadFigures},
	{"overload-25", flooded + "-millicores 25 -settle 3m", []contender{ringDefault}, overloadFigures},
	{"starved", flooded + "-millicores 25 -events overload -overload 15s -settle 1m", bothProducts, overloadFigures},
	{"nodes-3", lightLoad + "-events none", bothProducts, scaleFigures},
	{"nodes-48", lightLoad + "-machines 48 -events kill,join", bothProducts, scaleFigures},
	{"nodes-48-tls", lightLoad + "-machines 48 -tls -events none", bothProducts, nil},
	{"nodes-48-rolling", lightLoad + "-machines 48 -rate 200 -idle 0s -peace 0s -events rolling", []contender{ringDefault}, scaleFigures},
}
