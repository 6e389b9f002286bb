//go:build unix

// Command postgres runs a service of three processes on real PostgreSQL and three real nodes, breaks
// the cache and the database in turn, and reports what the database and the readers have felt. The
// service uses the SDK as the README shows it, rueidisaside, or go-redis with singleflight.
// bench/README.md has the method.
package main

import (
	"context"
	"encoding/json"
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

// The load of all processes together.
const (
	processes        = 3
	nodes            = 3
	rows             = 2000
	zipfTheta        = 0.99
	readsPerSecond   = 600
	updatesPerSecond = 10
)

type options struct {
	binary, postgres                            string
	warm, fault, ttl, maxStale, deadline, again time.Duration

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
	if text := os.Getenv(jobEnv); text != "" {
		var j job
		if err := json.Unmarshal([]byte(text), &j); err != nil {
			return err
		}
		return serve(ctx, j)
	}
	var o options
	var chosen, names, events []string
	out := report.Output{W: stdout}
	f := out.Flags("postgres", stderr)
	f.StringVar(&o.binary, "binary", "../bin/ringcache", "the ringcache executable")
	f.StringVar(&o.postgres, "postgres", installedPostgres(), "the directory of initdb, postgres and pg_basebackup")
	report.Var(f, &chosen, "run", "database,cache,restart,lag", "faults, in this order", report.List(report.Word("cache", "restart", "database", "lag")))
	report.Var(f, &names, "clients", "sdk,rueidisaside,go-redis", "clients", report.List(report.Word("sdk", "rueidisaside", "go-redis")))
	f.DurationVar(&o.warm, "warm", time.Minute, "time under load before the first fault")
	f.DurationVar(&o.fault, "fault", 20*time.Second, "length of a fault")
	f.DurationVar(&o.ttl, "ttl", 5*time.Minute, "of entries")
	f.DurationVar(&o.maxStale, "max-stale", time.Minute, "the SDK's MaxStale")
	f.DurationVar(&o.deadline, "deadline", 3*time.Second, "of a read")
	f.DurationVar(&o.again, "again", time.Second, "lag: the SDK's InvalidateAgain")
	f.Func("plain", "instead, an application without the SDK in these events: slow,down,expiry,flush,removed,peace", func(text string) (err error) {
		events, err = report.List(report.Word("slow", "down", "expiry", "flush", "removed", "peace"))(text)
		return err
	})
	f.BoolVar(&o.full, "full", false, "plain: the rows do not fit into the caches")
	f.IntVar(&o.connections, "connections", 2, "plain: the size of the application's pool")
	f.StringVar(&o.valkey, "valkey", "valkey-server", "plain: the server to compare with")
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; choose faults with -run", f.Arg(0))
	}
	if min(o.warm, o.fault, o.ttl) < time.Second || o.deadline < cacheTimeout {
		return fmt.Errorf("-warm, -fault and -ttl must be at least 1s, and -deadline at least %v", cacheTimeout)
	}
	if o.postgres == "" {
		return errors.New("PostgreSQL was not found; install it (apt-get install postgresql) or name its directory with -postgres")
	}
	if len(events) > 0 {
		tables, err := measurePlain(ctx, o, events)
		if err != nil {
			return err
		}
		return out.Write(report.ThisMachine(), tables, tables...)
	}
	var tables []*report.Table
	for _, name := range names {
		t := &report.Table{Title: name, Head: []string{"phase"}}
		for _, s := range scenarios(o, chosen) {
			if err := s.measure(ctx, o, name, t, stderr); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		tables = append(tables, t)
	}
	return out.Write(report.ThisMachine(), tables, tables...)
}
