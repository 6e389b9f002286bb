package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/dataset"
	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// shortened are the defaults under -short.
const shortened = "-peace 15s -watch 5s -away 12s -settle 30s -warm 200000"

const (
	productionFiles = "deploy/production"
	filesUsage      = "the folder with ringcache.yaml and proxy.yaml"
)

type options struct {
	settings []setting // each gets one cluster of each product
	only     []string  // products
	binaries map[string]*string
	records  recordSets
	files    string
	dir      string
	report   bool
	offer    float64 // see run
}

func parseOptions(args []string, stderr io.Writer) (*options, error) {
	flags := flag.NewFlagSet("rivals", flag.ContinueOnError)
	flags.SetOutput(stderr)

	o := &options{binaries: map[string]*string{
		ringcache: flags.String(ringcache, "ringcache", "the executable of ring-cache"),
		valkey:    flags.String(valkey, "valkey-server", "the executable of Valkey"),
		earlier:   flags.String(earlier, "", "another executable of ring-cache, which also runs, without the production files"),
	}}
	o.binaries[production] = o.binaries[ringcache]
	only := flags.String("only", "", "run only these, a list of "+strings.Join(products, ", "))
	flags.StringVar(&o.files, "files", productionFiles, filesUsage)
	flags.StringVar(&o.dir, "dir", "rivals", "directory for results and pictures")
	flags.BoolVar(&o.report, "report", false, "run nothing, and print all results in -dir")
	short := flags.Bool("short", false, "change the defaults to "+shortened)
	fits := flags.String("fits", "0", "memory in % of the data, without its replicas; a list makes one run for each; 0 draws it")

	var s setting
	s.applicationFlags(flags)
	s.clusterFlags(flags)

	err := flags.Parse(args)
	if err == nil && *short { // once more, so that the given flags win
		err = flags.Parse(append(strings.Fields(shortened), args...))
	}
	if err != nil {
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("%q is no flag; -h lists them", flags.Arg(0))
	}

	if err := o.choose(*only); err != nil {
		return nil, err
	}

	if s.Records != "" {
		if o.records, err = dataset.ReadRecordSets(s.Records); err != nil {
			return nil, err
		}
		s.RowSize = o.records.meanSize()
		s.Workers = 0
	}
	if s.BehindProxy { // the workers' requests would count as the application's
		s.Workers = 0
	}
	s.Seed = cmp.Or(s.Seed, 1+rand.Uint64N(1_000_000))

	for percent := range strings.SplitSeq(*fits, ",") {
		if s.Fits, err = strconv.Atoi(strings.TrimSpace(percent)); err != nil {
			return nil, fmt.Errorf("-fits is %q; give whole numbers, such as 75,400", *fits)
		}
		if err := s.check(); err != nil {
			return nil, err
		}

		drawn := s.drawn()
		if err := errors.Join(within("rows", drawn.Rows, max(1000, drawn.lanes()), 200_000_000), drawn.checkEvents()); err != nil {
			return nil, err
		}
		o.settings = append(o.settings, drawn)
	}

	return o, nil
}

// choose takes the products of a list, or else all that have an executable.
func (o *options) choose(list string) error {
	o.only = strings.Split(list, ",")
	if list == "" {
		o.only = slices.Clone(products)
		if *o.binaries[earlier] == "" {
			o.only = slices.DeleteFunc(o.only, func(product string) bool { return product == earlier })
		}
	}

	for _, product := range o.only {
		if !slices.Contains(products, product) {
			return fmt.Errorf("-only has %q; choose from %s", product, strings.Join(products, ", "))
		}
	}

	return nil
}

