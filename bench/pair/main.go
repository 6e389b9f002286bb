// Command pair compares the CPU time that RESP servers spend on a request. The servers share one
// processor and the generator has another. They take turns in the order A B B A, so that what changes
// on the machine meets all; one that is not under load is stopped by a signal. The result is the
// median of the ratios of neighbouring blocks, with a confidence interval.
//
//	go run ./pair -loads all -a 'ringcache serve --addr 127.0.0.1:{port}' \
//		-b 'redis-server --port {port}' -b 'valkey-server --port {port}' \
//		-b 'pogocache -p {port} --threads 1 --uring yes'
//
// CPU time is field 1 of /proc/PID/task/*/schedstat, summed over the threads:
// what the scheduler gave to the process, system calls and the network's work in them
// included.
package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
)

const defaultPeer = "redis-server --save '' --port {port}"

// options are the command line.
type options struct {
	commands  []string // A, then the others
	loads     string
	before    string // an older binary of A, whose command is the last
	proxies   string
	load      load
	block     time.Duration
	pairs     int
	serverCPU int
	clientCPU int
	out       report.Output
}

func main() { report.Main("pair", run) }

func run(args []string, stdout, stderr io.Writer) error {
	o := options{commands: make([]string, 1), out: report.Output{W: stdout}}
	f := o.out.Flags("pair", stderr)
	f.StringVar(&o.commands[0], "a", "", "command line of server A; {port} stands for its port")
	f.Func("b", "command line of another server; may be repeated (default "+defaultPeer+")", func(line string) error {
		o.commands = append(o.commands, line)
		return nil
	})
	f.StringVar(&o.loads, "loads", "", "a table of loads: all (which is "+allLoads+"), production ("+productionLoads+"), or names like these; a number is a fixed rate")
	f.StringVar(&o.before, "before", "", "an older binary of server A, to be compared too")
	f.IntVar(&o.load.rate, "rate", 0, "requests a second, at random moments, whether or not replies come; 0: as many as are answered")
	f.StringVar(&o.proxies, "proxies", "", "a ringcache binary: compare its proxy with predixy and nutcracker, instead of A with B")
	relay := f.String("relay", "", "ADDR,SERVER: be the bare relay that -proxies starts")
	f.IntVar(&o.load.conns, "conns", 50, "connections")
	f.IntVar(&o.load.pipeline, "pipeline", 1, "commands that a connection sends at once")
	f.IntVar(&o.load.size, "size", 64, "bytes of a value")
	f.IntVar(&o.load.keys, "keys", 100_000, "keys")
	f.IntVar(&o.load.reads, "reads", 100, "per cent of GET; the others are SET")
	f.DurationVar(&o.block, "block", 2*time.Second, "length of a block")
	f.IntVar(&o.pairs, "pairs", 10, "pairs of blocks")
	f.IntVar(&o.serverCPU, "server-cpu", 0, "processor of the servers")
	f.IntVar(&o.clientCPU, "client-cpu", 1, "processor of the generator")
	if err := f.Parse(args); err != nil {
		return err
	}
	if addr, server, ok := strings.Cut(*relay, ","); ok {
		return runRelay(addr, server, o.load.size)
	}
	if len(o.commands) == 1 {
		o.commands = append(o.commands, defaultPeer)
	}
	if o.before != "" {
		_, flags, _ := strings.Cut(o.commands[0], " ")
		o.commands = append(o.commands, o.before+" "+flags)
	}
	if err := o.check(); err != nil {
		return err
	}
	if o.proxies != "" {
		return o.compareProxies(stderr)
	}
	if o.loads != "" || len(o.commands) > 2 {
		return o.compareLoads(stderr)
	}
	all, err := o.measure(stderr, o.load)
	if err != nil {
		return err
	}
	r := all[0][0]
	t := report.Table{Title: fmt.Sprintf("%d connections, pipeline %d, %d%% GET, %d B, %d pairs of %s",
		o.load.conns, o.load.pipeline, o.load.reads, o.load.size, o.pairs, o.block),
		Head: []string{"server", "CPU s per million requests", "requests/s"}}
	for i, name := range []string{"A", "B"} {
		t.Add(name+": "+o.commands[i], fmt.Sprintf("%.2f", r.CPU[i]), fmt.Sprintf("%.0f", r.Rate[i]))
	}
	t.Add("A / B", fmt.Sprintf("%.3f [%.3f, %.3f]", r.Ratio, r.Low, r.High), "")
	return o.out.Write(report.ThisMachine(), r, &t)
}

func (o *options) check() error {
	switch {
	case o.proxies == "" && slices.Contains(o.commands, ""):
		return errors.New("give the command lines of both servers, -a and -b")
	case o.load.conns < 1 || o.load.pipeline < 1 || o.load.keys < 1 || o.load.size < 1 || o.load.reads < 0 || o.load.reads > 100:
		return errors.New("conns, pipeline, keys and size must be positive, reads 0 to 100")
	case o.load.rate < 0:
		return errors.New("rate must not be negative")
	case o.pairs < minPairs:
		return fmt.Errorf("pairs is %d, an interval needs %d", o.pairs, minPairs)
	case o.block < 100*time.Millisecond:
		return fmt.Errorf("block is %s, must be at least 100ms", o.block)
	case o.serverCPU == o.clientCPU || min(o.serverCPU, o.clientCPU) < 0:
		return errors.New("server and generator need a processor each")
	}
	return nil
}
