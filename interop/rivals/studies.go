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
	args := strings.Fields("-varied=false -workers=0 " + s.flags + " " + who.flags)
	return append(args, "-valkey-flags", who.valkeyFlags, "-seed", strconv.Itoa(seed))
}

// contender is one column of a study.
type contender struct {
	name    string // of its saved results
	title   string
	product string
	flags   string

	valkeyFlags  string
	betterPolicy bool // it gets the eviction policy that had fewer loads in policyStudy
}

// The studies that the README needs.
const (
	policyStudy  = "policies"
	tableStudy   = "production"
	pictureStudy = "dying"
)

const (
	// firstSeed is that of the first run. It draws the commands of logins, locks, counters and tags, and the victims.
	firstSeed = 201

	// The sizes are fixed, so that the median of several seeds means something.
	fullCluster = "-row-size 500 -zipf 0.9 -rate 4000 -writes 10 -fits 80 -rewarm -peace 8s -watch 5s -least 10s -away 12s "
	flooded     = "-events overload-join -settle 15s -rows 60000 -row-size 100 -rate 50 -logins 500 -locks 100 -warm 0 -peace 0s -watch 1s "
	lightLoad   = "-short -settle 3m -memory 64 -rows 50000 -row-size 100 -rate 1000 -idle 5s -peace 8s "
	plainLoad   = "-short -memory 64 -row-size 100 -zipf 0.9 -popularity steady -rate 8000 -peace 0s -watch 10s -warm 0 -events half-writes,mostly-reads "
	noReplicas  = "-replicas 0 -events in-place,rolling,drain,join,kill"
	lru         = " -valkey-policy allkeys-lru"

	// Large values turn the memory over quickly. The sessions have a name that the profile knows, so it needs no further flag.
	webShop = "-memory 64 -row-size 4000 -zipf 0.9 -writes 10 -login-prefix sess: -logins 2000 -locks 200 -skip-after -watch 2s -least 19s "
	// An event's period is leadIn and -least, and so as long as -peace.
	turnedOver = webShop + "-rate 2000 -fits 50 -warm 150000 -turnover -rewarm -peace 20s -away 10s "

	// ring-cache needs more beside its max-memory than Valkey does; see checkFair.
	equalResident = "-valkey-factor 1.08"
	// The profile sits out a silence of 3 s too. Ten samples bring eviction close to true LRU or LFU.
	bestValkey = "--cluster-node-timeout 3000 --cluster-allow-reads-when-down yes --maxmemory-samples 10"
)

var (
	ringDefault   = contender{name: ringcache, title: "ring-cache", product: ringcache}
	valkeyDefault = contender{name: valkey, title: "Valkey", product: valkey}
	ringProfile   = contender{name: ringcache, title: "ring-cache", product: production}
	valkeyLRU     = contender{name: valkey, title: "Valkey", product: valkey, flags: lru}
	valkeyBest    = contender{name: valkey, title: "Valkey 9.1", product: valkey, flags: equalResident, valkeyFlags: bestValkey, betterPolicy: true}
	bothProducts  = []contender{ringDefault, valkeyDefault}
)

// studies run in this order.
var studies = []study{
	{
		name:    policyStudy,
		flags:   turnedOver + "-events none",
		figures: []figure{meanLoads, loginsLost, locksLost},
		contenders: []contender{
			{name: "lru", title: "LRU", product: valkey, flags: equalResident + lru, valkeyFlags: bestValkey},
			{name: "lfu", title: "LFU", product: valkey, flags: equalResident, valkeyFlags: bestValkey},
		},
	},
	{tableStudy, turnedOver + "-events silent,kill,rolling,join", []contender{ringProfile, valkeyBest}, eventFigures},
	{pictureStudy, webShop + "-workers 16 -rate 200 -fits 600 -warm 0 -peace 4s -away 10s -events silent", []contender{ringProfile, valkeyBest}, proxyFigures},
	{
		name:    "full",
		flags:   fullCluster + "-events in-place,rolling,freeze,drain,join,kill,silent",
		figures: eventFigures,
		contenders: []contender{
			{name: "ringcache-all", title: "ring-cache, 50 % for replicas", product: ringcache, flags: "-ring-flags --replica-memory=50%"},
			{name: valkey, title: "Valkey, 50 %", product: valkey, flags: lru},
			{name: "ringcache-none", title: "ring-cache, no replicas", product: ringcache, flags: noReplicas},
			{name: "valkey-none", title: "Valkey, no replicas", product: valkey, flags: noReplicas + lru},
		},
	},
	{"real-size", fullCluster + "-memory 1228 -rewarm=false -warm 3000000 -events in-place,rolling,freeze,drain,join", []contender{ringDefault, valkeyLRU}, eventFigures},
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
