package proxy

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// untilOpen is a little more than the silence through which commands wait.
const untilOpen = 3100 * time.Millisecond

// freezer is a proxy in front of the nodes a, b and c in virtual time. Node a is the one to freeze,
// and stays a member until a test buries it.
type freezer struct {
	t     *testing.T
	sim   *clustertest.Sim
	proxy *Proxy
	// keys replaces $a and $b with keys of those nodes, whose values are A and B.
	keys *strings.Replacer
	// noRoute lets the network report node a as unreachable.
	noRoute atomic.Bool
	// dialFault, if set, is what every new connection to a node ends with.
	dialFault atomic.Pointer[error]
}

// tcpListener gives a listener in memory the kind of address that the proxy expects.
type tcpListener struct{ net.Listener }

func (l tcpListener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(l.Listener.Addr().String()))
}

func withFreezer(t *testing.T, o Options, test func(*freezer)) { withReplicas(t, 0, o, test) }

func withReplicas(t *testing.T, replicas int, o Options, test func(*freezer)) {
	synctest.Test(t, func(t *testing.T) {
		sim := clustertest.NewSim(t)
		defer sim.Close()
		sim.Net.Buffered = true
		sim.Change = func(n *node.Options) {
			n.Password = o.Upstream.Password
			n.Replicas = cmp.Or(replicas, setting.NoReplicas)
		}
		sim.Add("a")
		sim.Add("b", "a")
		sim.Add("c", "a")
		sim.Settled()
		<-time.After(5 * time.Second)

		o.Addr = "127.0.0.1:6379"
		o.MemcachedAddr = "127.0.0.1:11211"
		o.Timeout = cmp.Or(o.Timeout, time.Second)
		o.Server = server.Options{IO: server.IOStd, Unprotected: true, Loops: o.Server.Loops}
		f := &freezer{t: t, sim: sim}
		o.Upstream.Dialer = f.dialUpstream
		o.listen = func(addr string) net.Listener { return tcpListener{sim.Net.Listen("proxy", addr)} }
		f.proxy = startProxy(t, o, sim.Get("a").Addr)

		f.keys = strings.NewReplacer("$a", f.keyOf("a"), "$b", f.keyOf("b"))
		f.dial().want(f.keys.Replace("MSET $a A $b B"), "OK")
		test(f)
	})
}

func (f *freezer) dialUpstream(ctx context.Context, addr string) (net.Conn, error) {
	if fault := f.dialFault.Load(); fault != nil {
		return nil, *fault
	}
	if f.noRoute.Load() && addr == "a:7001" {
		return nil, syscall.EHOSTUNREACH
	}

	return f.sim.Net.Dialer("proxy")(ctx, addr)
}

func (f *freezer) keyOf(name string) string {
	for i := range 1000 {
		key := fmt.Sprint("k", i)
		if f.proxy.sides[New].owner(ring.SlotString(key)) == f.sim.Get(name).Addr {
			return key
		}
	}
	f.t.Fatalf("node %s has no key", name)
	return ""
}

func (f *freezer) dial() *conn {
	x, err := respclient.DialExclusive(f.t.Context(), f.proxy.Addr(), respclient.Options{Proto: 2, Dialer: f.sim.Net.Dialer("client")})
	check(f.t, err)
	f.t.Cleanup(func() { x.Close() })
	return &conn{f.t, x}
}

// freeze stops node a, and lets some commands run into their timeout.
func (f *freezer) freeze(commands string) { f.freezeFor(untilOpen, commands) }

func (f *freezer) freezeFor(wait time.Duration, commands string) {
	f.sim.Net.Pause("a", true)
	f.dial().send(f.keys.Replace(commands))
	<-time.After(wait)
}

// wantAfter checks the replies to a pipeline on a new connection, and how long they take.
func (f *freezer) wantAfter(wait time.Duration, commands, replies string) {
	f.t.Helper()
	began := time.Now()
	f.dial().want(f.keys.Replace(commands), replies)
	if took := time.Since(began); took < wait || took > wait+150*time.Millisecond {
		f.t.Errorf("%s took %v, want %v", commands, took, wait)
	}
}

