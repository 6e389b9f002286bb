package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testFault takes machine 0 away from second 100 to 120. It is replaced at 106, and the cluster is whole at 130.
func testFault() *fault {
	return &fault{
		kind:     machines.Unplug,
		number:   1,
		began:    100 * time.Second,
		struck:   100*time.Second + 10*time.Millisecond,
		replaced: 106 * time.Second,
		healed:   120 * time.Second,
		settled:  130 * time.Second,
	}
}

// parseHistory reads calls such as "99.5 write v2 10s ok; 107 read v1". Each has the second at which it is sent, its
// verb, perhaps a value and a TTL, which is otherwise an hour, and its outcome: a value, absent, found, ok, or failed.
// It takes a millisecond and goes to machine 0, unless it has "failed-elsewhere".
func parseHistory(t *testing.T, text string) (calls []*call) {
	t.Helper()
	verbs := []string{"read", "getex", "renew", "write", "change", "end", "acquire", "extend", "release", "count"}

	value := func(word string) version {
		n, err := strconv.Atoi(strings.TrimPrefix(word, "v"))
		must(t, err)
		return version(n)
	}

	for item := range strings.SplitSeq(text, ";") {
		words := strings.Fields(item)
		sent, err := time.ParseDuration(words[0] + "s")
		must(t, err)
		if !slices.Contains(verbs, words[1]) {
			t.Fatalf("%q has no verb", item)
		}
		c := &call{verb: verb(slices.Index(verbs, words[1])), sent: sent, ended: sent + time.Millisecond, ttl: time.Hour}

		for _, word := range words[2 : len(words)-1] {
			if word[0] == 'v' {
				c.value = value(word)
				continue
			}
			c.ttl, err = time.ParseDuration(word)
			must(t, err)
		}

		switch outcome := words[len(words)-1]; outcome {
		case "absent", "ok":
		case "found":
			c.found = true
		case "failed":
			c.failure = "timeout"
		case "failed-elsewhere":
			c.failure = "timeout"
			c.node = 1
		default:
			c.found = true
			c.saw = value(outcome)
		}

		calls = append(calls, c)
	}

	return calls
}

// trial is a history, and all that the judge must say of it: "second: verdict", with commas between them.
type trial struct{ name, history, want string }

func verdicts(calls []*call, f *fault) string {
	var said []string
	j := newJudge()

	for _, c := range calls {
		v := j.step(c, f)
		say := func(holds bool, what any) {
			if holds {
				said = append(said, fmt.Sprint(c.sent.Seconds(), ": ", what))
			}
		}

		say(v.harm != "", v.harm)
		say(v.lag > 0, "lag "+v.lag.Round(10*time.Millisecond).String())
		say(v.excuses&failedCallRan != 0, "failed call")
		say(v.excuses&ttlRanOut != 0, "TTL")
		say(v.excuses&changeUndone != 0, "last second")
	}

	return strings.Join(said, ", ")
}

func runTrials(t *testing.T, f *fault, trials []trial) {
	for _, tt := range trials {
		t.Run(tt.name, func(t *testing.T) {
			if got := verdicts(parseHistory(t, tt.history), f); got != tt.want {
				t.Errorf("%s\n got %q\nwant %q", tt.history, got, tt.want)
			}
		})
	}
}

func TestJudgeAcceptsACorrectCache(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"a session", "1 read absent; 2 write v1 ok; 99.5 renew found; 101 read failed; 107 change v2 found; 121 getex v2; 122 end found; 131 read absent", ""},
		{"a lock", "1 acquire v1 absent; 2 acquire v2 found; 99.9 extend v1 v1; 107 release v2 v1; 121 release v1 v1; 122 acquire v3 absent", ""},
		{"a logout ends the session whatever it counts", "1 write v1 ok; 2 end absent; 3 read absent", ""},
		{"calls on an absent key", "1 renew absent; 2 change v1 absent; 3 end absent; 4 read absent", ""},
	})
}

