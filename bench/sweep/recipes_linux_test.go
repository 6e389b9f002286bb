package main

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// A recipe that is misspelt, or does not put its data back, gets a bad reply in one of two passes
// over the same keys.
func TestRecipesDoWorkInRedis(t *testing.T) {
	all, err := options{peers: []string{redistest.Program(t, "redis-server")}}.startAll(nil)
	defer stopAll(all)
	if err != nil {
		t.Fatal(err)
	}

	for _, request := range []string{"GET missing\r\n", "GET\r\n"} {
		if err := all[0].send([]batch{{[]byte(request), 1}}, 1, false); !isBadReply(err) {
			t.Fatalf("%q counts as work: %v", request, err)
		}
	}

	fills := map[shape][]batch{}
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
