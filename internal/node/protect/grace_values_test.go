package protect_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRuleTryCutItsListsSilently(t *testing.T) {
	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		words := strings.Fields("north south east west middle")
		for _, first := range words {
			for _, second := range words {
				r.do("SET page:" + first + ":" + second + ":1 v EX 9")
			}
		}

		trial := c.tryGrace()
		equal(t, fmt.Sprint(len(trial.Graced), len(trial.Others), trial.Unlisted), "20 20 10")
	})
}

func TestMemcachedsPlaceholdersAndStaleItemsGotGrace(t *testing.T) {
	stores := [][2]string{
		{"@ ms v T1", "v"},
		{"@ mg x v N1", "nil"},
		{"@ mg x v N1; @ ms v T1", "v"},
		{"@ ms v T1; @ md x I", "nil"},
		{"@ ms v T1; @ ms late T1 I C1", "nil"},
		{"@ ms v T1; @ md x I; @ ms new T1", "new"},
		{"@ ms v T100; @ mg x T1", "nil"},
		{"@ ms due T1; @ mg x v R30", "due"},
	}

	simulate(t, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		for i, store := range stores {
			r.do(strings.ReplaceAll(store[0], "@", fmt.Sprint("RING META page:", i)))
		}

		r.stock()
		c.stopDatabase(r)
		for i, store := range stores {
			if got := r.do(fmt.Sprint("GET page:", i)); !strings.HasSuffix(got, store[1]) { // a header may precede it
				t.Errorf("%s: %q, want %s", store[0], got, store[1])
			}
		}
	})
}

// Django's set_many is an MSET and an EXPIRE for each key, in one transaction.
func TestJitterCostALargeTransactionItsGrace(t *testing.T) {
	const keys = 40
	var mset, expires, mget string
	for i := range keys {
		mset += fmt.Sprintf(" page:%d v", i)
		expires += fmt.Sprintf("; EXPIRE page:%d 1", i)
		mget += fmt.Sprint(" page:", i)
	}

	simulateWith(t, single, toldGrace+" jitter=10%", func(t *testing.T, c cluster) {
		r := c.dial()
		r.do("MULTI; MSET" + mset + expires + "; EXEC")
		r.stock()
		c.stopDatabase(r)

		equal(t, strings.Count(r.do("MGET"+mget), "v"), fmt.Sprint(keys))
	})
}

func TestNoToldGraceAfterAnInvalidationInAnotherDatabase(t *testing.T) {
	var flood string
	for i := range 300 {
		flood += fmt.Sprintf("; KEYS other:%d:*", i)
	}

	changes := []string{"FLUSHDB ASYNC", "SWAPDB 3 4; SWAPDB 3 4", "DELPREFIX page:",
		"SELECT 0; MULTI; SELECT 3; KEYS p?ge:[0-1]; EXEC", "SELECT 0; EVAL redis.call('select',3)redis.call('keys','*:1') 0",
		"SELECT 0; SET page:1 new PX 1; MOVE page:1 3", `KEYS page\:1` + flood, "KEYS " + strings.Repeat("*", 200) + "1"}

	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		for _, change := range changes {
			r.do("SELECT 3; SET page:1 old PX 1; SET page:2 old PX 1")
			pass(2 * ms)
			c.declare("a", "FOR 1m")
			equal(t, change+": "+r.do("GET page:2; GET page:1"), change+": nil; old") // the first is the probe

			r.do(change)
			pass(2 * ms)
			if got := r.do("SELECT 3; GET page:1"); got != "OK; nil" {
				t.Errorf("%.80s: %s", change, got)
			}

			c.declare("a", "END")
			r.do("MSET page:1 loaded page:2 loaded")
			pass(2000 * ms) // or the next stores would look like those of readers who reject the value
		}
	})
}

func TestAnOvertakenValueGotGraceInALargeTransaction(t *testing.T) {
	between := "; MSET"
	for i := range 20 {
		between += fmt.Sprintf(" page:%d v", 100+i)
	}

	simulateWith(t, single, toldGrace, func(t *testing.T, c cluster) {
		r := c.dial()
		r.do("GET page:1; GET page:2; DEL page:1 page:2")
		r.do("MULTI; MSET page:1 stale; PERSIST page:2" + between + "; PEXPIRE page:1 900; SET page:2 stale PX 900; EXEC")
		r.stock()
		c.stopDatabase(r)

		r.want("GET page:1; GET page:2", "nil; nil")
	})
}
