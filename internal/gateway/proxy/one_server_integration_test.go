//go:build integration

package proxy

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

// conversation is something that one server remembers, or a signal that it gives. Its first half comes before
// an event in the cluster, and its second half after it. Each step begins with the letter of a connection:
//
//	A: command   its reply counts
//	A! command   its reply does not count
//	A> command   it has none
//	A<           one push, or the end of the connection
type conversation struct {
	name          string
	before, after string
	// differs are words of the row in the manual's table that admits a difference.
	differs string
	// outlasts is set if it does not depend on its connections, which end when the proxy restarts.
	outlasts bool
}

var conversations = []conversation{
	{name: "database", before: "A: SELECT 3", after: "A: SET db 1; B: GET db; B: SELECT 3; B: DEL db"},
	{name: "name and protocol", before: "A: CLIENT SETNAME ann; A! HELLO 3; A: CLIENT NO-EVICT on", after: "A: CLIENT GETNAME; A! HSET h f v; A: HGETALL h; A: GET none"},
	{name: "user", before: "A: AUTH app pw", after: "A: ACL WHOAMI; A: GET app:1; A: GET other; A: SUBSCRIBE secret"},
	{name: "reset", before: "A: SELECT 3; A: CLIENT SETNAME ann; A: MULTI", after: "A: RESET; A: CLIENT GETNAME; A: EXEC; A: SET reset 1; B: DEL reset"},
	{name: "no replies", before: "A! DEL quiet; A> CLIENT REPLY OFF", after: "A> INCR quiet; A: CLIENT REPLY ON; A: GET quiet"},
	{name: "open transaction", before: "A! DEL {t}1 {t}2; A: MULTI; A: INCR {t}1", after: "A: INCR {t}2; A: EXEC"},
	{name: "failed transaction", before: "A: MULTI; A: INCR", after: "A: INCR failed; A: EXEC; A: GET failed"},
	{name: "watched key changes", before: "A: WATCH w1", after: "B: SET w1 1; A: MULTI; A: DEL w1; A: EXEC"},
	{name: "watched key stays", before: "A: WATCH w2", after: "A: MULTI; A: SET w2 1; A: EXEC", differs: "`WATCH`"},
	{name: "values and deadlines", before: "A: SET lasting v EX 1000; A! HSET fields f v", after: "A: PERSIST lasting; A: GET lasting; A: HGETALL fields", outlasts: true},

	{name: "loaded script", before: "A: SCRIPT LOAD return(1)", after: callEverywhere("return(1)"), outlasts: true},
	{name: "script of EVAL", before: "A: EVAL return(2) 1 k", after: callEverywhere("return(2)"), outlasts: true},
	{name: "script of a transaction", before: "A: MULTI; A: SCRIPT LOAD return(3); A: EVAL return(4) 0; A: EXEC",
		after: callEverywhere("return(3)") + "; " + callEverywhere("return(4)"), outlasts: true},

	{name: "channel", before: "A: SUBSCRIBE news; B! HELLO 3; B: PSUBSCRIBE ne*", after: "C: PUBLISH news 1; C: PUBLISH news 1; A<; A<; B<; B<; A: PING; C: PUBSUB NUMSUB news"},
	{name: "shard channel", before: "A: SSUBSCRIBE s1; A: SSUBSCRIBE s2", after: "B: SPUBLISH s1 1; A<; B: SPUBLISH s2 2; A<; A: SUNSUBSCRIBE s1; B: SPUBLISH s1 3"},
	{name: "events of keys", before: "A: PSUBSCRIBE __keyspace@0__:event*", after: "B: SET event1 1; A<; B: SET event2 1 PX 1; A<; A<; A<; B: DEL event1; A<; A: PING"},
	{name: "which events", after: "A: CONFIG GET notify-keyspace-events", outlasts: true},
	{name: "receivers in a script", before: "A: SUBSCRIBE counted; B: SUBSCRIBE counted", after: "C: EVAL return(redis.call('publish','counted',1)) 0"},
	{name: "tracked keys stay", before: "A! HELLO 3; A: CLIENT TRACKING on" + numbered("; A: GET stays%d", 8), after: "A: PING", differs: "`CLIENT TRACKING`"},
	{name: "tracked key changes", before: "A! HELLO 3; A: CLIENT TRACKING on; A! GET tracked", after: "B: SET tracked 1; A<", differs: "`CLIENT TRACKING`"},

	{name: "killed client", before: "A: AUTH victim pw", after: "B: CLIENT KILL USER victim; A<"},
	{name: "pause", after: "A: CLIENT PAUSE 20 WRITE; B: SET paused 1; A: CLIENT UNPAUSE", outlasts: true},
	{name: "idle timeout", before: "A: CONFIG SET timeout 1000", after: "A: CONFIG GET timeout; A: CONFIG SET timeout 0", differs: "until it restarts", outlasts: true},
	{name: "settings", after: "A: CONFIG SET maxmemory-samples 5", differs: "`CONFIG SET`", outlasts: true},
	{name: "users", after: "A: ACL SETUSER other", differs: "`ACL SETUSER`", outlasts: true},
	{name: "logs", after: "A: SLOWLOG RESET", differs: "`SLOWLOG`", outlasts: true},
	{name: "replicas", after: "A: WAIT 0 0", differs: "`WAIT`", outlasts: true},
	{name: "whole server in a transaction", after: "A: MULTI; A: SELECT 1; A: DISCARD", differs: "inside `MULTI`", outlasts: true},

	// It begins last and ends first, so that it sees no other.
	{name: "monitor", before: "A: MONITOR", after: "B: GET watched; A<"},
}

