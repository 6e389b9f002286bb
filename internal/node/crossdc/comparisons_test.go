package crossdc_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestAFillRemovesOnlyADifferingValue(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 2, invalidationsOnly)
		same, other := keys("same", 100), keys("other", 100)
		west.set("old", time.Hour, same...)
		west.set("old", time.Hour, other...)
		pass(calm)

		east.set("old", time.Hour, same...)
		east.set("new", time.Hour, other...)
		pass(2 * soon)

		west.wantHolding(len(same), "old", same)
		west.wantHolding(0, "old", other)
		east.wantHolding(len(other), "new", other)
	})
}

func TestAFillOfAnExpiredKeyReachesTheTwinAfterACutAndAMove(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 1, invalidationsOnly)
		all := keys("k", 100)
		west.set("old", time.Hour, all...)
		east.set("old", time.Second, all...)
		pass(calm)

		w.cut(east, west, true)
		east.set("new", time.Hour, all...)
		east.drain(2)
		w.cut(east, west, false)
		pass(calm)

		west.wantHolding(0, "old", all)
		east.wantHolding(len(all), "new", all)
	})
}

// The readers of both clusters take turns, at a pace below and above the life of a mark.
func TestValuesThatDifferAtEveryLoadDoNotChaseEachOther(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 20 * time.Second} {
		for name, copying := range map[string]option{"copying": func(*node.Options) {}, "only invalidations": invalidationsOnly} {
			t.Run(fmt.Sprint(name, " every ", pause), func(t *testing.T) {
				story(t, func(w *world) {
					east, west := w.pair(1, 1, copying)
					loads := 0
					read := func(s *site) {
						if s.read("page") == 0 {
							loads++
							s.set(fmt.Sprint("rendered as number ", loads), time.Hour, "page")
						}
					}

					read(west) // before the other's value can arrive
					for range 5 * time.Minute / pause {
						read(east)
						pass(pause / 2)
						read(west)
						pass(pause / 2)
					}

					// The first loads cross, so each side removes the other's value, and loads once more.
					if loads > 4 {
						w.Errorf("the page was loaded %d times in five minutes, want 4 at most", loads)
					}
				})
			})
		}
	}
}

func TestOnlyOneWriteCountsAsTheRefill(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1, invalidationsOnly)
		east.set("first", time.Hour, "k")
		pass(calm)
		west.set("second", time.Hour, "k")
		pass(soon)

		east.set("refill", time.Second, "k")
		pass(2 * time.Second)
		west.want("second", "GET k")

		east.set("update", time.Hour, "k")
		pass(soon)
		west.wantHolding(0, "second", []string{"k"})
	})
}
