package main

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/bench/internal/loadconn"
	"github.com/ringcache/ringcache/bench/internal/servers"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// A recipe that is misspelt, or does not put its data back, gets a bad reply in one of two passes
// over the same keys.
func TestRecipesDoWorkInRedis(t *testing.T) {
	peer := servers.Product{Binary: redistest.Program(t, "redis-server"), Kind: servers.Redis}
	all, err := options{peers: []servers.Product{peer}}.startAll(nil)
	defer stopAll(all)
	if err != nil {
		t.Fatal(err)
	}

	for _, request := range []string{"GET missing\r\n", "GET\r\n"} {
		if err := all[0].send([]loadconn.Batch{{Bytes: []byte(request), Replies: 1}}, 1, false); !isBadReply(err) {
			t.Fatalf("%q counts as work: %v", request, err)
		}
	}

	fills := map[shape][]loadconn.Batch{}
	for _, l := range allLoads() {
		if !l.shape.isUsual() && l.shape != (shape{text, 1, 100}) {
			continue
		}
		if fills[l.shape] == nil {
			fills[l.shape] = l.shape.fill(0, l.shape.keys())
		}

		c := newComparison(l, fills[l.shape], all)
		err := c.each(c.prepare)
		for pass := 0; pass < 2 && err == nil; pass++ {
			c.sent = 0
			_, err = c.round(min(2*pipeline, l.limit()))
		}
		if err != nil {
			t.Fatalf("%s: %v", l, err)
		}

		// No single server has all of Redis's and Valkey's commands.
		if bad := c.entrants[0].refusal; bad != nil && !strings.Contains(bad.Error(), "unknown command") {
			t.Errorf("%s: %v", l, bad)
		}
	}
}
