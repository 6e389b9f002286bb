package replica

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// The holder has agreed to the return of a replaced owner, and would answer reads with what its clients have deleted since.
func TestSlotThatWaitsForItsMergeIsNotRefilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var doubted atomic.Bool
		doubted.Store(true)
		s := newStreamTest(t, StreamOptions{Yields: doubted.Load})
		defer s.close()

		s.store("login", 2, "v")
		s.plan()
		time.Sleep(time.Second)

		s.from.SetServing(0, false)
		doubted.Store(false)
		time.Sleep(5 * time.Second)
		if hasKey(s.to, 0, "login0") || !hasKey(s.to, 1, "login1") {
			t.Errorf("want only the copy of the served slot; %d of two keys have one", s.copied("login", 2))
		}

		s.from.SetServing(0, true)
		s.wait(1)
		if !hasKey(s.to, 0, "login0") {
			t.Error("the slot has no copies after its merge")
		}
	})
}
