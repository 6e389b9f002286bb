package twin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/await"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/topology"
)

// maxTwinNodes bounds the nodes of one twin that are asked.
const maxTwinNodes = 1024

var errConnecting = errors.New("no answer yet")

// directory knows the nodes of a twin: all that any answering one has in its View.
type directory struct {
	mu     sync.Mutex
	nodes  map[topology.NodeID]*twinNode
	routes map[string]member // who was found behind the given addresses, and what it advertised
	unmet  error             // why there is no node
}

// twinNode is guarded by the lock of its directory.
type twinNode struct {
	member
	stop      context.CancelFunc
	roster    roster
	problem   error
	found     moment
	heard     moment // nothing older is owed
	roundTrip time.Duration
	side
}

func (n *twinNode) answers() bool { return n.problem == nil || n.problem == errNoLinkBack }

func (d *directory) forgetMembers() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		n.stop()
	}
	d.nodes, d.routes, d.unmet = map[topology.NodeID]*twinNode{}, map[string]member{}, errConnecting
}

// discover tries the given addresses whenever a node is missing. It ends with the link.
func (s *Service) discover(l *clusterLink) {
	for ok := true; ok; ok = await.Sleep(l.ctx, time.Second) {
		if l.prune() {
			continue
		}
		r := l.record.Load()
		found := s.greet(l.ctx, r.Addrs)
		l.mu.Lock()
		for _, g := range found {
			if g.err != nil {
				l.unmet = g.err
			} else if slices.Contains(l.record.Load().Addrs, g.addr) {
				l.routes[g.addr] = member{g.id, s.meet(l, g.id).addr}
			}
		}
		l.mu.Unlock()
	}
}

// meet returns a node, and begins to ask it if it is new. The directory is locked.
func (s *Service) meet(l *clusterLink, id topology.NodeID) *twinNode {
	if l.nodes[id] == nil {
		ctx, stop := context.WithCancel(l.ctx)
		n := &twinNode{member: member{id: id}, stop: stop, problem: errConnecting, found: l.began}
		if len(l.nodes) > 0 {
			n.found = s.now()
		}
		l.nodes[id] = n
		s.wg.Go(func() { (&asker{s: s, link: l, node: n}).run(ctx) }) // ends with ctx
	}
	return l.nodes[id]
}

// prune forgets the silent nodes that the twin has given up. It reports whether all others answer.
func (d *directory) prune() (whole bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	nodes := slices.Collect(maps.Values(d.nodes))
	whole = slices.ContainsFunc(nodes, (*twinNode).answers)
	for i, some := 0, whole; some && i < len(nodes); i++ {
		n := nodes[i]
		lists := func(by *twinNode) bool {
			return by.answers() && slices.ContainsFunc(by.roster.members, func(m member) bool { return m.id == n.id })
		}
		switch {
		case n.answers():
		case slices.ContainsFunc(nodes, lists):
			whole = false
		default:
			n.stop()
			delete(d.nodes, n.id)
		}
	}
	return whole
}

// addrOf prefers an address that the operator has given, which may be a tunnel or behind NAT. The
// directory is locked.
func (d *directory) addrOf(n *twinNode) string {
	for _, addr := range slices.Sorted(maps.Keys(d.routes)) {
		if m := d.routes[addr]; m.id == n.id && (m.addr == "" || m.addr == n.addr) {
			return addr
		}
	}
	return n.addr
}

func (s *Service) connect(ctx context.Context, l *clusterLink, n *twinNode) (*link.Conn, error) {
	l.mu.Lock()
	addr := l.addrOf(n)
	l.mu.Unlock()
	conn, err := s.dial(ctx, addr)
	if err != nil || conn.PeerID() == n.id {
		return conn, err
	}
	l.mu.Lock()
	delete(l.routes, addr)
	l.mu.Unlock()
	return nil, errors.Join(fmt.Errorf("%s: another node answers there now", addr), conn.Close())
}

// learn takes in how a node describes its cluster.
func (s *Service) learn(l *clusterLink, from *twinNode, r *roster) error {
	for _, id := range r.links {
		if slices.Contains(s.linkIDs(), id) {
			return errOwn
		}
		if other := s.linkTo(id); other != nil && other != l {
			return fmt.Errorf("link %s leads to the same cluster; remove one of the two", other.name())
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes[from.id] != from {
		return context.Canceled
	}
	if len(r.members) > maxTwinNodes {
		return fmt.Errorf("the twin has %d nodes, limit %d", len(r.members), maxTwinNodes)
	}
	from.roster = *r
	for _, m := range r.members {
		s.meet(l, m.id).addr = m.addr
	}
	for addr, m := range l.routes {
		if n := l.nodes[m.id]; n != nil {
			l.routes[addr] = member{m.id, cmp.Or(m.addr, n.addr)}
		}
	}
	return nil
}

// linkTo returns the link that leads to the cluster which has a link of this ID, or nil.
func (s *Service) linkTo(id uint64) *clusterLink {
	return s.linkWith(func(n *twinNode) bool { return slices.Contains(n.roster.links, id) })
}

func (s *Service) linkWith(match func(*twinNode) bool) *clusterLink {
	for _, l := range s.all() {
		l.mu.Lock()
		found := slices.ContainsFunc(slices.Collect(maps.Values(l.nodes)), match)
		l.mu.Unlock()
		if found {
			return l
		}
	}
	return nil
}

func (d *directory) failed(n *twinNode, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n.problem = err
}

// answered notes an answer whose drops have been executed.
func (d *directory) answered(n *twinNode, a *answer, read moment, roundTrip time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.problem, n.side, n.roundTrip = nil, a.side, roundTrip; !a.linked {
		n.problem = errNoLinkBack
	} else if a.complete {
		n.heard = read
	}
}

// size counts the nodes, and reports whether one of them knows of all that answer. If it does not,
// the twin may be split, and that node's values may have been changed on the other side.
func (d *directory) size(n *twinNode) (nodes int, united bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, other := range d.nodes {
		if other.answers() {
			nodes++
		}
	}
	return max(nodes, 1), len(n.roster.members) >= nodes
}

// busiest is the highest rate of reads among the nodes.
func (d *directory) busiest() (rate int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		rate = max(rate, n.rate)
	}
	return rate
}

// heard is the moment before which the twin has changed nothing that is not dropped here.
func (d *directory) heard() moment {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.nodes) == 0 {
		return 0
	}
	at := moment(math.MaxInt64)
	for _, n := range d.nodes {
		at = min(at, n.heard)
	}
	return at
}

// heard is that of all twins together.
func (s *Service) heard() moment {
	at := s.now()
	for _, l := range s.all() {
		at = min(at, l.heard())
	}
	return at
}
