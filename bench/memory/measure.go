package main

import (
	"fmt"
	"time"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/bench/internal/servers"
)

// result is one server with one number of items.
type result struct {
	Server   string  `json:"server"`
	Shape    shape   `json:"shape"`
	TTL      float64 `json:"ttl_seconds"`
	Items    int     `json:"items"` // that the server says it holds
	RSS      int64   `json:"rss_bytes"`
	Empty    int64   `json:"empty_rss_bytes"`
	Overhead float64 `json:"overhead_bytes"` // per item
}

// emptyProcesses is over how many empty servers at most the median is taken.
const emptyProcesses = 7

// measure fills every server with every shape and TTL.
func measure(o options, products []servers.Product) ([]result, error) {
	bar := report.NewProgress(len(products) * len(o.shapes) * len(o.ttls) * len(o.counts) * o.processes)
	defer bar.End()
	var results []result
	for _, s := range products {
		empties := make([]int64, min(o.processes, emptyProcesses))
		for i := range empties {
			var err error
			if empties[i], err = emptyRSS(s, o.smallest, o.settle); err != nil {
				return nil, fmt.Errorf("%s, empty: %w", s.Name, err)
			}
		}
		empty := report.Median(empties)
		for _, sh := range o.shapes {
			for _, ttl := range o.ttls {
				for range o.processes {
					rows, err := fill(o, s, sh, ttl, empty, bar)
					if err != nil {
						return nil, fmt.Errorf("%s with %s: %w", s.Name, sh, err)
					}
					results = append(results, rows...)
				}
			}
		}
	}
	return results, nil
}

// emptyRSS starts the server with the smallest limit and no items.
func emptyRSS(s servers.Product, mib int, settle time.Duration) (int64, error) {
	p, err := start(s, mib)
	if err != nil {
		return 0, err
	}
	defer p.stop()
	return settledRSS(p, settle)
}

// fill measures one server at every count of items.
func fill(o options, s servers.Product, sh shape, ttl time.Duration, empty int64, bar *report.Progress) ([]result, error) {
	p, err := start(s, o.limit)
	if err != nil {
		return nil, err
	}
	defer p.stop()
	var rows []result
	stored := 0
	for _, count := range o.counts {
		bar.Step(fmt.Sprintf("%s %s ttl %v, %d items", s.Name, sh, ttl, count))
		if err := p.load(stored, count, sh, ttl); err != nil {
			return nil, err
		}
		stored = count
		items, err := p.items()
		if err != nil {
			return nil, err
		}
		if items != count {
			return nil, fmt.Errorf("holds %d items after %d were stored; is the limit of %d MiB too small?", items, count, o.limit)
		}
		rss, err := settledRSS(p, o.settle)
		if err != nil {
			return nil, err
		}
		rows = append(rows, result{
			Server: s.Name, Shape: sh, TTL: ttl.Seconds(), Items: items, RSS: rss, Empty: empty,
			Overhead: float64(rss-empty)/float64(items) - float64(sh.Key+sh.Value),
		})
	}
	return rows, nil
}

const (
	// settleEvery is the time between two readings of resident memory while it
	// is waited that it stands still: a garbage collector or a background thread
	// may still be at work.
	settleEvery = 250 * time.Millisecond
	// still is a change between two readings that is none.
	still = 64 << 10
	// calm is how many readings in a row must not change.
	calm = 4
)

// settledRSS reads the resident memory of a process until it stands still, or
// for the given time.
func settledRSS(p *process, most time.Duration) (int64, error) {
	last, same := int64(-1), 0
	for deadline := time.Now().Add(most); ; time.Sleep(settleEvery) {
		usage, err := p.Usage()
		if err != nil {
			return 0, err
		}
		rss := usage.Resident
		if d := rss - last; d >= -still && d <= still {
			same++
		} else {
			same = 0
		}
		last = rss
		if same >= calm || time.Now().After(deadline) {
			return rss, nil
		}
	}
}
