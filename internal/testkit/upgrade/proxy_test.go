//go:build integration

package upgrade

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestProxyOfTheLastReleaseServesTheNewNodes(t *testing.T) {
	t.Parallel() // most of it is waiting

	old := oldBinary(t)
	r := newCluster(t)
	r.startAll(current)

	proxy := freeAddr(t)
	startProxy(t, old, proxy, "proxy", "--addr", proxy, "--password", password, "--timeout", "1m",
		"--upstream", strings.Join(r.addrs[:], ","), "--upstream-password", password)
	app := logIn(t, proxy)

	// The proxy looks for this field, and would otherwise spread scripts by itself.
	awaitInfo(t, r.addrs[0], "ringcache_feature_level:8")
	digest := reply(t, proxy, "SCRIPT", "LOAD", "return redis.call('hincrby', KEYS[1], 'n', 1)").Text()
	for i := range 30 {
		if n := reply(t, proxy, "EVALSHA", digest, "1", fmt.Sprint("hash:", i)).Int; n != 1 {
			t.Fatalf("the script answers %d, want 1", n)
		}
	}
	if keys := reply(t, proxy, "KEYS", "hash:*").Elems; len(keys) != 30 {
		t.Errorf("KEYS lists %d hashes, want 30", len(keys))
	}

	hearsAllNodes(t, proxy, r.addrs[:])

	app.visit(proxy, "with three nodes")
	r.terminate(1)
	app.visit(proxy, "after a node has left")
}

// hearsAllNodes wants a subscriber at the proxy to get what is published at each node.
func hearsAllNodes(t *testing.T, proxy string, nodes []string) {
	conn, err := net.DialTimeout("tcp", proxy, limit)
	must(t, err)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(limit)))

	lines := bufio.NewScanner(conn)
	await := func(line string) {
		for lines.Scan() {
			if lines.Text() == line {
				return
			}
		}
		t.Fatalf("the subscriber has not got %q: %v", line, lines.Err())
	}

	_, err = conn.Write(resp.AppendCommandStrings(resp.AppendCommandStrings(nil, "AUTH", password), "SUBSCRIBE", "news"))
	must(t, err)
	await(":1")

	for _, addr := range nodes {
		reply(t, addr, "PUBLISH", "news", addr)
		await(addr)
	}
}
