package proxy

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
)

// brief is the timeout of tests that wait for it. What must succeed there is tried until it does.
const brief = 50 * time.Millisecond

func (c *conn) until(commands, suffix string) {
	c.t.Helper()
	eventually(c.t, commands+" to give "+suffix, func() bool { return strings.HasSuffix(c.do(commands), suffix) })
}

func TestRepliesDoNotShiftAfterATimeout(t *testing.T) { // twemproxy#404
	transports(t, func(t *testing.T, o Options) {
		o.Timeout = brief
		s := startScripted(t, nil)
		c := dial(t, startProxy(t, o, s.addrs[0]).Addr())
		c.until("GET a", "a")
		c.want("GET {a}slow", "-RCUNAVAILABLE "+s.addrs[1]+": no answer...")
		c.send("GET {a}0")
		s.release()
		for i, got := 0, c.read(1); got != fmt.Sprint("{a}", i); i, got = i+1, c.do(fmt.Sprint("GET {a}", i+1)) {
			if !strings.HasPrefix(got, "-RCUNAVAILABLE") {
				t.Fatalf("GET {a}%d gave %s", i, got)
			}
		}
	})
}

func TestSlowNodeNeitherDelaysOthersNorReversesReplies(t *testing.T) { // envoy#36962, memcached#1011
	transports(t, func(t *testing.T, o Options) {
		s := startScripted(t, nil)
		p := startProxy(t, o, s.addrs[0])
		c := dial(t, p.Addr())
		c.send("GET {b}0; GET {a}slow; GET {b}1; ECHO x; MGET {b}2 {a}3")
		c.expect(1, "{b}0")
		dial(t, p.Addr()).want("GET b", "b")
		s.release()
		c.expect(4, "{a}slow; {b}1; x; [{b}2 {a}3]")
	})
}

func TestHungOrDeadNodeDoesNotFailAWholeMGet(t *testing.T) { // predixy#21, twemproxy#340
	t.Parallel()
	for _, dead := range []bool{false, true} {
		s := startScripted(t, func(node int, _ string) string { return map[bool]string{true: hangUp}[dead && node == 1] })
		p := startProxy(t, Options{Timeout: brief}, s.addrs[0])
		c := dial(t, p.Addr())
		c.want("MGET b {a}slow; CONFIG SET on-failure miss", "-RCUNAVAILABLE...; OK")
		c.until("MGET b {a}slow; MGET {a}slow", "[b nil]; [nil]")
		c.until("MSET b 1 {a}slow 2 {b}2 3", "2 of 3 keys were stored")
		c.want("KEYS slow", "-RCUNAVAILABLE...")
		if p.metric("errors_total command mset") == 0 || p.metric("node_errors_total node "+s.addrs[1]) == 0 {
			t.Error("the failures were not counted")
		}
	}
}

func TestOwnQueueDoesNotEjectAHealthyNode(t *testing.T) { // twemproxy#526
	t.Parallel()
	if testing.Short() {
		t.Skip("the proxy stands still for seconds")
	}
	arrived := make(chan bool, 1)
	var p atomic.Pointer[Proxy]
	s := startScripted(t, func(_ int, line string) string {
		if line == "GET {a}stall" {
			p.Load().loops[0].Lock()
			arrived <- true
		}
		return ""
	})
	p.Store(startProxy(t, Options{Timeout: time.Second}, s.addrs[0]))
	c := dial(t, p.Load().Addr())
	c.until("GET a", "a")
	c.send("GET {a}stall")
	<-arrived
	<-time.After(minStall + brief)
	p.Load().loops[0].Unlock()
	c.expect(1, "{a}stall")
}

func TestBrokenConnRepeatsReadsButNoWrites(t *testing.T) {
	transports(t, func(t *testing.T, o Options) {
		var seen sync.Map
		s := startScripted(t, func(_ int, line string) string {
			_, again := seen.LoadOrStore(line, true)
			return map[bool]string{true: hangUp}[!again && strings.HasSuffix(line, " a")]
		})
		c := dial(t, startProxy(t, o, s.addrs[0]).Addr())
		c.want("GET a", "a")
		c.want("INCR a", "-RCUNAVAILABLE...may have been executed")
		c.want("INCR a", "OK")
	})
}

func TestExpireDoesNotOvertakeARedirectedSet(t *testing.T) { // envoy#13625
	t.Parallel()
	var target atomic.Value
	var tries atomic.Int64
	executed := make(chan string, 2)
	s := startScripted(t, func(node int, line string) string {
		switch {
		case !strings.Contains(line, " b "):
		case node == 0:
			return fmt.Sprint("-ASK 3300 ", target.Load())
		case strings.HasPrefix(line, "SET") && tries.Add(1) < 6:
			return "-TRYAGAIN Multiple keys request during rehashing of slot"
		default:
			executed <- line
		}
		return ""
	})
	target.Store(s.addrs[1])
	c := dial(t, startProxy(t, Options{}, s.addrs[0]).Addr())
	c.send("SET b 1")
	eventually(t, "the redirect", func() bool { return tries.Load() > 1 })
	c.send("EXPIRE b 9")
	c.expect(2, "OK; OK")
	if <-executed != "SET b 1" {
		t.Error("EXPIRE came first")
	}
}

