package dispatch

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/luavm"
	"github.com/ringcache/ringcache/internal/storage/notify"
	"github.com/ringcache/ringcache/lua"
)

func withScripts(t *testing.T, single bool, log *slog.Logger) *Dispatcher {
	return alone(t, func(p *Parts) { p.Env.Scripts, p.Settings.Single = lua.New(log), single })
}

func wordsOf(words ...string) (args [][]byte) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

// onLoop offers a command as an event loop does.
func onLoop(n *Dispatcher, words ...string) (reply string, done bool) {
	args, w := wordsOf(words...), resp.Writer{Proto: 2}
	done = n.Exec(&fakeSession{}, command.Lookup(args[0]), args, &w, false)
	return string(w.Buf), done
}

// staysOnLoop offers a command with time to spare, since a busy machine or the race detector can
// make any script long.
func staysOnLoop(t *testing.T, n *Dispatcher, words ...string) string {
	t.Helper()
	defer func(usual time.Duration) { luavm.TrialTime = usual }(luavm.TrialTime)
	luavm.TrialTime = time.Hour
	reply, done := onLoop(n, words...)
	if !done {
		t.Fatalf("%q leaves the loop", words)
	}
	return reply
}

const limiter = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n"

func TestShortScriptsStayOnTheLoop(t *testing.T) {
	for _, single := range []bool{false, true} {
		n := withScripts(t, single, nil)
		sha := run(t, n, 2, "SCRIPT", "LOAD", limiter).Text()
		for i, call := range [][]string{{"EVALSHA", sha}, {"EVAL", limiter}, {"evalsha", strings.ToUpper(sha)}} {
			if got := staysOnLoop(t, n, append(call, "1", "k", "600000")...); got != fmt.Sprintf(":%d\r\n", i+1) {
				t.Errorf("%q: %q", call, got)
			}
		}
		if ttl := run(t, n, 2, "TTL", "k").Int; ttl <= 0 {
			t.Errorf("the TTL is %d", ttl)
		}
		run(t, n, 2, "SCRIPT", "FLUSH")
		if got, done := onLoop(n, "EVALSHA", sha, "1", "k", "1"); done || got != "" {
			t.Errorf("a script that was flushed: %q", got)
		}
	}
}

func TestScriptSeesKeysAndArgumentsOfTheOneBefore(t *testing.T) {
	n := withScripts(t, false, nil)
	const spoil = "KEYS.x = 1 ARGV[3] = 'y' setmetatable(ARGV, {__index = function() return 'z' end}) return #ARGV"
	const look = "return {#KEYS, #ARGV, tostring(KEYS.x), tostring(ARGV[2]), tostring(ARGV[3])}"
	for _, script := range []string{spoil, look} {
		run(t, n, 2, "SCRIPT", "LOAD", script)
	}
	staysOnLoop(t, n, "EVAL", spoil, "1", "k", "a", "b")
	if got := staysOnLoop(t, n, "EVAL", look, "0", "a"); got != "*5\r\n:0\r\n:1\r\n"+strings.Repeat("$3\r\nnil\r\n", 3) {
		t.Errorf("%q", got)
	}
}

// Whatever makes a trial give up, the script takes effect once, and on the worker.
func TestTrialThatGivesUpLeavesNoTrace(t *testing.T) {
	const begin = "redis.call('GET', KEYS[1]) redis.call('GET', '{k}none') redis.call('INCR', KEYS[1]) redis.call('HINCRBY', '{k}h', 'f', 1) "
	for name, rest := range map[string]string{
		"a loop":           "for i = 1, 100000 do end",
		"a loop in pcall":  "pcall(function() for i = 1, 100000 do end end)",
		"a coroutine":      "coroutine.resume(coroutine.create(function() for i = 1, 100000 do end end))",
		"memory":           "local s = string.rep('x', 2000000)",
		"large old values": "redis.pcall('DEL', '{k}1', '{k}2', '{k}3', '{k}4', '{k}5', '{k}6', '{k}7')",
		"another key":      "redis.pcall('SET', 'undeclared', 1)",
		"all keys":         "redis.pcall('DBSIZE')",
		"another database": "redis.call('SELECT', 1)",
		"the log":          "redis.log(redis.LOG_WARNING, 'once')",
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			n, script := withScripts(t, true, slog.New(slog.NewTextHandler(&log, nil))), begin+rest+" return redis.call('PING')"
			run(t, n, 2, "SCRIPT", "LOAD", script)
			run(t, n, 2, "SET", "k", "5")
			for i := range 7 {
				run(t, n, 2, "SET", fmt.Sprint("{k}", i+1), strings.Repeat("v", 250<<10))
			}
			watcher := &fakeSession{}
			runAs(t, n, watcher, 2, "WATCH", "k")
			for range 3 * 4 { // some are skipped
				if got, done := onLoop(n, "EVAL", script, "1", "k"); done || got != "" {
					t.Fatalf("on the loop: %q, %v", got, done)
				}
			}
			if st := n.eng.Stats(); st.Hits != 0 || st.Misses != 0 || log.Len() > 0 || run(t, n, 2, "DBSIZE").Int != 8 {
				t.Errorf("%d hits, %d misses, log %q, %d keys", st.Hits, st.Misses, &log, run(t, n, 2, "DBSIZE").Int)
			}
			if got, _ := tryTransact(n, watcher, "GET k"); got != "*1\r\n$1\r\n5\r\n" {
				t.Errorf("a watcher gets %q", got)
			}
			reply := run(t, n, 2, "EVAL", script, "1", "k").Text()
			if k, f := run(t, n, 2, "GET", "k").Text(), run(t, n, 2, "HGET", "{k}h", "f").Text(); reply != "PONG" || k != "6" || f != "1" {
				t.Errorf("on a worker: %q, k is %s, f is %s", reply, k, f)
			}
		})
	}
}