func TestFrozenNodeDoesNotHoldUpCommandsForOthers(t *testing.T) {
	const hung = "-RCUNAVAILABLE a:7001: no answer, not even to PING..."
	for _, c := range []struct{ password, first string }{
		{"", "GET $a"},
		{"", "WATCH $a"},
		{"secret", "HELLO 3; SET $a A"}, // it waits for a connection
	} {
		withFreezer(t, Options{FailFast: FailAfterPause, Upstream: Upstream{Password: c.password}}, func(f *freezer) {
			f.freeze(c.first)

			for range 3 { // also when the connections to the node have been given up
				f.wantAfter(0, "GET $a; GET $b; SET $a X; GET $b", hung+"; B; "+hung+"; B")
				for _, commands := range []string{
					"MGET $a $b", "HELLO 3; CLIENT TRACKING ON; GET $a", "WATCH $a", "DBSIZE", "SCAN 0",
					"MULTI; SET $a X; EXEC", "MULTI; SET $a X; SET $b B; EXEC",
				} {
					f.wantAfter(0, commands+"; GET $b", "..."+hung+"; B")
				}
				<-time.After(4 * time.Second)
			}
			if n := f.proxy.metric("hung_nodes"); n != 1 {
				f.t.Errorf("hung_nodes is %v, want 1", n)
			}

			f.sim.Net.Pause("a", false)
			<-time.After(time.Millisecond)
			f.wantAfter(0, "GET $a", "A")
		})
	}
}

func TestFrozenNodeDoesNotHoldUpMemcachedClients(t *testing.T) {
	withFreezer(t, Options{FailFast: FailAfterPause, MissOnFailure: true}, func(f *freezer) {
		c, err := f.sim.Net.Dialer("client")(f.t.Context(), f.proxy.MemcachedAddr())
		check(f.t, err)
		defer c.Close()

		lines := bufio.NewScanner(c)
		exchange := func() time.Duration {
			began := time.Now()
			fmt.Fprint(c, f.keys.Replace("set $a 0 0 1\r\nX\r\nget $a $b\r\n"))
			for _, want := range []string{"SERVER_ERROR", "VALUE", "B", "END"} {
				if !lines.Scan() || !strings.HasPrefix(lines.Text(), want) {
					f.t.Fatalf("got %q, want %s", lines.Text(), want)
				}
			}
			return time.Since(began)
		}

		f.sim.Net.Pause("a", true)
		exchange()
		exchange()
		exchange()
		<-time.After(100 * time.Millisecond)
		if took := exchange(); took > 10*time.Millisecond {
			f.t.Errorf("after three timeouts, the replies still took %v", took)
		}
	})
}

func TestSlotsOfAFrozenNodeAreServedOnceItIsReplaced(t *testing.T) {
	withFreezer(t, Options{FailFast: FailAfterPause}, func(f *freezer) {
		f.freeze("GET $a")
		f.sim.Rumours.Bury(f.sim.ID("b"), f.sim.ID("a"))
		f.sim.Rumours.Bury(f.sim.ID("c"), f.sim.ID("a"))
		<-time.After(500 * time.Millisecond)

		f.dial().want(f.keys.Replace("SET $a X; GET $a"), "OK; X")
		<-time.After(time.Second)
		if !f.proxy.sides[New].breakers.Calm() {
			f.t.Error("the node is still probed")
		}
	})
}

func TestShortPausesFailNoMoreCommandsThanWithoutFailFast(t *testing.T) {
	const gap = 100 * time.Millisecond
	pauses := []time.Duration{950 * time.Millisecond, 1450 * time.Millisecond, 2950 * time.Millisecond, 950 * time.Millisecond}

	for _, failFast := range []FailFast{FailAfterPause, FailNever} {
		withFreezer(t, Options{FailFast: failFast}, func(f *freezer) {
			c := f.dial()
			for _, pause := range pauses {
				f.sim.Net.Pause("a", true)
				time.AfterFunc(pause, func() { f.sim.Net.Pause("a", false) })
				sent := 0
				for began := time.Now(); time.Since(began) < pause; <-time.After(gap) {
					sent += c.send(f.keys.Replace("SET $a A"))
				}

				// Those of the last second are answered within their timeout.
				if got := strings.Count(c.read(sent), "OK"); got != int(time.Second/gap) {
					f.t.Errorf("fail-fast %v: %d of %d commands survived a pause of %v", failFast, got, sent, pause)
				}
			}
		})
	}
}

func TestCommandsStillWaitUnlessTheirNodeHangs(t *testing.T) {
	for name, fault := range map[string]func(*freezer){
		"fail-fast is off":         func(f *freezer) { f.sim.Net.Pause("a", true) },
		"the node is dead":         func(f *freezer) { f.sim.Kill("a") },
		"one connection is silent": func(f *freezer) { f.sim.Net.Drop("proxy", "a") },
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{FailFast: FailAfterPause}
			if name == "fail-fast is off" {
				o.FailFast = FailNever
			}

			withFreezer(t, o, func(f *freezer) {
				fault(f)
				c := f.dial()
				for range 5 {
					if reply := c.do(f.keys.Replace("GET $a")); strings.Contains(reply, errHung.Error()) {
						f.t.Fatal(reply)
					}
				}
			})
		})
	}
}