func (s *setting) applicationFlags(flags *flag.FlagSet) {
	flags.Uint64Var(&s.Seed, "seed", 0, "draws what no flag fixes (default: a new one)")
	flags.IntVar(&s.RowSize, "row-size", 0, "mean bytes of a row")
	flags.Float64Var(&s.Zipf, "zipf", 0, "exponent of the rows' popularity")
	choiceVar(flags, &s.Popularity, "popularity", "whether other rows become hot", popularities)
	flags.IntVar(&s.LoginSize, "login-size", 0, "bytes of a login")
	choiceVar(flags, &s.LoginForm, "login-form", "how a login is stored", loginForms)
	choiceVar(flags, &s.Renewal, "renewal", "how a login is renewed", renewals)
	choiceVar(flags, &s.LockForm, "lock-form", "how a lock is taken and released", lockForms)
	choiceVar(flags, &s.CounterForm, "counter-form", "how a counter is raised", counterForms)
	choiceVar(flags, &s.TagForm, "tag-form", "how a tag lists its pages", tagForms)
	flags.IntVar(&s.Rate, "rate", 0, "requests a second")
	flags.IntVar(&s.Writes, "writes", 0, "% of the requests for rows that write")

	flags.BoolVar(&s.Varied, "varied", true, "also draw names, crawlers and the number of logins; false gives numbers, none and 6000")
	choiceVar(flags, &s.Names, "names", "how rows and pages are named", dataset.NameKinds)
	choiceVar(flags, &s.LoginPrefix, "login-prefix", "how sessions are named", loginPrefixes)
	choiceVar(flags, &s.Crawlers, "crawlers", "how many requests get a session that is never read", crawlerCounts)
	flags.IntVar(&s.LoginBytes, "login-bytes", 0, "% of the memory that logins take, or of the data if that is less")

	flags.IntVar(&s.Rows, "rows", 0, "number of rows, in place of -fits")
	flags.IntVar(&s.Logins, "logins", 0, "number of logins, in place of -login-bytes")
	flags.DurationVar(&s.RowTTL, "row-ttl", 0, "of rows, pages and the values of a wrong deploy; 0 is none")
	flags.IntVar(&s.Locks, "locks", 900, "number of locks")
	flags.IntVar(&s.Workers, "workers", 16, "of an application behind the proxy, and of one with the SDK; 0 leaves both out, as -records does")
	flags.BoolVar(&s.BehindProxy, "behind-proxy", false, "send the application's requests through the proxy, and leave the workers out")
	flags.IntVar(&s.Warm, "warm", 1_000_000, "reads that show the cache which rows are hot")
	flags.BoolVar(&s.Turnover, "turnover", false, "fill only by those reads, and then run the application until its misses add up to the memory")
	flags.BoolVar(&s.Rewarm, "rewarm", false, "repeat those reads before an event if the cluster is no longer full")
	flags.IntVar(&s.Bulk, "bulk", 10, "size of a bulk load's keys, in % of the memory")
	flags.StringVar(&s.Records, "records", "", "directory of files *.rec, whose records are the rows; ring-cache compresses them")
	flags.BoolVar(&s.Coarse, "coarse", false, "save CPU for runs side by side; the counts hold, but latencies and costs do not")
	flags.DurationVar(&s.Timeout, "timeout", 2*time.Second, "for an answer, and for the retries of a request")
}