func TestShortScriptOfSingleNodeHoldsOnlyItsShards(t *testing.T) {
	n := withScripts(t, true, nil)
	const script = "return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])"
	run(t, n, 2, "SCRIPT", "LOAD", script)
	held, free := ring.SlotString("held"), []string{}
	for i := 0; len(free) < 2; i++ {
		if key := strconv.Itoa(i); n.eng.ShardOf(ring.SlotString(key)) != n.eng.ShardOf(held) {
			free = append(free, key)
		}
	}
	tx, err := n.eng.Lock(held)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Unlock()
	n.long.Add(1)
	defer n.long.Add(-1)
	if got := staysOnLoop(t, n, "EVAL", script, "2", free[0], free[1]); got != ":2\r\n" {
		t.Errorf("%q", got)
	}
	if got, done := onLoop(n, "EVAL", script, "2", free[0], "held"); done || got != "" {
		t.Errorf("with a key that a long script holds: %q", got)
	}
}

// Scripts move units between accounts, on loops and on workers, and others always find the same sum.
func TestScriptsOfSingleNodeStayAtomic(t *testing.T) {
	n := withScripts(t, true, nil)
	const (
		move = "redis.call('DECR', KEYS[1]) for i = 1, ARGV[2] do end return redis.call('INCR', ARGV[1]) and 0"
		sum  = "local n = 0 for _, k in ipairs(KEYS) do n = n + (redis.call('GET', k) or 0) end return n"
	)
	var clients sync.WaitGroup
	for id := range 4 {
		clients.Go(func() {
			for i := range 200 {
				from, to := strconv.Itoa((i+id)%4), strconv.Itoa(i/4%4)
				variant := fmt.Sprint(move, "--", i%50) // each has its own record of trials
				for _, words := range [][]string{
					{"EVAL", variant, "2", from, to, to, "0"},
					{"EVAL", variant, "1", from, to, strconv.Itoa(i % 3 * 5000)},
					{"EVAL", sum, "4", "0", "1", "2", "3"},
				} {
					got, done := onLoop(n, words...)
					if !done {
						var w resp.Writer
						n.Exec(&fakeSession{}, command.ByID(command.Eval), wordsOf(words...), &w, true)
						got += string(w.Buf)
					}
					if got != ":0\r\n" {
						t.Errorf("%q: %q", words, got)
						return
					}
				}
			}
		})
	}
	clients.Wait()
}

// poolsDrop reports whether the race detector is on, under which sync.Pool loses items on purpose.
func poolsDrop() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

func TestLimiterAllocates(t *testing.T) {
	allocations := allocationsOf(t, func(t *testing.T) func() {
		n := withScripts(t, false, nil)
		args, s := wordsOf("EVALSHA", run(t, n, 2, "SCRIPT", "LOAD", limiter).Text(), "1", "k", "600000"), &fakeSession{}
		var w resp.Writer
		return func() {
			w.Buf = w.Buf[:0]
			n.Exec(s, command.ByID(command.EvalSHA), args, &w, false)
		}
	})
	if allocations > 0 && !poolsDrop() {
		t.Errorf("%v allocations", allocations)
	}
}

// evalAsServer offers a script to the loop, and then to a worker.
func evalAsServer(t *testing.T, n *Dispatcher, script, key string) string {
	t.Helper()
	run(t, n, 2, "SCRIPT", "LOAD", script)
	got, done := onLoop(n, "EVAL", script, "1", key)
	if done {
		return got
	}
	var w resp.Writer
	n.Exec(&fakeSession{}, command.ByID(command.Eval), wordsOf("EVAL", script, "1", key), &w, true)
	return string(w.Buf)
}

func TestScriptStopsHalfWayAfterMaxValueWasLowered(t *testing.T) {
	n := withScripts(t, true, nil)
	run(t, n, 2, "SET", "k", strings.Repeat("v", 2000))
	n.eng.SetMaxValue(1000)
	if got := evalAsServer(t, n, "return redis.call('DEL', KEYS[1]) + redis.call('INCR', 'undeclared')", "k"); got != ":2\r\n" {
		t.Errorf("%q", got)
	}
}

func TestTrialCopiesALargeValueOnTheLoop(t *testing.T) {
	n := withScripts(t, true, nil)
	const script = "return redis.call('DEL', KEYS[1])"
	run(t, n, 2, "SCRIPT", "LOAD", script)
	n.eng.SetMaxValue(4 << 20)
	run(t, n, 2, "SET", "k", strings.Repeat("v", 2<<20))
	if got, done := onLoop(n, "EVAL", script, "1", "k"); done {
		t.Errorf("on the loop: %q", got)
	}
	if got := evalAsServer(t, n, script, "k"); got != ":1\r\n" {
		t.Errorf("on a worker: %q", got)
	}
}

// missCounter is an engine.Listener.
type missCounter struct{ misses int }

func (*missCounter) Wants(op engine.Operation) bool             { return op == engine.OpMiss }
func (c *missCounter) Hear(engine.Operation, engine.DB, []byte) { c.misses++ }

func TestKeyMissOfAScriptIsToldTwice(t *testing.T) {
	n := withScripts(t, true, nil)
	events, err := notify.ParseEvents("Em")
	if err != nil {
		t.Fatal(err)
	}
	n.observers.Tracking.SetEvents(events)
	var heard missCounter
	n.eng.Listen(&heard)
	got := evalAsServer(t, n, "redis.call('GET', KEYS[1]) return redis.call('INCR', 'undeclared')", "k")
	if got != ":1\r\n" || heard.misses != 1 {
		t.Errorf("%q, with %d misses", got, heard.misses)
	}
}
