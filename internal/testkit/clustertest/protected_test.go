package clustertest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// distantConn seems to lead to another machine.
type distantConn struct{ net.Conn }

func (distantConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7002} }

type distantListener struct{ net.Listener }

func (l distantListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()

	return distantConn{conn}, err
}

func TestProtectedModeAdmitsOnlyThoseWhoProveTheSecret(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			o.ClusterSecret = newSecret
			o.AcceptedSecrets = []string{oldSecret}
		}
		a := s.Add("a")

		for addr, password := range map[string]string{"a:7002": "", "a:7003": "the password"} {
			front, err := server.New(server.Options{Listener: distantListener{s.Net.Listen("a", addr)}, Handler: a.Node, HasSecret: true,
				Password: password, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			if err := front.Start(); err != nil {
				t.Fatal(err)
			}
			defer front.Close()
		}

		distant := func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := s.Net.Dialer("client")(ctx, addr)
			return distantConn{conn}, err
		}
		ask := func(addr, secret, command string) string {
			c, err := respclient.Dial(t.Context(), addr, respclient.Options{Dialer: respclient.ProveSecret(distant, secret, "", "")})
			if err != nil {
				return err.Error()
			}
			defer c.Close()

			v, err := c.Do(t.Context(), resp.AppendCommandStrings(nil, strings.Fields(command)...))
			if err != nil {
				return err.Error()
			}
			return v.Text()
		}

		for _, c := range []struct{ who, addr, secret, command, want string }{
			{"a stranger", "a:7002", "", "GET k", "DENIED"},
			{"a proxy of another cluster", "a:7002", "another cluster's secret", "GET k", "DENIED"},
			{"a proxy", "a:7002", newSecret, "SET k v", "OK"},
			{"a proxy that has the previous secret", "a:7002", oldSecret, "GET k", "v"},
			{"a proxy that acts as a member", "a:7002", newSecret, "RC.VIEW", "unknown command"},
			{"a proxy without the node's password", "a:7003", newSecret, "GET k", "NOAUTH"},
		} {
			if got := ask(c.addr, c.secret, c.command); !strings.Contains(got, c.want) {
				t.Errorf("%s gets %q for %s, want %s", c.who, got, c.command, c.want)
			}
		}
	})
}

func TestAClusterGetsItsFirstPasswordNodeByNodeAndThenTakesNoNodeWithout(t *testing.T) {
	open := nodeKeys{secret: oldSecret}
	closed := nodeKeys{secret: oldSecret, password: "the password"}

	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, open)

		for _, name := range lockedNames {
			l.restart(name, closed)

			// Applications name the user, which nodes of both kinds accept.
			for _, other := range lockedNames {
				l.order(other, closed.password, "PING")
			}
		}

		err := l.start("x", open)
		if !errors.Is(err, errs.ErrAuth) || !strings.Contains(err.Error(), "give it the same password") {
			t.Errorf("a node without a password starts with %v, want a refusal that says what to do", err)
		}
		l.Kill("x")

		l.refuses(nodeKeys{secret: oldSecret, users: []string{"app on >app ~* +@all"}}) // "default" needs none there

		// The others still list a member that has crashed.
		l.Kill("b")
		if err := l.start("b", open); !errors.Is(err, errs.ErrAuth) {
			t.Errorf("a member that is back without its password starts with %v, want a refusal", err)
		}
	})
}

func TestMembersDoNotTakeInASeedThatHasStartedAloneWithoutThePassword(t *testing.T) {
	for password, want := range map[string]int{"": 1, "the password": 2} {
		simulate(t, func(t *testing.T, s *Sim) {
			s.Gossip = NewGossipNet(s.Net)
			s.Clock = func(string) func() time.Time { return time.Now }

			start := func(name, password string, seeds ...string) *node.Node {
				n := s.Open(name, func(o *node.Options) {
					o.ClusterSecret = oldSecret
					o.Password = password
				}, seeds...).Node
				if err := n.Start(t.Context()); err != nil {
					t.Fatal(err)
				}
				return n
			}

			member := start("a", "the password", "a:7001", "b:7001")
			start("b", password)
			pass(time.Minute)

			if got := member.View().Len(); got != want {
				t.Errorf("with the password %q at the seed there are %d members, want %d", password, got, want)
			}
		})
	}
}

