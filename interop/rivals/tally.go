package main

import (
	"fmt"
	"sync"
	"time"
)

// counter names something that is counted for each second.
type counter string

const (
	reads           counter = "reads" // of rows and pages
	loads           counter = "loads" // from the database: misses, and reads that failed
	misses          counter = "misses"
	failedRequests  counter = "failed_requests"
	oldValues       counter = "old_values"   // read after their delete was acknowledged
	oldPages        counter = "old_pages"    // read after their tag was invalidated
	wrongValues     counter = "wrong_values" // torn, or never written under their key
	awaitedWrites   counter = "awaited_writes"
	confirmedWrites counter = "confirmed_writes"
	lostLogins      counter = "lost_logins"
	lostLocks       counter = "lost_locks"
	lostTagSets     counter = "lost_tag_sets"
	foundAgain      counter = "found_again" // lost logins and locks that the cache had only hidden for a time
)

// confirmed counts those of the losses in c whose write WAIT had confirmed.
func (c counter) confirmed() counter { return c + "_confirmed" }

// maxExamples bounds the cases of one counter that are kept in words.
const maxExamples = 20

// tally counts from begin on. It is safe for concurrent use.
type tally struct {
	mu      sync.Mutex
	began   time.Time
	seconds int
	// counts has one more element than seconds, for all that is counted after the watch.
	counts   map[counter][]int
	examples map[counter][]string
}

func (t *tally) begin(length time.Duration) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.began = time.Now()
	t.seconds = int(length.Seconds())
	t.counts = map[counter][]int{}
	t.examples = map[counter][]string{}
	return t.began
}

// end ends the watch now, and not after the length that begin was given.
func (t *tally) end() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.seconds = min(t.seconds, int(time.Since(t.began).Seconds()))
	for c, counts := range t.counts {
		t.counts[c] = counts[:t.seconds+1]
	}
}

func (t *tally) add(c counter) { t.note(c, "") }

// note counts a case, and keeps the first descriptions for whoever looks for the cause.
func (t *tally) note(c counter, description string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.began.IsZero() {
		return
	}

	now := time.Since(t.began).Seconds()
	if t.counts[c] == nil {
		t.counts[c] = make([]int, t.seconds+1)
	}
	t.counts[c][min(int(now), t.seconds)]++

	if description != "" && len(t.examples[c]) < maxExamples {
		t.examples[c] = append(t.examples[c], fmt.Sprintf("%.1f s: %s", now, description))
	}
}

// lose counts the loss of what a write had stored under key.
func (t *tally) lose(c counter, key string, write receipt) {
	t.add(c)
	if write.confirmed {
		t.note(c.confirmed(), fmt.Sprintf("%s, written %.1f s before", key, time.Since(write.at).Seconds()))
	}
}
