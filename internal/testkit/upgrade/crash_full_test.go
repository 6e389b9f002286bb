//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// fullCluster has the README's settings, and no free memory. It may evict any key of want, but must
// never return another value for it.
type fullCluster struct {
	stored
	fillers int
}

func (f *fullCluster) start(i int, binary string) {
	f.nodes[i] = serve(f.t, binary, f.addrs[i], "--data-dir", f.dirs[i], "--seeds", strings.Join(f.addrs[:], ","),
		"--cluster-secret", clusterSecret, "--join-steps", "1", "--loops", "1",
		"--replicas", "1", "--after-crash", "keep")
}

// fill writes rows that nobody reads, until every node has evicted some more.
func (f *fullCluster) fill() {
	c := connect(f.t, f.addrs[0])
	defer c.Close()

	evicted := map[string]int{}
	for _, addr := range f.addrs {
		evicted[addr] = infoNumber(f.t, addr, "evicted_keys")
	}

	for addr, before := range evicted {
		must(f.t, proc.Poll(f.t.Context(), limit, func(ctx context.Context) error {
			if infoNumber(f.t, addr, "evicted_keys") > before {
				return nil
			}

			rows := map[string][]byte{}
			for range 500 {
				f.fillers++
				rows[fmt.Sprint("filler:", f.fillers)] = make([]byte, 2000)
			}
			must(f.t, c.SetMany(ctx, rows, 0))

			return fmt.Errorf("%s still has room", addr)
		}))
	}
}

func (f *fullCluster) hasNoOldValue(asked int) {
	c := connect(f.t, f.addrs[asked])
	defer c.Close()

	found, err := c.GetMany(f.t.Context(), slices.Collect(maps.Keys(f.want)))
	must(f.t, err)
	if len(found) == 0 {
		f.t.Fatal("no key is left to check")
	}

	for key, value := range found {
		if !bytes.Equal(value, f.want[key]) {
			f.t.Fatalf("%s is %q, want %q or nothing", key, value, f.want[key])
		}
	}
}

// confirmedLogins stores new logins on one node until WAIT confirms a whole set, and returns that.
// The same answer says that the node's earlier changes have reached its replicas.
func (f *fullCluster) confirmedLogins(i int) map[string][]byte {
	conn, err := respclient.Dial(f.t.Context(), f.addrs[i], respclient.Options{Password: password, DialTimeout: limit, StallAfter: limit})
	must(f.t, err)
	defer conn.Close()

	do := func(args ...string) resp.Value {
		v, err := conn.Do(f.t.Context(), resp.AppendCommandStrings(nil, args...))
		must(f.t, err)
		return v
	}

	confirmed := map[string][]byte{}
	serial := 0
	must(f.t, proc.Poll(f.t.Context(), limit, func(context.Context) error {
		clear(confirmed)
		for range 5 * logins { // two thirds belong to other nodes
			serial++
			key := fmt.Sprint("login:", f.round, ":", serial)
			if do("SET", key, key, "NX", "EX", "3600").Text() == "OK" {
				confirmed[key] = []byte(key)
			}
		}

		if copies := do("WAIT", "1", "5000").Int; copies != 1 || len(confirmed) < logins {
			return fmt.Errorf("WAIT answers %d for %d logins", copies, len(confirmed))
		}
		return nil
	}))

	return confirmed
}

// replace ends a full node and starts it as another binary. Keys change before, and while it is away.
func (f *fullCluster) replace(i int, crashes bool, binary string) {
	other := (i + 1) % len(f.nodes)
	f.change(other)
	f.fill() // the owners may now evict keys whose replicas stay
	f.change(other)

	var confirmed map[string][]byte
	if crashes {
		confirmed = f.confirmedLogins(i)
		f.nodes[i].Kill()
	} else {
		must(f.t, f.nodes[i].Term(f.t.Context(), limit))
	}
	f.healthy(other, len(f.nodes)-1)

	c := connect(f.t, f.addrs[other])
	holds(f.t, c, confirmed)
	must(f.t, c.Close()) // a stopping node would wait for it
	f.hasNoOldValue(other)
	f.change(other)

	f.start(i, binary)
	f.healthy(other, len(f.nodes))
	f.hasNoOldValue(other)
}

// The second node crashes in each direction. So each release crashes once, with replicas on both.
func TestFullClusterSurvivesACrashInUpgradeAndRollback(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	f := &fullCluster{stored: stored{t: t, want: map[string][]byte{}}}
	for i := range f.nodes {
		f.addrs[i] = freeAddr(t)
		f.dirs[i] = t.TempDir()
	}
	for i := range f.nodes {
		f.start(i, old)
	}
	f.healthy(0, len(f.nodes))
	f.fill()

	for _, binary := range []string{current, old} {
		for i := range f.nodes {
			t.Logf("node %d becomes %s", i, binary)
			f.replace(i, i == 1, binary)
		}
	}
}
