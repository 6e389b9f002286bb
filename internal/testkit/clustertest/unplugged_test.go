package clustertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/gateway/proxy"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// unplugged is a cluster with real gossip, whose node z can be cut off from its members and from the place "client".
// The place "neighbour" stays on the side of z.
type unplugged struct {
	*Sim
	t      *testing.T
	others []string
	keys   []string // in slots of all members
	ofZ    string   // one of them
}

func newUnplugged(t *testing.T, s *Sim, members int, changes ...func(*node.Options)) *unplugged {
	s.Net.Buffered = true
	s.Clock = NewClocks().Of
	s.Gossip = NewGossipNet(s.Net)
	s.Change = func(o *node.Options) {
		o.JoinSteps = 1
		o.Replicas = 1
		for _, change := range changes {
			change(o)
		}
	}

	u := &unplugged{Sim: s, t: t}
	for i := range members - 1 {
		u.others = append(u.others, string(rune('a'+i)))
		s.Add(u.others[i], "a")
	}
	s.Add("z", "a")
	pass(10 * time.Second)
	s.Settled(watched()...)

	u.ofZ = keyOf(placedAt(t, s, "z"))
	u.keys = []string{u.ofZ}
	for i := range 30 {
		u.keys = append(u.keys, fmt.Sprint("session:", i))
	}
	u.store("old")
	pass(2 * time.Second) // the replicas get them

	return u
}

// store writes all keys on the side of the other members.
func (u *unplugged) store(value string) {
	for _, key := range u.keys {
		reply, _ := u.Follow(2, "a", "SET", key, value)
		wantText(u.t, reply, "OK")
	}
}

func (u *unplugged) unplug() {
	for _, other := range u.others {
		u.Net.Block("z", other, true)
	}
	u.Net.Block("z", "client", true)
}

// plugIn ends the cut. The connections between members and the dials of z stay silent, as while
// TCP waits for its next retransmission.
func (u *unplugged) plugIn() {
	for _, other := range u.others {
		u.Net.Drop("z", other)
		u.Net.LoseDials("z", other)
		u.Net.Block("z", other, false)
	}
	u.Net.Block("z", "client", false)
}

// replaceZ unplugs z for so long, and changes all keys after its takeover.
func (u *unplugged) replaceZ(lasts time.Duration) {
	const takeover = 18 * time.Second

	u.unplug()
	pass(takeover)
	u.store("new")
	pass(lasts - takeover)
}

// keepReading repeats each read for some seconds, and demands the new value or a refusal. At the end it must be the value.
func (u *unplugged) keepReading(reads map[string]func() (string, error)) {
	var readers sync.WaitGroup
	defer readers.Wait()

	for name, read := range reads {
		readers.Go(func() {
			began := time.Now()
			for time.Since(began) < 8*time.Second {
				if value, err := read(); err == nil && !strings.Contains(value, "new") {
					u.t.Errorf("%s gives %q, %v after the return", name, value, time.Since(began))
					return
				}
				pass(max(time.Millisecond, time.Since(began)/10))
			}

			if value, err := read(); err != nil {
				u.t.Errorf("%s gives %q, %v in the end", name, value, err)
			}
		})
	}
}

// reader sends commands from the place "client", and returns the last reply. A redirect leaves nothing to judge.
// It connects at once, and again after a failure: a replaced node closes the connections from before its cut.
func (u *unplugged) reader(addr string, commands ...string) func() (string, error) {
	var request []byte
	for _, words := range commands {
		request = resp.AppendCommandStrings(request, strings.Split(words, "|")...)
	}
	c := u.connect("client", addr)

	return func() (string, error) {
		reply, err := c.Do(request, len(commands)-1, time.Now().Add(time.Minute))
		switch {
		case err != nil:
			c = u.connect("client", addr)
			return "", err
		case strings.HasPrefix(string(reply), "-MOVED"):
			return "the new owner knows", nil
		case reply[0] == '-':
			return "", errors.New(string(reply))
		}

		return string(reply), nil
	}
}

func (u *unplugged) sdk(o client.Options) *client.Client {
	if o.Node == nil {
		o.Seeds = []string{"a:7001", "z:7001"}
		o.Dialer = u.Net.Dialer("client")
	}

	c, err := client.Open(u.t.Context(), o)
	if err != nil {
		u.t.Fatal(err)
	}

	return c
}

