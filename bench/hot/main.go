// Command hot shows the near cache on real processes: how a hot key is relieved, beside other
// clients and on Redis Cluster, and how stale reads get under faults.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
)

type options struct {
	binary, redis        string
	rate, onsets, rounds int
	readsPerWrite        int
	shared, peers        bool
	phase                time.Duration
}

type experiment func(context.Context, options) (*report.Table, error)

func main() { report.Main("hot", run) }

func run(args []string, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if os.Getenv(workerEnv) != "" {
		return serveWorker(ctx)
	}
	var o options
	var chosen experiment
	out := report.Output{W: stdout}
	f := out.Flags("hot", stderr)
	report.Var(f, &chosen, "run", "relief", "the experiment", report.Choice(map[string]experiment{"relief": relief, "staleness": stale}))
	f.StringVar(&o.binary, "binary", "../bin/ringcache", "the ringcache executable")
	f.StringVar(&o.redis, "redis", "redis-server", "relief: the server to compare with, Redis 7 or later or Valkey; empty for none")
	report.Var(f, &o.rate, "rate", "50000", "relief: reads per second of the hot key", report.AtLeast(1000))
	report.Var(f, &o.readsPerWrite, "reads-per-write", "1000", "relief: above -rate, the key is not written", report.AtLeast(100))
	report.Var(f, &o.onsets, "onsets", "25", "relief: how many keys become hot, one after the other", report.AtLeast(1))
	report.Var(f, &o.rounds, "rounds", "3", "relief: measurements before and during, of which the medians are shown", report.AtLeast(1))
	f.BoolVar(&o.shared, "shared", runtime.GOOS != "linux", "relief: let the clients run on the servers' processor too")
	f.BoolVar(&o.peers, "peers", true, "relief: measure other clients and servers too")
	f.DurationVar(&o.phase, "phase", 2*time.Second, "length of a measurement or a fault")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 || o.phase < 100*time.Millisecond {
		return fmt.Errorf("choose the experiment with -run, and a -phase of at least 100ms; got %q", args)
	}
	t, err := chosen(ctx, o)
	if t == nil {
		return err
	}
	return errors.Join(out.Write(report.ThisMachine(), t, t), err)
}