func callEverywhere(source string) string {
	return numbered("A: MULTI; A: EVALSHA "+shaOf(source)+" 1 k%d; A: EXEC; ", 8) + "A: SCRIPT EXISTS " + shaOf(source)
}

// talk is a conversation with one address.
type talk struct {
	t     *testing.T
	addr  string
	conns map[byte]*conn
	heard []string
}

// beforeMonitored is the time and address in a line of MONITOR.
var beforeMonitored = regexp.MustCompile(`^\+[0-9.]+ \[[^]]*\]`)

func (k *talk) say(steps string) {
	for step := range strings.SplitSeq(steps, "; ") {
		if step == "" {
			continue
		}
		if k.conns[step[0]] == nil {
			k.conns[step[0]] = dial(k.t, k.addr)
		}

		c := k.conns[step[0]]
		if step[1] != '<' {
			c.send(step[2:])
		}
		if step[1] == '>' {
			continue
		}

		check(k.t, c.SetReadDeadline(time.Now().Add(patience)))
		reply, err := c.Next()
		text := beforeMonitored.ReplaceAllString(string(reply), "")
		switch {
		case step[1] == '!':
			continue
		case os.IsTimeout(err):
			text = "nothing"
		case err != nil:
			text = "closed"
		case reply[0] == '-':
			text = resp.ReplyError(reply[1:]).Code()
		}
		k.heard = append(k.heard, step+" = "+strconv.Quote(text))
	}
}

func (k *talk) hangUp() {
	for _, c := range k.conns {
		c.Close()
	}
	clear(k.conns)
}

// converse holds all conversations around one event, and returns what each has heard.
func converse(t *testing.T, addr string, cutsClients bool, event func()) [][]string {
	talks := make([]*talk, len(conversations))
	dial(t, addr).want("SCRIPT FLUSH", "OK")
	for i, c := range conversations {
		talks[i] = &talk{t: t, addr: addr, conns: map[byte]*conn{}}
		talks[i].say(c.before)
		if cutsClients {
			talks[i].hangUp()
		}
	}

	event()

	heard := make([][]string, len(talks))
	for i, k := range slices.Backward(talks) {
		if c := conversations[i]; c.outlasts || !cutsClients {
			k.say(c.after)
		}
		k.hangUp()
		heard[i] = k.heard
	}
	return heard
}

