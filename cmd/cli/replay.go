package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/cmd/cli/internal/config"
	"github.com/ringcache/ringcache/internal/lab/workload"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// replayFlags are the flags of `ringcache replay`.
type replayFlags struct {
	o                       workload.ReplayOptions
	trace, format, capacity string
	nodes                   int
	seeds                   []string
	access                  accessFlags
	timeout                 time.Duration
	modulo                  bool
	policies                []string
}

// replayReport is the output of `ringcache replay -o json`.
type replayReport struct {
	Trace    string      `json:"trace"`
	Requests int64       `json:"requests"`
	Objects  int64       `json:"objects"`
	Nodes    int         `json:"nodes,omitempty"`
	Capacity string      `json:"capacity,omitempty"`
	Runs     []replayRun `json:"runs"`
}

type replayRun struct {
	Routing string           `json:"routing"`
	Policy  string           `json:"policy,omitempty"` // only with --policy
	Phases  []workload.Phase `json:"phases"`
}

func (r *replayRun) title() string {
	if r.Policy == "" {
		return r.Routing
	}

	return r.Routing + ", " + r.Policy
}

func newReplay(custom setting.Custom) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replay",
		Short: "Replay an access trace against real nodes, with a join and a kill",
		Long: `Replay an access trace as cache-aside traffic through the SDK: read a key; on a
miss load the object from a counted origin and store it. The nodes are processes
of their own and every request crosses a socket. On the way a node can join and
another be killed (SIGKILL); the trace pauses until all slots are served again, so
that the figures show what the change costs in hits, and "settled" tells how long
it took. Beside it the same trace runs over as many separate caches with routing
by hash modulo N. With --policy, it runs once for each eviction policy instead.

  hits        share of the requests that the cache answered; an error is a miss
  first, worst hit ratio of the first and of the worst bin of a phase
  origin      loads from the origin
  p50, p99    latency of the reads as the SDK's caller sees it
  load        reads of the busiest node divided by its ideal share

Formats: arc (text "start count ignored number"), int64be, int32be, ids (a number
per line), oracle (libCacheSim oracleGeneral), keys (a key's name per line, and
perhaps its value's size after a space); gzip, xz and zstd are decompressed.`,
		Example: `  ringcache replay --trace oltp.gz --capacity 4000 --join-at 0.5 --kill-at 0.75
  ringcache replay --trace web07.trace.xz --capacity 1mb --join-at 0.5 -o json
  ringcache replay --trace oltp.gz --capacity 4000 --policy s3fifo,lru,lfu
  ringcache replay --trace keys.txt --format keys --capacity 64mb --policy s3fifo,lru
  ringcache replay --trace oltp.gz --seeds 127.0.0.1:7001`,
		Args: cobra.NoArgs,
	}
	var f replayFlags
	flags := cmd.Flags()
	flags.StringVar(&f.trace, "trace", "", "trace file (required)")
	flags.StringVar(&f.format, "format", "auto", "trace format: auto or one of "+strings.Join(workload.Formats(), ", "))
	flags.IntVar(&f.nodes, "nodes", 3, "nodes at the start")
	flags.StringVar(&f.capacity, "capacity", "", "total capacity of the initial nodes: a number of items, or bytes with a unit (64mb)")
	flags.Float64Var(&f.o.JoinAt, "join-at", 0, "fraction of the trace at which a node joins (0: never)")
	flags.Float64Var(&f.o.KillAt, "kill-at", 0, "fraction of the trace at which a node is killed (0: never)")
	flags.StringSliceVar(&f.seeds, "seeds", nil, "use this running cluster instead of starting nodes")
	f.access.addInherited(cmd, nil)
	flags.Int64Var(&f.o.Requests, "requests", 0, "replay only this many requests (0: all)")
	flags.Int64Var(&f.o.Bin, "bin", 1000, "requests per bin of FIRST and WORST")
	flags.IntVar(&f.o.Workers, "workers", 8, "concurrent callers; requests of one key keep their order")
	flags.IntVar(&f.o.ValueSize, "value-size", 64, "value size in bytes if the trace has no sizes")
	flags.Float64Var(&f.o.Rate, "rate", 0, "requests per second (0: as fast as the cache answers)")
	flags.DurationVar(&f.timeout, "timeout", 250*time.Millisecond, "total deadline of one call")
	flags.BoolVar(&f.modulo, "modulo", true, "also run the trace with hash modulo N routing; with --policy only if this is given")
	flags.StringSliceVar(&f.policies, "policy", nil, "eviction policies to compare, each in a run of its own")
	output := addOutput(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := errors.Join(f.validate(), f.checkPolicies(custom)); err != nil {
			return usage(err)
		}
		if len(f.policies) > 0 && !flags.Changed("modulo") {
			f.modulo = false
		}
		report, err := f.run(cmd)
		if err != nil {
			return err
		}
		return output.print(cmd.OutOrStdout(), report, func(w io.Writer) { replayTable(w, report) })
	}
	return cmd
}

