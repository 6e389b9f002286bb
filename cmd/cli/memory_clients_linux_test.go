package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// numbered returns so many commands that begin with head and go on with 1,000 different names each.
func numbered(commands int, head ...string) (pipeline []byte) {
	for i := range commands {
		args := slices.Clone(head)
		for j := range 1000 {
			args = append(args, fmt.Sprintf("q:%032d", i*1000+j))
		}
		pipeline = resp.AppendCommandStrings(pipeline, args...)
	}
	return pipeline
}

func TestTrackingAndScriptsBrokeTheMemoryBound(t *testing.T) {
	if testing.Short() {
		t.Skip("short")
	}

	const bound = (64 + 48) << 20
	const entries = 1400
	var fill []byte
	for i := range entries {
		fill = resp.AppendCommandStrings(fill, "SET", fmt.Sprint("k", i), strings.Repeat("v", 50_000))
	}

	eval := func(source string) []byte { return resp.AppendCommandStrings(nil, "EVAL", source, "0") }
	keep := func(mb int) []byte {
		return eval(fmt.Sprintf("local t = {} for i = 1, %d do t[i] = ('x'):rep(1e6) end return #t", mb))
	}
	flushTag := eval("for _, key in ipairs(redis.call('smembers', 'tag')) do redis.call('del', key) end return redis.call('del', 'tag')")

	for _, tc := range []struct {
		name, mode, want string
		replies          int
		pipeline         []byte
	}{
		{"tracking", "--single", ":0", 401, slices.Concat([]byte("CLIENT TRACKING ON\r\n"), numbered(400, "EXISTS"))},
		{"script of 32 MB", "--single", ":32", 1, keep(32)},
		{"the same without a shard", "--single=false", ":32", 1, keep(32)},
		{"script of 100 MB", "--single", "the node cannot spare", 1, keep(100)},
		{"large tag", "--single", ":1", 121, slices.Concat(numbered(120, "SADD", "tag"), flushTag)},
	} {
		t.Run(tc.name, func(t *testing.T) {
			addr := devAddr(freePorts(t, 1))
			p := start(t, command(t, nil, "serve", tc.mode, "--addr", addr, "--max-memory", "64mb", "--script-memory", "1gb", "--script-time", "1m"))
			contains(t, lastReply(t, addr, fill, entries), "+OK")

			contains(t, lastReply(t, addr, tc.pipeline, tc.replies), tc.want)

			peak := peakOf(t, p.cmd.Process.Pid)
			t.Logf("peak %d MiB, keys%s", peak>>20, call(t, addr, "DBSIZE"))
			if peak > bound {
				t.Errorf("want at most %d MiB", bound>>20)
			}
		})
	}
}

func TestErrorsOfScriptsNameTheirSettings(t *testing.T) {
	_, addr := plainNode(t, "--script-time", "20ms")
	const endless = `EVAL "while true do redis.call('ping') end" 0`
	const large = `EVAL "local t = {} for i = 1, 20 do t[i] = ('x'):rep(1e6) end return #t" 0`

	contains(t, call(t, addr, endless), "more than 20 ms; do less at once, or raise script-time")
	contains(t, call(t, addr, "CONFIG SET script-time 2h"), "-ERR")
	contains(t, call(t, addr, "CONFIG SET script-time 1m"), "+OK")

	for setting, want := range map[string]string{
		"auto": "more than 16777216 bytes; do less at once, or raise script-memory",
		"8mb":  "more than 8388608 bytes; do less at once, or raise script-memory",
		"32mb": ":20",
	} {
		contains(t, call(t, addr, "CONFIG SET script-memory "+setting), "+OK")
		contains(t, call(t, addr, large), want)
	}
}

func TestASmallOrFullNodeFailedAScriptWithinTheDefaultBounds(t *testing.T) {
	// It takes 15 MB of strings and 45 MB of tables, and must still find all keys and room for a write.
	const script = `local keys, kept = redis.call('dbsize'), {}
		for i = 1, 50 do kept[i] = redis.call('mget', 'k0', 'k0', 'k0', 'k0', 'k0', 'k0') end
		local row = {('x'):rep(4096):byte(1, -1)}
		for i = 1, 690 do kept[50 + i] = {unpack(row)} end
		assert(redis.call('dbsize') == keys, 'keys were evicted')
		return redis.call('set', 'new', kept[1][1]:rep(4))`

	for policy, entries := range map[string]int{"noeviction": 100, "allkeys-lru": 400} {
		t.Run(policy, func(t *testing.T) {
			addr := devAddr(freePorts(t, 1))
			start(t, command(t, nil, "serve", "--single", "--addr", addr, "--max-memory", "16mb", "--script-time", "1m"))
			pipeline := resp.AppendCommandStrings(nil, "CONFIG", "SET", "maxmemory-policy", policy)
			contains(t, lastReply(t, addr, pipeline, 1), "+OK")

			pipeline = nil
			for i := entries - 1; i >= 0; i-- {
				pipeline = resp.AppendCommandStrings(pipeline, "SET", fmt.Sprint("k", i), strings.Repeat("v", 50_000))
			}
			pipeline = resp.AppendCommandStrings(pipeline, "EVAL", script, "0")
			contains(t, lastReply(t, addr, pipeline, entries+1), "+OK")
		})
	}
}
