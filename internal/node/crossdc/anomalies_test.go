package crossdc_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Each test is named after what happened to the users of another cache; DESIGN.md says which.

func TestEndlessLoop(t *testing.T) {
	story(t, func(w *world) {
		east, west, north := w.site("east", 1), w.site("west", 1), w.site("north", 1)
		w.linkAll()
		east.set("old", 0, "k")
		pass(warm)
		east.set("new", 0, "k")
		pass(2 * calm)
		for s, want := range map[*site][2]int64{east: {2, 4}, west: {}, north: {}} {
			s.want("new", "GET k")
			var got [2]int64
			for _, l := range ask[[]controlapi.Link](s, "LINK", "STATUS") {
				got = [2]int64{got[0] + l.Total.DropsSent, got[1] + l.Total.ValuesSent}
			}
			if got != want {
				w.Errorf("%s has sent %v drops and values, want %v", s.name, got, want)
			}
		}
	})
}

func TestOwnChangesComeBack(t *testing.T) {
	shortStory(t, func(w *world) {
		east, west := w.pair(1, 1)
		for range 20 {
			east.do("INCR n")
			west.read("n")
			pass(time.Second)
		}
		east.want("20", "GET n")
		east.want("-1", "TTL n")
		west.want("20", "GET n")
	})
}

func TestCrossingSetsSwapForEver(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1)
		all := shared(east, west, "k", 1)
		east.set("east", 0, all...)
		west.set("west", 0, all...)
		for _, wait := range []time.Duration{soon, warm, calm} {
			pass(wait)
			east.want("nil", "GET k0")
			west.want("nil", "GET k0")
		}
	})
}

func TestSetDelSetOutOfOrder(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1)
		all := keys("k", 40)
		for i, k := range all { // at every phase of the questions
			gap := time.Duration(i) * 7 * time.Millisecond
			east.set("first", 0, k)
			pass(gap)
			east.del(k)
			pass(gap)
			east.set("second", 0, k)
		}
		pass(warm)
		west.wantHolding(len(all), "second", all)
	})
}

func TestFiveMinuteCutSeventyMinuteReload(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1)
		kept, changed := shared(east, west, "kept:", 2000), keys("user:profile:", 300_000)
		west.set("old", 0, changed[:100]...)
		west.set("old", 0, changed[len(changed)-100:]...)
		pass(warm)
		w.cut(east, west, true)
		for second := range slices.Chunk(changed, 1000) {
			east.del(second...)
			pass(time.Second)
		}
		w.cut(east, west, false)
		pass(5 * time.Second)
		west.wantState(controlapi.LinkUp)
		west.wantHolding(0, "old", slices.Concat(changed[:100], changed[len(changed)-100:]))
		west.wantHolding(len(kept), "old", kept)
		if f := west.status().Total; f.ValuesReceived != int64(len(kept)) || f.AgedSlots != 0 {
			w.Errorf("more than the changes was made up for: %+v", f)
		}
	})
}

func TestChangesOfTheCutLost(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 2)
		all := shared(east, west, "k", 400)
		between(east, west, w.net.Drop) // the first answers get lost, too
		w.cut(east, west, true)
		west.del(all[200:]...)
		pass(10 * time.Second)
		for _, value := range []string{"a", "b", "new"} {
			east.set(value, 0, all[:200]...)
		}
		if f := east.status().Total; f.State != controlapi.LinkDown || f.Problem == "" || f.OwedKeys != 200 || f.HeardMS < 10_000 {
			w.Errorf("during the cut: %+v", f)
		}
		if r := ask[controlapi.Readiness](east, "READY"); !r.Whole || r.Heard || r.HeardMS < 10_000 {
			w.Errorf("during the cut: %+v", r)
		}
		w.cut(east, west, false)
		pass(5 * time.Second)
		west.wantRefilled("new", all[:200])
		west.wantHolding(0, "old", all[200:])
		east.wantHolding(0, "old", all)
		east.wantEvents("added", "down", "up")
		if r, f := ask[controlapi.Readiness](east, "READY"), east.status().Total; !r.Heard || r.Filling || f.OwedKeys+f.OwedBytes != 0 {
			w.Errorf("afterwards: %+v, %+v", r, f)
		}
	})
}

