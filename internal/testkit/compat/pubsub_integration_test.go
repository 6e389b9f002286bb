//go:build integration

package compat

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringcache/ringcache"
	"github.com/ringcache/ringcache/internal/testkit/redistest"
	"github.com/ringcache/ringcache/lua"
)

// until sends a command and PING with a token, and returns all that comes before
// its answer.
func until(t *testing.T, c *rawConn, token string, args ...string) []string {
	t.Helper()
	cmds := [][]string{{"PING", token}}
	switch {
	case len(args) > 1 && args[0] == "MULTI":
		cmds = [][]string{args[:1], args[1:], {"EXEC"}, cmds[0]}
	case len(args) > 0:
		cmds = [][]string{args, cmds[0]}
	}
	if err := c.send(cmds); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	var out []string
	for {
		v, err := c.receive()
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		text := judged(v)
		if strings.Contains(text, token) {
			return append(out, strings.ReplaceAll(text, token, "TOKEN"))
		}
		out = append(out, text)
	}
}

// listening is a command of a connection that listens.
func (h *history) listening() []string {
	channels := []string{"news", "news.a", "news.b", "", "ne[w]s", "x\r\ny", "{s}1", "{s}2"}
	patterns := []string{"*", "news*", "n?ws", "ne[v-x]s.[ab]", "ne\\[w\\]s", "", "[^n]*", "**", "news.*", "{s}*"}
	pick := func(from []string) []string {
		out := make([]string, h.IntN(3))
		for i := range out {
			out[i] = from[h.IntN(len(from))]
		}
		return out
	}
	switch h.IntN(16) {
	case 0, 1, 2:
		return cat("SUBSCRIBE", pick(channels))
	case 3, 4:
		return cat("PSUBSCRIBE", pick(patterns))
	case 5, 6:
		return cat("SSUBSCRIBE", pick([]string{"{s}1", "{s}2", "{s}3", "news"}))
	case 7:
		return cat("UNSUBSCRIBE", pick(channels))
	case 8:
		return cat("PUNSUBSCRIBE", pick(patterns))
	case 9:
		return cat("SUNSUBSCRIBE", pick([]string{"{s}1", "{s}2"}))
	case 10:
		if h.chance(30) {
			return cat(h.pick("UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"))
		}
		return []string{"PING"}
	case 11:
		return cat(h.pick("GET", "CLIENT", "DISCARD", "PUBSUB", "PUBLISH"), h.pick("k", "ID", "x"))
	case 12:
		if h.chance(50) {
			return cat("MULTI", h.pick("SUBSCRIBE", "UNSUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "PING", "GET"), h.pick(channels[:3]...))
		}
		return []string{h.pick("EXEC", "PING")}
	case 13:
		if h.chance(10) {
			return []string{"RESET"}
		}
		return cat("HELLO", h.pick("2", "3", "9"))[:h.IntN(2)+1]
	}
	return cat("PING", pick(channels))
}

func (h *history) publishing() []string {
	switch h.IntN(12) {
	case 0:
		return cat("SPUBLISH", h.pick("{s}1", "{s}2", "news"), h.value())
	case 1:
		return cat("PUBSUB", h.pick("NUMSUB", "SHARDNUMSUB"), h.pick("news", "{s}1"), h.pick("news.a", "{s}2"))
	case 2:
		return cat("PUBSUB", h.pick("NUMPAT", "CHANNELS", "SHARDCHANNELS", "FOO", "NUMSUB"))
	case 3:
		return cat("PUBSUB", h.pick("CHANNELS", "SHARDCHANNELS", "NUMPAT", "HELP"), h.pick("n*", "*", "x"), h.pick("", "y"))[:h.IntN(2)+3]
	case 4:
		return cat(h.pick("PUBLISH", "SPUBLISH"), "only")
	}
	return cat("PUBLISH", h.pick("news", "news.a", "news.b", "", "ne[w]s", "x\r\ny", "{s}1"), h.value())
}

// TestPubSubAgainstRedis drives two listeners and a publisher of each server
// through the same history; all that the listeners get must be equal, but for the
// order of what one message brings by several patterns.
func TestPubSubAgainstRedis(t *testing.T) {
	steps := historyLength(t, 4000)
	seed := diffSeed(t)
	t.Logf("seed %d", seed)
	redisAddr := startRedis(t)
	node, err := ringcache.Open(ringcache.Options{Addr: "127.0.0.1:0", MaxMemory: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	var conns [2][3]*rawConn
	for i, addr := range []string{redisAddr, node.Addr()} {
		for k := range conns[i] {
			if conns[i][k], err = dialRaw(addr); err != nil {
				t.Fatal(err)
			}
			defer conns[i][k].Close()
		}
	}
	h := &history{Rand: rand.New(rand.NewPCG(seed, 3))}
	var past []string
	for step := range steps {
		token := "token-" + strconv.Itoa(step)
		who := h.IntN(3)
		args := h.listening()
		if who == 2 {
			args = h.publishing()
		}
		past = append(past, strconv.Itoa(who)+": "+strings.Join(args, " "))
		var got [2][]string
		for i := range conns {
			got[i] = until(t, conns[i][who], token, args...)
			for k := range 2 {
				if who == 2 {
					got[i] = append(got[i], sortedPatterns(until(t, conns[i][k], token))...)
				}
			}
			if args[0] == "PUBSUB" || len(args) == 1 && strings.HasSuffix(args[0], "UNSUBSCRIBE") {
				got[i] = anyOrder(got[i])
			}
			for j, l := range got[i] { // versions and IDs differ
				if args[0] == "HELLO" || args[0] == "CLIENT" {
					if redistest.Later() {
						l = ownInHello.ReplaceAllString(l, "")
					}
					got[i][j] = numbers.ReplaceAllString(l, "0")
				}
			}
		}
		if !slices.Equal(got[0], got[1]) {
			t.Fatalf("%q\n redis:      %q\n ring-cache: %q\nbefore:\n%s", args, got[0], got[1], strings.Join(past[max(0, len(past)-25):], "\n"))
		}
	}
}

// sortedPatterns sorts runs of what came by patterns.
func sortedPatterns(lines []string) []string {
	isPattern := func(s string) bool { return strings.Contains(s, `bulk string "pmessage"`) }
	for i := 0; i < len(lines); i++ {
		j := i
		for j < len(lines) && isPattern(lines[j]) {
			j++
		}
		slices.Sort(lines[i:j])
		i = j
	}
	return lines
}

// anyOrder makes names comparable that a server lists in no order: of channels,
// and of subscriptions that end together.
func anyOrder(lines []string) []string {
	words := strings.Fields(strings.NewReplacer("[", " ", "]", " ").Replace(strings.Join(lines, " ")))
	slices.Sort(words)
	return words
}

var numbers = regexp.MustCompile(`[0-9]+(\.[0-9]+)*`)

// Scripts publish as in Redis.
func TestScriptsPublish(t *testing.T) {
	b := newBoth(t, ringcache.Options{Scripts: lua.New(nil)})
	for _, c := range b.conns {
		c.hello(t)
		c.ask(t, "SUBSCRIBE c", `push[bulk string "subscribe" bulk string "c" :1]`)
	}
	same := func(args ...string) {
		t.Helper()
		var got [2]string
		for i, c := range b.conns {
			// Where the connection gets its own message, before the reply or
			// behind it, is each server's choice.
			lines := until(t, c, "token", args...)
			slices.Sort(lines)
			got[i] = strings.Join(lines, "\n")
		}
		if got[0] != got[1] {
			t.Errorf("%q\n redis:      %s\n ring-cache: %s", args, got[0], got[1])
		}
	}
	same("EVAL", "return redis.call('publish', 'c', ARGV[1])", "0", "hello")
	same("EVAL", "redis.call('set', KEYS[1], 'v') return redis.call('publish', 'c', 'set')", "1", "k")
	same("EVAL", "return redis.call('spublish', 'k', 'm')", "1", "k")
	same("EVAL_RO", "return redis.call('publish', 'c', 'm')", "0")
	same("EVAL", "return redis.call('publish', 'c')", "0")
	same("EVAL", "return redis.call('subscribe', 'c')", "0")
}
