package exec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// LRU keeps an unread key until as much as the whole memory has been written after it.
func TestAFullCacheKeepsNewLocksLoginsAndTagSets(t *testing.T) {
	const memory = 2 << 20
	l := newLocal(t, engine.Options{MaxBytes: memory, Shards: 1})
	page := strings.Repeat("v", 2000)
	fill := func(prefix string) {
		for i := range memory / len(page) {
			l.do([]byte("SETEX"), fmt.Append(nil, prefix, i), []byte("3600"), []byte(page))
		}
	}
	fill("older:")
	fill("old:")

	long := page[:1000] // too long to be kept for its size
	kept := map[string][]string{
		"lock":     {"SET lock " + long + " NX EX 300"},
		"setnx":    {"SETNX setnx " + long, "EXPIRE setnx 300"},
		"msetnx":   {"MSETNX msetnx " + long},
		"hashlock": {"HINCRBY hashlock owner 1", "PEXPIRE hashlock 30000"},
		"login":    {"SETEX login 1440 user"},
		"tag":      {"SADD tag " + long, "EXPIRE tag 7200"},
		"sorted":   {"ZADD sorted 1 " + long, "EXPIRE sorted 7200"},
	}
	for _, lines := range kept {
		for _, line := range lines {
			l.line(line)
		}
	}

	fill("new:")
	fill("newer:")
	for key := range kept {
		expect(t, l, "EXISTS "+key, ":1")
	}
	expect(t, l, "EXISTS new:500", ":0") // the first of its family are few, and stay for that
}

func TestUnreadHashesKeepOnlyTheShareThatIsSpared(t *testing.T) {
	const memory, entries = 2 << 20, 2000
	value := make([]byte, memory/entries)

	for share, want := range map[float64]int{0: 75, 0.2: 20, -1: 0} {
		l := newLocal(t, engine.Options{MaxBytes: memory, Shards: 1, LastingShare: share})
		for i := range entries {
			l.do([]byte("HSET"), fmt.Append(nil, "old:", i), []byte("data"), value)
		}
		for i := range 3 * entries {
			key := fmt.Append(nil, "live:", i)
			l.do([]byte("SET"), key, value)
			l.do([]byte("GET"), key)
		}

		// The share includes the overhead, of which all these keys have about as much.
		keys := string(l.line("KEYS *"))
		kept := 100 * strings.Count(keys, "old:") / strings.Count(keys, ":")
		if kept > want || kept < want-7 {
			t.Errorf("share %v: unread hashes have %d%% of the memory, want %d%%", share, kept, want)
		}
	}
}
