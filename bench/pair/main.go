// Command pair compares the CPU time that servers spend on a request while they are kept busy. The servers share
// one processor and the load has another. They take turns, and the result is the median of the ratios within rounds.
//
//	go run ./pair -peer valkey-server -peer redis-server -loads get,set-x32
//
// With the first argument "proxies", it compares ring-cache's proxy with twemproxy instead.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// options are the command line.
type options struct {
	own           servers.Product
	peers, before []servers.Product
	ownFlags      []string

	load  load // what a load's name does not change
	block time.Duration
	pairs int
	core  string // of the servers
	out   report.Output
}

func main() { report.Main("pair", run) }

func run(args []string, stdout, stderr io.Writer) error {
	o := options{out: report.Output{W: stdout}}
	f := o.flags(stderr)
	if len(args) > 0 && args[0] == "proxies" {
		return o.parseAndRun(f, args[1:], func() error { return o.compareProxies(stderr) })
	}

	servers.BeforeFlag(f, &o.before)
	f.Func("serve", "further flags of ring-cache, such as --single", func(text string) error {
		o.ownFlags = strings.Fields(text)
		return nil
	})
	var names []string
	report.Var(f, &names, "loads", usualLoads, "a table of loads with names like these", report.List(func(name string) (string, error) {
		_, err := load{}.named(name)
		return name, err
	}))

	return o.parseAndRun(f, args, func() error { return o.compareLoads(names) })
}

func (o *options) flags(stderr io.Writer) *flag.FlagSet {
	f := o.out.Flags("pair", stderr)
	servers.OwnFlag(f, &o.own)
	servers.PeerFlag(f, &o.peers)
	report.Var(f, &o.load.conns, "conns", "50", "connections", report.AtLeast(1))
	report.Var(f, &o.load.size, "size", "64", "bytes of a value", report.AtLeast(1))
	report.Var(f, &o.load.keys, "keys", "100000", "keys", report.AtLeast(1))
	report.Var(f, &o.pairs, "pairs", "20", "rounds, in which each server has a turn", report.AtLeast(minPairs))
	f.DurationVar(&o.block, "block", 100*time.Millisecond, "length of a turn")

	return f
}

func (o *options) parseAndRun(f *flag.FlagSet, args []string, compare func() error) error {
	switch err := f.Parse(args); {
	case err != nil:
		return err
	case f.NArg() > 0:
		return fmt.Errorf("%q is no flag", f.Arg(0))
	case len(o.peers) == 0:
		return errors.New("give -peer with the path of valkey-server or redis-server")
	case o.block <= 0:
		return fmt.Errorf("-block is %v; it must be positive", o.block)
	}

	core, release, err := servers.ReserveCore()
	if err != nil {
		return err
	}
	o.core = core

	return errors.Join(compare(), release())
}
