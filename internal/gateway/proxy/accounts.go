package proxy

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// maxAccounts bounds the users of the upstream that have connections at one time.
const maxAccounts = 64

// credentials are what a connection says when it is made.
type credentials struct {
	user, password string
	db             dbkey.DB
}

// account is a user of the upstream, with the connections that its clients share.
//
// A connection has one user, so clients can share connections only with others of the same login.
// It has one database too, so each has an account of its own; see in.
type account struct {
	credentials
	p        *Proxy
	root     *account                     // of database 0, which alone has sessions, others and a canary
	routes   [][2][2]route                // by loop, which guards them, side and protocol
	peers    []*respclient.Peers          // by side: for commands on whole nodes, which would hold up the others
	listers  []*respclient.Peers          // likewise for KEYS, which would hold up those
	flushers []*respclient.Peers          // and for flushes
	sessions map[*server.Session]struct{} // guarded by accounts.mu
	closed   atomic.Bool

	growing sync.Mutex // held to replace others
	others  atomic.Pointer[map[dbkey.DB]*account]

	canary  atomic.Pointer[respclient.Exclusive] // see setCanary
	noMulti bool                                 // the user may not run MULTI; owned by recheck
}

type route struct {
	shape *shape
	pipe  *respclient.Pipeline
}

// accounts has those of Options.ClientAuth.
type accounts struct {
	mu  sync.Mutex
	all map[credentials]*account
}

func (p *Proxy) newAccount(as credentials) (*account, error) {
	a := &account{credentials: as, p: p, sessions: map[*server.Session]struct{}{}, routes: make([][2][2]route, len(p.loops))}
	a.root = a
	for _, u := range p.sides {
		o := u.connOptions(&as, 2)
		o.MaxReply = max(o.MaxReply, respclient.DefaultMaxReply) // a longer reply breaks the connection
		peers, err := respclient.NewPeers(o)
		if err != nil {
			return nil, err
		}
		a.peers = append(a.peers, peers)

		o.StallAfter = longestListing * p.nodeWait
		listers, err := respclient.NewPeers(o)
		if err != nil {
			return nil, err
		}
		a.listers = append(a.listers, listers)

		flushers, err := respclient.NewPeers(o)
		if err != nil {
			return nil, err
		}
		a.flushers = append(a.flushers, flushers)
	}
	return a, nil
}

// pipeline returns the shared connections for a protocol version. The loop is locked.
func (a *account) pipeline(l *loopState, u *upstream, sh *shape, proto int) *respclient.Pipeline {
	r := &a.routes[l.index][u.side][proto-2]
	if r.shape != sh {
		if r.pipe != nil {
			r.pipe.Close()
		}
		*r = route{sh, l.NewPipeline(respclient.PipelineOptions{Conn: u.connOptions(&a.credentials, proto),
			Router: u.table(sh), Addr: sh.addr, Ordered: sh.native && sh.cluster, Unsharded: sh.sharding == ring.Unsharded, Capability: u.p.capability(sh), Breaker: &u.breakers,
			Replicas: u.replicas(sh)})}
		if a.closed.Load() {
			r.pipe.Close()
		}
	}
	return r.pipe
}

// login lets the upstream check a client's password; see server.Options.Login.
func (p *Proxy) login(s *server.Session, user, password string) (ok bool, refusal string) {
	as := credentials{user: user, password: password}
	if user == "default" {
		as.user = "" // servers before Redis 6 have no names
	}
	if password == "" {
		return false, ""
	}
	x, err := p.sides[New].dialAny(&as)
	switch {
	case errors.Is(err, errs.ErrAuth):
		return false, ""
	case err != nil:
		return false, unavailable(err)
	}
	a, unused, err := p.openAccount(as, s)
	p.closeAccount(unused)
	if err != nil || !a.canary.CompareAndSwap(nil, x) {
		x.Close()
	}
	if err != nil {
		return false, replycode.Busy + " " + err.Error()
	}
	if c := p.clientOf(s); c.account != a {
		p.accounts.release(c.account, s)
		c.account = a
	}
	return true, ""
}

// dialAny connects to the first of a few servers that answers.
func (u *upstream) dialAny(as *credentials) (x *respclient.Exclusive, err error) {
	const tries = 3
	addrs := u.candidates()
	for _, addr := range addrs[:min(len(addrs), tries)] {
		if x, err = respclient.DialExclusive(u.p.ctx, addr, u.connOptions(as, 2)); err == nil || errors.Is(err, errs.ErrAuth) {
			break
		}
	}
	return x, err
}

// openAccount finds or makes an account for one more session. The caller closes unused, which has
// made room for it.
func (p *Proxy) openAccount(as credentials, s *server.Session) (a, unused *account, err error) {
	t := &p.accounts
	t.mu.Lock()
	defer t.mu.Unlock()
	a = t.all[as]
	if a == nil {
		for key, old := range t.all {
			if len(t.all) == maxAccounts && len(old.sessions) == 0 {
				unused = old
				delete(t.all, key)
			}
		}
		if len(t.all) == maxAccounts {
			return nil, nil, fmt.Errorf("%d users are signed in, the limit of upstream-auth client; try again later", maxAccounts)
		}
		if a, err = p.newAccount(as); err != nil {
			return nil, unused, err
		}
		if t.all == nil {
			t.all = map[credentials]*account{}
		}
		t.all[as] = a
	}
	a.sessions[s] = struct{}{}
	return a, unused, nil
}

func (t *accounts) release(a *account, s *server.Session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(a.sessions, s)
}

func (p *Proxy) closeAccount(a *account) {
	if a == nil || a.closed.Swap(true) {
		return
	}
	a.setCanary(nil)
	for i, l := range p.loops {
		l.Lock()
		for _, side := range a.routes[i] {
			for _, r := range side {
				if r.pipe != nil {
					r.pipe.Close()
				}
			}
		}
		l.Unlock()
	}
	a.closePeers()
	for _, other := range a.otherDatabases() {
		p.closeAccount(other)
	}
}

func (a *account) closePeers() {
	for _, peers := range slices.Concat(a.peers, a.listers, a.flushers) {
		peers.Close()
	}
}

// closeAccounts is called when no session is left.
func (p *Proxy) closeAccounts() {
	p.closeAccount(p.own)
	for _, a := range p.accounts.all {
		p.closeAccount(a)
	}
}
