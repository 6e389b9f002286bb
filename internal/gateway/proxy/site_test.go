package proxy

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/notify"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// site is the nodes a, b and c in virtual time, with any number of proxies.
type site struct {
	*clustertest.Sim
	t       *testing.T
	proxies int
}

func withSite(t *testing.T, change func(*node.Options), test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{Sim: clustertest.NewSim(t), t: t}
		defer s.Close()

		s.Net.Buffered = true
		s.Clock = func(string) func() time.Time { return time.Now }
		s.Change = func(o *node.Options) {
			o.Scripts = lua.New(quiet)
			o.JoinSteps = 2
			if change != nil {
				change(o)
			}
		}
		s.Add("a")
		s.Add("b", "a")
		s.Add("c", "a")
		s.settle()
		test(t, s)
	})
}

// Add starts a node that announces SET, as all do here.
func (s *site) Add(name string, seeds ...string) {
	for i := range seeds {
		seeds[i] += ":7001"
	}
	n := s.Open(name, nil, seeds...).Node

	events, err := notify.ParseEvents("E$")
	check(s.t, err)
	n.Notifier().SetEvents(events)
	check(s.t, n.Start(s.t.Context()))
}

// settle also lets the tables of the proxies follow.
func (s *site) settle() {
	s.Settled()
	<-time.After(refreshEvery + time.Second)
}

// proxy starts one on the machine of that name.
func (s *site) proxy(name string, o Options) *Proxy {
	s.proxies++
	o.Addr = fmt.Sprint("127.0.0.1:", 6378+s.proxies)
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	o.Server.IO = server.IOStd
	o.Server.Unprotected = true
	if o.Upstream.Dialer == nil {
		o.Upstream.Dialer = s.Net.Dialer(name)
	}
	o.listen = func(addr string) net.Listener { return tcpListener{s.Net.Listen(name, addr)} }

	return startProxy(s.t, o, "a:7001", "b:7001", "c:7001")
}

func (s *site) dial(addr string) *conn { return s.dialAs(addr, "", "") }

func (s *site) dialAs(addr, user, password string) *conn {
	o := respclient.Options{Proto: 2, Dialer: s.Net.Dialer("client"), Username: user, Password: password}
	x, err := respclient.DialExclusive(s.t.Context(), addr, o)
	check(s.t, err)
	s.t.Cleanup(func() { x.Close() })
	return &conn{s.t, x}
}

// replace stops a node in order, and starts it again.
func (s *site) replace(name, seed string) {
	s.Stop(name)
	s.Add(name, seed)
	s.Settled()
}

// crash kills a node, and has the others find out.
func (s *site) crash(name string, others ...string) {
	s.Kill(name)
	s.bury(name, others...)
}

func (s *site) bury(name string, others ...string) {
	for _, other := range others {
		s.Rumours.Bury(s.ID(other), s.ID(name))
	}
}

func ownerOf(p *Proxy, key string) string {
	return strings.TrimSuffix(p.sides[New].owner(ring.SlotString(key)), ":7001")
}

// keyAt returns a key of a node.
func keyAt(p *Proxy, name string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("k", i); ownerOf(p, key) == name {
			return key
		}
	}
}

// publishingNode returns the node to which a proxy sends PUBLISH, and the two others.
func publishingNode(p *Proxy) (name string, others []string) {
	name = strings.TrimSuffix(p.sides[New].owner(0), ":7001")
	return name, strings.Fields(strings.Replace("a b c", name, "", 1))
}
