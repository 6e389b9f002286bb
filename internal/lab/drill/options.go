package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/client"
)

// Limits of a drill: it is a load on one machine.
const (
	MaxNodes    = 16
	maxKeys     = 10_000_000
	maxRate     = 200_000
	maxWorkers  = 4096
	maxDuration = 6 * time.Hour
	maxFaults   = 10_000
	maxAudit    = 1_000_000
	maxBusy     = 64
	maxAway     = time.Hour
	maxValue    = 256 << 10
)

// Targets that a drill knows.
const (
	TargetRing   = "ringcache"     // a cluster of `ringcache serve`
	TargetModulo = "modulo"        // separate nodes, hash modulo N in the client
	TargetKetama = "ketama"        // separate nodes, a ketama ring in the client
	TargetRedis  = "redis-cluster" // redis-server --cluster-enabled, moved by redis-cli --cluster
)

// Targets lists the names of all targets.
func Targets() []string { return []string{TargetRing, TargetModulo, TargetKetama, TargetRedis} }

// Options configures a drill. The zero value of a field is its default.
type Options struct {
	Scenario string // one of Scenarios or TwinScenarios; default "join"
	Target   string // one of Targets; default TargetRing
	Binary   string // the ringcache executable; required but for TargetRedis
	From     string // the executable that the scenario upgrade begins with

	Nodes      int      // at the start; default 3
	Replicas   int      // copies of every slot beside the owner's; default 1, on the targets that have any
	NoReplicas bool     // keeps Replicas at 0
	MaxMemory  string   // of each node; default "256mb"
	Args       []string // further arguments of `ringcache serve`
	// Lazy: keys move only when a request needs them, and the steps of a join take two
	// thirds of Duration.
	Lazy bool
	// Full: the nodes are filled with kept keys until each evicts, and have warm files. The
	// defaults are then 64mb and values of 4 KiB.
	Full bool

	Keys    int           // distinct keys of the main load; default 100,000
	Theta   float64       // exponent of Zipf's law; default 0.99
	Rate    float64       // requests per second on each of the two sides; default 4,000
	Reads   float64       // share of reads in the main load; default 0.95
	Value   int           // bytes of a value; default 100
	TTL     time.Duration // of the main load's values; default 5 min
	Timeout time.Duration // total deadline of one call; default 50 ms
	Clients int           // SDK clients of each side; default 2
	Workers int           // concurrent callers of each side; default so many that each makes a call in twice Timeout

	Before      time.Duration // load before the first fault; default: two bins
	Duration    time.Duration // load from the first fault on; default 60 s
	Faults      int           // how many; default depends on the scenario
	BinRequests int           // requests of a bin; default 50,000
	Quick       bool          // short times and small bins, to see that everything works
	Seed        uint64

	Away      time.Duration // how long a node is away, where the scenario leaves that open; default 45 s
	Kept      int           // further keys, stored before the load and counted after it; default Keys in scenarios of absence, else none
	Audit     int           // further checked reads per second, in batches and outside the figures
	Busy      int           // processes that keep a processor busy each during the load
	Nice      int           // by how much the nodes have a lower priority than the callers and the busy processes
	NoControl bool          // no second cluster, and no figure that compares with it

	// Open makes a client of the cluster; the SDK by default. Client names it.
	Open   func(ctx context.Context, seeds []string) (Driver, error)
	Client string

	// Progress is called now and then from one goroutine; Note on every event.
	Progress func(phase string, done, total int)
	Note     func(text string)
}

func or[T comparable](v *T, value T) {
	if *v == *new(T) {
		*v = value
	}
}

