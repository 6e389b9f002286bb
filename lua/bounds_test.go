package lua

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// dag is a table of 2^40 leaves in 41 tables, and wide one within cmsgpack's depth.
	dag  = "local t = {'x'} for i = 1, 40 do t = {t, t} end "
	wide = "local t = {} for i = 1, 15 do t = {t, t, t, t, t, t, t, t} end "
	// long are two equal strings in different places.
	long = "local a, b = ('1'):rep(2e6), ('1'):rep(2e6) "
	// backtrack is one call that would never end. Its back reference keeps the matcher from remembering failures.
	backtrack = "string.find(('a'):rep(1000), '(a)' .. ('.-'):rep(20) .. '%1b')"
)

func checkEnds(t *testing.T, e *Engine, source, want string) {
	t.Helper()
	if got := run(t, e, source); got[0] != '-' || !strings.Contains(got, want) {
		t.Errorf("got %.200q, want an error with %q", got, want)
	}
}

// These scripts need little memory and, unstopped, from seconds to years.
func TestScriptsEndInTime(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	e := withTime(25 * time.Millisecond)
	e.limits.Steps = 1 << 30
	for name, source := range map[string]string{
		"loop":              "while true do end",
		"pcall":             "while true do pcall(function() " + backtrack + " end) end",
		"pcall at the end":  "pcall(function() " + backtrack + " end) return 1",
		"xpcall":            "local function f() while true do end end xpcall(f, f)",
		"load":              "load(function() while true do end end)",
		"coroutine":         "coroutine.resume(coroutine.create(function() " + backtrack + " end))",
		"yields":            "for _ in coroutine.wrap(function() while true do coroutine.yield(1) end end) do end",
		"native iterator":   "for _ in type, 1 do end",
		"optional items":    "string.match(('a'):rep(60), ('a?'):rep(60) .. ('a'):rep(60))",
		"gmatch":            long + "for x in a:gmatch('(.-).-%1b') do end",
		"long set":          long + "a:find('[' .. ('x'):rep(1e6) .. '1]*y')",
		"balance":           long + "a:find('%b12')",
		"back reference":    long + "a:find('(.*)%1x')",
		"plain find":        long + "a:find(b:sub(1e6) .. 'x', 1, true)",
		"empty expansion":   long + "a:gsub('(x?)', ('%1'):rep(1e6))",
		"comparisons":       long + "local x " + strings.Repeat("x=a<b ", 20000),
		"equalities":        long + "local x " + strings.Repeat("x=a==b ", 20000),
		"long keys":         long + "local t, x = {x = 1} " + strings.Repeat("x=t[a] ", 5000),
		"coercions":         long + "local t = {} for i = 1, 7000 do t[i] = a end math.max(unpack(t))",
		"sort":              long + "local t = {} for i = 1, 2e4 do t[i] = a:sub(i) end table.sort(t)",
		"insert in front":   "local t = {} while true do table.insert(t, 1, 1) end",
		"insert far below":  "table.insert({}, -2^31, 1)",
		"colliding keys":    "local t = {} for i = 1, 2e5 do t[struct.unpack('d', struct.pack('ii', -i, i))] = i end",
		"emptied in cjson":  "local t = {} for i = 1, 5e4 do t[i] = 1 end for i = 1, 5e4 do t[i] = nil end for i = 1, 40 do t = {t, t} end cjson.encode(t)",
		"sha1 and commands": long + "while true do redis.sha1hex(a) redis.call('ping') end",
	} {
		t.Run(name, func(t *testing.T) { checkEnds(t, e, source, "it ran for more than 25 ms") })
	}
}

