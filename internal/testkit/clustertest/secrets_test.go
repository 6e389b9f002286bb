package clustertest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	oldSecret = "the secret, until today"
	newSecret = "the secret, from today"
)

// nodeKeys says what a node proves and accepts.
type nodeKeys struct {
	secret, password string
	accepted, users  []string
}

// locked is a cluster of a, b and c with real gossip, and the values that it must hold.
type locked struct {
	*Sim
	t    *testing.T
	want map[string]string
}

var lockedNames = []string{"a", "b", "c"}

func lock(t *testing.T, s *Sim, k nodeKeys) *locked {
	s.Gossip = NewGossipNet(s.Net)
	l := &locked{Sim: s, t: t, want: map[string]string{}}
	for _, name := range lockedNames {
		if err := l.start(name, k); err != nil {
			t.Fatal(err)
		}
	}
	l.checkAndWrite()
	return l
}

func (l *locked) start(name string, k nodeKeys) error {
	l.Clock = func(string) func() time.Time { return time.Now }
	n := l.Open(name, func(o *node.Options) {
		o.ClusterSecret, o.AcceptedSecrets, o.Password, o.Users, o.JoinSteps = k.secret, k.accepted, k.password, k.users, 1
	}, "a:7001", "b:7001", "c:7001")
	return n.Node.Start(l.t.Context())
}

// restart takes a node out as SIGTERM does, and starts it with other keys.
func (l *locked) restart(name string, k nodeKeys) {
	l.t.Helper()
	if err := l.Get(name).Node.Drain(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}
	l.Kill(name)
	if err := l.start(name, k); err != nil {
		l.t.Fatalf("%s with %+v: %v", name, k, err)
	}
	l.checkAndWrite()
}

func (l *locked) roll(k nodeKeys) {
	l.t.Helper()
	for _, name := range lockedNames {
		l.restart(name, k)
	}
}

// checkAndWrite checks that the three are one cluster with every value, and changes some values.
func (l *locked) checkAndWrite() {
	l.t.Helper()
	pass(5 * time.Second)
	l.Settled(watched()...)
	for i := range 200 {
		n, key := l.Get(lockedNames[i%3]).Node, fmt.Sprint("key:", i)
		if n.View().Len() != 3 {
			l.t.Fatalf("the members are %s", members(n.View()))
		}
		got, err := n.Get(l.t.Context(), key)
		want, known := l.want[key]
		if known && string(got) != want {
			l.t.Fatalf("%s is %q (%v), want %q", key, got, err, want)
		}
		if !known || i%4 == 0 {
			l.want[key] = time.Now().String()
			if err := n.Set(l.t.Context(), key, []byte(l.want[key]), 0); err != nil {
				l.t.Fatal(err)
			}
		}
	}
}

// refuses checks that a node with these keys cannot join.
func (l *locked) refuses(k nodeKeys) {
	l.t.Helper()
	if err := l.start("x", k); !errors.Is(err, errs.ErrAuth) {
		l.t.Fatalf("a node with %+v starts with %v", k, err)
	}
	l.Kill("x")
}

// order sends a command that must succeed.
func (l *locked) order(name, password string, args ...string) {
	l.t.Helper()
	c, err := respclient.Dial(l.t.Context(), name+":7001", respclient.Options{Dialer: l.Net.Dialer("client"), Password: password})
	if err != nil {
		l.t.Fatal(err)
	}
	defer c.Close()
	if v, err := c.Do(l.t.Context(), resp.AppendCommandStrings(nil, args...)); err != nil || v.Err() != nil {
		l.t.Fatalf("%v at %s: %v %s", args, name, err, v.Text())
	}
}

// wantSilentGossip checks that the members take in nobody who gossips in plain text.
func (l *locked) wantSilentGossip() {
	l.t.Helper()
	var stranger node.Members
	l.Clock = nil
	x := l.Open("x", func(o *node.Options) {
		start := o.StartMembership
		o.StartMembership = func(o membership.Options) (_ node.Members, err error) {
			stranger, err = start(o)
			return stranger, err
		}
	})
	if err := x.Node.Start(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}
	for _, m := range l.Get("a").Node.View().Members() {
		stranger.Exchange(m.Gossip)
	}
	pass(2 * time.Second)
	if x.Node.View().Len() != 1 || entry(l.Sim, l.Get("a").Node.View(), "x") != (topology.Member{}) {
		l.t.Errorf("a node without a secret got in by gossip: %s", members(x.Node.View()))
	}
	l.Kill("x")
}

func TestChangingTheSecretEmptiedTheCluster(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, nodeKeys{secret: oldSecret})
		l.refuses(nodeKeys{secret: newSecret, accepted: []string{oldSecret}}) // the first pass was left out
		l.roll(nodeKeys{secret: oldSecret, accepted: []string{newSecret}})
		l.roll(nodeKeys{secret: newSecret, accepted: []string{oldSecret}})
		l.roll(nodeKeys{secret: newSecret})
		l.refuses(nodeKeys{secret: oldSecret, accepted: []string{newSecret}})
	})
}

func TestANodeWithoutThePasswordJoined(t *testing.T) {
	users := []string{"default off", "admin on >admin ~* +@all", "app on >app ~app:* +get"}
	for name, k := range map[string]nodeKeys{
		"password":          {password: "p"},
		"users":             {users: users},
		"a limited default": {users: []string{"default on nopass ~pub:* +get", users[1]}},
		"no administrator":  {users: []string{"default on >p ~* +@all -@admin"}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				l := lock(t, s, k)
				l.refuses(nodeKeys{})
				l.refuses(nodeKeys{password: "app"})
				l.wantSilentGossip()
			})
		})
	}
}

func TestANodeWithAPasswordJoinedThoseWithout(t *testing.T) {
	for _, k := range []nodeKeys{{}, {password: "another"}} {
		simulate(t, func(t *testing.T, s *Sim) { lock(t, s, k).refuses(nodeKeys{password: "p"}) })
	}
}

func TestThePasswordChangesWhileTheNodesRun(t *testing.T) {
	for _, old := range []string{"old", ""} {
		simulate(t, func(t *testing.T, s *Sim) {
			l := lock(t, s, nodeKeys{password: old})
			for _, name := range lockedNames {
				l.order(name, old, "CONFIG", "SET", "requirepass", "new")
				l.checkAndWrite()
			}
			l.refuses(nodeKeys{password: old})
			l.wantSilentGossip()
			l.restart("b", nodeKeys{password: "new"})
		})
	}
}

func TestThePasswordChangesByRestarts(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, nodeKeys{password: "old"})
		l.roll(nodeKeys{password: "new", accepted: []string{"old"}})
		l.roll(nodeKeys{password: "new"})
		l.refuses(nodeKeys{password: "old"})
	})
}

func TestASecretTakesThePlaceOfThePassword(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, nodeKeys{password: "p"})
		l.roll(nodeKeys{password: "p", accepted: []string{newSecret}})
		l.roll(nodeKeys{password: "p", secret: newSecret, accepted: []string{"p"}})
		l.restart("a", nodeKeys{password: "p", secret: newSecret})
	})
}

func TestAMemberThatStandsStillIsNotLockedOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		l := lock(t, s, nodeKeys{password: "old"})
		cut := func(on bool) {
			s.Net.Block("a", "c", on)
			s.Net.Block("b", "c", on)
		}
		cut(true)
		l.order("a", "old", "CONFIG", "SET", "requirepass", "new")
		l.order("b", "old", "CONFIG", "SET", "requirepass", "new")
		pass(30 * time.Second)
		cut(false)
		pass(30 * time.Second)
		l.checkAndWrite()
	})
}
