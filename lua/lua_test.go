package lua

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

// execute runs a command as a node does. Scripts may use the key "k" if there is
// a store.
func execute(e *Engine, store *engine.Engine, w *resp.Writer, args ...string) {
	c := exec.Call{Cmd: command.Lookup([]byte(args[0])), W: w, Eng: store, Scripts: e, Slot: ring.Slot([]byte("k"))}
	for _, arg := range args {
		c.Args = append(c.Args, []byte(arg))
	}
	if store != nil {
		c.Tx = store.LockAny(c.Slot)
		defer c.Tx.Unlock()
	}
	exec.Run(&c)
}

// run executes a script without keys.
func run(t testing.TB, e *Engine, source string, args ...string) string {
	t.Helper()
	var w resp.Writer
	execute(e, nil, &w, append([]string{"EVAL", source, "0"}, args...)...)
	var p resp.ReplyParser
	if _, n, err := p.Next(w.Buf, &resp.ReplyLimits{MaxDepth: 2 * maxDepth, MaxElems: maxObjects}); err != nil || n != len(w.Buf) {
		t.Fatalf("%.80q gives no single reply: %.200q (%v)", source, w.Buf, err)
	}
	return string(w.Buf)
}

// withTime returns an engine with another time limit.
func withTime(d time.Duration) *Engine {
	e := New(nil)
	e.limits.Time = d
	return e
}

func TestWhereRedisDiffersOnPurpose(t *testing.T) {
	e := New(nil)
	for source, want := range map[string]string{
		"\ufeff#!lua\r\nreturn 1":                               ":1",
		"return server.call('echo', tostring(server == redis))": "true",
		"error({})":                          "-ERR unknown error",
		"return redis.call('echo', 1e17)":    "100000000000000000",
		"return string.dump(function() end)": "unable to dump",
	} {
		if got := run(t, e, source); !strings.Contains(got, want) {
			t.Errorf("%q: %q", source, got)
		}
	}
}

func TestAllocationsDoNotGrowWithWork(t *testing.T) {
	e := withTime(time.Minute)
	sha, _ := e.Load([]byte(`local function f(x) return x * 1.5 end local n = 0
		for i = 1, 1000 do n = n + f(i) + #ARGV[1]:match('%d+') + #redis.call('echo', '') end return n`))
	r := exec.Script{SHA: []byte(sha), Args: [][]byte{[]byte("a12")}, W: &resp.Writer{}}
	allocs := testing.AllocsPerRun(20, func() {
		r.W.Buf = r.W.Buf[:0]
		e.Run(&r)
	})
	if string(r.W.Buf) != ":752750\r\n" || allocs > 4 {
		t.Errorf("%q with %v allocations", r.W.Buf, allocs)
	}
}

// What a script does to what it can reach must be gone for the next one.
func TestNothingStays(t *testing.T) {
	e := New(nil)
	for _, source := range []string{
		"string.rep = nil", "redis.call = nil", "_G.x = 1", "x = 1", "rawset(_G, 'x', 1)", "rawset(string, 'x', 1)",
		"setmetatable(_G, nil)", "setmetatable(string, {})", "getmetatable('').__index = {}", "getmetatable(_G).__index = {}",
		"string.x = 1", "table.insert(KEYS, 1); x = 1",
		"return os", "return io", "return require", "return dofile", "return setfenv", "return getfenv", "return debug",
		"return print", "return package", "return string.dump.x",
	} {
		if got := run(t, e, source); got[0] != '-' {
			t.Errorf("%s: %q", source, got)
		}
	}
	if got := run(t, e, "return ('ab'):rep(2) .. #KEYS .. tostring(redis.call('ping').ok)"); got != "$9\r\nabab0PONG\r\n" {
		t.Errorf("%q", got)
	}
	const draw = "local x = math.random() .. math.random() math.randomseed(1) return x"
	run(t, e, draw)
	if run(t, e, draw) == run(t, e, draw+" ") {
		t.Error("math.random repeats itself in each script")
	}
	run(t, e, "cjson.encode_number_precision(1)")
	if got := run(t, e, "return cjson.encode(123)"); got != "$3\r\n123\r\n" {
		t.Errorf("a setting of cjson stays: %q", got)
	}
}

func TestScriptsAreBounded(t *testing.T) {
	e := New(nil)
	first, err := e.Load([]byte("return 0"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range MaxScripts + 10 {
		if i%100 == 0 {
			run(t, e, "return 0") // stays in use
		}
		if _, err := e.Load(fmt.Appendf(nil, "return %d", i+1)); err != nil {
			t.Fatal(err)
		}
	}
	if !e.Exists([]byte(first)) || !e.Exists([]byte(strings.ToUpper(first))) || len(e.scripts) != MaxScripts || e.loaded.recent.Len() != MaxScripts {
		t.Errorf("%d scripts are kept", len(e.scripts))
	}
	for i := range 100 {
		_, _ = e.Load([]byte("return '" + strings.Repeat("x", 200_000+i) + "'"))
	}
	if e.loaded.bytes > MaxKept {
		t.Errorf("%d bytes are kept", e.loaded.bytes)
	}
	if _, err := e.Load(make([]byte, MaxSource+1)); err == nil {
		t.Error("a script above the limit is taken")
	}
	e.Flush()
	if e.Exists([]byte(first)) || e.loaded.bytes != 0 {
		t.Error("something is left after a flush")
	}
}

func FuzzScript(f *testing.F) {
	for _, s := range []string{"return 1", "return {KEYS, ARGV}", "local a = 'x' .. 1 return a:rep(3)", "return cjson.decode(ARGV[1])",
		"for i = 1, 10 do redis.call('x') end", "return ('a'):gsub('(.)', '%1%1')", "error({err = 'x'})", "return function() end .. 1"} {
		f.Add(s, "[1, {\"a\": null}]")
	}
	f.Add("local c = coroutine.wrap(function(...) for k, v in pairs{...} do coroutine.yield(k, v) end end) return c(1, 2), c()", "")
	f.Add("#!lua flags=no-writes\nlocal a, b = 1, [[x]] repeat a, b = a + 1, function() return a end until b() > 3", "")
	// The parsers in the libraries get both strings as their input.
	f.Add("^(%a+)%f[%A].-%b()[^%d-]?()%1$", "ab (c)ab")
	f.Add("%-5s %+.3d %#g %q", "12")
	f.Add(">!4bc0i3sxd", "\x02\x92\x81\xa1a\xcd\x01\x00\xc3")
	const libraries = `local a, b = ARGV[1], ARGV[2]
		pcall(string.gsub, b, a, b) pcall(string.find, b, a) pcall(string.format, a, b, b, b, b) pcall(cjson.decode, b)
		pcall(cmsgpack.unpack, b) pcall(struct.unpack, a, b) pcall(struct.pack, a, 1, b, 2, b) tonumber(b)`
	e := withTime(10 * time.Millisecond)
	f.Fuzz(func(t *testing.T, source, arg string) {
		if got := run(t, e, source, arg) + run(t, e, libraries, source, arg); strings.Contains(got, "internal error of") {
			t.Fatal(got)
		}
	})
}
