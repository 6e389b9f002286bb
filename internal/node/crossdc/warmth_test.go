package crossdc_test

import (
	"math"
	"math/rand/v2"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

var kilobyte = strings.Repeat("x", 1000)

func budget(bytes int64) option { return func(o *node.Options) { o.LinkBytes = bytes } }

func TestAShortBudgetGoesToKeysThatWereRead(t *testing.T) {
	for _, walk := range []bool{false, true} {
		story(t, func(w *world) {
			east, west := w.site("east", 1), w.site("west", 1, budget(100_000))
			if !walk {
				w.linkAll()
			}
			all, began := keys("k", 3000), time.Now()
			east.set(kilobyte, 0, all...)
			east.set(strings.Repeat(kilobyte, 101), 0, "large")
			east.read(all[:500]...)
			if walk {
				w.linkAll()
			}
			pass(8*time.Second - time.Since(began))
			west.wantHolding(500, kilobyte, all[:500])
			if got := west.holding(kilobyte, all); got > 1000 {
				w.Errorf("%d KB have come in 8 s", got)
			}
			pass(30 * time.Second)
			west.wantHolding(len(all), kilobyte, all)
			if f := west.status().Total; f.ValuesLeftOut == 0 || west.read("large") > 0 {
				w.Errorf("a value above the budget: %+v", f)
			}
		})
	}
}

func TestARestartedTwinFillsAndAgesNobody(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.site("east", 1), w.site("west", 1, w.withDisk(), func(o *node.Options) { o.WarmDir = node.WarmOff })
		w.linkAll()
		all := shared(east, west, "k", 2000)
		west.del("other")
		pass(time.Second)
		west.kill(1)
		pass(calm)
		west.start(1)
		pass(warm)
		if r := ask[controlapi.Readiness](west, "READY"); !r.Whole || !r.Heard || !r.Filling {
			w.Errorf("%+v", r)
		}
		pass(calm)
		west.wantHolding(len(all), "old", all)
		if r := ask[controlapi.Readiness](west, "READY"); r.Filling || east.outliving(48*time.Hour, all) != len(all) {
			w.Errorf("%+v, %+v", r, east.status().Total)
		}
	})
}

func TestPauseStopsValuesOnlyAndTheSampleTellsWhatIsMissing(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1)
		both, here, nowhere := shared(east, west, "{a}both", 61), keys("here", 20), keys("nowhere", 20)
		east.want("OK", "RING LINK PAUSE west")
		east.set("old", 0, here...)
		west.set("old", 0, "there")
		east.del(both[60])
		for range 15 {
			east.do("MGET " + strings.Join(both[:60], " "))
			east.read(append(here, nowhere...)...)
			pass(time.Second)
		}
		west.wantHolding(0, "old", append(here, both[60]))
		east.wantHolding(0, "old", []string{"there"})
		if f, far := east.status().Total, west.status().Twins[0]; math.Abs(f.HitRatio-0.8) > 0.02 || math.Abs(f.ExpectedHitRatio-0.6) > 0.02 ||
			math.Abs(far.ExpectedHitRatio-0.6) > 0.02 || !far.Paused || far.RoundTripMS < 49 || far.RoundTripMS > 51 {
			w.Errorf("%+v, seen from the twin %+v", f, far)
		}
		east.want("OK", "RING LINK RESUME west")
		pass(warm)
		west.wantHolding(len(here), "old", here)
		east.want("old", "GET there")
	})
}

func TestAFullStandbyForgetsTheRightKeys(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.site("east", 1), w.site("west", 1, func(o *node.Options) { o.MaxMemory = 2 << 20 })
		all := keys("k", 6000)
		east.set(kilobyte, 0, all...)
		east.read(all[:1000]...)
		w.linkAll()
		pass(warm)
		if read, rest := west.holding(kilobyte, all[:1000]), west.holding(kilobyte, all[1000:]); read < 950 || rest > 1050 {
			w.Errorf("it has %d of the 1,000 keys that were read, and %d others", read, rest)
		}
	})
}

func TestCopiesDisplacedTheUsersOfAFullTwin(t *testing.T) {
	story(t, func(w *world) {
		east, west := w.pair(1, 1, func(o *node.Options) { o.MaxMemory = 8 << 20 })
		own, others := keys("own", 10_000), keys("other", 1000)
		west.set(kilobyte, 0, own...)
		for range 5 {
			west.read(own...)
			pass(time.Second)
		}
		kept := west.holding(kilobyte, own)
		east.set(kilobyte, 0, others...)
		for range 5 {
			west.read(own...)
			east.read(others[:10]...)
			pass(time.Second)
		}
		read, unread, lost := west.holding(kilobyte, others[:10]), west.holding(kilobyte, others[10:]), kept-west.holding(kilobyte, own)
		if read == 0 || unread > 0 || lost > kept/20 {
			w.Errorf("it has taken %d keys that are read and %d others, and lost %d of its own %d", read, unread, lost, kept)
		}
	})
}

// users read keys by Zipf's law with exponent 0.99, and fill what they miss.
type users struct {
	keys []string
	sums []float64
	rand *rand.Rand
}

func newUsers(prefix string, n int) *users {
	u := &users{keys: keys(prefix, n), rand: rand.New(rand.NewPCG(1, uint64(prefix[0])))}
	for i, sum := 0, 0.0; i < n; i++ {
		sum += math.Pow(float64(i+1), -0.99)
		u.sums = append(u.sums, sum)
	}
	return u
}

func (u *users) next() string {
	return u.keys[sort.SearchFloat64s(u.sums, u.rand.Float64()*u.sums[len(u.sums)-1])]
}

func (u *users) visit(s *site, reads int) (hits int) {
	for range reads {
		if k := u.next(); s.read(k) == 1 {
			hits++
		} else {
			s.set(kilobyte[:300], 0, k)
		}
	}
	return hits
}

// TestHitsOfAFullReceiver prints the hit ratios of linked clusters that are full.
func TestHitsOfAFullReceiver(t *testing.T) {
	if !long {
		t.Skip("a measurement: set RINGCACHE_LONG=1")
	}
	const count, rounds, reads = 50_000, 400, 2500
	run := func(own string, bytes int64) (ratio float64) {
		story(t, func(w *world) {
			east, west := w.pair(1, 1, budget(bytes), func(o *node.Options) { o.MaxMemory = 8 << 20 })
			theirs, ours, home := newUsers("e", count), newUsers(own+"e", count), 0.0
			if own == "same" {
				ours.keys = theirs.keys
			}
			for round := range rounds {
				there, here := theirs.visit(east, reads), 0
				if own != "no" {
					here = ours.visit(west, reads)
				}
				pass(250 * time.Millisecond)
				if round >= rounds/2 {
					home, ratio = home+200*float64(there)/reads/rounds, ratio+200*float64(here)/reads/rounds
				}
			}
			expected := 100 * east.status().Total.ExpectedHitRatio
			w.Logf("%s keys, link-bytes %d: own hits %.2f %%; the twin's users get %.1f %% at home, expect %.1f %% here, and get %.1f %%",
				own, max(bytes, 0), ratio, home, expected, float64(theirs.visit(west, 5000))/50)
		})
		return ratio
	}
	run("no", 8<<20)
	for _, own := range []string{"same", "other"} {
		t.Logf("%s keys: the link changes the own hits by %+.2f points", own, run(own, 8<<20)-run(own, -1))
	}
}
