package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/internal/lab/drill"
)

// drillFlags are the flags of `ringcache drill`.
type drillFlags struct {
	o                  drill.Options
	limits             drill.Limits
	scenarios, targets []string
	html               string
	verbose            bool
}

// drillReport is the output of `ringcache drill -o json`.
type drillReport struct {
	Reports []*drill.Report `json:"reports"`
	Failed  []string        `json:"failed,omitempty"` // drills that did not finish
}

func newDrill() *cobra.Command {
	var f drillFlags
	cmd := &cobra.Command{
		Use:   "drill",
		Short: "Run faults on clusters of real nodes under load and check every answer",
		Long: "Start a cluster of `ringcache serve` processes on this machine, put a cache-aside\n" +
			`load on it (Zipf), and let nodes join, leave, die, freeze or be cut off. A second
cluster, the control, gets the same requests at the same times and no fault. Every
answer is checked: it may be absent, but never invented, mixed, older than an
acknowledged write, back after an acknowledged delete, or beyond its TTL.

Scenarios:
` + drillScenarios(drill.Scenarios()) + `
Scenarios on two linked clusters, east and west, 25 ms apart ("twins" runs them all).
They have their own limits and defaults; see docs/internals/drill.md:
` + drillScenarios(drill.TwinScenarios()) + `
Targets: ringcache; modulo and ketama (the client shards over separate nodes);
redis-cluster (redis-server and redis-cli --cluster).

Exit code 1: an answer was illegal, or one of the limits was missed.`,
		Example: `  ringcache drill --scenario join --quick
  ringcache drill --scenario kill --nodes 5 --html drill.html
  ringcache drill --scenario join,leave --target ringcache,modulo,ketama,redis-cluster -o json
  ringcache drill --scenario cutoff --away 45s --no-control --min-kept 99.9
  ringcache drill --scenario join --full
  ringcache drill --scenario twin-drop,twin-kill
  ringcache drill --scenario mixed --faults 200 --duration 40m --seed 7`,
		Args: cobra.NoArgs,
	}
	f.add(cmd)
	output := addOutput(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		report, err := f.run(cmd)
		if err != nil {
			return err
		}
		if err := output.print(cmd.OutOrStdout(), report, func(w io.Writer) { drillTable(w, report) }); err != nil {
			return err
		}
		return report.failure()
	}
	return cmd
}

func drillScenarios(names []string) string {
	var b strings.Builder
	for _, name := range names {
		fmt.Fprintf(&b, "  %-17s %s\n", name, drill.About(name))
	}
	return b.String()
}

func (f *drillFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.scenarios, "scenario", []string{"join"}, "scenarios to run in turn; or all (on one cluster) or twins (on two)")
	flags.StringSliceVar(&f.targets, "target", []string{drill.TargetRing}, "what to drill: "+strings.Join(drill.Targets(), ", "))
	flags.IntVar(&f.o.Nodes, "nodes", 3, fmt.Sprintf("nodes at the start (1 to %d)", drill.MaxNodes))
	flags.IntVar(&f.o.Replicas, "replicas", 1, "replicas of each slot (0 to 2), on the targets that have any")
	flags.BoolVar(&f.o.Lazy, "lazy", false, "keys move only when a request needs them; a join takes two thirds of --duration")
	flags.BoolVar(&f.o.Full, "full", false, "fill the nodes with kept keys until each evicts, and give them warm files; 64mb and values of 4 KiB by default")
	flags.StringVar(&f.o.MaxMemory, "max-memory", "256mb", "memory limit of each node")
	flags.StringArrayVar(&f.o.Args, "serve-arg", nil, "extra argument for ringcache serve, for example --loops=1; repeatable")
	flags.IntVar(&f.o.Keys, "keys", 0, "number of distinct keys (100,000)")
	flags.Float64Var(&f.o.Theta, "zipf", 0.99, "skew of the keys by Zipf's law, above 0 to below 1")
	flags.Float64Var(&f.o.Rate, "rate", 0, "requests per second on each of the two clusters (4,000)")
	flags.Float64Var(&f.o.Reads, "reads", 0.95, "share of reads")
	flags.IntVar(&f.o.Value, "value", 100, "value size in bytes")
	flags.DurationVar(&f.o.TTL, "ttl", 5*time.Minute, "TTL of the values; each key gets between half and all of it")
	flags.DurationVar(&f.o.Timeout, "timeout", 50*time.Millisecond, "total deadline of one call")
	flags.IntVar(&f.o.Clients, "clients", 2, "clients of each cluster")
	flags.DurationVar(&f.o.Duration, "duration", 0, "how long to run after the first fault (1m)")
	flags.DurationVar(&f.o.Before, "before", 0, "how long to run before the first fault (two bins)")
	flags.IntVar(&f.o.Faults, "faults", 0, "number of faults (depends on the scenario)")
	flags.IntVar(&f.o.BinRequests, "bin", 0, "requests per bin (50,000)")
	flags.BoolVar(&f.o.Quick, "quick", false, "smaller defaults: 10,000 keys, 1,000 requests/s, bins of 2,000, 12 s")
	flags.DurationVar(&f.o.Away, "away", 0, "how long a node is cut off, frozen or late; in mixed-away, at most (45s)")
	flags.StringVar(&f.o.From, "from", "", "executable that the scenario upgrade begins with")
	flags.IntVar(&f.o.Kept, "kept", 0, "further keys that nobody changes, counted after the load (scenarios of absence: as --keys)")
	flags.IntVar(&f.o.Audit, "audit", 0, "further checked reads per second, pipelined and outside the figures")
	flags.IntVar(&f.o.Busy, "busy", 0, "number of processes that burn CPU during the load")
	flags.IntVar(&f.o.Nice, "nice", 0, "run the nodes with this niceness, so that --busy slows them before the callers")
	flags.BoolVar(&f.o.NoControl, "no-control", false, "run no control cluster, and compare nothing with it")
	flags.Uint64Var(&f.o.Seed, "seed", 1, "seed of keys, commands and faults")
	flags.StringVar(&f.html, "html", "", "write a page with charts to this file")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "print events as they happen")
	flags.Float64Var(&f.limits.HitDrop, "max-drop", 0, "limit: points of hit ratio below the control, worst bin (0: none)")
	flags.Float64Var(&f.limits.OriginPeak, "max-origin", 0, "limit: origin load as a multiple of the control's, worst bin (0: none)")
	flags.Float64Var(&f.limits.P99Ratio, "max-p99", 0, "limit: p99 as a multiple of the control's, worst bin (0: none)")
	flags.DurationVar(&f.limits.SlotP99, "max-slot", 0, "limit: first success of a slot after a fault, p99 (0: none)")
	flags.DurationVar(&f.limits.Out, "max-out", 0, "limit: time to remove a node that is cut off (0: none)")
	flags.DurationVar(&f.limits.Heal, "max-heal", 0, "limit: time until all nodes agree after the network is back (0: none)")
	flags.Float64Var(&f.limits.Kept, "min-kept", 0, "limit: per cent of the kept keys that are found again (0: none)")
	flags.Float64Var(&f.limits.KeptMajority, "min-kept-majority", 0, "limit: the same without the keys of the node that was away (0: none)")
	flags.Float64Var(&f.limits.HealDrop, "max-heal-drop", 0, "limit: points of hit ratio below the control, 10 to 20 s after a split (0: none)")
	flags.Float64Var(&f.limits.HealOrigin, "max-heal-origin", 0, "limit: origin load as a multiple of the control's, 10 to 20 s after a split (0: none)")
	flags.DurationVar(&f.limits.Median, "max-median", 0, "limit: median of reads, worst second (0: none)")
	flags.BoolVar(&f.limits.NoOverdue, "no-overdue", false, "limit: no call beyond its deadline")
}

