package protect_test

import (
	"fmt"
	"testing"
	"time"
)

func TestWaitsPauseWhereTheyDoNotPayAndReturnWhereTheyWould(t *testing.T) {
	simulate(t, collapse, func(t *testing.T, c cluster) {
		first := c.dial()
		second := c.dial()
		for i, took := range []time.Duration{250 * ms, 250 * ms, 250 * ms, 0} {
			read := fmt.Sprint("GET page:none", i)
			first.want(read, "nil")
			second.write(read)
			second.expect("nil", took)
			pass(2 * time.Second)
		}
		equal(t, c.report().Rules[0].Paused, "in_vain")

		// A crowd is protected all the while, but for its first readers.
		for i, want := range []string{"4", "4", "4", "1"} {
			loads, _ := c.crowd(30, fmt.Sprint("page:", i), 50*ms, 0)
			equal(t, loads, want)
		}
		equal(t, c.report().Rules[0].Paused, "")
	})
}

func TestRuleStoppedAtTheNextVersionOfItsKeys(t *testing.T) {
	simulate(t, ":1:page:* collapse=500ms", func(t *testing.T, c cluster) {
		pass(time.Minute)
		equal(t, fmt.Sprint(c.crowd(5, ":2:page:1", 50*ms, 0)), "5 0s")
		equal(t, c.report().Rules[0].Unmatched.Successor, ":2:page:*")
		equal(t, c.report().Prefixes[0].Advice, ":2:page:* collapse=500ms versions=any")

		c.order("SET", ":1:page:* collapse=500ms versions=any")
		c.order("SET", ":1:page:lock:* off")
		c.order("SET", ":7:page:* off")

		for key, want := range map[string]string{
			":2:page:2": "1", ":v10:page:2": "1", ":3fa9c1e:page:2": "1",
			":2:page:lock:1": "5", ":7:page:2": "5", ":beta:page:2": "5", "::page:2": "5", ":2": "5",
		} {
			loads, _ := c.crowd(5, key, 50*ms, 0)
			equal(t, fmt.Sprint(key, " ", loads), key+" "+want)
		}
	})
}
