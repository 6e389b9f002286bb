package compat

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/storage/exec"
	"github.com/ringcache/ringcache/lua"
)

func single(t *testing.T, o ringcache.Options) *ringcache.Node {
	t.Helper()
	o.Single, o.Scripts = true, lua.New(nil)
	return standalone(t, o)
}

// A handler that used a key which its command does not declare would leave its span.
func TestSingleLocksWhatAnyCommandUses(t *testing.T) {
	n := single(t, ringcache.Options{MaxMemory: 64 << 20, MaxValue: 1 << 10, Policy: "noeviction"})
	h := history{Rand: rand.New(rand.NewPCG(diffSeed(t), 4))}
	var commands [][]string
	for _, cmd := range command.All() {
		for i := 0; exec.Has(cmd.ID) && i < historyLength(t, 200); i++ {
			args := []string{cmd.Name}
			for range h.IntN(7) {
				args = append(args, h.pick("a", "b", "c", "0", "1", "2", "+2", "-1", "99999", "OR", "NX", "EX", "USAGE", "ENCODING"))
			}
			commands = append(commands, []string{"MSET", "a", "1", "b", "2"}, args, []string{"MULTI"}, args, []string{"EXEC"})
		}
	}
	if i := slices.IndexFunc(pipelined(t, n.Addr(), commands), func(r string) bool { return strings.Contains(r, "CROSSSLOT") }); i >= 0 {
		t.Errorf("%q: CROSSSLOT", commands[i])
	}
}

func TestSingleIsAtomic(t *testing.T) {
	n := single(t, ringcache.Options{})
	talkTo(t, n.Addr()).want("OK", "MSET a 0 b 0 x 0 y 0 here 1")
	var wg sync.WaitGroup
	rounds := historyLength(t, 1000)
	repeat := func(step func(c talk, i int)) {
		c := talkTo(t, n.Addr())
		wg.Go(func() {
			for i := 0; i < rounds && !t.Failed(); i++ {
				step(c, i)
			}
		})
	}
	numbers := func(reply string) (a, b int) {
		_, _ = fmt.Sscan(strings.Join(strings.FieldsFunc(reply, func(r rune) bool { return r < '0' || r > '9' }), " "), &a, &b)
		return a, b
	}
	repeat(func(c talk, _ int) { c.want("[:", "MULTI", "INCR a", "INCR b", "EXEC") })
	repeat(func(c talk, _ int) { c.say("EVAL redis.call('mset','x',-1,'y',-1) 0") })
	repeat(func(c talk, i int) {
		c.want("OK", fmt.Sprint("MSET y ", i, " x ", i), "RENAME here there", "RENAME there here")
	})
	repeat(func(c talk, _ int) {
		for reply := "(nil)"; reply == "(nil)"; {
			a, b := numbers(c.say("WATCH b a", "MGET a b"))
			reply = c.say("MULTI", fmt.Sprint("SET b ", b+1), fmt.Sprint("SET a ", a+1), "EXEC")
		}
	})
	repeat(func(c talk, _ int) {
		a, b := numbers(c.say("GET a") + c.say("GET b"))
		if x, y := numbers(c.say("MGET x y")); x != y || b < a {
			t.Errorf("x %d, y %d; a %d, then b %d", x, y, a, b)
		}
		c.want(":1", "EXISTS here there")
		c.want(":5", "DBSIZE")
	})
	wg.Wait()
	if a, b := numbers(talkTo(t, n.Addr()).say("MGET a b")); a != 2*rounds || b != a {
		t.Errorf("a is %d and b %d after %d increments", a, b, 2*rounds)
	}
}

func TestSingleWritesAllOrNothingWhenFull(t *testing.T) {
	c := talkTo(t, single(t, ringcache.Options{MaxMemory: 4 << 20, Policy: "noeviction"}).Addr())
	mset, script := "MSET", "EVAL "
	for i := range 30 {
		mset += fmt.Sprint(" k", i, " ", strings.Repeat("v", 200_000))
		script += fmt.Sprintf("redis.call('setrange','k%d',200000,'v');", i)
	}
	c.want("OK", "MSET k1 old k2 old")
	for _, lines := range [][]string{{mset}, {"MULTI", "DEL k1", mset, "EXEC"}, {script + " 0"}} {
		c.want("OOM", lines...)
		c.want(":2", "DBSIZE")
		c.want(`"old"`, "GET k1")
		c.want("no_memory", "RING WHY k29")
	}
}

