package main

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/dataset"
)

// rowOverhead stands for a row's key and bookkeeping. It is the same for both products, so that
// they get the same rows.
const rowOverhead = 50

// plainLogins is their number unless it is given or drawn.
const plainLogins = 6000

// setting is all that decides a run, apart from the product. Results of equal settings are compared.
type setting struct {
	Seed uint64 `json:"seed"`

	// The seed draws those of these that no flag has fixed.
	RowSize     int     `json:"row_size"`
	Zipf        float64 `json:"zipf"`
	Popularity  string  `json:"popularity"`
	LoginSize   int     `json:"login_size"`
	LoginForm   string  `json:"login_form"`
	Renewal     string  `json:"renewal"`
	LockForm    string  `json:"lock_form"`
	CounterForm string  `json:"counter_form"`
	TagForm     string  `json:"tag_form"`
	Rate        int     `json:"rate"`
	Writes      int     `json:"writes_percent"`
	Fits        int     `json:"fits_percent"`
	Events      string  `json:"events"`

	// It draws these only if Varied is set.
	Varied      bool   `json:"varied,omitempty"`
	Names       string `json:"names,omitempty"`
	LoginPrefix string `json:"login_prefix,omitempty"`
	Crawlers    string `json:"crawlers,omitempty"`
	LoginBytes  int    `json:"login_percent,omitempty"`

	Rows    int    `json:"rows"`
	Logins  int    `json:"logins"`
	Locks   int    `json:"locks"`
	Warm    int    `json:"warm"`
	Rewarm  bool   `json:"rewarm,omitempty"`
	Bulk    int    `json:"bulk_percent"`
	Records string `json:"records,omitempty"`
	Workers int    `json:"workers,omitempty"`

	Machines     int     `json:"machines"`
	Memory       int     `json:"memory_mib"`
	Replicas     int     `json:"replicas"`
	Millicores   int     `json:"millicores"`
	RingFlags    string  `json:"ring_flags"`
	ProxyFlags   string  `json:"proxy_flags,omitempty"`
	ValkeyFlags  string  `json:"valkey_flags"`
	ValkeyPolicy string  `json:"valkey_policy"`
	ValkeyFactor float64 `json:"valkey_factor"`

	Idle    time.Duration `json:"idle_ns,omitempty"`
	Peace   time.Duration `json:"peace_ns"`
	Watch   time.Duration `json:"watch_ns"`
	Least   time.Duration `json:"least_ns,omitempty"`
	Away    time.Duration `json:"away_ns"`
	Freeze  time.Duration `json:"freeze_ns"`
	Settle  time.Duration `json:"settle_ns"`
	Timeout time.Duration `json:"timeout_ns"`

	Overload  time.Duration `json:"overload_ns"`
	RowTTL    time.Duration `json:"row_ttl_ns,omitempty"`
	RoundTrip time.Duration `json:"round_trip_ns,omitempty"`
	Coarse    bool          `json:"coarse,omitempty"`
	Turnover  bool          `json:"turnover,omitempty"`
	SkipAfter bool          `json:"skip_after,omitempty"`

	BehindProxy bool `json:"behind_proxy,omitempty"`
}

var popularities = []string{"steady", "shifting"}

// drawn completes a setting. It makes every draw, needed or not, so that a flag changes nothing else.
func (s setting) drawn() setting {
	random := rand.New(rand.NewPCG(s.Seed, 0))
	oneOf := func(choices []string) string { return choices[random.IntN(len(choices))] }
	// Each doubling is equally likely, unless a skew above 1 favours the small.
	between := func(low, high, skew float64) int {
		return int(low * math.Pow(high/low, math.Pow(random.Float64(), skew)))
	}

	s.RowSize = cmp.Or(s.RowSize, between(100, 8000, 2))
	s.Zipf = cmp.Or(s.Zipf, float64(70+random.IntN(41))/100)
	s.Popularity = cmp.Or(s.Popularity, oneOf(popularities))
	s.LoginSize = cmp.Or(s.LoginSize, between(100, 2000, 1))
	s.LoginForm = cmp.Or(s.LoginForm, oneOf(loginForms))
	s.Renewal = cmp.Or(s.Renewal, oneOf(renewals))
	s.LockForm = cmp.Or(s.LockForm, oneOf(lockForms))
	s.CounterForm = cmp.Or(s.CounterForm, oneOf(counterForms))
	s.TagForm = cmp.Or(s.TagForm, oneOf(tagForms))
	s.Rate = cmp.Or(s.Rate, 2000+100*random.IntN(61))
	s.Writes = cmp.Or(s.Writes, 5+random.IntN(46))
	s.Fits = cmp.Or(s.Fits, between(30, 250, 1))
	s.Events = cmp.Or(s.Events, drawOrder(random, s.Seed))

	if s.Varied {
		s.Names = cmp.Or(s.Names, oneOf(dataset.NameKinds))
		s.LoginPrefix = cmp.Or(s.LoginPrefix, oneOf(loginPrefixes))
		s.Crawlers = cmp.Or(s.Crawlers, oneOf(crawlerCounts))
		s.LoginBytes = cmp.Or(s.LoginBytes, 1+random.IntN(20))
	}
	s.Logins = cmp.Or(s.Logins, s.bytes()*s.LoginBytes/max(100, s.Fits)/s.sessionBytes(), plainLogins)

	logins := s.Logins * (s.LoginSize + rowOverhead)
	if s.Rows == 0 {
		s.Rows = max(1000, (s.bytes()*100/s.Fits-logins)/(s.RowSize+rowOverhead))
	}
	s.Fits = int(math.Round(100 * float64(s.bytes()) / float64(logins+s.Rows*(s.RowSize+rowOverhead))))

	return s
}