// Without a time limit, the other bounds must end these scripts.
func TestScriptsEndInMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector, and nothing here runs concurrently")
	}
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	const steps, one, all, objects = "instructions", "string is", "its strings take", "its tables, functions and reply take"
	e := withTime(time.Hour)
	e.limits.Steps = MaxSteps / 16
	e.limits.String, e.limits.Strings, e.limits.Objects = MaxString/16, MaxBytes/16, maxObjects/16
	for name, c := range map[string]struct{ source, want string }{
		"loop":              {"repeat until false", steps},
		"tail calls":        {"local function f() return f() end return f()", steps},
		"reply":             {dag + "return t", objects},
		"reply of maps":     {"local t = {} for i = 1, 40 do t = {map = {[t] = t}} end return t", objects},
		"reply of strings":  {"local t = ('x'):rep(1e5) for i = 1, 40 do t = {t, t} end return t", objects},
		"reply of statuses": {"local t = {ok = ('x'):rep(1e4)} for i = 1, 40 do t = {t, t} end return t", objects},
		"cyclic reply":      {"local t = {} t[1] = t return t", "stack limit"},
		"cjson":             {dag + "cjson.encode(t)", one},
		"cjson sparse":      {"cjson.encode_sparse_array(false, 0) cjson.encode{[2e9] = 1}", one},
		"cjson cycle":       {"cjson.encode_max_depth(2e9) local t = {} t[1] = t cjson.encode(t)", "nesting"},
		"cjson depth":       {"cjson.decode_max_depth(2e9) cjson.decode(('['):rep(1e5))", "nested"},
		"cjson tables":      {"cjson.decode('[' .. ('[1],'):rep(6e4))", objects},
		"cjson instances":   {"while true do cjson.new() end", objects},
		"cmsgpack":          {wide + "cmsgpack.pack(t)", one},
		"cmsgpack depth":    {`cmsgpack.unpack(('\145'):rep(1e5))`, "stack overflow"},
		"cmsgpack count":    {`cmsgpack.unpack('\221\255\255\255\255')`, "Missing bytes"},
		"struct":            {"local s = ('x'):rep(1e5) struct.pack('sss', s, s, s)", one},
		"doubling":          {"local s = 'x' while true do s = s .. s end", one},
		"doubling in pcall": {"local s = 'x' while true do pcall(function() s = s .. s end) end", all},
		"rep":               {"return ('xx'):rep(2e9)", one},
		"many strings":      {"local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1000) .. i end", all},
		"error texts":       {"local s = ('x'):rep(1e5) while true do pcall(assert, false, s) end", all},
		"format":            {"local s = ('x'):rep(1e5) string.format('%s%s%q', s, s, s)", one},
		"concat":            {"table.concat({1, 2, 3, 4}, ('x'):rep(1e5))", one},
		"gsub":              {"local s = ('x'):rep(1e5) s:gsub('x', s)", one},
		"gsub by table":     {"local s = ('x'):rep(1e5) s:gsub('x', {x = s})", one},
		"nested gsub":       {"local s = ('x'):rep(1e5) .. 'y' local function f() s:gsub('y', f) end f()", objects},
		"deep pattern":      {"string.find('', ('a?'):rep(1e5))", "too complex"},
		"iterators":         {"while true do string.gmatch('', '') end", objects},
		"array":             {"local t = {} for i = 1, 1e9 do t[i] = i end", objects},
		"hash":              {"local t = {} for i = 1, 1e9 do t[i * 6e7] = i end", objects},
		"tables":            {"local t while true do t = {t} end", objects},
		"closures":          {"local f while true do local g = f f = function() return g end end", objects},
		"recursion":         {"local function f() return f()" + strings.Repeat("+1", 1000) + " end f()", objects},
		"varargs":           {"local function f(...) f(1, ...) end f()", objects},
		"unpack":            {"unpack({}, 1, 1e8)", "too many results"},
		"coroutines":        {"while true do coroutine.wrap(function() coroutine.yield() end)() end", objects},
		"nested coroutines": {"local function f() coroutine.wrap(f)() end f()", "stack overflow"},
		"compilation":       {"while true do loadstring(('a=a '):rep(1000)) end", objects},
		"endless source":    {"error(select(2, load(function() return ('x'):rep(100) end)))", one},
		"nested source":     {"return " + strings.Repeat("{", 1e5), "syntax levels"},
		"chained source":    {"return a" + strings.Repeat(".a", 1e5), "syntax levels"},
		"command":           {"local s = ('x'):rep(1e5) redis.call('mget', s, s, s)", one},
		"command replies":   {"local s = ('x'):rep(1e5) while true do redis.call('echo', s) end", all},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			checkEnds(t, e, c.source, c.want)
			runtime.ReadMemStats(&after)
			// What grows by doubling leaves as much garbage as it keeps.
			if n := after.TotalAlloc - before.TotalAlloc; n > 3*uint64(e.limits.Strings+e.limits.Objects) {
				t.Errorf("%d bytes were allocated", n)
			}
			if got := run(t, e, "return ('ab'):rep(2) .. #ARGV", "x"); got != "$5\r\nabab1\r\n" {
				t.Errorf("the next script gives %q", got)
			}
		})
	}
}