func TestSingleTracksAndGuardsEveryKey(t *testing.T) {
	n := single(t, ringcache.Options{})
	reader, writer := talkTo(t, n.Addr()), talkTo(t, n.Addr())
	reader.say("HELLO 3", "CLIENT TRACKING ON", "MGET a b", "EVAL redis.call('get','c') 0")
	for _, key := range []string{"b", "c"} {
		writer.want("OK", "MSET x 1 "+key+" 1")
		if got := reader.next(); !strings.Contains(got, `"`+key+`"`) {
			t.Errorf("after a write of %s: %s", key, got)
		}
	}
	writer.want("can't access", "ACL SETUSER u on nopass ~a +@all", "AUTH u x", "EVAL redis.call('get','b') 1 a")
}

func TestSingleGrowsIntoACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	o := ringcache.Options{Addr: "127.0.0.1:0", DataDir: t.TempDir(), MaxMemory: 16 << 20}
	open := func(o ringcache.Options, want error, text string) *ringcache.Node {
		t.Helper()
		n, err := ringcache.Open(o)
		if err == nil {
			t.Cleanup(func() { n.Close() })
		}
		if !errors.Is(err, want) || !strings.Contains(fmt.Sprint(err), text) {
			t.Fatalf("got %v, want %v with %q", err, want, text)
		}
		return n
	}
	first := single(t, o)
	var keys []string
	for i := range 500 {
		keys = append(keys, fmt.Sprint("k", i))
	}
	talkTo(t, first.Addr()).want(":1", "MSETEX 500 "+strings.Join(keys, " v ")+" v EX 100000")
	open(ringcache.Options{Addr: o.Addr, Seeds: []string{first.Addr()}}, ringcache.ErrMismatch, "restart it without single")
	open(ringcache.Options{Addr: o.Addr, Seeds: []string{first.Addr()}, Single: true}, ringcache.ErrConfig, "in no cluster")
	first.Close()

	first = open(o, nil, "")
	second := open(ringcache.Options{Addr: o.Addr, Seeds: []string{first.Addr()}, JoinSteps: 1}, nil, "")
	poll(t, "keys move", func() bool { return second.Stats().Keys.WithTTL > 200 && second.Stats().Handoff.ImportingSlots == 0 })
	values, err := second.MGet(t.Context(), keys...)
	if lost := slices.IndexFunc(values, func(value []byte) bool { return value == nil }); (lost >= 0) || (err != nil) {
		t.Fatalf("all keys should be left; the first that is lost has number %d: %v", lost, err)
	}
	first.Close()
	o.Single = true
	for range 2 { // the file stays
		open(o, ringcache.ErrConfig, "member of a cluster")
	}
}

func TestSingleRecordsEveryFlush(t *testing.T) {
	for _, lines := range [][]string{{"FLUSHALL"}, {"MULTI", "FLUSHDB", "EXEC"}, {"EVAL redis.call('flushall') 0"}} {
		talkTo(t, single(t, ringcache.Options{}).Addr()).want("FLUSHALL", append(lines, "RING EVENTS")...)
	}
}

func TestSingleBoundsPostponedReplies(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	c := talkTo(t, single(t, ringcache.Options{OutputLimit: 1 << 20}).Addr())
	c.say("SETRANGE big 200000 v")
	for i, many := range []string{"GET big", "INFO"} {
		c.want("-RCTOOLARGE", slices.Concat([]string{"MULTI", "INFO"}, slices.Repeat([]string{many}, 400), []string{"INCR n", "INFO", "EXEC"})...)
		c.want(fmt.Sprint(i+1), "GET n")
	}
}