func drawOrder(random *rand.Rand, seed uint64) string {
	order := slices.Clone(usualEvents)
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })

	// The join comes first, because two primaries of Valkey have no majority for a failover.
	join := slices.Index(order, "join")
	drain := slices.Index(order, "drain")
	order[min(join, drain)] = "join"
	order[max(join, drain)] = "drain"

	// This takes no draw, so that a seed still means the application of the published results.
	order = slices.Insert(order, int(seed%uint64(len(order))), "respawn")

	return strings.Join(order, ",")
}

func (s setting) events() []string {
	if s.Events == "none" {
		return nil
	}
	return strings.Split(s.Events, ",")
}

// interval stretches one between two wake-ups under -coarse. At a low rate those cost more than the requests.
func (s setting) interval(usual time.Duration) time.Duration {
	if s.Coarse {
		return 25 * usual
	}
	return usual
}

// bytes is the memory of all machines at the start.
func (s setting) bytes() int { return s.Machines * s.Memory << 20 }

// String describes the setting as a list in Markdown.
func (s setting) String() string {
	var text strings.Builder
	item := func(format string, args ...any) { fmt.Fprintf(&text, "- "+format+"\n", args...) }

	fmt.Fprintf(&text, "### Seed %d, memory for %d %% of the data\n\n", s.Seed, s.Fits)
	item("Cluster: %d machines of %d MiB, `replicas: %d`", s.Machines, s.Memory, s.Replicas)
	item("Rows: %s of %d B, Zipf %.2f, %s", grouped(s.Rows), s.RowSize, s.Zipf, s.Popularity)
	item("Logins: %s of %d B by `%s`, renewed by `%s`", grouped(s.Logins), s.LoginSize, s.LoginForm, s.Renewal)
	item("Names: rows by %s; logins as `%s*`, with %.0f %% of the memory; %g %% of the requests are crawlers'",
		cmp.Or(s.Names, "numbers"), s.sessionPrefix(), share(s.Logins*s.sessionBytes(), s.bytes()), 100*crawlerShares[s.Crawlers])
	item("Locks: %s by `%s`; counters by `%s`; tags by `%s`", grouped(s.Locks), s.LockForm, s.CounterForm, s.TagForm)
	item("Traffic: %s requests a second, %d %% writes", grouped(s.Rate), s.Writes)
	item("Events: %s", strings.ReplaceAll(s.Events, ",", ", "))
	item("Times: peace %v, watch %v, away %v, freeze %v", s.Peace, s.Watch, s.Away, s.Freeze)

	if s.Turnover {
		item("The memory has turned over before the first period")
	}
	if s.Workers > 0 {
		item("Beside it: %d requests a second for %d workers behind the proxy, and the same with the SDK", poolRate, s.Workers)
	}
	if s.BehindProxy {
		item("The requests go through the proxy, except writes with `WAIT`")
	}
	if s.ProxyFlags != "" {
		item("The proxy has `%s`", s.ProxyFlags)
	}
	if s.Millicores > 0 {
		item("CPU limit: %d millicores a machine", s.Millicores)
	}
	if s.RoundTrip > 0 {
		item("A round trip to a server takes %v", s.RoundTrip)
	}
	if s.Coarse {
		item("Requests come in bursts and costs are seldom sampled, so only the counts hold")
	}
	if s.RowTTL > 0 {
		item("Rows and pages have a TTL of %v", s.RowTTL)
	}
	if s.Records != "" {
		item("Rows are real records, which ring-cache compresses")
	}
	if s.ValkeyFactor != 1 {
		item("Valkey has %g times the memory", s.ValkeyFactor)
	}
	if s.RingFlags != "" {
		item("ring-cache has `%s`", s.RingFlags)
	}
	item("Valkey evicts by `%s`", s.ValkeyPolicy)
	if s.ValkeyFlags != "" {
		item("Valkey has `%s`", s.ValkeyFlags)
	}

	return text.String()
}
