// Command sweep looks for commands and sizes at which ring-cache costs much more than its peers. It
// measures the server's CPU time for every data command over a ladder of sizes, and the resident
// memory for every type and size. README.md has the method.
//
//	go run ./sweep -peer valkey-server -peer redis-server -only '^HGET,' -run cpu
package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

func main() { report.Main("sweep", run) }

type options struct {
	own       servers.Product
	peers     []servers.Product
	nodes     []string
	parts     string
	only      *regexp.Regexp
	usual     bool
	list      bool
	rounds    int
	turn      time.Duration
	worst     int
	memoryMiB int    // the nodes' limit
	core      string // the processor that the servers share; "" for any
}

// results has the cells of both parts, each worst first.
type results struct {
	CPU    []cell `json:"cpu"`
	Memory []cell `json:"memory"`
}

func run(args []string, stdout, stderr io.Writer) error {
	out := report.Output{W: stdout}
	o, err := parseFlags(&out, args, stderr)
	if err != nil {
		return err
	}

	loads := o.loads()
	stored := o.storedShapes()
	switch {
	case len(loads)+len(stored) == 0:
		return fmt.Errorf("-only %q matches no cell; -list without it prints their names", o.only)
	case o.list:
		listCells(stdout, loads, stored)
		return nil
	case len(o.peers) == 0:
		return errors.New("give -peer with the path of valkey-server or redis-server")
	}

	if o.core, _, err = servers.ReserveCore(); err != nil {
		return err
	}

	var r results
	if r.CPU, err = sweepCPU(o, loads); err != nil {
		return err
	}
	if r.Memory, err = sweepMemory(o, stored); err != nil {
		return err
	}

	worstFirst(r.CPU)
	worstFirst(r.Memory)
	return out.Write(report.ThisMachine(), r, r.tables(o.worst)...)
}

func parseFlags(out *report.Output, args []string, stderr io.Writer) (o options, err error) {
	f := out.Flags("sweep", stderr)
	servers.OwnFlag(f, &o.own)
	servers.PeerFlag(f, &o.peers)
	report.Var(f, &o.nodes, "nodes", "single,member", "the kinds of node to measure", report.List(report.Word(single, member)))
	report.Var(f, &o.parts, "run", "all", "cpu, memory or all", report.Word("cpu", "memory", "all"))
	report.Var(f, &o.only, "only", "", "measure only the cells whose names match this regular expression", regexp.Compile)
	f.BoolVar(&o.usual, "usual", false, "measure only the usual commands and sizes")
	f.BoolVar(&o.list, "list", false, "print the names of the cells, and measure nothing")
	report.Var(f, &o.rounds, "rounds", "5", "turns of each server in a cell", report.AtLeast(1))
	f.DurationVar(&o.turn, "turn", 2*time.Millisecond, "CPU time of the slowest server's turn")
	report.Var(f, &o.worst, "worst", "10", "how many of the worst cells to print; 0 for all", report.AtLeast(0))

	err = f.Parse(args)
	if err == nil && f.NArg() > 0 {
		err = fmt.Errorf("%q is no flag; quote a regular expression that has spaces", f.Arg(0))
	}
	return o, err
}

// loads returns the chosen loads, those of one shape together.
func (o options) loads() (chosen []load) {
	for _, l := range allLoads() {
		if o.parts != "memory" && o.only.MatchString(l.String()) && (l.isUsual() || !o.usual) {
			chosen = append(chosen, l)
		}
	}
	return chosen
}

// storedShapes returns the shapes whose memory is to be measured.
func (o options) storedShapes() (chosen []shape) {
	for _, sh := range ladder() {
		if o.parts != "cpu" && sh.kind != text && o.only.MatchString(sh.String()) && (sh.isUsual() || !o.usual) {
			chosen = append(chosen, sh)
		}
	}
	return chosen
}

func listCells(w io.Writer, loads []load, stored []shape) {
	for _, l := range loads {
		fmt.Fprintln(w, l)
	}
	for _, sh := range stored {
		fmt.Fprintln(w, sh)
	}
}