func (u *unplugged) connect(from, addr string) *respclient.Exclusive {
	c, err := respclient.DialExclusive(u.t.Context(), addr, respclient.Options{Dialer: u.Net.Dialer(from)})
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { c.Close() })

	return c
}

// proxyAt starts a proxy at a place in the network, on port 6379.
func (u *unplugged) proxyAt(place string, o server.Options) *proxy.Proxy {
	o.Unprotected = true
	o.Logger = slog.New(slog.DiscardHandler)
	p, err := proxy.Start(proxy.Options{Listener: u.Net.Listen(place, place+":6379"), Server: o, ReplicaReads: true,
		Timeout: time.Second, FailFast: proxy.FailAfterPause,
		Upstream: proxy.Upstream{Addrs: []string{"z:7001", "a:7001"}, Dialer: u.Net.Dialer(place)}})
	if err != nil {
		u.t.Fatal(err)
	}

	return p
}

func text(value []byte, err error) (string, error) {
	if errors.Is(err, errs.ErrNotFound) {
		return "no key", nil
	}

	return string(value), err
}

func TestNodeBackFromACutAnsweredWithOldValues(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		lasts   time.Duration
		knows   int // members in the View of z at the end
	}{
		"one of three":                  {3, 20 * time.Second, 3},
		"one of three, alone by now":    {3, 70 * time.Second, 1},
		"one of two":                    {2, 25 * time.Second, 1},
		"one of more than it would ask": {10, 20 * time.Second, 10},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				u := newUnplugged(t, s, c.members)
				reads := map[string]func() (string, error){}
				for _, key := range u.keys {
					reads["GET "+key] = u.reader("z:7001", "GET|"+key)
				}

				u.replaceZ(c.lasts)
				if knows := s.Get("z").Node.View().Len(); knows != c.knows {
					t.Fatalf("z knows %d members", knows)
				}

				time.AfterFunc(time.Second, u.plugIn) // the first reads wait in their sockets
				u.keepReading(reads)
			})
		})
	}
}

func TestEveryWayToAKeyWaitsForTheCheck(t *testing.T) {
	for _, lasts := range []time.Duration{20 * time.Second, 70 * time.Second} {
		simulate(t, func(t *testing.T, s *Sim) {
			u := newUnplugged(t, s, 3)
			z := s.Get("z").Node
			key := u.ofZ

			remote := u.sdk(client.Options{RefreshEvery: -1, Near: client.NearAll})
			defer remote.Close()
			embedded := u.sdk(client.Options{Node: z})
			defer embedded.Close()

			reads := map[string]func() (string, error){
				"MGET":              u.reader("z:7001", "MGET|"+key+"|"+key),
				"a transaction":     u.reader("z:7001", "MULTI", "GET|"+key, "EXEC"),
				"a replica's read":  u.reader("z:7001", "READONLY", "GET|"+key),
				"memcached's read":  u.reader("z:7001", "RING|META|"+key+"|mg||v"),
				"a proxy's read":    u.reader("z:7001", "CLIENT|CAPA|tryagain", "GET|"+key),
				"an embedded Get":   func() (string, error) { return text(z.Get(t.Context(), key)) },
				"the SDK":           func() (string, error) { return text(remote.Get(t.Context(), key)) },
				"the SDK on a node": func() (string, error) { return text(embedded.Get(t.Context(), key)) },
				"an embedded GetMany": func() (string, error) {
					values, err := z.GetMany(t.Context(), key)
					return string(values[key]), err
				},
			}
			for range 200 { // the near cache takes the key
				if _, err := remote.Get(t.Context(), key); err != nil {
					t.Fatal(err)
				}
				pass(5 * time.Millisecond)
			}

			u.replaceZ(lasts)
			u.plugIn()
			u.keepReading(reads)
		})
	}
}

