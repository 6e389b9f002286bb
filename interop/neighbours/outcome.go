package main

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// outcome is what the clients have seen in one run of a case. Its note methods are safe for concurrent use.
type outcome struct {
	mu sync.Mutex

	failed       int // calls of all clients
	firstFailure string
	wrong        string // the first answer that contradicts what the clients have stored

	latencies map[string][]time.Duration // of the quiet clients, by what they do

	// A call has a name if it is the same in each run, and so has one right answer: Valkey's.
	answers  map[string]string
	failures map[string]string
}

func newOutcome() *outcome {
	return &outcome{latencies: map[string][]time.Duration{}, answers: map[string]string{}, failures: map[string]string{}}
}

// isOutOfMemory finds the refusal of a full server that does not evict, also inside the error of a script.
func isOutOfMemory(err error) bool { return err != nil && strings.Contains(err.Error(), "OOM ") }

// noteCall counts a call if it has failed, and reports whether it was served. A refusal by a full server is
// neither, since no two servers are full to the same byte.
func (o *outcome) noteCall(err error) (served bool) {
	if err == nil || errors.Is(err, redis.Nil) {
		return true
	}
	if isOutOfMemory(err) {
		return false
	}

	o.mu.Lock()
	defer o.mu.Unlock()

	o.failed++
	o.firstFailure = cmp.Or(o.firstFailure, err.Error())

	return false
}

// noteAnswer is noteCall for a call with a name.
func (o *outcome) noteAnswer(name, answer string, err error) {
	served := o.noteCall(err)

	o.mu.Lock()
	defer o.mu.Unlock()

	if served {
		o.answers[name] = answer
	} else if !isOutOfMemory(err) {
		o.failures[name] = err.Error()
	}
}

func (o *outcome) noteWrong(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.wrong = cmp.Or(o.wrong, what)
}

// noteValue judges the reply to a read of a key that store has written.
func (o *outcome) noteValue(p place, key string, size int, reply *redis.StringCmd) {
	switch value, err := reply.Result(); {
	case !o.noteCall(err):
	case err != nil && p.losesKeys():
	case err != nil:
		o.noteWrong(key + " is absent")
	case !isValueOf(key, size, value):
		o.noteWrong(key + " has another value")
	}
}

func (o *outcome) noteLatency(activity string, took time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.latencies[activity] = append(o.latencies[activity], took)
}

func (o *outcome) p99(activity string) time.Duration {
	sorted := slices.Sorted(slices.Values(o.latencies[activity]))
	if len(sorted) == 0 {
		return 0
	}

	return sorted[len(sorted)*99/100]
}
