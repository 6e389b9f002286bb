package proxy

import (
	"testing"
	"time"
)

// replaceAfter silences node a, and has the others declare it dead after a while.
func (f *freezer) replaceAfter(wait time.Duration) {
	f.sim.Net.Pause("a", true)
	time.AfterFunc(wait, func() {
		f.sim.Rumours.Bury(f.sim.ID("b"), f.sim.ID("a"))
		f.sim.Rumours.Bury(f.sim.ID("c"), f.sim.ID("a"))
	})
}

func TestReadsWaitedForASilentNodeThatHadBeenReplaced(t *testing.T) {
	const failover = 6 * time.Second
	const timeout = 20 * time.Second

	for name, c := range map[string]struct {
		commands, replies string
		within            time.Duration
	}{
		"reads":                {"GET $a; MGET $a $b", "nil; [nil B]", failover},
		"without a connection": {"HELLO 3; SET $a X; GET $a", "...; OK; X", failover},
		"a write is not repeated, nor overtaken": {"INCR $a; GET $a",
			"-RCUNAVAILABLE ...may have been executed; -RCUNAVAILABLE ...", timeout},
	} {
		t.Run(name, func(t *testing.T) {
			withFreezer(t, Options{Timeout: timeout}, func(f *freezer) {
				f.replaceAfter(failover)
				began := time.Now()

				f.dial().want(f.keys.Replace(c.commands), c.replies)
				if took := time.Since(began); took > c.within+time.Second {
					f.t.Errorf("the replies took %v, want about %v", took, c.within)
				}
			})
		})
	}
}
