package client_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"
)

// spell is a time in which queries take from least to most, however many of them run.
type spell struct {
	perSecond                          int
	timeout, usual, least, most, lasts time.Duration
}

// queryTimes returns those of a second before the spell, of the spell, and of two seconds after it.
func (s spell) queryTimes(seed uint64) (times []time.Duration) {
	draw := rand.New(rand.NewPCG(seed, 1))

	for at := -time.Second; at < s.lasts+2*time.Second; at += time.Second / time.Duration(s.perSecond) {
		takes := s.usual
		if at >= 0 && at < s.lasts {
			takes = s.least + time.Duration(draw.Int64N(int64(s.most-s.least)))
		}
		times = append(times, takes)
	}

	return times
}

// needlessFailures counts the failed calls whose query would have been in time.
func (s spell) needlessFailures(w *world, seed uint64) int {
	times := s.queryTimes(seed)
	c := w.process(options{Loader: byNumber(func(n int) error {
		pass(times[n])
		return nil
	})})

	var failed atomic.Int64
	together(len(times), func(n int) {
		pass(time.Duration(n+1) * time.Second / time.Duration(s.perSecond))

		_, err := c.Get(w.within(s.timeout), fmt.Sprint(n))
		if err != nil && times[n] < s.timeout-10*ms { // the lease takes a moment too
			failed.Add(1)
		}
	})

	pass(s.most)
	return int(failed.Load())
}

func TestBackOffSparesScatterAndSpellsButNotALockedTable(t *testing.T) {
	// At higher rates, calls would fail in the wait for MaxLoads, also without any back-off.
	for name, s := range map[string]spell{
		"scatter":     {perSecond: 40, timeout: 1000 * ms, usual: 20 * ms, least: 200 * ms, most: 2000 * ms, lasts: 12 * time.Second},
		"mostly late": {perSecond: 20, timeout: 1000 * ms, usual: 20 * ms, least: 800 * ms, most: 3000 * ms, lasts: 8 * time.Second},
		"short spell": {perSecond: 100, timeout: 500 * ms, usual: 250 * ms, least: 500 * ms, most: 900 * ms, lasts: 2 * time.Second},
	} {
		for seed := range uint64(2) {
			underLoad(t, 1, func(w *world) {
				w.equal(fmt.Sprintf("%s, seed %d: needless failures", name, seed), s.needlessFailures(w, seed), 0)
			})
		}
	}

	underLoad(t, 1, func(w *world) {
		s := newService(w, 1)
		s.answersAfter(3*time.Second, errOrigin)
		s.offer(300, 100, 5*time.Second)
		pass(5 * time.Second)

		s.equal(fmt.Sprint(s.atOnce, " queries at once for a locked table are few"), s.atOnce < 25, true)
	})
}
