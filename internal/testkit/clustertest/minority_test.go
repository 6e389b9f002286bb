package clustertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// cutOff cuts a node off from the others, or ends that.
func (c *rebooted) cutOff(name string, on bool, others ...string) {
	for _, other := range others {
		c.Net.Block(name, other, on)
	}
}

// answers counts the replies to a command on each of the saved keys.
func (c *rebooted) answers(at, format string) map[string]int {
	replies := map[string]int{}
	for i := range savedSessions {
		replies[c.do(at, fmt.Sprintf(format, i))]++
	}

	return replies
}

// inMinority has node a serve all slots by itself, beside held locks and counters.
func inMinority(t *testing.T, test func(*rebooted)) {
	withSessions(t, nil, func(c *rebooted) {
		c.answers("a", "SET lock:%d first EX 7200")
		c.answers("a", "SET count:%d 1000")
		pass(time.Minute)

		c.cutOff("a", true, "b", "c")
		for range 60 {
			c.do("a", "GET page")
			pass(time.Second)
		}
		if v := c.Get("a").Node.View(); v.Len() != 1 {
			c.t.Fatalf("a minute into the cut the node has %d members, want only itself", v.Len())
		}

		test(c)
	})
}

func TestMinorityInventsNoAnswerForKeysThatItNeverHad(t *testing.T) {
	inMinority(t, func(c *rebooted) {
		// It has its own slots and its replicas, and answers for those.
		for command, right := range map[string]string{"GET sess:%d": "v", "SET lock:%d second NX": "nil", "INCR count:%d": "1001"} {
			if got := c.answers("a", command); (got[right] == 0) || (got[refused] == 0) || (len(got) > 2) {
				c.t.Errorf("%s has answered %v; want some %s and some refusals", command, got, right)
			}
		}

		// As a cache it goes on working.
		for _, step := range [][2]string{{"GET page:%d", "nil"}, {"SET page:%d v", "OK"}, {"GET page:%d", "v"}, {"SET sess:new%d v", "OK"}, {"GETEX sess:new%d EX 600", "v"}} {
			if got := c.answers("a", step[0]); got[step[1]] != savedSessions {
				c.t.Errorf("%s has answered %v; want only %s", step[0], got, step[1])
			}
		}

		c.cutOff("a", false, "b", "c")
		pass(30 * time.Second)
		c.rest()

		c.wantAllSessions("a")
		if got := c.answers("a", "GET lock:%d"); got["first"] != savedSessions {
			c.t.Errorf("after the cut the locks are %v; want all with their first holder", got)
		}
		if got := c.answers("a", "SET free:%d me NX"); got["OK"] != savedSessions {
			c.t.Errorf("after the cut new locks get %v; want all granted", got)
		}
	})
}

func TestMinorityAnswersOnceTheOthersAreForgotten(t *testing.T) {
	inMinority(t, func(c *rebooted) {
		for _, gone := range []string{"b", "c"} {
			if reply := c.do("a", "RING FORGET "+c.ID(gone).String()); reply[0] == '-' {
				c.t.Fatalf("forgetting %s has answered %s", gone, reply)
			}
		}
		pass(3 * time.Second)

		if got := c.answers("a", "SET free:%d me NX"); got["OK"] != savedSessions {
			c.t.Errorf("new locks get %v; want all granted", got)
		}
	})
}

func TestLastSurvivorOfProvenCrashesAnswersAtOnce(t *testing.T) {
	withSessions(t, nil, func(c *rebooted) {
		c.crash("b", "c")
		pass(time.Minute)

		if got := c.answers("a", "SET free:%d me NX"); got["OK"] != savedSessions {
			c.t.Errorf("new locks get %v; want all granted", got)
		}
	})
}

func unsharded(o *node.Options) { o.Placement = ring.NameUnsharded }

// primary returns who serves the keys of an unsharded cluster.
func (c *rebooted) primary() string {
	c.t.Helper()
	servers := c.Servers(0)
	if len(servers) != 1 {
		c.t.Fatalf("the keys are served by %v, want one node", servers)
	}

	return servers[0]
}

// cutOffReplica leaves two nodes, and cuts the replica off for a minute. It returns their names.
func (c *rebooted) cutOffReplica(meanwhile func(replica string)) (primary, replica string) {
	c.term("c")
	c.rest()
	primary = c.primary()
	replica = map[string]string{"a": "b", "b": "a"}[primary]

	c.cutOff(replica, true, primary)
	pass(time.Minute)
	meanwhile(replica)
	pass(time.Second)

	c.cutOff(replica, false, primary)
	pass(time.Minute)
	c.rest()

	return primary, replica
}

func TestReplicaThatWasCutOffComesBackAsAReplica(t *testing.T) {
	withSessions(t, unsharded, func(c *rebooted) {
		primary, _ := c.cutOffReplica(func(replica string) { c.want(replica, "GET health", "nil") })

		if now := c.primary(); now != primary {
			c.t.Errorf("the primary was %s and is %s; want it to stay", primary, now)
		}
		c.wantAllSessions(primary)
	})
}

func TestReplicaWhoseClientsHaveWrittenStaysThePrimary(t *testing.T) {
	withSessions(t, unsharded, func(c *rebooted) {
		_, replica := c.cutOffReplica(func(replica string) { c.want(replica, "SET sess:login v", "OK") })

		if now := c.primary(); now != replica {
			c.t.Errorf("the primary is %s; want %s, which has taken over", now, replica)
		}
		c.wantAllSessions(replica)
		c.want(replica, "GET sess:login", "v")
	})
}

func TestReplicaWithLessMemoryIsNotPromoted(t *testing.T) {
	withSessions(t, unsharded, func(c *rebooted) {
		// The second time, the small node is a former primary.
		for round := range 2 {
			first := c.primary()
			small := c.Get(first).Node.View()
			name := small.Member(small.Successor(0)).Host

			c.want(name, "CONFIG SET maxmemory 8mb", "OK")
			pass(time.Minute)
			c.crash(first)
			pass(30 * time.Second)

			if now := c.primary(); now == name {
				c.t.Fatalf("round %d: %s has taken over with 8 MB, beside a larger replica", round, now)
			}
			c.wantAllSessions(name)

			c.want(name, fmt.Sprint("CONFIG SET maxmemory ", c.Get(c.primary()).Node.Engine().MaxBytes()), "OK")
			c.startApart(0, first)
			c.rest()

			// The primary stands still until it is replaced, and keeps its term.
			replaced := c.primary()
			c.Net.Pause(replaced, true)
			pass(30 * time.Second)
			c.Net.Pause(replaced, false)
			pass(time.Minute)
			c.rest()
		}
	})
}
