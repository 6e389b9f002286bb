package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/ringcache/ringcache/internal/lab/checker"
	"github.com/ringcache/ringcache/internal/lab/drill"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// defaultRuns is every crash for keep and Valkey, and the kill for fade.
const defaultRuns = `^(full|room)/.*/(keep|valkey)$|/kill/fade$`

type options struct {
	ringcache, valkey      string
	ringFlags, valkeyFlags string
	only                   *regexp.Regexp
	dir                    string
	reportOnly             bool
	jobs                   int

	machines   int
	full, room size
	busy       busyOptions

	records      recordSets
	valkeyFactor float64

	rows, logins, locks, tags int
	rate, clients, warm       int
	seed                      uint64

	before, watch, down, frozen time.Duration
}

// size decides whether a cluster is full.
type size struct {
	memory  int // MiB of each machine
	rowSize int // mean bytes of a row
}

// busyOptions are those of the moves.
type busyOptions struct {
	size
	rows, rate   int
	valkeyFactor float64
	peace, grace time.Duration
}

func parseOptions(args []string, usage io.Writer) (*options, error) {
	o := &options{}
	flags := flag.NewFlagSet("rivals", flag.ContinueOnError)
	flags.SetOutput(usage)

	flags.StringVar(&o.ringcache, "ringcache", "ringcache", "the executable of ring-cache; the runs of fade take any release")
	flags.StringVar(&o.valkey, "valkey", "valkey-server", "the executable of Valkey")
	flags.StringVar(&o.ringFlags, "ringcache-flags", "", "further flags of ringcache serve")
	flags.StringVar(&o.valkeyFlags, "valkey-flags", "", "further flags of valkey-server")
	only := flags.String("only", defaultRuns, "regular expression for the runs, whose names are like full/kill/keep and busy/join/ringcache")
	flags.StringVar(&o.dir, "dir", "rivals", "directory for each run's result and the pictures")
	flags.BoolVar(&o.reportOnly, "report", false, "run nothing, and report the results that are in -dir")
	flags.IntVar(&o.jobs, "jobs", 32, "runs at the same time; with a move among them it is 1")

	flags.IntVar(&o.machines, "machines", 3, "machines of a cluster, in three zones")
	flags.IntVar(&o.full.memory, "memory", 64, "MiB of each machine of a full cluster")
	flags.IntVar(&o.full.rowSize, "row-size", 8192, "mean bytes of a row in a full cluster")
	flags.Float64Var(&o.valkeyFactor, "valkey-factor", 1, "times the memory for Valkey in a full cluster")
	flags.Func("records", "directory of files *.rec, whose records are the rows of a full cluster; ring-cache compresses them", func(dir string) (err error) {
		o.records, err = workload.ReadRecordSets(dir)
		return err
	})
	flags.IntVar(&o.room.memory, "room-memory", 128, "MiB of each machine of a cluster with room")
	flags.IntVar(&o.room.rowSize, "room-row-size", 128, "mean bytes of a row in a cluster with room")

	flags.IntVar(&o.rows, "rows", 72_000, "rows in the database")
	flags.IntVar(&o.logins, "logins", 600, "users who are logged in")
	flags.IntVar(&o.locks, "locks", 100, "locks that are held")
	flags.IntVar(&o.tags, "tags", 300, "tag sets, of four pages each")
	flags.IntVar(&o.rate, "rate", 200, "requests a second to each cluster")
	flags.IntVar(&o.clients, "clients", 3, "go-redis clients of each cluster")
	flags.IntVar(&o.warm, "warm", 4, "requests for each row that warm a full cluster at top speed")
	flags.Uint64Var(&o.seed, "seed", 1, "of the requests")

	flags.DurationVar(&o.before, "before", 3*time.Minute, "load before the event")
	flags.DurationVar(&o.watch, "watch", 15*time.Minute, "load from the event on")
	flags.DurationVar(&o.down, "down", 15*time.Second, "time from a kill to the restart")
	flags.DurationVar(&o.frozen, "frozen", 45*time.Second, "length of the freeze")

	flags.IntVar(&o.busy.memory, "busy-memory", 1228, "MiB of each node of a busy cluster")
	flags.Float64Var(&o.busy.valkeyFactor, "busy-valkey-factor", 1.2, "times that memory for each Valkey server, so that it is as full")
	flags.IntVar(&o.busy.rows, "busy-rows", 24_000_000, "rows in a busy cluster")
	flags.IntVar(&o.busy.rowSize, "busy-row-size", 118, "their mean bytes")
	flags.IntVar(&o.busy.rate, "busy-rate", 8000, "requests a second to a busy cluster, half of them writes")
	flags.DurationVar(&o.busy.peace, "peace", 20*time.Second, "load before a move, and after it")
	flags.DurationVar(&o.busy.grace, "grace", 30*time.Second, "time from SIGTERM to SIGKILL in preempt")

	err := flags.Parse(args)
	if err != nil {
		return nil, err
	}
	if flags.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q; choose runs with -only", flags.Arg(0))
	}
	if o.records != nil && *only == defaultRuns {
		*only = recordRuns
	}
	if o.only, err = regexp.Compile(*only); err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	return o, o.validate()
}

func (o *options) validate() error {
	var uneven error
	if o.machines%drill.Zones != 0 {
		uneven = fmt.Errorf("-machines is %d; give a multiple of the %d zones", o.machines, drill.Zones)
	}

	return errors.Join(
		uneven,
		within("jobs", o.jobs, 1, 64),
		within("machines", o.machines, drill.Zones, drill.MaxNodes),
		within("memory", o.full.memory, 8, 1<<16),
		within("room-memory", o.room.memory, 8, 1<<16),
		within("valkey-factor", o.valkeyFactor, 0.1, 10),
		within("row-size", o.full.rowSize, 2*checker.Header, 64<<10),
		within("room-row-size", o.room.rowSize, 2*checker.Header, 64<<10),
		within("rows", o.rows, 100, 50_000_000),
		within("logins", o.logins, 1, 1_000_000),
		within("locks", o.locks, 1, 1_000_000),
		within("tags", o.tags, 1, 1_000_000),
		within("rate", o.rate, 1, 100_000),
		within("clients", o.clients, 1, 64),
		within("warm", o.warm, 1, 100),
		within("busy-memory", o.busy.memory, 8, 1<<16),
		within("busy-valkey-factor", o.busy.valkeyFactor, 0.1, 10),
		within("busy-rows", o.busy.rows, 1000, 200_000_000),
		within("busy-row-size", o.busy.rowSize, 2*checker.Header, 64<<10),
		within("busy-rate", o.busy.rate, 100, 100_000),
		within("peace", o.busy.peace, time.Second, time.Hour),
		within("grace", o.busy.grace, 0, drill.MoveLimit),
		within("before", o.before, time.Second, time.Hour),
		within("watch", o.watch, time.Second, 6*time.Hour),
		within("down", o.down, 0, time.Hour),
		within("frozen", o.frozen, 0, time.Hour),
	)
}

func within[T cmp.Ordered](name string, value, least, most T) error {
	if value < least || value > most {
		return fmt.Errorf("-%s is %v; give %v to %v", name, value, least, most)
	}
	return nil
}
