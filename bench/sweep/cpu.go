package main

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// doubtful is the ratio from which a cell gets three times the rounds. Among thousands of short
// measurements, the worst would otherwise be those with the most noise.
const doubtful = 1.4

func sweepCPU(o options, loads []load) (cells []cell, err error) {
	if len(loads) == 0 {
		return nil, nil
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is small, and all requests are garbage

	o.memoryMiB = 1024
	limited := []bool{false}
	if slices.ContainsFunc(loads, func(l load) bool { return l.has(oneProcessor) }) {
		limited = append(limited, true)
	}
	all, err := o.startAll(o.nodes, limited...)
	defer stopAll(all)
	if err != nil {
		return nil, err
	}

	progress := report.NewProgress(len(loads))
	defer progress.End()
	var fill []loadconn.Batch
	for i, l := range loads {
		progress.Step(l.String())
		if i == 0 || l.shape != loads[i-1].shape {
			fill = l.shape.fill(0, l.shape.keys())
		}

		c := newComparison(l, fill, all)
		if err := c.run(o.turn, o.rounds); err != nil {
			return nil, fmt.Errorf("%s: %w", l, err)
		}
		cells = append(cells, c.cells()...)
	}
	return cells, nil
}

// comparison gives the same requests to all servers that take part in a load.
type comparison struct {
	load
	entrants []*entrant
	fill     []loadconn.Batch // stores all keys
	sent     int              // requests so far
	rounds   int
}

// entrant is a server with what was measured of it.
type entrant struct {
	*server
	dump    string    // its own DUMP of a key
	samples []float64 // one for each round
	refusal error     // the bad reply after which it takes no further part
}

func newComparison(l load, fill []loadconn.Batch, all []*server) *comparison {
	c := &comparison{load: l, fill: fill}
	for _, s := range all {
		suits := s.oneProcessor == l.has(oneProcessor) && (s.name == single || !l.has(singleOnly))
		if s.peer || suits {
			c.entrants = append(c.entrants, &entrant{server: s})
		}
	}
	return c
}

func (c *comparison) run(turn time.Duration, rounds int) error {
	if c.isUsual() { // these are published one by one
		turn *= 4
		rounds *= 3
	}

	if err := c.each(c.prepare); err != nil {
		return err
	}
	n, err := c.calibrate(turn)
	if err != nil {
		return err
	}

	// Where one request takes many turns, noise matters less, and more rounds would take long.
	var spent time.Duration
	budget := 4 * turn * time.Duration(rounds)
	for i := 0; i < 3*rounds && (i < 3 || spent < budget); i++ {
		if i == rounds && !slices.ContainsFunc(c.cells(), func(c cell) bool { return c.Ratio > doubtful }) {
			break
		}

		slowest, err := c.round(n)
		if err != nil {
			return err
		}
		spent += slowest
	}
	return nil
}

// each calls do for the entrants that still take part, beginning with another one in each round.
func (c *comparison) each(do func(*entrant) error) error {
	for i := range c.entrants {
		e := c.entrants[(i+c.rounds)%len(c.entrants)]
		if e.refusal != nil {
			continue
		}

		err := do(e)
		if isBadReply(err) {
			e.refusal = err
		} else if err != nil {
			return fmt.Errorf("%s: %w\n%s", e.name, err, e.Process.Log())
		}
	}
	return nil
}

// prepare gives a server the keys and the script of the load.
func (c *comparison) prepare(e *entrant) (err error) {
	held := e.holds
	e.holds = shape{}
	if held != c.shape {
		if _, err := e.ask("FLUSHALL", "SYNC"); err != nil {
			return err
		}
		if err := e.arrange(c.fill); err != nil {
			return err
		}
	}
	if !c.writes() {
		e.holds = c.shape
	}

	switch {
	case c.script != "":
		_, err = e.ask("SCRIPT", "LOAD", c.script)
	case strings.Contains(c.do, "$dump"):
		e.dump, err = e.ask("DUMP", keyName(0))
	}
	return err
}

// calibrate warms the servers up, and returns how many requests take the slowest one about a turn.
func (c *comparison) calibrate(turn time.Duration) (n int, err error) {
	for n = 1; ; n = min(n*pipeline, c.limit()) {
		slowest, err := c.round(n)
		if err != nil {
			return 0, err
		}

		// The first request is often slow, so it ends the search only if it is very slow.
		if slowest == 0 || n == c.limit() || slowest > turn/2 || (n > 1 && slowest > turn/pipeline) {
			n = 1 + int(time.Duration(n)*turn/cmp.Or(slowest, turn))
			break
		}
	}

	for _, e := range c.entrants {
		e.samples = nil
	}
	if n > pipeline/2 {
		n = (n + pipeline - 1) / pipeline * pipeline
	}
	return min(n, c.limit()), nil
}

// round gives each server a turn of n requests, and returns the CPU time of the slowest.
func (c *comparison) round(n int) (slowest time.Duration, err error) {
	before := c.encode(c.before, c.sent, n, "")
	measured := c.encode(c.do, c.sent, n, "")
	after := c.encode(c.after, c.sent, n, "")
	if c.has(oncePerTurn) {
		after = c.fill
	}

	err = c.each(func(e *entrant) error {
		if e.dump != "" {
			measured = c.encode(c.do, c.sent, n, e.dump)
		}
		if err := e.arrange(before); err != nil {
			return err
		}

		cost, err := c.cost(e.server, measured)
		if err != nil {
			return err
		}
		slowest = max(slowest, cost)
		e.samples = append(e.samples, float64(cost)/float64(n))
		return e.arrange(after)
	})

	c.sent += n
	c.rounds++
	return slowest, err
}

// cost returns the CPU time that a server takes for the batches.
func (l load) cost(s *server, batches []loadconn.Batch) (time.Duration, error) {
	width := pipelinedConnections
	if l.has(unpipelined) {
		width = connections
	}

	// The server has been idle during the others' turns. Waking it is no part of a request's cost.
	ping := loadconn.Batch{Bytes: resp.AppendCommandStrings(nil, "PING"), Replies: 1}
	if err := s.send(slices.Repeat([]loadconn.Batch{ping}, min(width, len(batches))), width, false); err != nil {
		return 0, err
	}

	start, err := s.Usage()
	if err != nil {
		return 0, err
	}
	if err := s.send(batches, width, l.has(zero)); err != nil {
		return 0, err
	}

	end, err := s.Usage()
	return max(end.CPU-start.CPU, 1), err
}

func (c *comparison) cells() []cell {
	return compare(cell{Name: c.String(), Kind: c.shape.kind, Usual: c.isUsual()}, c.entrants)
}
