package clustertest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// These tests are the other side of unplugged_test.go: who must not wait for the check, or not for long.

const (
	noWait   = 5 * time.Millisecond
	oneCheck = time.Second
)

// answersIn demands a reply that is no error, within a range of time.
func answersIn(t *testing.T, c *respclient.Exclusive, least, most time.Duration, args ...string) {
	t.Helper()

	began := time.Now()
	reply, err := c.Ask(time.Minute, args...)
	if took := time.Since(began); err != nil || reply[0] == '-' || took < least || took > most {
		t.Errorf("%v: %.60q, %v after %v; want %v to %v", args, reply, err, took, least, most)
	}
}

func TestNodeThatIsStillAloneWaitsOnceForEachIsolation(t *testing.T) {
	for _, members := range []int{2, 3} {
		simulate(t, func(t *testing.T, s *Sim) {
			u := newUnplugged(t, s, members)
			beside := standing(t, s, "neighbour", "z")

			for range 2 {
				u.unplug()
				pass(20 * time.Second)
				answersIn(t, beside, oneCheck/2, oneCheck, "GET", u.ofZ)
				answersIn(t, beside, 0, noWait, "SET", u.ofZ, "v")

				pass(50 * time.Second) // it drops its members meanwhile
				answersIn(t, beside, 0, noWait, "GET", u.ofZ)

				u.plugIn()
				pass(20 * time.Second)
				s.Settled(watched()...)
			}
		})
	}
}

func TestHousekeepingNeitherCountsNorWaits(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		u := newUnplugged(t, s, 3)
		beside := standing(t, s, "neighbour", "z")
		p := u.proxyAt("neighbour", server.Options{})
		defer p.Close()
		embedded := u.sdk(client.Options{Node: s.Get("z").Node})
		defer embedded.Close()

		u.unplug()
		for range 20 {
			for _, line := range []string{"PING", "INFO", "DBSIZE", "TIME", "CLUSTER SLOTS", "CLUSTER INFO", "CONFIG GET maxmemory",
				"PUBLISH channel message", "SPUBLISH " + u.ofZ + " message", "MULTI", "PING", "EXEC"} {
				answersIn(t, beside, 0, noWait, strings.Fields(line)...)
			}
			pass(time.Second)
		}

		answersIn(t, beside, oneCheck/2, oneCheck, "GET", u.ofZ)
	})
}

func TestCommandsOnAllKeysWaitForTheCheck(t *testing.T) {
	for _, line := range []string{"SCAN 0", "KEYS *", "FLUSHALL"} {
		simulate(t, func(t *testing.T, s *Sim) {
			u := newUnplugged(t, s, 2)
			beside := standing(t, s, "neighbour", "z")

			u.unplug()
			pass(5 * time.Second)
			answersIn(t, beside, oneCheck/2, oneCheck, strings.Fields(line)...)
		})
	}
}

// Both sides of a partition keep working. The calls of the last two kinds do not even reach z, since their key is another's.
func TestNodeWithCommandsAllAlongServesOn(t *testing.T) {
	for _, kind := range []string{"a connection", "embedded calls", "the SDK on the node", "the built-in proxy"} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				u := newUnplugged(t, s, 3)
				z := s.Get("z").Node
				ofA := keyOf(placedAt(t, s, "a"))
				beside := standing(t, s, "neighbour", "z")
				embedded := u.sdk(client.Options{Node: z})
				defer embedded.Close()
				p := u.proxyAt("z", server.Options{KeyGuard: z.BuiltInProxy()})
				defer p.Close()
				viaProxy := u.connect("z", "z:6379")

				u.unplug()
				for range 8 {
					next := time.After(2500 * time.Millisecond)
					switch kind {
					case "a connection":
						answersIn(t, beside, 0, noWait, "GET", u.ofZ)
					case "embedded calls":
						_, _ = z.Get(t.Context(), u.ofZ)
					case "the SDK on the node":
						_, _ = embedded.Get(t.Context(), ofA)
					case "the built-in proxy":
						_, _ = viaProxy.Ask(time.Minute, "SET", ofA, "v")
					}
					<-next
				}

				answersIn(t, beside, 0, noWait, "GET", u.ofZ)
			})
		})
	}
}

