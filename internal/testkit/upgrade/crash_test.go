package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// logins is how many hashes with a deadline the cluster holds. Nobody writes them again.
const logins = 60

// replicated is a cluster with one replica, which keeps its copies after a crash.
type replicated struct {
	stored
	seeds string // "": all three

	// defaults leaves the replicas to the release, so a cluster of 0.3.0 has none.
	defaults bool
}

// newCluster has addresses and data directories, and no process yet.
func newCluster(t *testing.T) *replicated {
	r := &replicated{stored: stored{t: t, want: map[string][]byte{}}}
	for i := range r.nodes {
		r.addrs[i] = freeAddr(t)
		r.dirs[i] = t.TempDir()
	}

	return r
}

func (r *replicated) start(i int, binary string) {
	flags := []string{"--data-dir", r.dirs[i], "--seeds", cmp.Or(r.seeds, strings.Join(r.addrs[:], ",")), "--cluster-secret", clusterSecret,
		"--join-steps", "1", "--loops", "1"}
	if !r.defaults {
		flags = append(flags, "--replicas", "1", "--after-crash", "keep")
	}

	r.nodes[i] = serve(r.t, binary, r.addrs[i], flags...)
}

func (r *replicated) storeLogins() {
	c := connect(r.t, r.addrs[0])
	defer c.Close()

	for i := range logins {
		key := fmt.Sprint("login:", i)
		for _, command := range [][]any{{"HSET", key, "user", i}, {"PEXPIREAT", key, int64(deadline)}} {
			_, err := c.Do(r.t.Context(), command...)
			must(r.t, err)
		}
	}
}

// keptAll wants every key with its latest value, no deleted one, and every login with its deadline.
func (r *replicated) keptAll(asked int) {
	c := connect(r.t, r.addrs[asked])
	defer c.Close()
	holds(r.t, c, r.want)

	number := func(command ...any) int64 {
		v, err := c.Do(r.t.Context(), command...)
		must(r.t, err)
		n, err := v.Int()
		if err != nil {
			r.t.Fatalf("%v: %v", command, err)
		}

		return n
	}

	for i := range int64(logins) {
		key := fmt.Sprint("login:", i)
		user := number("HGET", key, "user")
		// A deadline travels as a TTL, so each move shifts it by the time on the way.
		shift := time.Duration(number("PEXPIRETIME", key)-deadline) * time.Millisecond
		if user != i || shift.Abs() > limit {
			r.t.Fatalf("%s has user %d, and its deadline has moved by %v", key, user, shift)
		}
	}
}

// crash changes keys, and kills a node once those changes have reached its copies. Only WAIT can tell
// that: the lag in INFO leaves out changes that the node is still gathering into a batch.
func (r *replicated) crash(i int) {
	r.change(i)

	must(r.t, proc.Poll(r.t.Context(), limit, func(context.Context) error {
		if copies := reply(r.t, r.addrs[i], "WAIT", "1", "1000").Int; copies != 1 {
			return fmt.Errorf("WAIT answers %d:\n%s", copies, reply(r.t, r.addrs[i], "INFO", "replication").Text())
		}

		return nil
	}))

	r.nodes[i].Kill()
	r.exited(i)
}

func (r *replicated) terminate(i int) { must(r.t, r.nodes[i].Term(r.t.Context(), limit)) }

// replace ends a node and starts it again. Keys change while it is away.
func (r *replicated) replace(i int, end func(int)) {
	other := (i + 1) % len(r.nodes)

	end(i)
	r.healthy(other, len(r.nodes)-1)
	r.keptAll(other)
	r.change(other)

	r.start(i, current)
	r.healthy(other, len(r.nodes))
	r.check(other)
	r.keptAll(other)
}