// run drills every scenario on every target that it runs on.
func (f *drillFlags) run(cmd *cobra.Command) (*drillReport, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("finding this executable: %w", err)
	}
	f.o.Binary = binary
	if f.o.From != "" {
		if f.o.From, err = exec.LookPath(f.o.From); err == nil {
			f.o.From, err = filepath.Abs(f.o.From) // nodes run in directories of their own
		}
		if err != nil {
			return nil, usage(fmt.Errorf("--from: %w", err))
		}
	}
	all := slices.Equal(f.scenarios, []string{"all"})
	if all {
		f.scenarios = drill.Scenarios()
	} else if slices.Equal(f.scenarios, []string{"twins"}) {
		f.scenarios = drill.TwinScenarios()
	}
	f.leaveDefaults(cmd)
	var list []drill.Options
	var faults []error
	for _, scenario := range f.scenarios {
		for _, target := range f.targets {
			o := f.o
			o.Scenario, o.Target = scenario, target
			if err := f.limits.Validate(o); err == nil {
				list = append(list, o)
			} else if !all {
				faults = append(faults, err)
			}
		}
	}
	if err := errors.Join(faults...); err != nil {
		return nil, usage(err)
	}
	if len(list) == 0 {
		return nil, usage(errors.New("no scenario runs with these options"))
	}
	report := &drillReport{}
	for _, o := range list {
		r, err := f.one(cmd, o)
		switch {
		case cmd.Context().Err() != nil:
			return nil, err
		case err != nil:
			report.Failed = append(report.Failed, fmt.Sprintf("%s on %s: %v", o.Scenario, o.Target, err))
		default:
			report.Reports = append(report.Reports, r)
		}
	}
	return report, f.page(report)
}

// leaveDefaults lets each scenario choose what the user has not.
func (f *drillFlags) leaveDefaults(cmd *cobra.Command) {
	f.o.NoReplicas = f.o.Replicas == 0

	for name, zero := range map[string]string{"replicas": "0", "reads": "0", "ttl": "0", "value": "0", "max-memory": ""} {
		if flag := cmd.Flags().Lookup(name); !flag.Changed {
			_ = flag.Value.Set(zero) // valid for its type
		}
	}
}

func (f *drillFlags) one(cmd *cobra.Command, o drill.Options) (*drill.Report, error) {
	stderr := cmd.ErrOrStderr()
	o.Progress = phaseProgress(cmd, o.Target+": ")
	defer newProgress(stderr, "", "").clear()
	if f.verbose {
		o.Note = func(text string) {
			steer(stderr, "\r")
			fmt.Fprintf(stderr, "%s %s: %s\n", o.Scenario, o.Target, text)
		}
	}
	r, err := drill.Run(cmd.Context(), o)
	if err != nil {
		return nil, err
	}
	r.Judge(f.limits)
	return r, nil
}

func (f *drillFlags) page(report *drillReport) error {
	if f.html == "" {
		return nil
	}
	file, err := os.Create(f.html)
	if err != nil {
		return err
	}
	return errors.Join(drill.WriteHTML(file, report.Reports), file.Close())
}

// failure is an error if a drill was not passed.
func (r *drillReport) failure() error {
	var faults []error
	for _, text := range r.Failed {
		faults = append(faults, errors.New(text))
	}
	for _, d := range r.Reports {
		for _, m := range d.Missed {
			faults = append(faults, fmt.Errorf("%s on %s: %s", d.Scenario, d.Target, m))
		}
	}
	return errors.Join(faults...)
}