func TestFullQueueLosesDeletes(t *testing.T) {
	for _, read := range []bool{true, false} {
		story(t, func(w *world) {
			east, west := w.pair(1, 1, func(o *node.Options) { o.LinkBacklog = 1 << 10 })
			gone, kept := added(east, west, "{a}gone", 1000), added(east, west, "{a}kept", 100)
			other := shared(east, west, "{b}", 10)
			west.set("mine", 0, "lock:{a}")
			w.cut(east, west, true)
			east.del(gone...)
			pass(calm)
			if read {
				west.read(gone...)
			}
			if f := east.status().Total; f.OwedBytes > 1<<10 || f.OwedSlots != 1 {
				w.Errorf("the backlog: %+v", f)
			}
			w.cut(east, west, false)
			pass(5 * time.Second)
			now, half, late := west.outliving(0, gone), west.outliving(5*time.Minute, gone), west.outliving(10*time.Minute, gone)
			if late > 0 || read && (now < 800 || half < 350 || half > 550) || !read && now > 0 {
				w.Errorf("read %v: %d old values are left, %d for five minutes, %d for ten", read, now, half, late)
			}
			if west.outliving(time.Hour, append(other, "lock:{a}")) != 11 {
				w.Error("another slot or a skipped key was aged")
			}
			for _, k := range gone[980:] {
				west.do("EXPIRE " + k + " 9999")
			}
			pass(calm)
			if !read {
				west.wantRefilled("old", kept)
			}
			west.wantHolding(0, "old", gone[980:])
			east.wantHolding(0, "old", gone)
			east.wantEvents("overflow")
			west.wantEvents("aged")
		})
	}
}

func TestDeletedDuringTheCutBackAfterTheSync(t *testing.T) {
	story(t, func(w *world) {
		east, west, north := w.site("east", 1), w.site("west", 1), w.site("north", 1)
		w.linkAll()
		all := shared(east, west, "k", 50)
		w.cut(east, west, true) // north still hears both
		east.del(all...)
		for second := range 50 {
			w.cut(east, west, second < 40)
			west.read(all...)
			pass(time.Second)
			east.wantHolding(0, "old", all)
			north.wantHolding(0, "old", all)
		}
		west.wantHolding(0, "old", all)
	})
}

func TestEvictedBeforeItWasSent(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.site("east", 1, func(o *node.Options) { o.MaxMemory, o.Policy = 1<<20, "lru" }), w.site("west", 1)
		w.linkAll()
		all := shared(east, west, "k", 200)
		w.cut(east, west, true)
		east.set("new", 0, all[:100]...)
		east.set(strings.Repeat("x", 1000), 0, keys("limit:", 5000)...)
		east.wantHolding(0, "new", all)
		east.wantHolding(0, "old", all)
		w.cut(east, west, false)
		pass(warm)
		west.wantHolding(0, "old", all[:100])
		west.wantHolding(100, "old", all[100:])
	})
}

func TestMassExpiryFloodsTheLink(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(2, 2)
		all := keys("k", 5000)
		east.set("old", 10*time.Second, all...)
		pass(5 * time.Second)
		west.wantHolding(len(all), "old", all)
		before := east.status().Total
		pass(10 * time.Second)
		east.wantHolding(0, "old", all)
		west.wantHolding(0, "old", all)
		pass(10 * time.Second)
		f := east.status().Total
		idle := (f.BytesSent + f.BytesReceived - before.BytesSent - before.BytesReceived) / 20 / 4
		w.Logf("an idle pair of nodes exchanges %d bytes a second", idle)
		if idle > 200 || f.DropsSent+f.DropsReceived > 0 {
			w.Errorf("%+v", f)
		}
	})
}