func (s *setting) clusterFlags(flags *flag.FlagSet) {
	flags.IntVar(&s.Machines, "machines", 3, "number of machines at the start")
	flags.IntVar(&s.Memory, "memory", 128, "MiB on each machine, for entries and replicas")
	flags.IntVar(&s.Replicas, "replicas", 1, "replicas of each slot")
	flags.IntVar(&s.Millicores, "millicores", 0, "CPU limit of each machine, once it is filled")
	flags.DurationVar(&s.RoundTrip, "round-trip", 0, "between machines, and from clients to them; it needs /dev/net/tun")
	flags.StringVar(&s.RingFlags, "ring-flags", "", "further flags of each node, such as '--replica-memory 50%'")
	flags.StringVar(&s.ProxyFlags, "proxy-flags", "", "further flags of the proxy, such as '--fail-fast=on'")
	flags.StringVar(&s.ValkeyFlags, "valkey-flags", "", "further flags of each server, such as '--maxmemory-samples 10'")
	flags.StringVar(&s.ValkeyPolicy, "valkey-policy", "allkeys-lfu", "Valkey's maxmemory-policy")
	flags.Float64Var(&s.ValkeyFactor, "valkey-factor", 1, "Valkey gets so many times the memory")

	flags.StringVar(&s.Events, "events", "", "none, or a list in order, of "+eventNames())
	flags.DurationVar(&s.Idle, "idle", 0, "how long the filled cluster is measured without requests, after a pause as long")
	flags.DurationVar(&s.Peace, "peace", 45*time.Second, "length of the normal operation before and after all events; 0 leaves it out")
	flags.BoolVar(&s.SkipAfter, "skip-after", false, "leave out the normal operation after the events")
	flags.DurationVar(&s.Watch, "watch", 30*time.Second, "how long an event is watched once the cluster has settled")
	flags.DurationVar(&s.Least, "least", 0, "a quick event is watched until so long after its start")
	flags.DurationVar(&s.Away, "away", 30*time.Second, "how long a dead machine stays away; 15m is the long watch after a crash")
	flags.DurationVar(&s.Freeze, "freeze", 20*time.Second, "length of a freeze")
	flags.DurationVar(&s.Overload, "overload", time.Minute, "how long an overload goes on after its first 15 s")
	flags.DurationVar(&s.Settle, "settle", 3*time.Minute, "after which a run goes on although ring-cache has not settled")
}

func choiceVar(flags *flag.FlagSet, value *string, name, usage string, choices []string) {
	list := strings.Join(choices, ", ")
	flags.Func(name, usage+": "+list, func(given string) error {
		if !slices.Contains(choices, given) {
			return errors.New("give one of " + list)
		}
		*value = given
		return nil
	})
}

func eventNames() string { return strings.Join(slices.Sorted(maps.Keys(events)), ", ") }

// check runs before the draw, so 0 may stand for a value that is still open.
func (s setting) check() error {
	return errors.Join(
		within("row-size", s.RowSize, 0, 128<<10),
		within("zipf", s.Zipf, 0, 2),
		within("login-size", s.LoginSize, 0, 128<<10),
		within("rate", s.Rate, 0, 200_000),
		within("writes", s.Writes, 0, 100),
		within("fits", s.Fits, 0, 100_000),
		within("logins", s.Logins, 0, 1_000_000),
		within("login-bytes", s.LoginBytes, 0, 50),
		within("locks", s.Locks, 1, 1_000_000),
		within("workers", s.Workers, 0, 1000),
		within("warm", s.Warm, 0, 1_000_000_000),
		within("bulk", s.Bulk, 1, 200),
		within("machines", s.Machines, 3, 100),
		within("memory", s.Memory, 16, 1<<20),
		within("replicas", s.Replicas, 0, 2),
		within("millicores", s.Millicores, 0, 64_000),
		within("round-trip", s.RoundTrip, 0, 200*time.Millisecond),
		within("valkey-factor", s.ValkeyFactor, 0.1, 10),
		within("timeout", s.Timeout, 2*waitLimit, time.Minute),
		within("row-ttl", s.RowTTL, 0, lifetime*time.Second),
		within("idle", s.Idle, 0, time.Hour),
		within("peace", s.Peace, 0, time.Hour),
		within("watch", s.Watch, time.Second, time.Hour),
		within("least", s.Least, 0, time.Hour),
		within("away", s.Away, 0, time.Hour),
		within("freeze", s.Freeze, 0, time.Hour),
		within("overload", s.Overload, overloadWindow, time.Hour),
		within("settle", s.Settle, time.Second, machines.MoveLimit),
	)
}

func (s setting) checkEvents() error {
	machines := s.Machines
	for _, name := range s.events() {
		event, known := events[name]
		if !known {
			return fmt.Errorf("-events has %q; choose from %s", name, eventNames())
		}

		machines += event.adds
		if machines < max(2, 1+s.Replicas) {
			return errors.New("-events drains too many machines; put a join first, or raise -machines")
		}
	}

	return nil
}

func within[T cmp.Ordered](name string, value, low, high T) error {
	if value >= low && value <= high {
		return nil
	}
	return fmt.Errorf("-%s is %v; give %v to %v", name, value, low, high)
}
