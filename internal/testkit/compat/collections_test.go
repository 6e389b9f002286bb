//go:build integration

package compat

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
)

// newerRedis names a redis-server of release 8.0 or later, which has TTLs of fields, or is empty.
func newerRedis() string { return os.Getenv("RINGCACHE_NEWER_REDIS") }

// collectionServers returns a Redis without cluster support, and a single node.
func collectionServers(t *testing.T) [2]talk {
	theirs := redistest.StartRedisLike(t, cmp.Or(newerRedis(), "redis-server"), "--loglevel", "warning").Addr
	return [2]talk{talkTo(t, theirs), talkTo(t, single(t, ringcache.Options{MaxMemory: 256 << 20}).Addr())}
}

// comparableElements is comparable for the commands on collections.
func comparableElements(args []string, v resp.Value) string {
	name := args[0]
	if strings.HasPrefix(name, "Z") {
		v = plainScores(v)
	}
	pairs := name == "HSCAN" || name == "ZSCAN" || name == "HGETALL" || len(args) == 4 && len(v.Elems) > 0 && len(v.Elems[0].Elems) == 0
	switch {
	case v.Kind == resp.Error:
		// Redis has mended the grammar of this text.
		return strings.Replace(judged(v), "must be between", "must between", 1)
	case slices.Contains([]string{"HSCAN", "SSCAN", "ZSCAN"}, name):
		return show(v.Elems[0]) + sortedGroups(v.Elems[1], pairs && name != "SSCAN")
	case strings.Contains(name, "RAND") && name != "RANDOMKEY":
		if len(args) > 2 && args[2] == "100000" {
			return sortedGroups(v, pairs)
		}
		return fmt.Sprint(v.Kind, len(v.Elems), pairs)
	case slices.Contains([]string{"HGETALL", "HKEYS", "HVALS", "SMEMBERS", "SUNION", "SINTER", "SDIFF", "SPOP"}, name):
		return sortedGroups(v, name == "HGETALL")
	}
	return comparable(args, v)
}

func sortedGroups(v resp.Value, pairs bool) string {
	if !pairs {
		return sortedElems(v)
	}
	grouped := resp.Value{Kind: v.Kind}
	for pair := range slices.Chunk(v.Elems, 2) {
		grouped.Elems = append(grouped.Elems, resp.Value{Kind: resp.Array, Elems: pair})
	}
	return sortedElems(grouped)
}

// plainScores hides that Redis 7.0 prints 17 digits, and that Redis keeps minus zero in some of its forms.
func plainScores(v resp.Value) resp.Value {
	for i, e := range v.Elems {
		v.Elems[i] = plainScores(e)
	}
	f, err := strconv.ParseFloat(v.Text(), 64)
	if (v.Kind == resp.Bulk || v.Kind == resp.Double) && err == nil && (f == 0 || newerRedis() == "") {
		if f == 0 {
			f = 0 // without a sign
		}
		v.Str, v.Float = strconv.AppendFloat(nil, f, 'g', -1, 64), f
	}
	return v
}

// Random commands on all types in three databases get the replies of Redis, while collections
// change between their small and their large form.
func TestCollectionsAgainstRedis(t *testing.T) { compareCollections(t, collectionServers(t), nil) }

func compareCollections(t *testing.T, servers [2]talk, omitted *regexp.Regexp) {
	for proto := uint64(2); proto <= 3; proto++ {
		h := collections{&history{Rand: rand.New(rand.NewPCG(diffSeed(t), proto)), one: true, spread: true, omitted: omitted}, newerRedis() != ""}
		for _, c := range servers {
			c.say("FLUSHALL", fmt.Sprint("HELLO ", proto))
		}
		encodings := map[string]bool{}
		for done := 0; done < historyLength(t, 20_000) && !t.Failed(); done += 50 {
			batch := [][]string{{"SELECT", h.pick("0", "0", "0", "0", "1", "7")}}
			for len(batch) < 50 || len(h.queued) > 0 {
				if args := h.next(); !h.newer || !changedSinceRedis7(args) {
					batch = append(batch, h.adapt(args))
				}
			}
			batch = append(batch, h.adapt(cat("COPY", h.keyOf("z"), h.keyOf("z"), "DB", "7")), h.adapt(cat("MOVE", h.keyOf(h.pick("h", "s", "l")), "1")))
			compareBatch(t, servers, batch)
			for _, kind := range "hszl" {
				encodings[string(kind)+servers[1].say(fmt.Sprintf("OBJECT ENCODING (a}%c0", kind))] = true
			}
		}
		for _, want := range strings.Fields("hlistpack hhashtable sintset slistpack shashtable zlistpack zskiplist llistpack lquicklist") {
			if form := want[:1] + resp.Bulk.String() + " " + strconv.Quote(want[1:]); !encodings[form] && !testing.Short() && !t.Failed() {
				t.Errorf("RESP%d: no key %s0 was ever a %s", proto, want[:1], want[1:])
			}
		}
	}
}

