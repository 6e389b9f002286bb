package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// leadIn is how long the quiet clients are alone before the neighbour begins.
	leadIn = 300 * time.Millisecond
	// leastLength gives a quick neighbour enough quiet calls for a p99.
	leastLength = 1500 * time.Millisecond
	// workLimit ends a neighbour that is stuck. Its remaining calls fail.
	workLimit = time.Minute
)

// try runs a case on all builds, and then repeats it for as long as a loss stands.
func try(ctx context.Context, o *options, c drawnCase) (*trial, error) {
	t := &trial{drawnCase: c, runs: map[string][]*outcome{}, candidate: o.candidate.name, valkey: o.valkey.name}
	folder := filepath.Join(o.dir, fmt.Sprint("seed-", c.seed))

	for round, due := 1, o.builds(); len(due) > 0 && round <= rounds; round++ {
		for _, b := range due {
			result, err := runOnce(ctx, b, c, filepath.Join(folder, fmt.Sprint(b.name, "-", round)))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", b.name, err)
			}
			t.runs[b.name] = append(t.runs[b.name], result)
		}

		due = t.toRepeat(o)
	}

	t.findings = t.judge(o.release)
	if len(t.findings) > 0 {
		return t, nil
	}

	return t, os.RemoveAll(folder)
}

// runOnce runs a case on new machines.
func runOnce(ctx context.Context, b build, c drawnCase, logs string) (*outcome, error) {
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return nil, err
	}

	s, err := openSite(ctx, b, c.place, logs)
	if err != nil {
		return nil, err
	}
	defer s.close()

	quiet := newQuietClients(s)
	defer quiet.close()

	err = s.populate(ctx, func() error { return errors.Join(quiet.prepare(ctx, s), c.neighbour.prepare(ctx, s)) })
	if err != nil {
		return nil, err
	}
	runtime.GC() // the garbage of the preparation should not slow the quiet clients down

	calmDown, err := s.disturb(ctx)
	if err != nil {
		return nil, err
	}

	result := watch(ctx, s, quiet, c)
	calmDown()

	return result, errors.Join(ctx.Err(), s.cluster.Ended())
}

// watch lets the neighbour work beside the quiet clients.
func watch(ctx context.Context, s *site, quiet quietClients, c drawnCase) *outcome {
	result := newOutcome()
	began := time.Now()

	stop := quiet.start(ctx, c.seed, result)
	defer stop()

	working, cancel := context.WithTimeout(ctx, workLimit)
	defer cancel()

	_ = proc.Pause(ctx, leadIn)
	c.neighbour.work(working, s, result)
	_ = proc.Pause(ctx, leastLength-time.Since(began))

	return result
}

// together calls do so many times at once, and waits for all.
func together(count int, do func(number int)) {
	var running sync.WaitGroup
	for number := range count {
		running.Go(func() { do(number) }) // ends with do
	}

	running.Wait()
}
