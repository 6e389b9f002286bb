package harm

import (
	"fmt"
	"os"
	"sync/atomic"
	"testing"
)

// extraLoadsPercent is how many more loads a protection may cause, beyond those that it documents.
const extraLoadsPercent = 5

// tally is what one run of an application has felt. It is safe for concurrent use.
type tally struct {
	requests      atomic.Int64
	failed        atomic.Int64 // requests
	oldValues     atomic.Int64 // answers that had been replaced before their request began
	lostLogins    atomic.Int64
	secondHolders atomic.Int64 // of a lock
	loads         atomic.Int64 // queries of the database
}

func (t *tally) String() string {
	return fmt.Sprintf("%d requests, %d failed, %d old values, %d lost logins, %d second lock holders, %d loads",
		t.requests.Load(), t.failed.Load(), t.oldValues.Load(), t.lostLogins.Load(), t.secondHolders.Load(), t.loads.Load())
}

// harms lists what is worse with a protection than without. reloads is the number of further loads
// that the protection documents.
func harms(with, without *tally, reloads int64) (found []string) {
	if with.requests.Load() == 0 || without.requests.Load() == 0 {
		return []string{"a run made no requests"}
	}

	compare := func(what string, got, control *atomic.Int64, allowed int64) {
		if got.Load() > control.Load()+allowed {
			found = append(found, fmt.Sprintf("%s: %d with the protection, %d without", what, got.Load(), control.Load()))
		}
	}

	compare("failed requests", &with.failed, &without.failed, 0)
	compare("old values", &with.oldValues, &without.oldValues, 0)
	compare("lost logins", &with.lostLogins, &without.lostLogins, 0)
	compare("second lock holders", &with.secondHolders, &without.secondHolders, 0)
	compare("loads", &with.loads, &without.loads, reloads+without.loads.Load()*extraLoadsPercent/100)
	return found
}

// judge fails the test for each harm.
func judge(t *testing.T, with, without *tally, reloads int64) {
	t.Helper()
	t.Logf("with:    %v", with)
	t.Logf("without: %v", without)

	for _, harm := range harms(with, without, reloads) {
		t.Error(harm)
	}
}

// seedCount returns how many applications to draw: with -short, by default, or with RINGCACHE_LONG.
func seedCount(short, usual, long int) int {
	switch {
	case testing.Short():
		return short
	case os.Getenv("RINGCACHE_LONG") != "":
		return long
	}
	return usual
}

func TestVerdictNamesEachHarm(t *testing.T) {
	var with, without tally
	expect := func(want int) {
		t.Helper()
		if found := harms(&with, &without, 10); len(found) != want {
			t.Errorf("found %q, want %d harms", found, want)
		}
	}
	expect(1) // nothing has run

	with.requests.Store(1)
	without.requests.Store(1)
	with.loads.Store(115)
	without.loads.Store(100)
	expect(0)

	for i, count := range []*atomic.Int64{&with.failed, &with.oldValues, &with.lostLogins, &with.secondHolders, &with.loads} {
		count.Add(1)
		expect(i + 1)
	}
}
