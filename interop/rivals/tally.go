package main

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/workload"
)

type counter string

const (
	served         counter = "requests"
	reads          counter = "reads" // of rows and pages
	loads          counter = "loads" // reads that missed or failed
	misses         counter = "misses"
	failedRequests counter = "failed_requests"
	slowRequests   counter = "slow_requests" // see slowAfter
	lostLogins     counter = "lost_logins"
	lostPromised   counter = "lost_logins_within_quota" // and confirmed
	crawled        counter = "sessions_of_crawlers"
	lostLocks      counter = "locks_granted_twice"
	lostTagSets    counter = "lost_tag_sets"
	countersBack   counter = "counters_set_back"
	staleValues    counter = "stale_values"
	stalePages     counter = "stale_pages"
	wrongValues    counter = "wrong_values" // torn, or written by nobody
	batchWrites    counter = "batch_writes" // of the fill or a bulk load, and the commands of a flood

	// Only pools count these.
	turnedAway  counter = "turned_away"
	failedReads counter = "failed_reads"
	undeleted   counter = "old_reads_after_a_failed_delete"
	overtaken   counter = "old_reads_after_a_race" // the delete was sent while the old value was being stored
)

// confirmed counts those losses whose write WAIT had confirmed.
func (c counter) confirmed() counter { return c + "_confirmed" }

const maxExamples = 5 // for each counter

// counted is what the application has noticed in one period.
type counted struct {
	Counts     map[counter]int      `json:"counts"`
	Loads      []int                `json:"loads_by_second"`
	TurnedAway []int                `json:"turned_away_by_second,omitempty"`
	Examples   map[counter][]string `json:"examples,omitempty"`
}

// tally counts for the current period. It is safe for concurrent use.
type tally struct {
	mu sync.Mutex
	counted
	began     time.Time
	latencies workload.Histogram
	losses    map[counter]int // of all time
}

func (t *tally) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.counted = counted{Counts: map[counter]int{}, Examples: map[counter][]string{}}
	t.began = time.Now()
	t.latencies = workload.Histogram{}
}

func (t *tally) add(c counter, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.Counts[c] += n
	if c == loads {
		t.Loads = t.addNow(t.Loads, n)
	}
}

func (t *tally) addNow(bySecond []int, n int) []int {
	second := int(time.Since(t.began).Seconds())
	for len(bySecond) <= second {
		bySecond = append(bySecond, 0)
	}
	bySecond[second] += n

	return bySecond
}

func (t *tally) answered(after time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.Counts[served]++
	t.latencies.Record(after)
}

// note counts one, and keeps the first few as examples.
func (t *tally) note(c counter, example string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.Counts[c]++
	if c == turnedAway {
		t.TurnedAway = t.addNow(t.TurnedAway, 1)
	}
	if len(t.Examples[c]) < maxExamples {
		t.Examples[c] = append(t.Examples[c], fmt.Sprintf("%.1f s: %s", time.Since(t.began).Seconds(), example))
	}
}

func (t *tally) lose(c counter, key string, write receipt) {
	example := fmt.Sprintf("%s, written %.1f s before", key, time.Since(write.at).Seconds())
	t.note(c, example)
	if write.confirmed {
		t.note(c.confirmed(), example)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.losses == nil {
		t.losses = map[counter]int{}
	}
	t.losses[c]++
}

func (t *tally) allLosses() map[counter]int {
	t.mu.Lock()
	defer t.mu.Unlock()

	all := map[counter]int{}
	maps.Copy(all, t.losses)

	return all
}

func (t *tally) snapshot() map[counter]int {
	t.mu.Lock()
	defer t.mu.Unlock()

	return maps.Clone(t.Counts)
}
