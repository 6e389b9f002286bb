package lua

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Plain backtracking would need hours for each of these.
func TestPatternThatBacktracksReachesTheTimeLimit(t *testing.T) {
	e := withTime(time.Minute)
	for _, pattern := range []string{"(.*)(.*)(.*)=", ".-.-.-.-=", "%w+%s*%w+%s*%w+=", "[^,]*a[^,]-a[^,]+,"} {
		if got := run(t, e, "return ('a'):rep(5000):match(ARGV[1])", pattern); got != "$-1\r\n" {
			t.Errorf("%s: %.100q", pattern, got)
		}
	}
}

func TestEndedFlushOfALargeTagIsUndone(t *testing.T) {
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 16 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	e := withTime(time.Minute)
	e.limits.Steps = 10_000
	var w resp.Writer
	for _, source := range []string{
		"redis.call('set', '{k}3000', 'old')",
		"for i = 1, 4000 do redis.call('del', '{k}' .. i) end redis.call('set', '{k}3001', 'new') while true do end",
		"return redis.call('mget', '{k}3000', '{k}3001')",
	} {
		execute(e, store, &w, "EVAL", source, "1", "k")
	}

	if !strings.HasSuffix(string(w.Buf), "$3\r\nold\r\n$-1\r\n") {
		t.Errorf("%q", w.Buf)
	}
}

func TestScriptCannotReadALargeCollection(t *testing.T) {
	const elements = 5000
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 64 << 20, MaxValue: 8 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	// No reply below fits into these.
	e := withTime(time.Minute)
	e.limits.Steps = elements / 2
	e.limits.String = 1 << 20
	e.limits.Strings = 1 << 20
	e.limits.Objects = 1 << 20
	e.limits.Pool.Limit = 1 << 20
	do := func(args ...string) string {
		var w resp.Writer
		execute(e, store, &w, args...)
		return string(w.Buf)
	}

	for _, c := range []struct{ add, read, left string }{
		{"SADD k $", "'smembers', 'k'", ":1"},
		{"SADD k $", "'sunion', 'k', '{k}none'", ":1"},
		{"HSET k $ 1", "'hkeys', 'k'", ":1"},
		{"ZADD k 1 $", "'zrange', 'k', 0, -1", ":1"},
		{"RPUSH k $", "'lpop', 'k', 1e6", ":0"},
	} {
		for i := range elements {
			do(strings.Fields(strings.Replace(c.add, "$", fmt.Sprintf("%01000d", i), 1))...)
		}

		// The second command must not overwrite the strings of the first.
		got := do("EVAL", "local all, sum = redis.call("+c.read+"), 0 redis.call('echo', ('9'):rep(5000)) "+
			"for _, v in ipairs(all) do sum = sum + v:sub(-9) end return sum .. ' ' .. #table.concat(all)", "1", "k")
		if want := fmt.Sprintln(elements*(elements-1)/2, elements*1000); !strings.Contains(got, strings.TrimSpace(want)) {
			t.Errorf("%s: %.200q", c.read, got)
		}
		if left := do("DEL", "k"); left != c.left+"\r\n" {
			t.Errorf("%s: DEL answers %q", c.read, left)
		}
	}

	do("SET", "k", strings.Repeat("v", 5_000_000))
	if got := do("EVAL", "return #redis.call('get', 'k')", "1", "k"); got != ":5000000\r\n" {
		t.Errorf("GET: %.200q", got)
	}
	checkEnds(t, e, "return ('x'):rep(2e6)", "limit 1048576; do less at once, or raise script-memory")

	e = withTime(time.Minute)
	if got := do("EVAL", "return redis.call('mget'"+strings.Repeat(", 'k'", 300)+")", "1", "k"); !strings.Contains(got, "raise max-collection") {
		t.Errorf("MGET: %.200q", got)
	}
}
