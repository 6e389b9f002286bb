package main

import (
	"slices"
	"strconv"
	"strings"
)

// study is a group of clusters whose results stand side by side in the manual.
type study struct {
	name       string
	flags      string // of all its contenders
	contenders []contender
	figures    []figure // of each period
	page       string   // that has its table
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
	// Large values turn the memory over quickly. The sessions have a name that the stock class knows, so it needs no further flag.
	webShop = "-row-size 4000 -zipf 0.9 -writes 10 -login-prefix sess: -locks 200 -skip-after -watch 2s "
	// An event's period is at least leadIn and -least, and so as long as -peace and poolWindow.
	realSize = webShop + "-memory 1024 -logins 32000 -rate 2000 -fits 50 -warm 400000 -turnover -rewarm -peace 25s -least 24s -away 10s "

	// Valkey gets so much more memory that both have as much resident; see checkFair. What ring-cache needs
	// beside its max-memory counts less on a large machine.
	equalWhenSmall = "-valkey-factor 1.08"
	equalWhenLarge = "-valkey-factor 1"
	// ring-cache sits out a silence of 3 s too. Ten samples bring eviction close to true LRU or LFU.
	bestValkey = "--cluster-node-timeout 3000 --cluster-allow-reads-when-down yes --maxmemory-samples 10"
)

var (
	ringProfile = contender{name: ringcache, title: "ring-cache", product: production}
	defaults    = []contender{
		{name: ringcache, title: "ring-cache", product: ringcache},
		{name: valkey, title: "Valkey", product: valkey},
	}
)

// bestOf is Valkey with its better policy.
func bestOf(flags string) contender {
	return contender{name: valkey, title: "Valkey 9.1", product: valkey, flags: flags, valkeyFlags: bestValkey, betterPolicy: true}
}

// evicting is Valkey with one policy.
func evicting(name, title, policy, flags string) contender {
	return contender{name: name, title: title, product: valkey, flags: flags + " -valkey-policy " + policy, valkeyFlags: bestValkey}
}

// studies run in this order.
var studies = []study{
	{
		name:  policyStudy,
		flags: realSize + "-events none",
		contenders: []contender{
			evicting("lru", "LRU", "allkeys-lru", equalWhenLarge),
			evicting("lfu", "LFU", "allkeys-lfu", equalWhenLarge),
		},
		figures: []figure{meanLoads, loginsLost, locksLost},
		page:    "events.md",
	},
	{
		name:       tableStudy,
		flags:      realSize + "-workers 16 -events silent,kill,respawn,rolling,join",
		contenders: []contender{ringProfile, bestOf(equalWhenLarge)},
		figures:    without(eventFigures, loginsLost), // those have a table of their own
		page:       "events.md",
	},
	{
		name:       "behind-proxy",
		flags:      realSize + "-behind-proxy -events none",
		contenders: []contender{ringProfile},
		figures:    []figure{proxyCPU, cpuEach, p99, failed},
		page:       "sdk.md",
	},
	{
		name:  "replica-share",
		flags: realSize + "-events kill",
		contenders: []contender{
			ringProfile,
			{name: "half", title: "`replica-memory: 50%`", product: production, flags: "-ring-flags=--replica-memory=50%"},
			bestOf(equalWhenLarge),
		},
		figures: []figure{meanLoads, keysKept},
		page:    "faults.md",
	},
	{
		name:       "restart",
		flags:      realSize + "-workers 16 -peace 5s -events restart,join",
		contenders: []contender{ringProfile, bestOf(equalWhenLarge)},
		figures:    append(slices.Clone(moveFigures), inPool(0, "failed requests behind the proxy", failedRequests)),
		page:       "faults.md",
	},
	{
		name:       "restart-250",
		flags:      webShop + "-memory 256 -millicores 250 -logins 2000 -rate 2000 -fits 80 -warm 75000 -rewarm -peace 3s -least 15s -events restart",
		contenders: []contender{ringProfile, bestOf(equalWhenSmall)},
		figures:    moveFigures,
		page:       "faults.md",
	},
	{
		name:       pictureStudy,
		flags:      webShop + "-memory 64 -logins 2000 -workers 16 -rate 200 -fits 600 -warm 0 -peace 4s -least 19s -away 10s -events silent",
		contenders: []contender{ringProfile, bestOf(equalWhenSmall)},
		figures:    proxyFigures,
		page:       "faults.md",
	},
	{
		name: "flood",
		// Under volatile-ttl, sessions stay if everything else has a shorter TTL.
		flags: webShop + "-memory 64 -logins 3000 -rate 1000 -fits 300 -row-ttl 1h -warm 100000 -peace 20s -watch 5s -events wrong-deploy",
		contenders: []contender{
			ringProfile,
			evicting("lru", "Valkey, `allkeys-lru`", "allkeys-lru", equalWhenSmall),
			evicting("lfu", "`allkeys-lfu`", "allkeys-lfu", equalWhenSmall),
			evicting("ttl", "`volatile-ttl`", "volatile-ttl", equalWhenSmall),
		},
		figures: []figure{loginsLost, locksLost, failed, meanLoads, laterMisses, keysKept},
		page:    "faults.md",
	},
	{
		name: "bad-moments",
		flags: "-row-size 500 -zipf 0.9 -rate 4000 -writes 10 -fits 1000 -warm 0 -peace 0s -watch 5s -least 10s -away 3s " +
			"-events bulk-kill,stall-kill,freeze-kill,join-kill",
		contenders: defaults,
		figures:    eventFigures,
		page:       "faults.md",
	},
	{
		name:       "overload-100",
		flags:      "-millicores 100 -rows 60000 -row-size 100 -rate 50 -logins 500 -locks 100 -warm 0 -peace 0s -watch 1s -settle 15s -events overload-join",
		contenders: defaults,
		figures:    overloadFigures,
		page:       "faults.md",
	},
	{
		name:       "nodes-48",
		flags:      "-short -machines 48 -memory 64 -rows 50000 -row-size 100 -rate 1000 -idle 5s -peace 8s -settle 3m -events kill,join",
		contenders: defaults,
		figures:    scaleFigures,
		page:       "faults.md",
	},
}