// installation is real processes: nodes with the production profile, and a proxy.
type installation struct {
	t     *testing.T
	group proc.Group
	dir   string
	addrs []string // of the nodes, and last of the proxy
	procs map[int]*proc.Process
}

const theProxy = 4

func (in *installation) start(i int) {
	args := []string{"serve", "--seeds", strings.Join(in.addrs[:3], ","), "--max-memory", "32mb", "--join-steps", "1",
		"--data-dir", in.dir + "/" + strconv.Itoa(i), "--notify-keyspace-events", "KA"}
	if i == theProxy {
		args = []string{"proxy", "--on-message-gap", "log", "--upstream", strings.Join(in.addrs[:3], ","), "--timeout", "30s",
			"--users", "app on >pw ~app:* +@all;victim on >pw +@all"}
	}

	var err error
	args = append(args, "--addr", in.addrs[i])
	in.procs[i], err = in.group.Start(in.t.Context(), proc.Spec{Binary: binarytest.Path(in.t), Addr: in.addrs[i], Args: args})
	check(in.t, err)
}

func (in *installation) restart(i int) {
	check(in.t, in.procs[i].Term(in.t.Context(), 2*patience))
	in.start(i)
}

func (in *installation) cluster(args ...string) {
	args = slices.Concat([]string{"cluster"}, args, []string{"--addr", in.addrs[0]})
	if out, err := proc.Output(in.t.Context(), binarytest.Path(in.t), args...); err != nil {
		in.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (in *installation) settle(nodes int) {
	in.cluster("wait", "--replicated", "--nodes", strconv.Itoa(nodes), "--timeout", "3m")
}

// The one server is never killed, and so closes no subscriber. To be compared with it, the proxy has on-message-gap: log.
func TestProxyBehavesAsOneServer(t *testing.T) {
	t.Parallel()
	one := startRedis(t, "--notify-keyspace-events", "KA")
	dial(t, one).want("ACL SETUSER app on >pw ~app:* +@all; ACL SETUSER victim on >pw +@all", "OK; OK")

	in := &installation{t: t, dir: t.TempDir(), procs: map[int]*proc.Process{}}
	t.Cleanup(in.group.Close)
	for range theProxy + 1 {
		addr, err := proc.FreeAddr("127.0.0.1")
		check(t, err)
		in.addrs = append(in.addrs, addr)
	}
	for _, i := range []int{0, 1, 2, theProxy} {
		in.start(i)
	}
	in.settle(3)

	differences := map[string]bool{}
	for _, event := range []struct {
		name   string
		happen func()
		nodes  int
	}{
		{"nothing", func() {}, 3},
		{"a join", func() { in.start(3) }, 4},
		{"a restart by SIGTERM", func() { in.restart(1) }, 4},
		{"a kill", func() {
			in.settle(4) // the latest writes have their replicas
			in.procs[2].Kill()
		}, 3},
		{"a restart in place", func() { in.cluster("restart") }, 3},
		{"the proxy's restart", func() { in.restart(theProxy) }, 3},
	} {
		cutsClients := strings.Contains(event.name, "proxy")
		want := converse(t, one, cutsClients, func() {})
		got := converse(t, in.addrs[theProxy], cutsClients, func() {
			event.happen()
			in.settle(event.nodes)
		})

		for i, c := range conversations {
			if slices.Equal(got[i], want[i]) {
				continue
			}
			differences[c.differs] = true
			if c.differs == "" {
				t.Errorf("%s, through %s:\nproxy      %s\none server %s", c.name, event.name, strings.Join(got[i], "; "), strings.Join(want[i], "; "))
			}
		}
	}

	page, err := os.ReadFile("../../../docs/reference/proxy.md")
	check(t, err)
	_, table, _ := strings.Cut(string(page), "## Differences from one Redis")
	table, _, _ = strings.Cut(table, "\n## ")
	for _, c := range conversations {
		if c.differs != "" && (!differences[c.differs] || !strings.Contains(table, c.differs)) {
			t.Errorf("%s: it differs: %t; the manual's table must have %q exactly if it does", c.name, differences[c.differs], c.differs)
		}
	}
}