func TestJudgeNoticesEachHarm(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"a read misses", "1 write v1 ok; 121 read absent", "121: lost"},
		{"a renewal misses", "1 write v1 ok; 121 renew absent", "121: lost"},
		{"a change misses", "1 write v1 ok; 121 change v2 absent", "121: lost"},
		{"without any fault", "1 write v1 ok; 2 read absent", "2: lost"},
		{"for a moment only", "1 write v1 ok; 107 read absent; 108 read v1", "107: lost"},
		{"a held lock is gone", "1 acquire v1 absent; 121 extend v1 absent", "121: lost"},
		{"an old value", "1 write v1 ok; 107 write v2 ok; 120.1 read v1; 121 read v2", "120.1: old value"},
		{"an ended session is read", "1 write v1 ok; 107 end found; 121 read v1", "121: back after its end"},
		{"an ended session is renewed", "1 write v1 ok; 107 end found; 121 renew found", "121: back after its end"},
		{"an ended session replaces the next", "1 write v1 ok; 107 end found; 108 write v2 ok; 121 read v1", "121: back after its end"},
		{"an expired session", "1 write v1 5s ok; 7 read absent; 8 read v1", "7: TTL, 8: back after its end"},
		{"a released lock", "1 acquire v1 absent; 107 release v1 v1; 121 acquire v2 found", "121: back after its end"},
		{"a second holder", "1 acquire v1 absent; 121 acquire v2 absent", "121: second holder"},
		{"a second holder who does not know", "1 acquire v1 absent; 121 acquire v2 failed; 122 extend v1 v2", "122: second holder"},
		{"a value from the future", "1 write v1 ok; 2 read v2", "2: invented value"},
		{"torn bytes", "1 write v1 ok; 2 read v-1", "2: invented value"},
		{"each harm once", "1 write v1 ok; 121 read absent; 122 read absent; 123 write v2 ok; 124 read absent", "121: lost, 124: lost"},
	})
}

// The outcome of a count is the value before it.
func TestACounterLosesNoStep(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"it counts", "1 count absent; 2 count v1; 121 read v2", ""},
		{"it begins anew", "1 count absent; 2 count v1; 121 count absent", "121: lost"},
		{"it goes back", "1 count absent; 107 count v1; 121 read v1", "121: old value"},
		{"a step runs twice", "1 count absent; 2 count v1; 3 read v3", "3: invented value"},
		{"a failed step has run", "1 count absent; 2 count failed; 3 count v2", "3: failed call"},
		{"but not twice", "1 count absent; 2 count failed; 3 read v3", "3: invented value"},
		{"the last second", "1 count absent; 99.5 count v1; 107 read v1", "107: last second"},
	})
}

func TestATTLExcusesOnlyWhatHasRunOut(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"at its end", "1 write v1 10s ok; 11 read absent", "11: TTL"},
		{"just before", "1 write v1 10s ok; 10.98 read absent", "10.98: lost"},
		{"a lock", "1 acquire v1 10s absent; 11 acquire v2 absent", "11: TTL"},
		{"renewed by PEXPIRE", "1 write v1 10s ok; 9 renew 10s found; 18 read absent", "18: lost"},
		{"renewed by GETEX", "1 write v1 10s ok; 9 getex 10s v1; 18 read absent", "18: lost"},
		{"renewed by its holder", "1 acquire v1 10s absent; 9 extend v1 10s v1; 18 acquire v2 absent", "18: second holder"},
		{"not by another", "1 acquire v1 10s absent; 9 extend v2 10s v1; 12 acquire v3 absent", "12: TTL"},
		{"nor by a read", "1 write v1 10s ok; 9 read v1; 12 read absent", "12: TTL"},
		{"a renewal has failed", "1 write v1 10s ok; 9 renew 10s failed; 12 read absent", "12: TTL"},
		{"only the old owner's has", "99.5 write v1 10s ok; 107 getex 10s v1; 115 getex 10s v1; 121 read absent", "121: lost"},
		{"no way back to an older value", "1 write v1 ok; 2 write v2 5s ok; 9 read v1", "9: old value"},
	})
}

