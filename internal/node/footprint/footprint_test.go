package footprint

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

func TestCollectionsWakeTheWatcher(t *testing.T) {
	var calls atomic.Int32
	AfterCollections(t.Context().Done(), func() { calls.Add(1) })
	for end := time.Now().Add(time.Minute); calls.Load() < 2; runtime.GC() {
		if time.Now().After(end) {
			t.Fatalf("%d calls", calls.Load())
		}
	}
}