// changedSinceRedis7 reports whether a newer Redis may answer a command of history otherwise.
func changedSinceRedis7(args []string) bool {
	return !slices.Contains([]string{"SET", "GET", "MGET", "DEL", "TYPE", "TTL", "EXISTS", "PERSIST", "RENAME"}, args[0]) &&
		(len(args) < 2 || strings.IndexAny(args[0], "HSZLR") != 0 || slices.Contains([]string{"SCAN", "HELLO", "SLOWLOG", "LATENCY", "LCS",
			"SELECT", "SUBSTR", "SETRANGE"}, args[0]))
}

func compareBatch(t *testing.T, servers [2]talk, batch [][]string) {
	t.Helper()
	if err := errors.Join(servers[0].send(batch), servers[1].send(batch)); err != nil {
		t.Fatal(err)
	}
	for _, args := range batch {
		want, err := servers[0].receive()
		got, ourErr := servers[1].receive()
		if err := errors.Join(err, ourErr); err != nil {
			t.Fatalf("%.200s: %v", fmt.Sprintf("%q", args), err)
		}
		if a, b := comparableElements(args, want), comparableElements(args, got); a != b && !sameTime(args, want, got) && !beyondLCS(want, got) {
			t.Errorf("%.300s\n redis:      %.300s\n ring-cache: %.300s", fmt.Sprintf("%q", args), a, b)
		}
	}
}

func TestEventsOfCollectionsAgainstRedis(t *testing.T) {
	servers := collectionServers(t)
	var hear [2]talk
	for i, c := range servers {
		hear[i] = talkTo(t, c.RemoteAddr().String())
		hear[i].say("PSUBSCRIBE *")
	}
	h := collections{&history{Rand: rand.New(rand.NewPCG(diffSeed(t), 5)), one: true}, newerRedis() != ""}
	for _, flags := range []string{"Eghszl", "Eghszl", "Kh", "Es", "Ez", "El"} {
		for _, c := range servers {
			c.say("CONFIG SET notify-keyspace-events " + flags)
		}
		for i := 0; i < historyLength(t, 600) && !t.Failed(); i++ {
			args := []func() []string{h.hashCommand, h.setCommand, h.sortedSetCommand, h.nameCommand, h.listCommand}[h.IntN(5)]()
			if disputed(args) {
				continue
			}
			compareBatch(t, servers, [][]string{args})
			if want, got := hear[0].events(), hear[1].events(); !slices.Equal(want, got) {
				t.Errorf("%.200s with %s\n redis:      %s\n ring-cache: %s", fmt.Sprintf("%q", args), flags, want, got)
			}
		}
	}
}

// Applications rely on these orders although Redis does not promise them.
func TestSmallCollectionsKeepTheOrderOfRedis(t *testing.T) {
	servers := collectionServers(t)
	for _, line := range []string{"HSET h z 1 a 2 m 3", "HSET h z 4", "HDEL h a", "HSET h a 5", "HGETALL h", "HSCAN h 0",
		"SADD s 30 -4 200 7 -15", "SMEMBERS s", "SSCAN s 0", "ZADD z 2 b 1 c 2 a", "ZSCAN z 0"} {
		if want, got := servers[0].say(line), servers[1].say(line); got != want {
			t.Errorf("%s\n redis:      %s\n ring-cache: %s", line, want, got)
		}
	}
}
