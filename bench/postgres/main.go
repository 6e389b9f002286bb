//go:build unix

// Command postgres runs a cache-aside application on real PostgreSQL, slows or stops the database, and reports
// what the readers have felt before Valkey and before ring-cache. docs/performance/grace.md has the method.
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

	"github.com/redis/go-redis/v9/logging"

	"github.com/ringcache/ringcache/bench/internal/report"
)

const (
	nodes     = 3
	rows      = 2000
	zipfTheta = 0.99
)

type options struct {
	binary, postgres string
	fault, ttl       time.Duration

	valkey      string
	full        bool
	connections int
}

func main() {
	logging.Disable() // go-redis logs every failed dial
	report.Main("postgres", run)
}

func run(args []string, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	var o options
	var events []string
	out := report.Output{W: stdout}
	f := out.Flags("postgres", stderr)
	f.StringVar(&o.binary, "binary", "../bin/ringcache", "the ringcache executable")
	f.StringVar(&o.postgres, "postgres", installedPostgres(), "the directory of initdb and postgres")
	report.Var(f, &events, "events", "slow,down", "some of slow, down, expiry, flush, removed and peace",
		report.List(report.Word("slow", "down", "expiry", "flush", "removed", "peace")))
	f.DurationVar(&o.fault, "fault", 2*time.Minute, "length of an event")
	f.DurationVar(&o.ttl, "ttl", 5*time.Minute, "of entries")
	f.BoolVar(&o.full, "full", false, "the rows do not fit into the caches")
	f.IntVar(&o.connections, "connections", 2, "the size of the application's pool")
	f.StringVar(&o.valkey, "valkey", "valkey-server", "the server to compare with")
	if err := f.Parse(args); err != nil {
		return err
	}

	if f.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; choose events with -events", f.Arg(0))
	}
	if min(o.fault, o.ttl) < time.Second {
		return errors.New("-fault and -ttl must be at least 1s")
	}
	if o.postgres == "" {
		return errors.New("PostgreSQL was not found; install it (apt-get install postgresql) or name its directory with -postgres")
	}

	tables, err := measurePlain(ctx, o, events)
	if err != nil {
		return err
	}

	return out.Write(report.ThisMachine(), tables, tables...)
}