func TestAJoinHereEmptiesTheTwin(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1, func(o *node.Options) { o.Replicas = 1 })
		all := shared(east, west, "k", 500)
		east.start(2)
		east.start(3)
		east.drain(1)
		pass(calm)
		if f := west.status(); west.outliving(time.Hour, all) != len(all) || f.Total.DropsReceived > 0 || len(f.Twins) != 2 {
			w.Errorf("%+v", f)
		}
		east.set("new", 0, all...)
		pass(warm)
		west.wantHolding(len(all), "new", all)
	})
}

func TestOldValueAfterUnblocking(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1)
		for i, blocked := range []time.Duration{time.Second, 3 * time.Second, calm} {
			all := keys(strings.Repeat("k", i+1), 20)
			east.set("old", 0, all...)
			for sent := east.status().Total.ValuesSent; east.status().Total.ValuesSent == sent; {
				pass(oneWay / 2)
			}
			w.cut(east, west, true) // with the values on their way
			west.del(all...)
			pass(blocked)
			w.cut(east, west, false)
			for range 100 {
				pass(2 * oneWay)
				west.wantHolding(0, "old", all)
			}
			east.wantHolding(0, "old", all)
		}
	})
}

func TestCopyOutlivesItsSource(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.site("east", 1), w.site("west", 1, func(o *node.Options) { o.Now = func() time.Time { return time.Now().Add(-time.Hour) } })
		w.linkAll()
		ttl := func(s *site, key string) time.Duration {
			return time.Duration(s.Do(s.node(1), "PTTL", key).Int) * time.Millisecond
		}
		east.set("v", time.Minute, "k")
		east.set("v", 0, "forever")
		pass(warm)
		if less := ttl(east, "k") - ttl(west, "k"); less < 0 || less > 2*oneWay {
			w.Errorf("the copy ends %v before its source", less)
		}
		east.want("1", "EXPIRE k 3600")
		pass(warm)
		if k, forever := ttl(west, "k"), ttl(west, "forever"); k < 0 || k > time.Minute || forever.Round(time.Minute) != 24*time.Hour {
			w.Errorf("the copies live for %v and %v", k, forever)
		}
		east.want("1", "EXPIRE k 5")
		pass(5*time.Second + time.Millisecond)
		west.want("nil", "GET k")
	})
}

func TestRollingRestartLosesOwedDeletes(t *testing.T) {
	for name, c := range map[string]struct {
		nodes int
		roll  func(*site, int)
	}{
		"drained": {2, func(s *site, i int) {
			s.drain(i)
			s.start(i)
		}},
		"warm":  {2, (*site).restart},
		"alone": {1, (*site).restart},
	} {
		t.Run(name, func(t *testing.T) {
			story(t, func(w *world) {
				east, west := w.site("east", c.nodes, w.withDisk()), w.site("west", 1)
				w.linkAll()
				all := shared(east, west, "k", 600)
				w.cut(east, west, true)
				pass(6 * time.Second)
				east.del(all[:300]...)
				for i := range c.nodes {
					c.roll(east, i+1)
					pass(5 * time.Second)
				}
				for _, f := range east.status().Nodes {
					n := east.Get(strings.TrimSuffix(f.Addr, ":7001")).Node
					own := slices.DeleteFunc(slices.Clone(all[:300]), func(k string) bool { return !n.Serving(ring.SlotString(k)) })
					if f.OwedKeys != int64(len(own)) || f.OwedSlots != 0 {
						w.Errorf("the slots of %d owed keys are at %+v", len(own), f)
					}
				}
				w.cut(east, west, false)
				pass(5 * time.Second)
				west.wantHolding(0, "old", all[:300])
				west.wantHolding(300, "old", all)
			})
		})
	}
}

func TestLaggingReplicaRefills(t *testing.T) {
	for _, join := range []bool{false, true} {
		story(t, func(w *world) {
			east, west := w.pair(1, 1)
			all := shared(east, west, "k", 50)
			east.del(all...)
			pass(soon)
			if join {
				west.start(2)
			}
			west.set("old", 0, all...)
			pass(10 * time.Second)
			west.wantHolding(len(all), "old", all)
			for range 7 {
				west.read(all...)
				pass(time.Second)
			}
			west.wantHolding(0, "old", all)
			east.wantHolding(0, "old", all)
		})
	}
}