func (f *replayFlags) validate() error {
	var bad workload.Faults
	bad.If(f.trace == "", "--trace is missing: give the file of a trace")
	bad.If(len(f.seeds) > 0 && (f.o.JoinAt > 0 || f.o.KillAt > 0 || f.capacity != ""),
		"--join-at, --kill-at and --capacity need nodes that the replay starts itself; leave out --seeds")
	bad.If(len(f.seeds) == 0 && f.capacity == "", "--capacity is missing: give a number of items (4000) or bytes with a unit (64mb)")
	bad.If(f.nodes < 1 || f.nodes > 50, "--nodes %d: must be 1 to 50", f.nodes)
	bad.If(f.o.KillAt > 0 && f.nodes < 2, "--kill-at needs at least 2 nodes")
	bad.If(f.o.Workers < 1 || f.o.Workers > 1024, "--workers %d: must be 1 to 1024", f.o.Workers)
	bad.If(f.o.ValueSize < 8 || f.o.ValueSize > workload.MaxReplayValue, "--value-size %d: must be 8 to %d bytes", f.o.ValueSize, workload.MaxReplayValue)
	bad.If(f.o.Bin < 1, "--bin %d: must be at least 1", f.o.Bin)
	bad.If(f.o.Requests < 0 || f.o.Rate < 0 || f.timeout <= 0, "--requests and --rate must not be negative, --timeout must be positive")
	return errors.Join(bad...)
}

// checkPolicies reads the names as the nodes will, and leaves their usual spellings.
func (f *replayFlags) checkPolicies(custom setting.Custom) error {
	var bad workload.Faults
	bad.If(len(f.policies) > 0 && len(f.seeds) > 0, "--policy needs nodes that the replay starts itself; leave out --seeds")

	keys := config.KeysWith(custom)
	policy := keys[slices.IndexFunc(keys, func(k setting.Key) bool { return k.Name == "policy" })]
	for i, name := range f.policies {
		usual, err := policy.Set(name)
		bad.If(err != nil, "--policy: %v", err)
		f.policies[i] = usual
	}

	return errors.Join(bad...)
}

func (f *replayFlags) run(cmd *cobra.Command) (*replayReport, error) {
	ctx := cmd.Context()
	f.o.Trace = workload.OpenTrace(f.trace, f.format)
	requests, objects, err := workload.CountTrace(f.o.Trace)
	if err != nil {
		return nil, usage(err)
	}
	if f.o.Requests > 0 {
		requests = min(requests, f.o.Requests)
	}
	report := &replayReport{Trace: filepath.Base(f.trace), Requests: requests, Objects: objects}
	if len(f.seeds) > 0 {
		dial, err := f.access.dialer()
		if err != nil {
			return nil, usage(err)
		}
		c, err := client.Open(ctx, client.Options{Near: client.NearOff, Seeds: f.seeds, Timeout: f.timeout,
			Username: f.access.user, Password: f.access.password, Dialer: dial})
		if err != nil {
			return nil, err
		}
		defer c.Close()
		return report, f.replay(cmd, report, replayRun{Routing: strings.Join(f.seeds, ",")}, workload.NewSDKCache(c), nil)
	}
	o, err := f.processes(ctx)
	if err != nil {
		return nil, err
	}
	report.Nodes, report.Capacity = f.nodes, f.capacity
	if err := f.overPolicies(cmd, report, "ring-cache", o); err != nil || !f.modulo {
		return report, err
	}
	o.Modulo = true
	return report, f.overPolicies(cmd, report, "hash % N", o)
}

