package footprint

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestGarbageDisplacesNoEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var live, garbage int64
		var cost time.Duration
		collections := 0
		m := &Meter{grant: 28 * Step, held: func() int64 { return (live + garbage) * Step },
			collect: func() { garbage = 0; collections++; <-time.After(cost) }}
		for _, step := range []struct {
			name                           string
			after, cost                    time.Duration
			live, garbage, buffers, unused int64
			want                           int64
			collections                    int
		}{
			{name: "within the grant", live: 10, garbage: 10},
			{name: "garbage in a full cache", live: 10, garbage: 100, collections: 1},
			{name: "garbage with memory to spare", live: 10, garbage: 100, unused: 500},
			{name: "replies on their way", live: 70, buffers: 60, collections: 1},
			{name: "unread replies", live: 70, buffers: 60, want: 42, collections: 1},
			{name: "still unread", live: 70, buffers: 60, unused: 42, want: 42},
			{name: "their clients are gone", live: 10, garbage: 60, unused: 42, collections: 1},
			{name: "a table, seen once", live: 128, collections: 1},
			{name: "a large table", cost: time.Second, live: 128, want: 100, collections: 1},
			{name: "too early to collect", after: time.Second, live: 128, garbage: 50, want: 100},
			{name: "too long above the limit", after: grace, live: 128, garbage: 50, want: 150},
			{name: "the table is gone", after: recheckAfter, live: 10, garbage: 168, unused: 150, collections: 1},
		} {
			<-time.After(step.after)
			live, garbage, cost, collections = step.live, step.garbage, step.cost, 0
			if got := m.Excess(step.buffers*Step, step.unused*Step) / Step; got != step.want || collections != step.collections {
				t.Errorf("%s: %d MiB after %d collections, want %d after %d", step.name, got, collections, step.want, step.collections)
			}
		}
	})
}