func (o *Options) setDefaults() error {
	or(&o.Scenario, "join")
	if o.has(twinned) {
		o.twinDefaults()
	}
	if o.Full {
		o.fullDefaults()
	}
	or(&o.Target, TargetRing)
	or(&o.Nodes, 3)
	or(&o.MaxMemory, "256mb")
	or(&o.Theta, 0.99)
	or(&o.Reads, 0.95)
	or(&o.Value, 100)
	or(&o.TTL, 5*time.Minute)
	or(&o.Timeout, 50*time.Millisecond)
	or(&o.Clients, 2)
	or(&o.Seed, 1)
	if o.Quick {
		or(&o.Keys, 10_000)
		or(&o.Rate, 1000)
		or(&o.BinRequests, 2000)
		or(&o.Before, 4*time.Second)
		or(&o.Duration, 12*time.Second)
		or(&o.Away, 12*time.Second)
	}
	or(&o.Keys, 100_000)
	or(&o.Rate, 4000)
	or(&o.BinRequests, 50_000)
	or(&o.Duration, 60*time.Second)
	or(&o.Away, 45*time.Second)
	or(&o.Client, "sdk")
	if o.Progress == nil {
		o.Progress = func(string, int, int) {}
	}
	if o.Note == nil {
		o.Note = func(string) {}
	}
	if err := o.faults(); err != nil {
		return err
	}
	or(&o.Workers, min(maxWorkers, max(8, int(o.Rate*2*o.Timeout.Seconds()))))
	or(&o.Before, 2*o.bin())
	or(&o.Faults, scenarios[o.Scenario].faults)
	if !o.NoReplicas && ((o.Target == TargetRing) || (o.Target == TargetRedis)) {
		or(&o.Replicas, 1)
	}
	if o.Full && o.Kept == 0 {
		kept, err := o.keysToFill()
		if err != nil {
			return err
		}
		o.Kept = kept
	}
	if o.has(keeps) {
		or(&o.Kept, o.Keys)
	}
	if (o.Scenario == "leave" || o.Scenario == "kill") && o.Faults >= o.Nodes {
		return fmt.Errorf("scenario %s: %d of %d nodes would go; one must stay", o.Scenario, o.Faults, o.Nodes)
	}
	if o.has(grows) && o.Nodes+o.Faults > MaxNodes {
		return fmt.Errorf("scenario %s: %d nodes and %d more are above the limit of %d", o.Scenario, o.Nodes, o.Faults, MaxNodes)
	}
	if o.Open == nil {
		o.Open = func(ctx context.Context, seeds []string) (Driver, error) {
			return openSDK(ctx, client.Options{Near: client.NearOff, Seeds: seeds, Timeout: o.Timeout})
		}
	}
	return nil
}

// has tells whether the scenario has a trait.
func (o *Options) has(t trait) bool { return scenarioOf(o.Scenario).traits&t != 0 }

// bin is how long a bin takes.
func (o *Options) bin() time.Duration {
	return time.Duration(float64(o.BinRequests) / o.Rate * float64(time.Second))
}

// longest is the time after which a drill is given up.
func (o *Options) longest() time.Duration {
	if o.has(twinned) {
		return o.Before + 2*o.Duration + min(maxDuration, time.Duration(o.Faults+1)*o.Away) + ageingTime + spareTime
	}
	return o.Before + 2*o.Duration + min(maxDuration, time.Duration(o.Faults)*o.Away) + spareTime
}

