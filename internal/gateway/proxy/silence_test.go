package proxy

import (
	"testing"
	"time"
)

const hungReply = "-RCUNAVAILABLE a:7001: no answer, not even to PING..."

// Each call has a connection of its own, as a blocking worker has.
func TestCallsOutlastAPauseButASilentNodeBlocksNoWorker(t *testing.T) {
	const margin = 100 * time.Millisecond

	calls := map[string]string{
		"GET $a":                          "A",
		"SET $a X; GET $a; SET $a A":      "OK; X; OK",
		"EXISTS $a $b":                    "2",
		"MULTI; SET $a A; SET $b B; EXEC": "OK; QUEUED; QUEUED; [OK OK]",
		"WATCH $a":                        "OK",
		"DBSIZE":                          "2",
	}

	for name, c := range map[string]struct {
		options   Options
		tolerated time.Duration
	}{
		"auto":          {Options{FailFast: FailAfterPause}, 3 * time.Second},
		"short timeout": {Options{FailFast: FailAfterPause, Timeout: 300 * time.Millisecond}, 3 * time.Second},
		"long timeout":  {Options{FailFast: FailAfterPause, Timeout: 5 * time.Second}, 5 * time.Second},
		"fail-fast on":  {Options{FailFast: FailAfterTimeouts}, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withFreezer(t, c.options, func(f *freezer) {
				for commands, replies := range calls {
					f.freezeFor(c.tolerated-margin, "GET $a")
					time.AfterFunc(margin/2, func() { f.sim.Net.Pause("a", false) })
					f.wantAfter(margin/2, commands, replies)
					<-time.After(time.Second)
				}

				f.freezeFor(c.tolerated+margin, "GET $a")
				for commands := range calls {
					f.wantAfter(0, commands, "..."+hungReply)
				}
				f.wantAfter(0, "GET $b", "B")

				f.sim.Net.Pause("a", false)
				<-time.After(margin)
				f.wantAfter(0, "GET $a", "A")
			})
		})
	}
}

func TestUnreachableMachineBlockedWorkersAgain(t *testing.T) {
	withFreezer(t, Options{FailFast: FailAfterPause}, func(f *freezer) {
		f.freeze("GET $a")
		f.noRoute.Store(true)
		<-time.After(2 * time.Second)
		f.wantAfter(0, "GET $a", hungReply)

		f.noRoute.Store(false)
		f.sim.Net.Pause("a", false)
		<-time.After(2 * suspectEvery)
		f.wantAfter(0, "GET $a", "A")
	})
}
