package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	overloadWindow = 5 * time.Second // over which answers are counted
	windowsBefore  = 3               // before a join
)

// overloaded is how a cluster fared under a flood. Its rates are commands a second.
type overloaded struct {
	Capacity float64   `json:"capacity"`
	Offered  float64   `json:"offered"`
	Answered []float64 `json:"answered_by_window"`
	Recovery float64   `json:"seconds_until_healthy"`
}

func (o *overloaded) before() float64 { return mean(o.Answered[:windowsBefore]) }

func (o *overloaded) worst() float64 { return slices.Min(o.Answered[windowsBefore:]) }

func (o *overloaded) last() float64 { return mean(o.Answered[len(o.Answered)-windowsBefore:]) }

// overload offers twice what the first product of the comparison can serve, and makes a change meanwhile.
func (r *run) overload(ctx context.Context, change func(context.Context) error) error {
	f, stop := r.startFlood(ctx)
	defer stop()

	_ = proc.Pause(ctx, overloadWindow) // opening its connections takes a starved node seconds
	o := &overloaded{Capacity: f.rateOver(ctx, overloadWindow)}
	if *r.offer == 0 {
		*r.offer = 2 * o.Capacity
	}
	o.Offered = *r.offer
	f.offer.Store(int64(o.Offered))

	changed := make(chan error, 1)
	for window := range windowsBefore + int(r.Overload/overloadWindow) {
		if window == windowsBefore {
			go func() { changed <- change(ctx) }() // awaited below
		}
		o.Answered = append(o.Answered, f.rateOver(ctx, overloadWindow))
	}

	stop()
	r.mark("the flood ends; answers a second: %.0f", o.Answered)
	ended := time.Now()
	err := <-changed
	if err == nil {
		err = r.cluster.Settle(ctx)
	}

	o.Recovery = time.Since(ended).Seconds()
	r.period.Overload = o

	return err
}

func (r *run) onlyOverload(ctx context.Context) error {
	return r.overload(ctx, func(context.Context) error { return nil })
}

func (r *run) joinInOverload(ctx context.Context) error {
	if r.result.Product == valkey { // its slots move only while the operator drives them
		return r.overload(ctx, r.cluster.Join)
	}
	return r.overload(ctx, r.cluster.BeginJoin)
}

// overloads prints a table of the periods that had a flood.
func (results comparison) overloads(w io.Writer) {
	head := "\n| event | | can serve | offered | answered at first | then, worst 5 s | last 15 s | verdicts of death | healthy after, s |\n" +
		"|---|---|--:|--:|--:|--:|--:|--:|--:|\n"

	for _, r := range results {
		for _, p := range r.Periods {
			o := p.Overload
			if o == nil {
				continue
			}

			before := o.before()
			fmt.Fprintf(w, "%s| %s | %s | %s | %s | %s | %s | %s | %d | %.1f |\n", head, p.Name, labels[r.Product], grouped(o.Capacity),
				grouped(o.Offered), percent(int(before), int(o.Offered)), ratio(o.worst(), before), ratio(o.last(), before), p.Deaths, o.Recovery)
			head = ""
		}
	}
}

func mean(values []float64) (result float64) {
	for _, value := range values {
		result += value / float64(len(values))
	}
	return result
}