// faults says what is wrong with single options.
func (o *Options) faults() error {
	var faults []error
	check := func(ok bool, format string, a ...any) {
		if !ok {
			faults = append(faults, fmt.Errorf(format, a...))
		}
	}
	s := scenarioOf(o.Scenario)
	known := s.about != ""
	check(known, "scenario %q: choose one of %s", o.Scenario, strings.Join(append(Scenarios(), TwinScenarios()...), ", "))
	check(slices.Contains(Targets(), o.Target), "target %q: choose one of %s", o.Target, strings.Join(Targets(), ", "))
	if known && o.Target != TargetRing {
		check(slices.Contains(s.targets, o.Target), "scenario %s does not run on target %s", o.Scenario, o.Target)
		check(o.Replicas == 0 || o.Target == TargetRedis, "target %s keeps no replicas", o.Target)
	}
	check(o.Nodes >= 1 && o.Nodes <= MaxNodes, "%d nodes: choose 1 to %d", o.Nodes, MaxNodes)
	check(o.Nodes >= s.nodes, "scenario %s needs at least %d nodes", o.Scenario, s.nodes)
	check(o.Replicas >= 0 && o.Replicas <= 2, "%d replicas: choose 0 to 2", o.Replicas)
	check(o.Keys >= 2 && o.Keys <= maxKeys, "%d keys: choose 2 to %d", o.Keys, maxKeys)
	check(o.Theta > 0 && o.Theta < 1, "Zipf exponent %g: must be above 0 and below 1", o.Theta)
	check(o.Rate >= 10 && o.Rate <= maxRate, "rate %g: choose 10 to %d requests/s", o.Rate, maxRate)
	check(o.Reads >= 0 && o.Reads <= 1, "share of reads %g: must be 0 to 1", o.Reads)
	check(o.Value >= 32 && o.Value <= maxValue, "value of %d bytes: choose 32 to %d", o.Value, maxValue)
	check(o.TTL >= time.Second, "TTL %v: give at least 1 s", o.TTL)
	check(o.Timeout >= time.Millisecond && o.Timeout <= time.Minute, "timeout %v: choose 1 ms to 1 min", o.Timeout)
	check(o.Clients >= 1 && o.Clients <= 64, "%d clients: choose 1 to 64", o.Clients)
	check(o.Workers >= 0 && o.Workers <= maxWorkers, "%d workers: at most %d", o.Workers, maxWorkers)
	check(o.Duration > 0 && o.Duration <= maxDuration && o.Before >= 0, "duration %v: choose up to %v", o.Duration, maxDuration)
	check(o.Faults >= 0 && o.Faults <= maxFaults, "%d faults: at most %d", o.Faults, maxFaults)
	check(o.BinRequests >= 100, "bins of %d requests: give at least 100", o.BinRequests)
	check(o.Binary != "" || o.Target == TargetRedis, "the ringcache executable is not named")
	check(o.Away > 0 && o.Away <= maxAway, "away for %v: choose up to %v", o.Away, maxAway)
	check(o.Kept >= 0 && o.Kept <= maxKeys, "%d kept keys: choose up to %d", o.Kept, maxKeys)
	check(o.Audit >= 0 && o.Audit <= maxAudit, "audit of %d reads/s: choose up to %d", o.Audit, maxAudit)
	check(o.Busy >= 0 && o.Busy <= maxBusy, "%d busy processes: choose up to %d", o.Busy, maxBusy)
	check(o.Nice >= 0 && o.Nice <= 19, "niceness %d: choose 0 to 19", o.Nice)
	check(o.Kept == 0 && o.Audit == 0 || o.Target == TargetRing, "kept keys and the audit need target %s", TargetRing)
	check(!o.Full || o.Target == TargetRing && s.traits&twinned == 0, "--full needs target %s and a scenario on one cluster", TargetRing)
	check(!o.Full || o.Scenario != "locks", "scenario locks takes no --full: an evicted lock would count as lost")
	check(o.Open == nil || o.Audit == 0 && s.traits&(sided|ownClient) == 0, "the audit, splits and locks need the SDK as client")
	check(s.traits&sided == 0 || o.Clients >= 2, "scenario %s needs at least 2 clients, one for each side", o.Scenario)
	check(s.traits&twinned == 0 || o.Kept+o.Audit+o.Busy == 0 && !o.Lazy, "scenario %s takes no --kept, --audit, --busy or --lazy", o.Scenario)
	changes := o.Rate * map[string]time.Duration{"twin-drop": o.Duration, "twin-cut": o.Away}[o.Scenario].Seconds()
	check(changes <= maxKeys, "scenario %s would change %.0f keys, limit %d: lower the rate or the time", o.Scenario, changes, maxKeys)
	check(o.Scenario != "upgrade" || o.From != "", "scenario upgrade: name the executable to begin with (--from)")
	return errors.Join(faults...)
}
