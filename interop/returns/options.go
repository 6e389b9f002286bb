package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/bytesize"
)

// maxBusy, maxSessions and maxNodes keep a typing error from taking the machine down.
const (
	maxBusy     = 256
	maxSessions = 100_000
	maxNodes    = 12
)

type options struct {
	binary   string
	files    string
	dir      string
	memory   int64
	seeds    []uint64
	count    int
	script   string
	busy     int
	sessions int

	nodes        int
	placement    string
	nodeFlags    []string
	proxyFlags   []string
	healthChecks bool
	usersAfter   time.Duration
	sumOnly      bool
}

func parseOptions(args []string, out io.Writer) (*options, error) {
	o := new(options)
	flags := flag.NewFlagSet("returns", flag.ContinueOnError)
	flags.SetOutput(out)

	flags.StringVar(&o.binary, "ringcache", "bin/ringcache", "the executable of the nodes and the proxy")
	flags.StringVar(&o.files, "files", "deploy/production", "the folder with ringcache.yaml and proxy.yaml; an older executable needs its own")
	flags.StringVar(&o.dir, "dir", "bin/returns", "where histories and logs go, in a folder for each seed, which is replaced")
	memory := flags.String("memory", "64mb", "max-memory of each node")
	flags.IntVar(&o.count, "faults", 10, "how many faults each seed draws")
	flags.StringVar(&o.script, "script", "", "these faults instead of drawn ones, such as freeze:2:20s,crash:1:100ms,drop:2:14s@return:2:30ms")
	flags.IntVar(&o.busy, "busy", 0, "how many processes keep the machine busy")
	flags.IntVar(&o.sessions, "sessions", 1500, "how many sessions there are; a tenth as many locks, and as many counters, come on top")
	flags.IntVar(&o.nodes, "nodes", minNodes, "how many nodes there are; one more machine joins and drains")
	flags.StringVar(&o.placement, "placement", drawnPlacement, "sharded, unsharded, or drawn: unsharded for every fourth seed")
	nodeFlags := flags.String("node-flags", "", "further flags of each node, such as '--warm-rate 50'")
	proxyFlags := flags.String("proxy-flags", "", "further flags of each proxy")
	flags.BoolVar(&o.healthChecks, "health-checks", true, "each machine sends one GET a second through its own proxy")
	flags.DurationVar(&o.usersAfter, "users-after", 500*time.Millisecond, "how long after its return users come to a machine again")
	flags.BoolVar(&o.sumOnly, "sum", false, "run nothing, and print the sum of what the seeds have left in -dir")
	seeds := flags.String("seeds", "1", "the seeds, with commas or spaces between them")

	if err := flags.Parse(args); err != nil {
		return nil, err
	}

	o.nodeFlags = strings.Fields(*nodeFlags)
	o.proxyFlags = strings.Fields(*proxyFlags)

	var err error
	if o.memory, err = bytesize.Parse(*memory); err != nil {
		return nil, fmt.Errorf("-memory: %w", err)
	}

	for word := range strings.FieldsSeq(strings.ReplaceAll(*seeds, ",", " ")) {
		seed, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("-seeds: %q is no number", word)
		}
		o.seeds = append(o.seeds, seed)
	}

	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("%q is no flag", flags.Arg(0))
	case len(o.seeds) == 0 || o.count < 1:
		return nil, errors.New("-seeds and -faults must each give at least one")
	case (o.nodes < minNodes) || (o.nodes > maxNodes):
		return nil, fmt.Errorf("-nodes must be from %d to %d", minNodes, maxNodes)
	case o.usersAfter < 0:
		return nil, errors.New("-users-after must not be negative")
	case o.busy < 0 || o.busy > maxBusy:
		return nil, fmt.Errorf("-busy must be from 0 to %d", maxBusy)
	case o.sessions < sessionsPerLock || o.sessions > maxSessions:
		return nil, fmt.Errorf("-sessions must be from %d to %d", sessionsPerLock, maxSessions)
	}

	if err := checkPlacement(o.placement); err != nil {
		return nil, err
	}
	if _, err := o.faults(0); err != nil {
		return nil, fmt.Errorf("-script: %w", err)
	}

	return o, nil
}

func (o *options) faults(seed uint64) ([]*fault, error) {
	if o.script != "" {
		return parseFaults(o.script, o.nodes)
	}

	return drawFaults(seed, o.count, o.nodes), nil
}

func (o *options) folder(seed uint64) string { return filepath.Join(o.dir, fmt.Sprint("seed-", seed)) }