// overPolicies makes a run for each of --policy, or one with the default.
func (f *replayFlags) overPolicies(cmd *cobra.Command, report *replayReport, routing string, o workload.ProcessOptions) error {
	if len(f.policies) == 0 {
		return f.overProcesses(cmd, report, replayRun{Routing: routing}, o)
	}

	for _, policy := range f.policies {
		with := o
		with.Args = slices.Concat(o.Args, []string{"--policy", policy})
		if err := f.overProcesses(cmd, report, replayRun{Routing: routing, Policy: policy}, with); err != nil {
			return err
		}
	}

	return nil
}

func (f *replayFlags) overProcesses(cmd *cobra.Command, report *replayReport, run replayRun, o workload.ProcessOptions) error {
	fleet, err := workload.StartProcesses(cmd.Context(), o)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return f.replay(cmd, report, run, fleet, fleet)
}

// processes turns the capacity into the arguments of the nodes.
func (f *replayFlags) processes(ctx context.Context) (workload.ProcessOptions, error) {
	binary, err := os.Executable()
	if err != nil {
		return workload.ProcessOptions{}, fmt.Errorf("finding this executable: %w", err)
	}
	o := workload.ProcessOptions{Binary: binary, Nodes: f.nodes, Timeout: f.timeout}
	var total int64
	if items, err := strconv.ParseInt(f.capacity, 10, 64); err == nil {
		each, err := workload.ItemBytes(ctx, o, f.o.ValueSize)
		if err != nil {
			return o, err
		}
		total = items * each
		f.capacity += " items"
	} else if total, err = setting.ParseSize(f.capacity); err != nil {
		return o, usage(fmt.Errorf("--capacity: %w", err))
	}
	perNode := (total + int64(f.nodes) - 1) / int64(f.nodes)
	if perNode <= 0 {
		return o, usage(fmt.Errorf("--capacity %s: must be above 0", f.capacity))
	}
	largest := min(max(perNode/4, 1<<10), 256<<10)
	o.Args = []string{"--max-memory", strconv.FormatInt(perNode, 10), "--max-value", strconv.FormatInt(largest, 10), "--log-level", "warn"}
	return o, nil
}

func (f *replayFlags) replay(cmd *cobra.Command, report *replayReport, run replayRun, cache workload.Cache, fleet workload.Fleet) error {
	bar := newProgress(cmd.ErrOrStderr(), "replaying over "+run.title(), "requests")
	f.o.Requests, f.o.Cache, f.o.Fleet = report.Requests, cache, fleet
	f.o.Progress = func(done, total int64, phase string, hits float64) {
		bar.noun = fmt.Sprintf("requests, %s, hit ratio %.1f%%", phase, 100*hits)
		bar.show(cmd.Context(), int(done), int(total))
	}
	phases, err := workload.Replay(cmd.Context(), f.o)
	bar.clear()
	if err != nil {
		return fmt.Errorf("over %s: %w", run.title(), err)
	}
	run.Phases = phases
	report.Runs = append(report.Runs, run)
	return nil
}

func replayTable(w io.Writer, r *replayReport) {
	fmt.Fprintln(w, "ROUTING\tPHASE\tREQUESTS\tHITS\tFIRST\tWORST\tORIGIN\tERRORS\tSETTLED\tP50\tP99\tNODES\tLOAD")
	for _, run := range r.Runs {
		for _, p := range run.Phases {
			load := 0.0
			for _, n := range p.Nodes {
				load = max(load, n.Share/n.Ideal)
			}
			settled := "-"
			if p.Settle > 0 {
				settled = p.Settle.Round(10 * time.Millisecond).String()
			}
			fmt.Fprintf(w, "%s\t%s\t%d\t%.2f%%\t%.2f%%\t%.2f%%\t%d\t%d\t%s\t%s\t%s\t%d\t%.2f\n", run.title(), p.Name, p.Requests,
				100*p.HitRatio, 100*p.FirstBin, 100*p.WorstBin, p.OriginLoads, p.Errors, settled,
				p.P50.Round(time.Microsecond), p.P99.Round(time.Microsecond), len(p.Nodes), load)
		}
	}
	fmt.Fprintln(w)
	for _, run := range r.Runs {
		for _, p := range run.Phases {
			for _, n := range p.Nodes {
				fmt.Fprintf(w, "%s\t%s\t%s\t%.1f%% of the reads\tideal %.1f%%\n", run.title(), p.Name, n.Node, 100*n.Share, 100*n.Ideal)
			}
		}
	}
}
