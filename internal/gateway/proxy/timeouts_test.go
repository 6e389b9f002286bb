package proxy

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// replaceAfter has the other nodes give node a up after a while.
func (f *freezer) replaceAfter(wait time.Duration) {
	time.AfterFunc(wait, func() {
		f.sim.Rumours.Bury(f.sim.ID("b"), f.sim.ID("a"))
		f.sim.Rumours.Bury(f.sim.ID("c"), f.sim.ID("a"))
	})
}

// wantWithin is wantAfter for a time that depends on a failover.
func (f *freezer) wantWithin(limit time.Duration, c *conn, commands, replies string) {
	began := time.Now()
	got := c.do(f.keys.Replace(commands))
	took := time.Since(began)

	before, after, _ := strings.Cut(f.keys.Replace(replies), "...")
	matches := (got == before) || (strings.Contains(replies, "...") && strings.HasPrefix(got, before) && strings.HasSuffix(got, after))
	if !matches || took > limit {
		f.t.Errorf("%s gave %s after %v, want %s within %v", commands, got, took, replies, limit)
	}
}

func TestByDefaultCallsWaitThroughAFailover(t *testing.T) {
	const takeover = 6 * time.Second

	calls := map[string]string{
		"GET $a":                          "A",
		"SET {$a}1 X; GET {$a}1":          "OK; X",
		"INCR {$a}2":                      "1",
		"MGET $a $b":                      "[A B]",
		"MULTI; SET $a A; SET $b B; EXEC": "OK; QUEUED; QUEUED; [OK OK]",
		"WATCH $a":                        "OK",
		"DBSIZE":                          "...",
		"KEYS $a":                         "[$a]",
		"SCRIPT LOAD return":              "-ERR scripts are not served here", // the answer of these nodes, and no failure to get one
		"PUBSUB NUMSUB news":              "[news 0]",
	}

	for name, fault := range map[string]func(*freezer){
		"silent machine": func(f *freezer) { f.sim.Net.Pause("a", true) },
		"dead process":   func(f *freezer) { f.sim.Kill("a") },
	} {
		t.Run(name, func(t *testing.T) {
			withReplicas(t, 1, Options{Timeout: unstated}, func(f *freezer) {
				f.dial().do(f.keys.Replace("WATCH $a; UNWATCH; DBSIZE; KEYS *")) // those connections stand before the fault
				<-time.After(time.Second)

				fault(f)
				f.replaceAfter(takeover)
				<-time.After(time.Millisecond)

				var wg sync.WaitGroup
				wg.Go(func() { f.wantWithin(takeover+time.Second, f.dial(), "GET $a", "A") })
				<-time.After(2 * holdWrites)
				for commands, replies := range calls {
					wg.Go(func() { f.wantWithin(takeover+time.Second, f.dial(), commands, replies) })
				}

				f.wantAfter(0, "GET $b", "B")
				f.wantWithin(time.Second, f.dial(), "INFO server", "...")
				wg.Wait()
			})
		})
	}
}

// holdWrites is how long a connection must have been silent to get no more writes.
const holdWrites = 50 * time.Millisecond

func TestWriteThatADeadMachineMayHaveRunFailsAtTheTakeoverAndAlone(t *testing.T) {
	const takeover = 6 * time.Second

	for _, sharding := range []ring.Sharding{ring.Sharded, ring.Unsharded} {
		change := func(o *node.Options) {
			o.Replicas = 1
			if sharding == ring.Unsharded {
				o.Placement = ring.NameUnsharded
			}
		}

		withSite(t, change, func(t *testing.T, s *site) {
			p := s.proxy("proxy", Options{Timeout: unstated})
			reader := s.dial(p.Addr())
			writer := s.dial(p.Addr())
			writer.want("SET {k}read v; SET {k}count 0", "OK; OK")
			<-time.After(time.Second)

			owner := strings.TrimSuffix(p.sides[New].owner(sharding.Slot([]byte("k"))), ":7001")
			s.Net.Pause(owner, true)
			began := time.Now()
			reader.send("GET {k}read")
			<-time.After(time.Millisecond)
			writer.send("INCR {k}count")
			<-time.After(takeover)
			s.bury(owner, strings.Fields(strings.Replace("a b c", owner, "", 1))...)

			writer.expect(1, "-RCUNAVAILABLE ...replaced the node; the command may have been executed")
			reader.expect(1, "v")
			writer.want("INCR {k}count", "1")
			if took := time.Since(began); took > takeover+time.Second {
				t.Errorf("the slot was served again after %v, want about %v", took, takeover)
			}
		})
	}
}

func TestByDefaultAPauseFailsNoCall(t *testing.T) {
	const pause = 12 * time.Second

	withFreezer(t, Options{Timeout: unstated}, func(f *freezer) {
		f.sim.Net.Pause("a", true)
		time.AfterFunc(pause, func() { f.sim.Net.Pause("a", false) })

		c := f.dial()
		sent := 0
		for began := time.Now(); time.Since(began) < pause; <-time.After(time.Second) {
			sent += c.send(f.keys.Replace("INCR {$a}count; GET {$a}count"))
		}

		var want []string
		for n := range sent {
			want = append(want, fmt.Sprint(1+n/2))
		}
		c.expect(sent, strings.Join(want, "; "))
	})
}

func TestCommandsForASilentNodeFailAfterTheirTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		options      Options
		first, later time.Duration
	}{
		"default":                  {Options{Timeout: unstated}, 15 * time.Second, 15 * time.Second},
		"short":                    {Options{Timeout: 300 * time.Millisecond}, 300 * time.Millisecond, 300 * time.Millisecond},
		"long":                     {Options{Timeout: 20 * time.Second}, 20 * time.Second, 20 * time.Second},
		"fail-fast on":             {Options{Timeout: unstated, FailFast: FailAfterTimeouts}, time.Second, 0},
		"fail-fast on, and stated": {Options{Timeout: 2 * time.Second, FailFast: FailAfterTimeouts}, 2 * time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFreezer(t, c.options, func(f *freezer) {
				f.sim.Net.Pause("a", true)
				f.wantAfter(c.first, "GET $a", "-RCUNAVAILABLE...")

				<-time.After(5 * time.Second)
				f.wantAfter(c.later, "SET $a X", "-RCUNAVAILABLE...")
			})
		})
	}
}

func TestRequestsOfAMoveEndBeforeItsNextStep(t *testing.T) {
	if got := (&Options{Old: new(Upstream)}).CommandTimeout(); got != 10*time.Second {
		t.Errorf("the default is %v, want the 10s for which a change of step waits", got)
	}
}

func TestWriteThatItsClientHasGivenUpDoesNotReachTheNextOwner(t *testing.T) {
	withReplicas(t, 1, Options{Timeout: unstated}, func(f *freezer) {
		<-time.After(time.Second)
		f.sim.Kill("a")
		f.replaceAfter(6 * time.Second)
		<-time.After(time.Millisecond)

		c := f.dial()
		c.send(f.keys.Replace("SET $a late"))
		<-time.After(3 * time.Second)
		c.Close()

		<-time.After(4 * time.Second)
		f.wantAfter(0, "GET $a", "A")
	})
}
