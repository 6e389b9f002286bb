package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/lab/published"
)

// fullResults is the comparison of a full node with a full Valkey.
type fullResults struct {
	Peer      string        `json:"peer"`
	MemoryMiB int           `json:"memory_mib"`
	Turn      time.Duration `json:"turn_ns"`
	Rounds    int           `json:"rounds"`
	Rows      []fullRow     `json:"rows"`
}

// fullRow has a figure for each round, first ring-cache's and then the peer's.
type fullRow struct {
	Name string       `json:"name"`
	CPU  [2][]float64 `json:"cpu_ns_per_request"`
}

func runFull(args []string, stdout, stderr io.Writer) (err error) {
	var r fullResults
	o := options{peers: make([]string, 1)}
	out := report.Output{W: stdout}

	f := out.Flags("sweep full", stderr)
	f.StringVar(&o.binary, "ringcache", "../bin/ringcache", "the binary to measure")
	f.StringVar(&o.peers[0], "peer", "valkey-server", "path of valkey-server or redis-server")
	f.StringVar(&o.save, "save", "", "also write the results to this file, as JSON")
	f.DurationVar(&r.Turn, "turn", time.Second, "length of a turn")
	report.Var(f, &r.Rounds, "rounds", "3", "turns of each server for each command", report.AtLeast(1))
	report.Var(f, &r.MemoryMiB, "memory", "256", "limit of both servers, in MiB", report.AtLeast(32))
	if err := f.Parse(args); err != nil {
		return err
	}
	if f.NArg() > 0 {
		return fmt.Errorf("%q is no flag", f.Arg(0))
	}

	if err := published.MaySave(o.save); err != nil {
		return err
	}
	if o.core, _, err = servers.ReserveCore(); err != nil {
		return err
	}
	if err := r.measure(o); err != nil {
		return err
	}

	machine := report.ThisMachine()
	machine.Args = "" // the results have the settings, and local paths are not for publishing
	return errors.Join(out.Write(machine, r, r.table()), save(o.save, machine, r))
}

func (r *fullResults) measure(o options) error {
	o.memory = fmt.Sprint(r.MemoryMiB, "mb")
	both, err := o.startAll([]string{single}, false)
	defer stopAll(both)
	if err != nil {
		return err
	}

	// LFU would evict keys that were just stored for a turn.
	r.Peer = both[1].name
	if _, err := both[1].ask("CONFIG", "SET", "maxmemory", o.memory, "maxmemory-policy", "allkeys-lru"); err != nil {
		return err
	}

	sides := [2]fullServer{{server: both[0], memoryMiB: r.MemoryMiB}, {server: both[1], memoryMiB: r.MemoryMiB}}
	r.Rows = make([]fullRow, len(fullLoads))
	progress := report.NewProgress(r.Rounds * len(fullLoads))
	defer progress.End()

	for round := range r.Rounds {
		for i, l := range fullLoads {
			progress.Step(l.name)
			row := &r.Rows[i]
			row.Name = l.name

			for place := range sides {
				side := (round + i + place) % len(sides)
				cost, err := sides[side].turn(l, r.Turn)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", l.name, sides[side].name, err)
				}
				row.CPU[side] = append(row.CPU[side], cost)
			}
		}
	}
	return nil
}

func (r fullResults) table() *report.Table {
	t := &report.Table{
		Title: fmt.Sprintf("CPU time at %d MiB, in ns per request; median and range of %d turns of %g s:", r.MemoryMiB, r.Rounds, r.Turn.Seconds()),
		Head:  []string{"request", "ring-cache", r.Peer, "ratio"},
	}

	for _, row := range r.Rows {
		var ratios []float64
		for round, ours := range row.CPU[0] {
			ratios = append(ratios, ours/row.CPU[1][round])
		}
		t.Add(row.Name, published.Spread(row.CPU[0], 0), published.Spread(row.CPU[1], 0), published.Spread(ratios, 2))
	}
	return t
}
