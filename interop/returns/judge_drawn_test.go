package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// drawHistory returns the calls of a session until a second after the return, from a cache that undoes nothing,
// and the entry that it then holds. Calls fail, without running, until the takeover.
func drawHistory(random *rand.Rand, f *fault) (calls []*call, held entry) {
	now := 80 * time.Second
	newest := none

	do := func(v verb) *call {
		c := &call{verb: v, ttl: 10 * time.Second, sent: now, ended: now + time.Millisecond}
		now += 2 * time.Millisecond
		calls = append(calls, c)
		if v.stores() {
			newest++
			c.value = newest
		}

		if c.sent >= f.struck && c.sent < f.replaced {
			c.failure = "timeout"
			return c
		}

		if c.sent >= held.until {
			held = entry{}
		}
		c.found = held.value != none
		if v.tellsValue() {
			c.saw = held.value
		}
		held, _ = c.runOn(held)

		return c
	}

	for now < f.healed+time.Second {
		now += time.Duration(random.Int64N(int64(4 * time.Second)))
		do([]verb{read, readRenew}[random.IntN(2)])
		do([]verb{renew, renew, renew, write, change, end}[random.IntN(6)])
	}

	return calls, held
}

// Excuses that are each right can combine into one that is not, which single examples rarely show.
func TestNoMixOfExcusesHidesHarmAtTheReturn(t *testing.T) {
	f := testFault()
	planted := 0

	for seed := range uint64(3000) {
		calls, held := drawHistory(rand.New(rand.NewPCG(seed, 0)), f)
		now := calls[len(calls)-1].ended + time.Millisecond

		fail := func(what string) {
			var text strings.Builder
			for _, c := range calls {
				fmt.Fprintln(&text, c.sent, c.request(), c.outcome())
			}
			t.Fatalf("seed %d: %s after\n%s", seed, what, &text)
		}

		last := func(saw version) verdict {
			j := newJudge()
			for _, c := range calls {
				if v := j.step(c, f); v.harm != "" || v.lag > 0 {
					fail(fmt.Sprintf("the right answer at %v gets %+v", c.sent, v))
				}
			}

			return j.step(&call{verb: read, sent: now, ended: now, found: saw != none, saw: saw}, f)
		}

		if held.value == none || held.mayHaveExpired(now) {
			continue
		}
		planted++

		for _, wrong := range []version{none, held.value - 1} {
			if v := last(wrong); v.harm == "" {
				fail(fmt.Sprintf("v%d instead of v%d gets %+v", wrong, held.value, v))
			}
		}
	}

	if planted < 500 {
		t.Errorf("only %d histories end with a session", planted)
	}
}
