//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	sessionCount = 900
	longTTL      = time.Hour
	shortTTL     = 20 * time.Second // outlasts a takeover, and runs out in a freeze

	// transit is by how much a TTL may have been shortened on its way to a replica.
	transit = time.Second
)

// session is what the application knows of one key.
type session struct {
	key   string
	value string    // "" once it has ended
	until time.Time // it cannot expire before
}

// renewing is a full cluster with the profile, whose users renew, change and end their sessions.
type renewing struct {
	fullCluster
	binaries [3]string
	sessions []*session
	visits   int
}

func newRenewing(t *testing.T, binary string) *renewing {
	r := &renewing{fullCluster: fullCluster{stored: stored{t: t}}}
	for i := range r.nodes {
		r.addrs[i] = freeAddr(t)
		r.dirs[i] = t.TempDir()
	}
	for i := range r.nodes {
		r.start(i, binary)
	}
	r.replicated()

	var logins [][]any
	for number := range sessionCount {
		s := &session{key: fmt.Sprint("sess:", number)}
		r.sessions = append(r.sessions, s)
		logins = append(logins, r.store(s))
	}
	r.doAll(0, logins)

	r.fill()
	return r
}

func (r *renewing) start(i int, binary string) {
	r.binaries[i] = binary
	r.nodes[i] = serve(r.t, binary, r.addrs[i], "--data-dir", r.dirs[i], "--seeds", strings.Join(r.addrs[:], ","),
		"--cluster-secret", clusterSecret, "--join-steps", "1", "--loops", "1", "--profile", "production")
}

func (r *renewing) replicated() {
	cluster(r.t, current, r.addrs[0], "wait", "--replicated", "--verified", "--nodes", "3", "--timeout", limit.String())
}

// doAll sends commands as one batch, so that a busy machine gets through them within the short TTL.
// It connects only for that long, since a stopping node would wait for a client.
func (r *renewing) doAll(asked int, commands [][]any) []client.Reply {
	c := connect(r.t, r.addrs[asked])
	defer c.Close()

	replies := c.DoAll(r.t.Context(), commands...)
	for _, reply := range replies {
		must(r.t, reply.Err)
	}

	return replies
}

// store gives a session a new value, and returns the command that tells the cache.
func (r *renewing) store(s *session) []any {
	s.value = fmt.Sprint(s.key, " as of visit ", r.visits)
	s.until = time.Now().Add(longTTL)

	return []any{"SET", s.key, s.value, "PX", longTTL.Milliseconds()}
}

// renew reads every session, and gives it the TTL that ttlOf returns for its number.
func (r *renewing) renew(asked int, when string, ttlOf func(number int) time.Duration) {
	var commands [][]any
	for number, s := range r.sessions {
		commands = append(commands, []any{"GETEX", s.key, "PX", ttlOf(number).Milliseconds()})
	}

	sent := time.Now()
	replies := r.doAll(asked, commands)

	var wrong []string
	expired := 0
	for number, s := range r.sessions {
		got := string(replies[number].Value.Bytes())

		switch {
		case got == s.value:
		case got == "" && time.Until(s.until) < transit:
			expired++
		default:
			wrong = append(wrong, fmt.Sprintf("%s is %q, want %q", s.key, got, s.value))
		}

		*s = session{key: s.key, value: got, until: sent.Add(ttlOf(number))}
	}

	if expired > 0 {
		r.t.Logf("%s, %d sessions have expired on this slow machine", when, expired)
	}
	if len(wrong) > 0 {
		r.t.Errorf("%s, %d sessions are wrong:\n%s", when, len(wrong), strings.Join(wrong[:min(5, len(wrong))], "\n"))
	}
}

func allLong(int) time.Duration { return longTTL }

// visit renews all sessions. It then ends a few and writes a few, others each time; the latter may be new logins.
func (r *renewing) visit(asked int, when string) {
	r.renew(asked, when, allLong)
	r.visits++

	var commands [][]any
	for number, s := range r.sessions {
		switch (number + r.visits) % 23 {
		case 0:
			s.value = ""
			commands = append(commands, []any{"DEL", s.key})
		case 5, 11:
			commands = append(commands, r.store(s))
		}
	}
	r.doAll(asked, commands)
}

// replace restarts a node as another binary, with a visit while it is away and one afterwards.
func (r *renewing) replace(i int, binary string) {
	other := (i + 1) % len(r.nodes)
	r.fill()

	must(r.t, r.nodes[i].Term(r.t.Context(), limit))
	r.healthy(other, len(r.nodes)-1)
	r.visit(other, fmt.Sprintf("while node %d is stopped", i))

	r.start(i, binary)
	r.replicated()
	r.visit(other, fmt.Sprintf("after node %d has become %s", i, r.release(i)))
}

func (r *renewing) release(i int) string {
	if r.binaries[i] == current {
		return "this build"
	}

	return "the last release"
}

func (r *renewing) owners(asked int) fleet.SlotTable {
	table, err := fleet.ParseSlots(reply(r.t, r.addrs[asked], "CLUSTER", "SLOTS"), r.addrs[asked])
	must(r.t, err)

	return table
}

// freeze stops a node until half of its sessions have expired there. The others take over, and renew them in time.
func (r *renewing) freeze(i int) {
	others := []int{(i + 1) % len(r.nodes), (i + 2) % len(r.nodes)}
	name := fmt.Sprintf("node %d, which runs %s,", i, r.release(i))
	r.fill()
	r.replicated()

	isShort := func(number int) bool { return number%2 == 0 }
	r.renew(i, "before "+name+" freezes", func(number int) time.Duration {
		if isShort(number) {
			return shortTTL
		}
		return longTTL
	})
	expired := time.Now().Add(shortTTL + time.Second)

	r.awaitReplicasOf(i)
	thaw, err := r.nodes[i].Freeze()
	must(r.t, err)

	must(r.t, proc.Poll(r.t.Context(), limit, func(context.Context) error {
		for _, other := range others {
			if slices.Contains(r.owners(other), r.addrs[i]) {
				return fmt.Errorf("node %d has not replaced node %d", other, i)
			}
		}
		return nil
	}))
	r.visit(others[0], "while "+name+" is frozen")

	must(r.t, proc.Pause(r.t.Context(), time.Until(expired)))
	thaw()
	r.replicated()

	r.visit(i, "after "+name+" has woken")
}

// awaitReplicasOf returns when a node's changes so far have reached its replicas, so that a fault undoes none.
func (r *renewing) awaitReplicasOf(i int) {
	must(r.t, proc.Poll(r.t.Context(), limit, func(context.Context) error {
		if copies := reply(r.t, r.addrs[i], "WAIT", "1", "1000").Int; copies != 1 {
			return fmt.Errorf("WAIT answers %d", copies)
		}
		return nil
	}))
}

func TestRenewedSessionsOutlastAnUpgradeWithFreezesAndARollback(t *testing.T) {
	if os.Getenv("RINGCACHE_LONG") != "1" {
		t.Skip("it takes minutes, and needs RINGCACHE_LONG=1")
	}
	t.Parallel() // most of it is waiting

	// A node of each release freezes, and each time the other release is among those that stand in for it.
	old := oldBinary(t)
	r := newRenewing(t, old)

	r.replace(0, current)
	r.freeze(2)
	r.replace(1, current)
	r.freeze(0)
	r.replace(2, current)

	for i := range r.nodes {
		r.replace(i, old)
	}
}