func TestAFailedCallMayHaveRun(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"it has", "1 write v1 ok; 2 write v2 failed; 3 read v2", "3: failed call"},
		{"it has not", "1 write v1 ok; 2 write v2 failed; 3 read v1", ""},
		{"a delete", "1 write v1 ok; 2 end failed; 3 read absent", "3: failed call"},
		{"after a later write", "1 write v1 failed; 2 write v2 ok; 3 read v2; 4 read v1", "4: failed call"},
		{"after a later delete", "1 write v1 failed; 2 end absent; 3 read v1", "3: failed call"},
		{"two in the other order", "1 write v1 failed; 2 write v2 failed; 3 read v2; 4 read v1", "3: failed call, 4: failed call"},
		{"but not twice", "1 write v1 failed; 2 read v1; 3 write v2 ok; 4 read v1", "2: failed call, 4: old value"},
		{"nor be taken back", "1 write v1 ok; 2 write v2 failed; 3 read v2; 4 read v1", "3: failed call, 4: old value"},
		{"nor minutes later", "1 end failed; 2 write v1 ok; 70 read v1; 71 read absent", "71: lost"},
		{"a write removes nothing", "1 write v1 ok; 2 write v2 failed; 3 read absent", "3: lost"},
		{"nor does a renewal", "1 write v1 ok; 101 renew failed; 121 read absent", "121: lost"},
		{"its condition holds", "1 write v1 ok; 2 end found; 3 change v2 failed; 4 read v2", "4: old value"},
		{"a release frees only its own lock", "1 acquire v2 absent; 2 release v1 failed; 3 acquire v3 absent", "3: second holder"},
		{"one of two is forgotten", "1 write v1 failed; 50 write v2 failed; 70 read absent; 71 read v2; 72 read v1", "71: failed call, 72: old value"},
	})
}

func TestAFailedCallDoesNotRunLateOnAReplacedNode(t *testing.T) {
	const lateWrite = "1 write v1 ok; 101 write v2 failed; 107 write v3 ok; 121 read v2"

	runTrials(t, testFault(), []trial{
		{"a write", lateWrite, "121: old value"},
		{"a delete", "1 write v1 ok; 101 end failed; 107 read v1; 121 read absent", "121: lost"},
		{"one that was in flight", "1 write v1 ok; 100 write v2 failed; 107 write v3 ok; 121 read v2", "121: old value"},
		{"beside a renewal of the last second", "1 write v1 ok; 99.5 renew found; 101 end failed; 107 read v1; 121 read absent", "121: lost"},
		{"beside an older renewal", "1 write v1 ok; 98 renew found; 101 end failed; 107 read v1; 121 read absent", "121: lost"},
		{"before any later call it may", "1 write v1 ok; 101 write v2 failed; 107 read v2", "107: failed call"},
		{"on another node it may", "1 write v1 ok; 101 write v2 failed-elsewhere; 107 write v3 ok; 121 read v2", "121: failed call"},
		{"after the node's return it may", "1 write v1 ok; 121 write v2 failed; 122 write v3 ok; 123 read v2", "123: failed call"},
	})

	kept := testFault()
	kept.replaced = 0
	runTrials(t, kept, []trial{{"on a node that kept its slots it may", lateWrite, "121: failed call"}})
}

func TestAChangeOfTheLastSecondMayBeUndone(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"a write", "1 write v1 ok; 99.1 write v2 ok; 107 read v1", "107: last second"},
		{"a login", "99.1 write v1 ok; 107 read absent", "107: last second"},
		{"a logout", "1 write v1 ok; 99.1 end found; 107 read v1", "107: last second"},
		{"while the fault takes effect", "1 write v1 ok; 100.005 write v2 ok; 107 read v1", "107: last second"},
		{"the later of two", "1 write v1 ok; 99.1 write v2 ok; 99.2 write v3 ok; 107 read v2", "107: last second"},
		{"a lock, which then has a second holder", "99.1 acquire v1 absent; 107 acquire v2 absent", "107: last second"},
		{"a renewal, so that the key expires", "90 write v1 15s ok; 99.5 renew 15s found; 107 read absent", "107: TTL, 107: last second"},
		{"it comes back with its node", "1 write v1 ok; 99.1 write v2 ok; 107 getex v1; 121 read v2", "107: last second"},
		{"a delete in flight does so", "1 write v1 ok; 100 end failed; 107 getex v1; 121 read absent", "121: failed call, 121: last second"},
		{"it collides with a later write", "1 write v1 ok; 99.1 write v2 ok; 107 read v1; 108 write v3 ok; 121 read absent", "107: last second"},
	})
}