// Only z gives up on the other, which goes on serving its own slots. Those that z has taken over from its replicas are old.
func TestIdleStandInAnsweredForAMemberThatHadKeptIt(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Clock = NewClocks().Of
		s.Change = func(o *node.Options) {
			o.JoinSteps = 1
			o.Replicas = 1
		}
		s.Add("a", "a")
		s.Add("z", "a")
		pass(10 * time.Second)
		ofA := keyOf(placedAt(t, s, "a"))
		wantText(t, s.Do("a", "SET", ofA, "old"), "OK")
		pass(2 * time.Second)

		s.Net.Block("a", "z", true)
		s.Rumours.Deaf(s.ID("z"), true)
		s.Rumours.Bury(s.ID("z"), s.ID("a"))
		pass(20 * time.Second)
		wantText(t, s.Do("a", "SET", ofA, "new"), "OK")

		s.Net.Block("a", "z", false)
		if reply := s.Do("z", "GET", ofA); reply.Kind != resp.Error {
			t.Errorf("z answers %q before it has merged", reply.Text())
		}

		s.Rumours.Deaf(s.ID("z"), false)
		s.Rumours.Tell(s.ID("z"), s.ID("a"))
		s.Settled(watched()...)
		reply, _ := s.Follow(2, "z", "GET", ofA)
		wantText(t, reply, "new")
		if !strings.Contains(s.Get("z").Node.Info(), "ringcache_view_losses:0\r\n") {
			t.Error("z has stopped serving its own slots, which nobody had taken")
		}
	})
}

// A lock that was taken at the stand-in must not be granted again by the node that has never seen it.
func TestNodeBackFromACutGrantedAHeldLock(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		u := newUnplugged(t, s, 3)
		lock := "{" + u.ofZ + "}lock"
		u.replaceZ(20 * time.Second)
		held, _ := s.Follow(2, "a", "SET", lock, "first", "NX")
		wantText(t, held, "OK")

		u.plugIn()
		if reply := s.Do("z", "SET", lock, "second", "NX"); reply.Text() == "OK" {
			t.Error("the lock has a second holder")
		}
	})
}

// With a client of its own, z serves on and gives that one old values. But the members must not send others to it
// before it has stopped doing so.
func TestProxyAndSDKWereSentToABusyNodeBeforeItHadMerged(t *testing.T) {
	for _, lasts := range []time.Duration{20 * time.Second, 70 * time.Second} {
		simulate(t, func(t *testing.T, s *Sim) {
			u := newUnplugged(t, s, 3)
			sdk := u.sdk(client.Options{RefreshEvery: 100 * time.Millisecond, Near: client.NearOff})
			defer sdk.Close()
			p := u.proxyAt("client", server.Options{})
			defer p.Close()

			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go func() { // ends with ctx
				for ctx.Err() == nil {
					_, _ = s.Get("z").Node.Get(ctx, u.ofZ)
					pass(time.Second)
				}
			}()

			u.replaceZ(lasts)
			reads := map[string]func() (string, error){
				"the proxy": u.reader("client:6379", "GET|"+u.ofZ),
			}
			for _, key := range u.keys {
				reads["the SDK's "+key] = func() (string, error) { return text(sdk.Get(t.Context(), key)) }
			}

			u.plugIn()
			u.keepReading(reads)

			stop()
			pass(3 * time.Second)
		})
	}
}

// After a cut, TCP may back off for many seconds on the connections from before it.
func TestMembersCalledAReturnedNodeOnTheirOldConnections(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = atOnce
		a := s.Add("a", "a")
		s.Add("b", "a")
		s.Settled(everySlot()...)
		key := keyOf(ownedBy(t, a, "a", nil))

		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		s.Rumours.Bury(s.ID("b"), s.ID("a"))
		pass(100 * time.Millisecond)
		s.Net.Drop("a", "b")
		if reply := s.Do("b", "SET", key, "written apart"); reply.Text() != "OK" {
			t.Fatal(reply.Text())
		}

		back(s, "b")
		pass(200 * time.Millisecond)
		if got := s.Do("a", "GET", key).Text(); got != "written apart" {
			t.Errorf("a returns %q", got)
		}
	})
}

// After a cut too short for anybody to be dropped, the node still has its connections from before, which stay silent
// until TCP tries again. With only two members, no third can relay its calls either.
func TestUnpluggedNodeAskedOnItsOldConnections(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		u := newUnplugged(t, s, 2)
		u.unplug()
		pass(4 * time.Second)
		u.plugIn()

		began := time.Now()
		value, err := u.reader(s.Get("z").Addr, "GET|"+u.ofZ)()
		if took := time.Since(began); err != nil || !strings.Contains(value, "old") || took >= replacement.CheckWait/2 {
			t.Errorf("the first read gives %q, %v after %v", value, err, took)
		}
	})
}
