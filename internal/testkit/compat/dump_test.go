//go:build integration

package compat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/rdb"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// Each value goes from Redis to a node and back, small and larger than max-value.
func TestDumpAndRestoreWithRedis(t *testing.T) {
	redis, node := clustertest.Talk(t, clustertest.StartRedis(t).Addr), clustertest.Talk(t, scriptNode(t).Addr())
	for fill, element := range map[string]string{"append": "%d", "hset": "field%d %[1]d-and-some-more-text", "sadd": "%d000000007",
		"zadd": "%d.25 member%[1]d", "rpush": "item%d"} {
		for _, size := range []int{3, 30_000} {
			var words []string
			for i := range size {
				words = append(words, strings.Fields(fmt.Sprintf(element, i+1))...)
			}
			if fill == "append" {
				words = []string{strings.Join(words, "")}
			}
			redis("flushall")
			redis(fill+" k", words...)
			theirs := redis("dump k").Text()
			if v := node("restore k 100000", theirs, "replace"); v.Err() != nil || node("type k").Text() != redis("type k").Text() || node("ttl k").Int < 1 {
				t.Fatalf("%s of %d: %s", fill, size, v.Text())
			}
			if v := redis("restore back 0", node("dump k").Text()); v.Err() != nil || !rdb.Same([]byte(theirs), redis("dump back").Str, 0, 1<<30) {
				t.Errorf("%s of %d comes back otherwise: %s", fill, size, v.Text())
			}
		}
	}

	redis("xadd stream * f v")
	redis("hset wide f", strings.Repeat("v", 300_000))
	for key, refusal := range map[string]string{"stream": "ERR Bad data format: the payload has a type", "wide": "RCTOOLARGE value is 300000 bytes"} {
		node("set k before")
		if got := node("restore k 0", redis("dump", key).Text(), "replace").Text(); !strings.HasPrefix(got, refusal) || node("get k").Text() != "before" {
			t.Errorf("%s: %s", key, got)
		}
	}

	node("hset timed f v g w")
	node("hpexpireat timed 4102444800000 fields 1 f")
	node("restore again 0", node("dump timed").Text())
	if got := node("hpexpiretime again fields 2 f g").Elems; len(got) != 2 || got[0].Int != 4102444800000 || got[1].Int != -1 {
		t.Errorf("the deadlines of fields: %v", got)
	}
}