func TestTheLastSecondExcusesNothingElse(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"a change after the fault", "1 write v1 ok; 100.02 write v2 ok; 107 read v1", "107: old value"},
		{"an answer before the fault", "1 write v1 ok; 99.1 write v2 ok; 99.9 read v1", "99.9: old value"},
		{"the value before it", "1 write v1 ok; 99.1 write v2 ok; 107 read absent", "107: lost"},
		{"an even older value", "1 write v1 ok; 2 write v2 ok; 99.1 write v3 ok; 107 read v1", "107: old value"},
		{"a renewed key", "1 write v1 ok; 99.5 renew found; 107 read absent", "107: lost"},
		{"a renewal after the takeover", "90 write v1 20s ok; 99.5 renew 20s found; 107 renew 20s found; 121 read absent", "121: lost"},
		{"an expiry on the old owner alone", "90 write v1 10s ok; 99.5 renew 10s found; 109.6 getex 1h v1; 121 read absent", "121: lost"},
		{"a change that was seen after the fault", "1 write v1 ok; 99.1 write v2 ok; 107 read v2; 121 read v1", "121: old value"},
		{"undone twice", "1 write v1 ok; 99.1 write v2 ok; 107 read v1; 121 read v2; 122 read v1", "107: last second, 122: old value"},
		{"back over a later write", "1 write v1 ok; 99.1 write v2 ok; 107 read v1; 108 write v3 ok; 121 read v2", "107: last second, 121: old value"},
		{"back over a later logout", "99.1 write v1 ok; 107 end absent; 121 read v1", "121: back after its end"},
		{"back when the cluster has long been whole", "1 write v1 ok; 99.1 write v2 ok; 131 read v1; 132 read v2", "131: last second, 132: back after its end"},
		{"a collision with a write that was not undone", "1 write v1 ok; 99.1 write v2 ok; 107 read v2; 108 write v3 ok; 121 read absent", "121: lost"},
		{"a collision that nobody can know of", "1 write v1 ok; 99.1 write v2 ok; 108 write v3 ok; 121 read absent", "121: lost"},
		{"a collision with a write that has expired", "99.1 acquire v1 10s absent; 110 acquire v2 absent; 121 extend v2 absent", "110: TTL, 121: lost"},
		{"a collision with a renewal", "1 write v1 ok; 99.1 renew found; 107 read v1; 108 change v2 found; 121 read absent", "121: lost"},
	})
}

func TestLongerLagsAreCountedApart(t *testing.T) {
	runTrials(t, testFault(), []trial{
		{"just over a second", "1 write v1 ok; 98.9 write v2 ok; 107 read v1; 108 read v1", "107: lag 1.1s"},
		{"the shortest that explains it", "1 write v1 ok; 96 renew found; 97 end found; 107 read v1", "107: lag 3s"},
		{"of a renewal", "90 write v1 15s ok; 98 renew 15s found; 107 read absent", "107: lag 2s, 107: TTL"},
		{"not where an excuse will do", "97 write v1 ok; 101 end failed; 107 read absent", "107: failed call"},
		{"too long to be one", "1 write v1 ok; 94 write v2 ok; 107 read v1", "107: old value"},
		{"a loss at the return is none", "97 write v1 ok; 107 read v1; 121 read absent", "121: lost"},
	})
}

func TestJudgeBoundsItsWork(t *testing.T) {
	history := "1 acquire v1 absent"
	for i := range 50 {
		history += fmt.Sprintf("; %d release v%d failed; %[1]d.5 acquire v%d failed", 2+i, 1+i, 2+i)
	}

	j := newJudge()
	for _, c := range parseHistory(t, history+"; 53 extend v1 v1") {
		if v := j.step(c, testFault()); v != (verdict{}) || len(j.failed) > maxFailed {
			t.Fatalf("at %v the verdict is %+v, with %d failed calls", c.sent, v, len(j.failed))
		}
	}
}
