// Package selfcheck owns how a process watches itself: a clock that nobody can set, and the check that marks it degraded.
//
// It never judges other nodes; membership does. All but Machine is safe for concurrent use. Check.Run
// blocks until its context ends.
package selfcheck

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
)

// The self-check: what is bad for checkBad seconds in a row makes a node degraded,
// checkGood good ones in a row end it.
const (
	checkTick    = 100 * time.Millisecond
	checkBad     = 3
	checkGood    = 5
	buffersAlarm = 0.9 // of the limit of session buffers
)

// Vitals are the figures of one second.
type Vitals struct {
	Late                 time.Duration // the worst delay of a timer
	Commands             uint64        // ever executed
	Buffers, BufferLimit int64         // bytes of session buffers; limit 0: none
	Refused              uint64        // commands ever refused for lack of buffers
	Outside, Granted     int64         // bytes held outside the arena, and how many entries may give up for them
}

// Check decides whether this node is degraded. The zero value is healthy.
type Check struct {
	// Lag is the one measure of how late this node runs. Membership adds the delays of its own timers.
	Lag timing.Peak

	why  atomic.Pointer[string]
	late atomic.Int64 // ns

	bad, good int // these belong to Run
	degraded  bool
	refused   uint64
}

// Degraded returns why the node is degraded; "" if it is not.
func (c *Check) Degraded() string { return *cmp.Or(c.why.Load(), new(string)) }

// TakeLate returns the worst delay of a timer since the last call.
func (c *Check) TakeLate() time.Duration { return time.Duration(c.late.Swap(0)) }

// Run reads the vitals once a second, and calls changed when Degraded has changed. It tries a timer
// every checkTick, but only once a second while no commands come.
func (c *Check) Run(ctx context.Context, clk *Clock, read func() Vitals, changed func(why string)) {
	for tick, commands := checkTick, uint64(0); ; {
		var late time.Duration
		for end := time.Now().Add(clk.ToNextTick(time.Second)); ; {
			wait, began := clk.ToNextTick(tick), clk.Elapsed()
			slept := time.Now()
			if !await.Sleep(ctx, wait) {
				return
			}
			c.Lag.Note(clk.Elapsed() - began - wait)
			by := c.Lag.Within(time.Since(slept))
			c.late.Store(max(c.late.Load(), int64(by)))
			late = max(late, by)
			if time.Until(end) < checkTick/2 {
				break
			}
		}
		v := read()
		tick = checkTick
		if v.Commands == commands && late < checkTick {
			tick = time.Second
		}
		v.Late, commands = late, v.Commands
		if why, news := c.look(v); news {
			c.why.Store(&why)
			changed(why)
		}
	}
}

// look takes a second's figures and returns why the node is degraded, "" if it is
// not, and whether that is news.
func (c *Check) look(v Vitals) (why string, news bool) {
	var reasons []string
	if v.Late >= timing.Stall {
		reasons = append(reasons, fmt.Sprintf("its timers are %s late: it lacks processor time", v.Late.Round(time.Millisecond)))
	}
	if v.BufferLimit > 0 && float64(v.Buffers) >= buffersAlarm*float64(v.BufferLimit) || v.Refused > c.refused {
		reasons = append(reasons, fmt.Sprintf("session buffers hold %d of %d bytes: clients do not read their replies, or send more than is served", v.Buffers, v.BufferLimit))
	}
	if v.Granted > 0 && v.Outside > v.Granted {
		reasons = append(reasons, fmt.Sprintf("the process holds %d bytes beside its entries, which can make room for %d: raise max-memory or lower the load",
			v.Outside, v.Granted))
	}
	c.refused = v.Refused
	why = strings.Join(reasons, "; ")
	if why == "" {
		c.bad = 0
		c.good++
	} else {
		c.good = 0
		c.bad++
	}
	switch {
	case !c.degraded && c.bad >= checkBad:
		c.degraded = true
		return why, true
	case c.degraded && c.good >= checkGood:
		c.degraded = false
		return "", true
	case c.degraded && why == "":
		return "recovering", false
	}
	return why, false
}
