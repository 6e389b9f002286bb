//go:build integration

package compat

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/lua"
)

// database returns mostly one of a few databases.
func (h *history) database() string {
	if h.chance(4) {
		return h.pick("16", "-1", "x", "", "01", "99999999999")
	}
	return h.pick("0", "0", "1", "2", "15")
}

// fewKeys has one key that begins like the name of a key in database 1 (package dbkey).
func (h *history) fewKeys() string {
	tag := "{a}"
	if !h.one {
		tag = h.pick("a", "b")
	}
	return h.pick("", "", "", "\xff\x00rcdb\x00\xfe\x00\x01") + tag + h.pick("1", "2")
}

// keyInDatabases returns a command on keys that may reach into another database.
func (h *history) keyInDatabases() []string {
	k := h.fewKeys()
	switch h.IntN(14) {
	case 0, 1, 2:
		return []string{"SELECT", h.database()}
	case 3:
		return []string{"SET", k, h.pick("1", "22", "text")}
	case 4:
		return []string{"SET", k, "7", "PXAT", h.pick("99999999999000", "88888888888000")}
	case 5, 6:
		return []string{"MOVE", k, h.database()}
	case 7:
		return append([]string{"COPY", k, h.fewKeys(), "DB", h.database()}, strings.Fields(h.pick("", "REPLACE"))...)
	case 8:
		return []string{h.pick("RENAME", "COPY", "MGET", "EXISTS"), k, h.fewKeys()}
	case 9:
		return []string{"EVAL", "redis.call('select', ARGV[1]) return redis.call(ARGV[2], KEYS[1])", "1", k, h.database(), h.pick("incr", "get", "del")}
	case 10:
		return []string{"EVAL", "return redis.call('move', KEYS[1], ARGV[1])", "1", k, h.database()}
	}
	return []string{h.pick("GET", "GET", "INCR", "PEXPIRETIME", "DEL"), k}
}

// wholeDatabase returns a command on all keys of a database.
func (h *history) wholeDatabase() []string {
	switch h.IntN(12) {
	case 0:
		return []string{h.pick("FLUSHDB", "FLUSHDB", "FLUSHDB", "FLUSHALL")}
	case 1:
		if !h.one {
			return []string{"SWAPDB", h.database(), h.database()}
		}
	case 2, 3:
		return []string{"KEYS", "*"}
	case 4:
		return []string{"SCAN", "0", "COUNT", "100000"}
	}
	return []string{"DBSIZE"}
}

// overDatabases returns n steps: single commands, and transactions with watches.
func (h *history) overDatabases(n int) (all [][]string) {
	for range n {
		switch h.IntN(20) {
		case 0:
			all = append(all, []string{"WATCH", h.fewKeys()})
		case 1, 2:
			all = append(all, []string{"MULTI"})
			for range h.IntN(5) {
				all = append(all, h.keyInDatabases())
			}
			all = append(all, []string{h.pick("EXEC", "EXEC", "EXEC", "DISCARD")})
		case 3, 4, 5:
			all = append(all, h.wholeDatabase())
		default:
			all = append(all, h.keyInDatabases())
		}
	}
	return all
}

// compareOverDatabases sends the commands to both servers, and stops at the first reply that differs.
func compareOverDatabases(t *testing.T, theirs, ours string, commands [][]string) {
	t.Helper()
	a, b := talkTo(t, theirs), talkTo(t, ours)
	for from := 0; from < len(commands); from += 40 {
		batch := commands[from:min(from+40, len(commands))]
		if a.send(batch) != nil || b.send(batch) != nil {
			t.Fatal("cannot send")
		}
		for i, args := range batch {
			want, _ := a.receive()
			got, _ := b.receive()
			if args[0] != "HELLO" && comparable(args, want) != comparable(args, got) {
				t.Fatalf("%q\n redis:      %s\n ring-cache: %s", commands[max(0, from+i-25):from+i+1], show(want), show(got))
			}
		}
	}
}

func TestDatabasesAgainstRedis(t *testing.T) {
	theirs := launchRedis(t, "--cluster-enabled", "no", "--notify-keyspace-events", "KEAn")
	o := ringcache.Options{KeyspaceEvents: "KEAn", Scripts: lua.New(nil)}
	for name, ours := range map[string]string{"single": single(t, o).Addr(), "cluster": standalone(t, o).Addr()} {
		for _, proto := range []string{"2", "3"} {
			t.Run(name+"/RESP"+proto, func(t *testing.T) {
				listeners := []talk{talkTo(t, theirs), talkTo(t, ours)}
				for _, l := range listeners {
					l.say("FLUSHALL", "PSUBSCRIBE __key*@*")
				}
				h := history{Rand: rand.New(rand.NewPCG(diffSeed(t), uint64(proto[0]))), one: name != "single"}
				compareOverDatabases(t, theirs, ours, slices.Concat([][]string{{"HELLO", proto}}, h.overDatabases(historyLength(t, 4000)),
					[][]string{{"PUBLISH", "__keys@end", "end"}}))
				for want := ""; !strings.Contains(want, "@end"); {
					want = listeners[0].next()
					if got := listeners[1].next(); got != want {
						t.Fatalf("notification\n redis:      %s\n ring-cache: %s", want, got)
					}
				}
				for _, l := range listeners {
					l.say("PUNSUBSCRIBE")
				}
				counts := regexp.MustCompile(`db\d+:keys=\d+,expires=\d+`)
				want, got := counts.FindAllString(listeners[0].say("INFO keyspace"), -1), counts.FindAllString(listeners[1].say("INFO keyspace"), -1)
				if !slices.Equal(got, want) {
					t.Errorf("INFO keyspace has %q, want %q", got, want)
				}
			})
		}
	}
}

func TestDatabasesThroughTheProxyAgainstRedis(t *testing.T) {
	node := standalone(t, ringcache.Options{Scripts: lua.New(nil)})
	p, err := proxy.Start(proxy.Options{Addr: "127.0.0.1:0", Upstream: proxy.Upstream{Addrs: []string{node.Addr()}}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	h := history{Rand: rand.New(rand.NewPCG(diffSeed(t), 5)), one: true}
	queued := false
	commands := slices.DeleteFunc(h.overDatabases(historyLength(t, 4000)), func(args []string) bool {
		queued = args[0] == "MULTI" || queued && args[0] != "EXEC" && args[0] != "DISCARD"
		return queued && args[0] == "SELECT" // the proxy refuses it
	})
	compareOverDatabases(t, launchRedis(t, "--cluster-enabled", "no"), p.Addr(), commands)
}