// startAlone starts a node that has no seeds.
func (l *locked) startAlone(name, password string) *node.Node {
	n := l.Open(name, func(o *node.Options) {
		o.ClusterSecret = oldSecret
		o.Password = password
	}).Node
	if err := n.Start(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}

	return n
}

func TestACrashedMemberWithoutSeedsIsTakenBackUnlessItHasLostThePassword(t *testing.T) {
	for _, c := range []struct {
		before, after string
		members       int
	}{
		{"the password", "", 2},
		{"the password", "the password", 3},
		{"", "the password", 3},
	} {
		for _, down := range []time.Duration{0, 20 * time.Second} {
			simulate(t, func(t *testing.T, s *Sim) {
				l := lock(t, s, nodeKeys{secret: oldSecret, password: c.before})

				l.Kill("b")
				pass(down)
				l.startAlone("b", c.after)
				pass(40 * time.Second)

				if view := l.Get("a").Node.View(); view.Len() != c.members {
					t.Errorf("%+v, down for %v: the members are %s", c, down, members(view))
				}
			})
		}
	}
}

func TestGossipForACrashedMemberDoesNotBringInItsSuccessor(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, nodeKeys{secret: oldSecret, password: "the password"})

		l.Kill("b")
		successor := l.startAlone("b", "")

		// The news of another member goes to the address of the crashed one too.
		l.Change = func(o *node.Options) {
			o.ClusterSecret = oldSecret
			o.Password = "the password"
		}
		l.Add("d", "a")
		pass(30 * time.Second)

		if view := successor.View(); view.Len() != 1 {
			t.Errorf("the node without a password has the members %s", members(view))
		}
	})
}

func TestANodeJoinsOnlyIfItsDefaultUserIsGuardedAsWell(t *testing.T) {
	open := nodeKeys{secret: oldSecret}
	restricted := nodeKeys{secret: oldSecret, users: []string{"default on nopass -@all +ping", "app on >pw ~* +@all"}}

	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, open)

		l.roll(restricted)
		l.refuses(open)
		l.restart("a", restricted)

		l.roll(nodeKeys{secret: oldSecret, password: "the password"})
		l.refuses(nodeKeys{secret: oldSecret, users: []string{"default on nopass ~* &* +@all -flushall"}})
	})
}

// openWith opens a node that has the cluster secret, with real gossip.
func openWith(s *Sim, name, password string, seeds ...string) *node.Node {
	if s.Gossip == nil {
		s.Gossip = NewGossipNet(s.Net)
		s.Clock = func(string) func() time.Time { return time.Now }
	}

	return s.Open(name, func(o *node.Options) {
		o.ClusterSecret = oldSecret
		o.Password = password
	}, seeds...).Node
}

func startTogether(t *testing.T, nodes ...*node.Node) {
	t.Helper()

	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			if err := n.Start(t.Context()); err != nil {
				t.Errorf("a node does not start: %v", err)
			}
		})
	}
	wg.Wait()
}

func TestAStartingNodeBringsNoSeedWithoutThePasswordIntoAClusterThatHasOne(t *testing.T) {
	for _, seeds := range [][]string{{"a:7001", "x:7001"}, {"x:7001", "silent:7001", "b:7001", "a:7001"}} {
		simulate(t, func(t *testing.T, s *Sim) {
			member := openWith(s, "a", "the password")
			stray := openWith(s, "x", "")
			startTogether(t, member, stray)

			startTogether(t, openWith(s, "b", "the password", seeds...))
			pass(time.Minute)

			if (member.View().Len() != 2) || (stray.View().Len() != 1) {
				t.Errorf("with the seeds %v the cluster is %s, and the node without a password sees %s",
					seeds, members(member.View()), members(stray.View()))
			}
		})
	}
}

func TestNodesThatStartTogetherWithTheFirstPasswordJoinTheClusterWithout(t *testing.T) {
	seeds := []string{"a:7001", "b:7001", "c:7001", "d:7001"}

	simulate(t, func(t *testing.T, s *Sim) {
		open := openWith(s, "a", "")
		startTogether(t, open)

		startTogether(t, openWith(s, "b", "the password", seeds...), openWith(s, "c", "the password", seeds...))
		startTogether(t, openWith(s, "d", "the password", seeds...))
		pass(time.Minute)

		if view := open.View(); view.Len() != len(seeds) {
			t.Errorf("the cluster has split: the node without a password sees %s", members(view))
		}
	})
}
