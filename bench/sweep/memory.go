package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// settle is the time that a server gets to return its garbage and buffers to the system.
	settle = 3 * time.Second
	// shapesAtOnce lets some servers be filled while others settle.
	shapesAtOnce = 8
)

func sweepMemory(o options, shapes []shape) ([]cell, error) {
	// Under a larger limit a node has more half-written segments, which become resident in steps.
	o.memoryMiB = 160

	cells := make([][]cell, len(shapes))
	var group errgroup.Group
	group.SetLimit(shapesAtOnce)
	for i, sh := range shapes {
		group.Go(func() (err error) {
			if cells[i], err = bytesPerKey(o, sh); err != nil {
				return fmt.Errorf("memory of a %s: %w", sh, err)
			}
			return nil
		})
	}

	err := group.Wait()
	return slices.Concat(cells...), err
}

// bytesPerKey fills new servers in two parts, and measures the second. The first pays for what a
// process needs only once. Both kinds of node store keys alike, so one of them is measured.
func bytesPerKey(o options, sh shape) ([]cell, error) {
	all, err := o.startAll(o.nodes[:1], false)
	defer stopAll(all)
	if err != nil {
		return nil, err
	}

	const mostKeys, mostBytes = 300_000, 32 << 20
	mostElements := 600_000
	if sh.kind == list || sh.kind == integerSet { // theirs take only a few bytes
		mostElements *= 3
	}
	keys := min(mostKeys, mostElements/sh.elements, mostBytes/(sh.elements*sh.bytes))
	first := keys / 3

	before, err := fillAndSettle(all, sh, 0, first)
	if err != nil {
		return nil, err
	}
	after, err := fillAndSettle(all, sh, first, first+keys)
	if err != nil {
		return nil, err
	}

	var entrants []*entrant
	for i, s := range all {
		e := &entrant{server: s, samples: []float64{float64(after[i]-before[i]) / float64(keys)}}
		if after[i] <= before[i] {
			e.refusal = fmt.Errorf("%s did not grow", s.name)
		}
		entrants = append(entrants, e)
	}
	return compare(cell{Name: sh.String(), Kind: sh.kind, Usual: sh.isUsual()}, entrants), nil
}

// fillAndSettle stores the keys from first up to end, and returns each server's resident memory.
func fillAndSettle(all []*server, sh shape, first, end int) (resident []int64, err error) {
	fill := sh.fill(first, end)
	for _, s := range all {
		if err := s.send(fill, 1, false); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}

		held, err := s.ask("DBSIZE")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		if held != strconv.Itoa(end) {
			return nil, fmt.Errorf("%s holds %s of %d keys", s.name, held, end)
		}
	}

	_ = proc.Pause(context.Background(), settle)
	for _, s := range all {
		usage, err := s.Usage()
		if err != nil {
			return nil, err
		}
		resident = append(resident, usage.Resident)
	}
	return resident, nil
}
