package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// The systems.
const (
	ringcache = "ring-cache"
	valkey    = "Valkey"
)

type options struct {
	binaries   map[string]string // by system
	systems    []string
	files      string
	dir        string
	mebibytes  int64
	valueSizes []int
	replicas   int
	events     []string
	rate       int
	sessions   int
	timeout    time.Duration
	downAfter  time.Duration
	away       time.Duration
	calm       time.Duration
}

func parseOptions(args []string, usage io.Writer) (*options, error) {
	o := new(options)
	flags := flag.NewFlagSet("sentinel", flag.ContinueOnError)
	flags.SetOutput(usage)

	ours := flags.String("ringcache", "bin/ringcache", "the executable")
	theirs := flags.String("valkey", "valkey-server", "the executable; redis-server works too")
	systems := flags.String("systems", ringcache+","+valkey, "what to measure")
	sizes := flags.String("values", "100,4000", "the sizes of values, in bytes; each gets a table")
	names := flags.String("events", strings.Join(usualEvents, ","), "what happens, in this order")
	flags.StringVar(&o.files, "files", "deploy/production", "the folder with the production files")
	flags.StringVar(&o.dir, "dir", "bin/sentinel", "the folder for the logs")
	flags.Int64Var(&o.mebibytes, "memory", 1024, "MiB of each server")
	flags.IntVar(&o.replicas, "replicas", 1, "servers beside the primary: 1 or 2")
	flags.IntVar(&o.rate, "rate", 2000, "requests a second")
	flags.IntVar(&o.sessions, "sessions", 10_000, "users who are logged in when an event begins")
	flags.DurationVar(&o.timeout, "timeout", 3*time.Second, "of the clients of both systems")
	flags.DurationVar(&o.downAfter, "down-after", 3*time.Second, "the silence after which a Sentinel reports the primary")
	flags.DurationVar(&o.away, "away", 15*time.Second, "how long a killed process or a dead machine stays away")
	flags.DurationVar(&o.calm, "calm", 10*time.Second, "how long normal operation is measured")
	if err := flags.Parse(args); err != nil {
		return nil, err
	}

	o.binaries = map[string]string{ringcache: *ours, valkey: *theirs}
	o.systems = strings.Split(*systems, ",")
	o.events = strings.Split(*names, ",")

	for text := range strings.SplitSeq(*sizes, ",") {
		size, err := strconv.Atoi(text)
		if (err != nil) || (size < 1) {
			return nil, fmt.Errorf("-values: %q is no number of bytes", text)
		}
		o.valueSizes = append(o.valueSizes, size)
	}

	return o, o.check()
}

func (o *options) check() error {
	for _, system := range o.systems {
		if _, known := o.binaries[system]; !known {
			return fmt.Errorf("-systems: %q is neither %s nor %s", system, ringcache, valkey)
		}
	}
	for _, name := range o.events {
		if !slices.Contains(usualEvents, name) {
			return fmt.Errorf("-events: %q is none of %v", name, usualEvents)
		}
	}

	if (o.replicas < 1) || (o.replicas >= machines.SentinelMachines) {
		return errors.New("-replicas must be 1 or 2")
	}
	if (o.mebibytes < 1) || (o.rate < 1) || (o.sessions < 1) || (o.timeout <= 0) {
		return errors.New("-memory, -rate, -sessions and -timeout must be above 0")
	}

	return nil
}
