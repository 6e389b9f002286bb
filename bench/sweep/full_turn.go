package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	// usedPerMiB is how many keys a turn uses. They are few enough to stay under either server's policy.
	usedPerMiB = 128
	// mostMisses is the share of them that may be missing, since a miss costs less than a hit.
	mostMisses = 0.01
	// restSpan is the period of Valkey's background work.
	restSpan = 100 * time.Millisecond
)

// fullServer is a server that is kept at its memory limit.
type fullServer struct {
	*server
	memoryMiB int
	added     int // new keys so far
}

func (s *fullServer) newKey() int {
	s.added++
	return s.added
}

// turn sends a load for a time, and returns the nanoseconds of CPU for each request.
func (s *fullServer) turn(l fullLoad, length time.Duration) (float64, error) {
	if err := s.overfill(); err != nil {
		return 0, err
	}
	next, err := s.keysFor(l)
	if err != nil {
		return 0, err
	}

	b := newBurst(l.do)
	start, err := s.cpuAtRest()
	if err != nil {
		return 0, err
	}

	s.empty = 0
	requests := 0
	for began := time.Now(); requests == 0 || time.Since(began) < length; requests += burstRequests {
		if err := s.send(b.withKeys(next), pipelinedConnections, true); err != nil {
			return 0, err
		}
	}
	if lookups := requests * l.lookups; lookups > 0 && float64(s.empty) > mostMisses*float64(lookups) {
		return 0, fmt.Errorf("%d of %d keys were missing", s.empty, lookups)
	}

	end, err := s.cpuAtRest()
	return float64((end - start) / time.Duration(requests)), err
}

// overfill stores new keys until the server evicts, and their values alone have once passed its limit.
func (s *fullServer) overfill() error {
	fitting := (s.memoryMiB << 20) / len(fullValue)
	b := newBurst(storeNew)

	var before string
	for range 2 * fitting / burstRequests {
		info, err := s.ask("INFO", "stats")
		evicted := fleet.Fields(info)["evicted_keys"]
		before = cmp.Or(before, evicted)
		if err != nil || (evicted != before && s.added > fitting) {
			return err
		}

		if err := s.arrange(b.withKeys(s.newKey)); err != nil {
			return err
		}
	}
	return errors.New("the server evicts nothing, so it is not full")
}

// keysFor stores what a load needs, and returns the source of its keys.
func (s *fullServer) keysFor(l fullLoad) (next func() int, err error) {
	if l.store == "" {
		return s.newKey, nil
	}

	// They are new for each turn. Earlier ones may be next in line for eviction.
	first := s.added + 1
	count := s.memoryMiB * usedPerMiB
	b := newBurst(l.store)
	for stored := 0; stored < count && err == nil; stored += burstRequests {
		err = s.arrange(b.withKeys(s.newKey))
	}

	random := rand.New(rand.NewPCG(1, 1))
	return func() int { return first + random.IntN(count) }, err
}

// cpuAtRest reads the CPU clock once the server uses under 3 % of a core, so that work which it has
// put off counts for the requests that caused it.
func (s *fullServer) cpuAtRest() (time.Duration, error) {
	used, err := cpuTime(s.PID())
	for waited := time.Duration(0); waited < time.Minute && err == nil; waited += restSpan {
		before := used
		_ = proc.Pause(context.Background(), restSpan)

		used, err = cpuTime(s.PID())
		if used-before < restSpan*3/100 {
			return used, err
		}
	}
	return 0, cmp.Or(err, errors.New("the server is still busy a minute after its last request"))
}
