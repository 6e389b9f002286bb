// Command hot checks on real processes that no read from the near cache is older than its bound,
// while nodes and clients fail.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
)

type options struct {
	binary string
	phase  time.Duration
}

func main() { report.Main("hot", run) }

func run(args []string, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if os.Getenv(workerEnv) != "" {
		return serveWorker(ctx)
	}
	var o options
	out := report.Output{W: stdout}
	f := out.Flags("hot", stderr)
	f.StringVar(&o.binary, "binary", "../bin/ringcache", "the ringcache executable")
	f.DurationVar(&o.phase, "phase", 2*time.Second, "length of a fault")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 || o.phase < 100*time.Millisecond {
		return fmt.Errorf("give only flags, and a -phase of at least 100ms; got %q", args)
	}
	t, err := stale(ctx, o)
	if t == nil {
		return err
	}
	return errors.Join(out.Write(report.ThisMachine(), t, t), err)
}