func TestIdleNodeThatMissesNobodyDoesNotWait(t *testing.T) {
	for name, meanwhile := range map[string]func(*unplugged){
		"a calm cluster": func(*unplugged) {},
		"one member is silent": func(u *unplugged) {
			u.Net.Block("z", "a", true)
			u.Net.Block("b", "a", true)
		},
		"the others have left": func(u *unplugged) {
			u.Stop("a")
			u.Stop("b")
		},
		"the ports of the others refuse": func(u *unplugged) {
			u.Kill("a")
			u.Kill("b")
		},
		"a cut was too short for a takeover": func(u *unplugged) {
			u.unplug()
			pass(5 * time.Second)
			u.plugIn()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				u := newUnplugged(t, s, 3)
				c := standing(t, s, "neighbour", "z")

				meanwhile(u)
				for _, idle := range []time.Duration{0, 5 * time.Second, 30 * time.Second} {
					pass(idle)
					answersIn(t, c, 0, 2*noWait, "GET", u.ofZ)
				}
				if !strings.Contains(s.Get("z").Node.Info(), "ringcache_view_losses:0\r\n") {
					t.Error("z has stopped serving")
				}
			})
		})
	}
}

func TestSingleNodeNeverChecks(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Clock = NewClocks().Of
		s.Gossip = NewGossipNet(s.Net)
		s.Add("a", "a")
		c := standing(t, s, "client", "a")

		pass(time.Minute)
		answersIn(t, c, 0, noWait, "GET", "k")
		if !strings.Contains(s.Get("a").Node.Info(), "ringcache_view_looks:0\r\n") {
			t.Error("it has looked for others")
		}
	})
}

// The other machine is lost without a word, which the survivor cannot tell from its own cut. These calls succeed in
// release 0.1.0, which has no check.
func TestIdleEmbeddedSurvivorMeetsShortDeadlines(t *testing.T) {
	for _, deadline := range []time.Duration{0, time.Millisecond, 50 * time.Millisecond, time.Second} {
		simulate(t, func(t *testing.T, s *Sim) {
			u := newUnplugged(t, s, 2)
			z := s.Get("z").Node
			sdk := u.sdk(client.Options{Node: z, Timeout: 20 * time.Millisecond})
			defer sdk.Close()

			u.unplug()
			pass(30 * time.Second)

			// Its own timeout is all that bounds this call.
			began := time.Now()
			if value, err := sdk.Get(t.Context(), u.ofZ); string(value) != "old" || time.Since(began) > 10*time.Millisecond {
				t.Errorf("the SDK gives %q, %v after %v", value, err, time.Since(began))
			}

			// A request of the program makes many calls within one deadline, and needs most of it for other work.
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()
			began = time.Now()
			for range 20 {
				_, errOfGet := z.Get(ctx, u.ofZ)
				_, errOfMany := z.GetMany(ctx, u.keys...)
				errOfSet := z.Set(ctx, u.ofZ, []byte("v"), 0)
				if errOfGet != nil || errOfMany != nil || errOfSet != nil {
					t.Fatalf("within %v: %v, %v, %v", deadline, errOfGet, errOfMany, errOfSet)
				}
			}
			if took := time.Since(began); took > deadline/4 {
				t.Errorf("the calls have used %v of %v", took, deadline)
			}
		})
	}
}

// The link returns just long enough for a member to say that z was replaced.
func TestNodeThatIsCutOffAgainBeforeItHasMergedServesOn(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		u := newUnplugged(t, s, 3)
		beside := standing(t, s, "neighbour", "z")
		u.replaceZ(70 * time.Second)

		u.plugIn()
		time.AfterFunc(3*time.Millisecond, u.unplug)
		if reply, _ := beside.Ask(time.Minute, "GET", u.ofZ); !strings.HasPrefix(string(reply), "-TRYAGAIN") {
			t.Errorf("z knows that it was replaced, and answers %q", reply)
		}

		pass(5 * time.Second)
		answersIn(t, beside, 0, oneCheck, "GET", u.ofZ)
	})
}