func TestReplyKeepsTheOutputLimit(t *testing.T) {
	w := resp.Writer{Buf: []byte("+earlier\r\n"), Limit: 1000}
	execute(New(nil), nil, &w, "EVAL", dag+"return t", "0")
	if !strings.HasPrefix(string(w.Buf), "+earlier\r\n-RCTOOLARGE") {
		t.Errorf("%.100q", w.Buf)
	}
}

func TestSlotIsNotHeldBehindOtherCompilations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, start := New(nil), time.Now()
		e.compiling <- struct{}{}
		checkEnds(t, e, strings.Repeat(" ", largeSource+1), "try again")
		if got := run(t, e, "return 1"); got != ":1\r\n" || time.Since(start) != MaxMillis*time.Millisecond {
			t.Errorf("%q after %v", got, time.Since(start))
		}
	})
}

// onLog lets a test act while a script stands in redis.log.
type onLog func()

func (f onLog) Write(line []byte) (int, error) {
	f()
	return len(line), nil
}

// scriptLines drops the engine's own lines. The handler is locked while an onLog runs further scripts.
type scriptLines struct{ slog.Handler }

func (h scriptLines) Handle(ctx context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "a script was ended") {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (f onLog) engine() *Engine {
	e := withTime(time.Hour)
	e.log = slog.New(scriptLines{slog.NewTextHandler(f, nil)})
	return e
}

func TestRunningScriptsShareTheirMemory(t *testing.T) {
	const large = "local s = ('x'):rep(4e6) "
	var e *Engine
	var small, second string
	e = onLog(func() { second, small = run(t, e, large), run(t, e, "return #('x'):rep(1e5)") }).engine()
	e.limits.Pool.Limit = 6 << 20
	run(t, e, large+"redis.log(3, '')")
	if later := run(t, e, large); !strings.Contains(second, "bytes together") || small[0] != ':' || later[0] == '-' {
		t.Errorf("beside it %q and %q, after it %q", second, small, later)
	}
}

func TestLogIsBounded(t *testing.T) {
	lines := 0
	run(t, onLog(func() { lines++ }).engine(), "for i = 1, 5000 do redis.log(3, i) end")
	if lines != maxLogLines {
		t.Errorf("%d lines", lines)
	}
}

func kill(e *Engine) string {
	var w resp.Writer
	execute(e, nil, &w, "SCRIPT", "KILL")
	return string(w.Buf)
}

func TestScriptKillEndsAllThatHaveNotWritten(t *testing.T) {
	var started, ended sync.WaitGroup
	e := onLog(started.Done).engine()
	for _, form := range []string{"%s", "while true do pcall(function() %s end) end", "coroutine.wrap(function() %s end)()"} {
		started.Add(1)
		ended.Go(func() { checkEnds(t, e, fmt.Sprintf(form, "redis.log(3, '') "+backtrack), "killed by user") })
	}
	started.Wait()
	if got := kill(e); got != "+OK\r\n" {
		t.Fatal(got)
	}
	ended.Wait()
	if got := run(t, e, "return 1") + kill(e); !strings.HasPrefix(got, ":1\r\n-NOTBUSY") {
		t.Error(got)
	}
}

func TestScriptKillLeavesNoHalfOfTheWrites(t *testing.T) {
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 16 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	var e *Engine
	var answer string
	e = onLog(func() { answer = kill(e) }).engine()
	for _, c := range []struct{ source, answer, reply string }{
		{"redis.call('get', 'k') redis.log(3, '') redis.pcall('incr', 'k')", "+OK", "-ERR Script killed"},
		{"redis.call('incr', 'k') redis.log(3, '') return redis.call('incr', 'k')", "-UNKILLABLE", ":2"},
	} {
		var w resp.Writer
		execute(e, store, &w, "EVAL", c.source, "1", "k")
		if !strings.HasPrefix(answer, c.answer) || !strings.HasPrefix(string(w.Buf), c.reply) {
			t.Errorf("%s: SCRIPT KILL says %q, the script %q", c.source, answer, w.Buf)
		}
	}
}

func TestPauseDoesNotEndAScript(t *testing.T) {
	e := onLog(func() { <-time.After(100 * time.Millisecond) }).engine()
	e.limits.Time = 50 * time.Millisecond
	const source = "for i = 1, 3 do redis.log(3, '') coroutine.wrap(function() for j = 1, 100 do end end)() end return 1"
	if got := run(t, e, source); got != ":1\r\n" {
		t.Error(got)
	}
}

func TestEndedScriptLeavesNoWrites(t *testing.T) {
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 256 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	e := withTime(20 * time.Millisecond)
	eval := func(source string) string {
		var w resp.Writer
		execute(e, store, &w, "EVAL", source, "1", "k")
		return string(w.Buf)
	}
	eval("redis.call('set', 'k', 7, 'px', 5000)")
	const writes = "redis.call('incr', 'k') redis.call('persist', 'k') redis.call('rename', 'k', '{k}new') "
	for _, runaway := range []string{
		"while true do end",
		backtrack,
		"local s = ('x'):rep(1e6) while true do s:upper() end",
		"while true do redis.call('incr', 'k') end",
		"for i = 1, 1e9 do redis.call('set', '{k}' .. i, i) end",
		dag + "return t",
	} {
		reply := eval(writes + runaway)
		left := eval("return redis.call('get', 'k') .. ' ' .. redis.call('pttl', 'k')")
		if !strings.HasPrefix(reply, "-ERR the script was ended") || left != "$6\r\n7 5000\r\n" || store.Stats().Keys != 1 {
			t.Errorf("%s: %q leaves %q and %d keys", runaway, reply, left, store.Stats().Keys)
		}
	}
}

func TestUndoLogOfAShortScriptAllocatesNothing(t *testing.T) {
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 16 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	e, w := New(nil), resp.Writer{}
	allocations := func(command string) float64 {
		source := "return redis.call('" + command + "', 'k')"
		return testing.AllocsPerRun(1000, func() {
			w.Buf = w.Buf[:0]
			execute(e, store, &w, "EVAL", source, "1", "k")
		})
	}
	// Under the race detector, a sync.Pool loses some of what it is given.
	if writing, reading := allocations("incr"), allocations("strlen"); writing > reading+1 {
		t.Errorf("%v allocations with a write, %v without", writing, reading)
	}
}

func TestLoopOfMillionsOfRoundsRuns(t *testing.T) {
	if got := run(t, withTime(time.Hour), "local n = 0 for i = 1, 3e6 do n = n + 1 end return n"); got != ":3000000\r\n" {
		t.Error(got)
	}
}

func TestScriptOutOfMemoryLeavesNoHalfOfTheWrites(t *testing.T) {
	const large = " redis.call('set', '{k}log', ('x'):rep(2e5))"
	for _, policy := range []string{"noeviction", "volatile-ttl", ""} {
		store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 100 << 10, Policy: policy, NoBackground: true, Now: func() int64 { return 1 }})
		if err != nil {
			t.Fatal(err)
		}
		e := withTime(time.Hour)
		for _, c := range []struct{ source, reply, k string }{
			{"return redis.call('set', 'k', 100)", "+OK", "100"},
			{"redis.call('decrby', 'k', 50)" + large, "-OOM", "100"},
			{"redis.call('del', 'k')" + large, "-OOM", "100"},
			{"redis.call('rename', 'k', '{k}new')" + large, "-OOM", "100"},
			{"redis.call('incr', 'k') error('other')", "-ERR", "101"},
			{"redis.call('incr', 'k') pcall(function()" + large + " end) return 1", ":1", "102"},
		} {
			var w resp.Writer
			execute(e, store, &w, "EVAL", c.source, "1", "k")
			execute(e, store, &w, "EVAL", "return redis.call('mget', 'k', '{k}new')", "1", "k")
			if got := string(w.Buf); !strings.HasPrefix(got, c.reply) || !strings.HasSuffix(got, c.k+"\r\n$-1\r\n") {
				t.Errorf("policy %q, %s: %q", policy, c.source, got)
			}
		}
		store.Close()
	}
}

func TestOneBitOpDoesNotOutlastTheScript(t *testing.T) {
	store, err := engine.New(engine.Options{Seed: 1, MaxBytes: 16 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	var w resp.Writer
	source := "redis.call('setrange', 'k', 1e5, 'x') redis.call('bitop', 'or'" + strings.Repeat(", 'k'", 5000) + ")"
	execute(withTime(time.Hour), store, &w, "EVAL", source, "1", "k")
	if !strings.HasPrefix(string(w.Buf), "-RCTOOLARGE BITOP") {
		t.Errorf("%q", w.Buf)
	}
}
