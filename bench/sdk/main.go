// Command sdk compares the Go SDK with go-redis, go-redis/cache and rueidis against real
// ring-cache processes on loopback: what the origin feels in a stampede, and what a call costs.
// docs/performance/sdk.md has the method and results.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/pprof"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/fleet"
)

// setupLimit bounds every wait that is not being measured.
const setupLimit = time.Minute

type options struct {
	binary            string
	phase, block      time.Duration
	calls, processes  int
	keys, rounds      int
	goroutines, sizes []int
}

// experiment fills a table, on a new cluster of so many nodes.
type experiment struct {
	nodes int
	run   func(ctx context.Context, o options, seeds []string) (*report.Table, error)
}

var experiments = map[string]experiment{
	"stampede": {3, stampede},
	"speed":    {1, speed},
}

func main() {
	logging.Disable() // go-redis logs every failed dial
	report.Main("sdk", run)
}

func run(args []string, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if job := os.Getenv(workerEnv); job != "" {
		return work(ctx, job, os.Stdin, stdout)
	}
	var o options
	var chosen []experiment
	out, positive := report.Output{W: stdout}, report.AtLeast(1)
	f := out.Flags("sdk", stderr)
	f.StringVar(&o.binary, "binary", "../bin/ringcache", "the ringcache executable")
	report.Var(f, &chosen, "run", "stampede,speed", "experiments", report.List(report.Choice(experiments)))
	report.Var(f, &o.calls, "calls", "10000", "calls per stampede", report.AtLeast(100))
	report.Var(f, &o.processes, "processes", "8", "stampede: client processes", positive)
	report.Var(f, &o.keys, "keys", "1000", "speed: keys", report.AtLeast(2))
	f.DurationVar(&o.phase, "phase", 2*time.Second, "stampede: twice the NegativeTTL, and 20 times the length of a load")
	report.Var(f, &o.goroutines, "goroutines", "1,16,256", "speed: concurrent callers", report.List(positive))
	report.Var(f, &o.sizes, "sizes", "64,4096", "speed: bytes per value", report.List(positive))
	report.Var(f, &o.rounds, "rounds", "21", "speed: blocks per client and case", positive)
	f.DurationVar(&o.block, "block", 40*time.Millisecond, "speed: length of a block")
	profile := f.String("cpuprofile", "", "write a CPU profile to this file")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; choose experiments with -run", f.Arg(0))
	}
	if o.phase < 50*time.Millisecond || o.block < time.Millisecond {
		return errors.New("-phase must be at least 50ms and -block at least 1ms")
	}
	if *profile != "" {
		file, err := os.Create(*profile)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	var tables []*report.Table
	bar := report.NewProgress(len(chosen))
	for _, e := range chosen {
		bar.Step("experiments")
		t, err := e.measure(ctx, o)
		if err != nil {
			return err
		}
		tables = append(tables, t)
	}
	bar.End()
	return out.Write(report.ThisMachine(), tables, tables...)
}

func (e experiment) measure(ctx context.Context, o options) (*report.Table, error) {
	nodes, err := fleet.New(fleet.Options{Binary: o.binary, Args: []string{"--max-memory", "128mb", "--join-steps", "1"}})
	if err != nil {
		return nil, err
	}
	defer nodes.Close()
	if err := servers.Grow(ctx, nodes, e.nodes); err != nil {
		return nil, fmt.Errorf("starting nodes from -binary %s: %w", o.binary, err)
	}
	t, err := e.run(ctx, o, nodes.Addrs())
	return t, errors.Join(err, ctx.Err())
}