// Pipelines of INCR show every command that is lost, repeated or overtaken.
func TestNodeAddedDrainedAndKilledUnderLoad(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits for a failover")
	}
	nodes := startRing(t, 3)
	p := startProxy(t, Options{KeepAfterGap: true}, nodes[0].Addr)
	c, listener, counts := dial(t, p.Addr()), dial(t, p.Addr()), make([]int, 100)
	listener.want("SUBSCRIBE news; SSUBSCRIBE s0", "[subscribe news 1]; [ssubscribe s0 1]")
	lost := map[int]bool{}
	load := func() {
		c.send(numbered("INCR k%d; INCR k%[1]d; MULTI; INCR k%[1]d; EXEC;", len(counts)))
		for i, n := range counts {
			if got, want := c.read(5), fmt.Sprintf("%d; %d; OK; QUEUED; [%d]", n+1, n+2, n+3); got != want && !lost[i] {
				t.Fatalf("k%d: %s, want %s", i, got, want)
			}
			counts[i] += 3
		}
	}
	during := func(what string, change func()) {
		var done atomic.Bool
		go func() {
			change()
			done.Store(true)
		}() // ends with the change
		eventually(t, what, func() bool {
			load()
			return done.Load() && clustertest.Agreed(nodes...)
		})
		load()
	}
	load()
	during("the join", func() { nodes = append(nodes, addNode(t, nodes[0].Addr)) })
	take := func(addr string) *clustertest.RealNode {
		i := slices.IndexFunc(nodes, func(n *clustertest.RealNode) bool { return n.Addr == addr })
		defer func() { nodes = slices.Delete(nodes, i, i+1) }()
		return nodes[i]
	}
	leaving := take(p.sides[New].owner(ring.SlotString("s0")))
	during("the drain", func() {
		leaving.Node.Drain(t.Context())
		leaving.Server.Drain(t.Context())
		leaving.Close()
	})
	eventually(t, "another node to publish at", func() bool { return p.sides[New].owner(0) != leaving.Addr })
	victim := take(p.sides[New].owner(0))
	for i := range counts {
		lost[i] = victim.Node.Serving(ring.SlotString(fmt.Sprint("k", i)))
	}
	during("the failover", func() { victim.Close() })
	c.want("MSET"+numbered(" k%d 0", len(counts))+"; DBSIZE", "OK; 100")
	dial(t, p.Addr()).want("SUBSCRIBE other", "[subscribe other 1]") // waits for the renewal
	c.want("PUBLISH news 1", "1")
	listener.expect(1, "[message news 1]")
	c.until("SPUBLISH s0 2", "1")
	listener.expect(1, "[smessage s0 2]")
}

func TestUpstreamThatClosesOnUnknownCommands(t *testing.T) {
	t.Parallel()
	s := startScripted(t, func(_ int, line string) string {
		if line == "PING" || strings.HasPrefix(line, "GET ") {
			return "$-1"
		}
		return hangUp
	})
	c := dial(t, startProxy(t, Options{}, s.addrs[0]).Addr())
	c.want("HELLO 3; GETDEL a; INFO cluster", "[...]; -RCUNAVAILABLE...; # Cluster...")
	c.send("GET a")
	if string(c.raw()) != "_\r\n" {
		t.Error("the null was not converted")
	}
}

func TestReadyOnceTheUpstreamAnswers(t *testing.T) {
	t.Parallel()
	var up atomic.Bool
	s := startScripted(t, func(int, string) string { return map[bool]string{false: hangUp}[up.Load()] })
	p := startProxy(t, Options{}, s.addrs[0])
	if p.Ready() == nil {
		t.Error("ready without an upstream")
	}
	c := dial(t, p.Addr())
	c.send("GET a")
	up.Store(true)
	c.expect(1, "a")
	eventually(t, "readiness", func() bool { return p.Ready() == nil })
}

func TestRestartWithoutAGap(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs SO_REUSEPORT")
	}
	transports(t, func(t *testing.T, o Options) {
		var err error
		o.Addr, err = proc.FreeAddr("127.0.0.1")
		check(t, err)
		s := startScripted(t, nil)
		old := startProxy(t, o, s.addrs[0])
		busy := dial(t, o.Addr)
		busy.send("GET {a}slow")
		eventually(t, "the request", func() bool { return old.metric("in_flight") == 1 })
		startProxy(t, o, s.addrs[0])
		var drained sync.WaitGroup
		drained.Go(func() { old.Drain(patience) })
		for i := 0; i < 50 || old.Ready() == nil; i++ {
			c := dial(t, o.Addr)
			c.want("GET b", "b")
			c.Close()
		}
		s.release()
		busy.expect(1, "{a}slow")
		busy.Close()
		drained.Wait()
		dial(t, o.Addr).want("GET a", "a")
	})
}

func TestOneBrokenConnectionDoesNotHideACluster(t *testing.T) {
	t.Parallel()
	var asked atomic.Bool
	s := startScripted(t, func(_ int, line string) string {
		return map[bool]string{true: hangUp}[line == "CLUSTER SLOTS" && !asked.Swap(true)]
	})
	if n := startProxy(t, Options{}, s.addrs[0]).metric("nodes"); n != 2 {
		t.Errorf("%v nodes", n)
	}
}
