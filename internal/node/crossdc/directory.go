package crossdc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// maxTwinNodes bounds the nodes of one twin that are asked.
const maxTwinNodes = 1024

var errConnecting = errors.New("no answer yet")

// directory knows the nodes of a twin: all that any answering one has in its View.
type directory struct {
	mu           sync.Mutex
	nodes        map[topology.NodeID]*twinNode
	routes       map[string]member          // who was found behind the given addresses, and what it advertised
	unmet        error                      // why there is no node
	callers      map[topology.NodeID]string // the addresses of nodes that have called, until upkeep meets them
	recalled     uint64                     // the stamp of the memo whose nodes were last met
	twinLink     uint64                     // the ID of the twin's link, as last heard
	sealedRecord []byte                     // the latest, until the memo has it
	unreviewed   bool                       // it has changed while the memo could not be amended
}

// twinNode is guarded by the lock of its directory.
type twinNode struct {
	member
	stop       context.CancelFunc
	memberList memberList
	standing   standing // empty from earlier releases
	problem    error
	found      moment
	heard      moment // nothing older is pending
	roundTrip  time.Duration
	side
}

func (n *twinNode) answers() bool { return n.problem == nil || n.problem == errNoLinkBack }

// bootOf returns that of a member in the node's member list; 0 if it is not known.
func (n *twinNode) bootOf(id topology.NodeID) uint64 {
	i := slices.IndexFunc(n.memberList.members, func(m member) bool { return m.id == id })
	if i < 0 || i >= len(n.standing.boots) {
		return 0
	}
	return n.standing.boots[i]
}

// answering lists the nodes that answer, by ID. The directory is locked.
func (d *directory) answering() (nodes []*twinNode) {
	for _, n := range d.nodes {
		if n.answers() {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *twinNode) int { return a.id.Compare(b.id) })
	return nodes
}

// forgotten reports whether no node but one may still know the link. A new node that has yet to find
// its cluster must not be reminded of it: it would take invalidations that are meant for the others.
func (d *directory) forgotten(but *twinNode) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		if n != but && (n.problem == nil || n.problem == errConnecting) {
			return false
		}
	}
	return true
}

func (d *directory) forgetMembers() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		n.stop()
	}
	d.nodes, d.routes, d.unmet = map[topology.NodeID]*twinNode{}, map[string]member{}, errConnecting
	d.callers = map[topology.NodeID]string{}
}

// discover tries the given addresses whenever a node is missing. It ends with the link.
func (s *Service) discover(l *clusterLink) {
	for ok := true; ok; ok = await.Sleep(l.ctx, time.Second) {
		whole, pruned := l.prune()
		if pruned {
			s.review(l)
		}
		if whole {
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

// introduce has a node of the twin asked that has called from an address which may be new.
func (s *Service) introduce(l *clusterLink, m member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := l.nodes[m.id]; m.addr != "" && (n == nil || !n.answers()) && len(l.nodes)+len(l.callers) < maxTwinNodes {
		l.callers[m.id] = m.addr
		s.wake.Notify()
	}
}

// meetKnown begins to ask the nodes that have called and, while none answers, those that the members
// remember.
func (s *Service) meetKnown(l *clusterLink) {
	m := s.memoOf(l)
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.Stamp != l.recalled && slices.Equal(m.Given, l.record.Load().Addrs) && len(l.answering()) == 0 {
		l.recalled = m.Stamp
		for _, p := range m.Processes {
			if !p.Gone {
				s.meet(l, p.ID).addr = p.Addr
			}
		}
	}
	for id, addr := range l.callers {
		s.meet(l, id).addr = addr
	}
	clear(l.callers)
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
//
// Silence alone is no reason: the node may be serving behind a cut, with changes to tell. Only its own
// cluster can say that it is gone.
func (d *directory) prune() (whole, pruned bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	nodes := slices.Collect(maps.Values(d.nodes))
	whole = slices.ContainsFunc(nodes, (*twinNode).answers)
	for i, some := 0, whole; some && i < len(nodes); i++ {
		n := nodes[i]
		lists := func(by *twinNode) bool {
			return by.answers() && slices.ContainsFunc(by.memberList.members, func(m member) bool { return m.id == n.id })
		}
		switch {
		case n.answers():
		case n.problem == errConnecting, slices.ContainsFunc(nodes, lists):
			whole = false
		default:
			n.stop()
			delete(d.nodes, n.id)
			pruned = true
		}
	}
	return whole, pruned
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

func (s *Service) connect(ctx context.Context, l *clusterLink, n *twinNode) (*respclient.Conn, error) {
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
func (s *Service) learn(l *clusterLink, from *twinNode, a *answer) error {
	r, st := a.memberList, cmp.Or(a.standing, new(standing))
	for _, id := range r.links {
		if slices.Contains(s.linkIDs(), id) {
			return errOwn
		}
		if other := s.linkTo(id); other != nil && other != l {
			return fmt.Errorf("link %s leads to the same cluster; remove one of the two", other.name())
		}
	}
	if len(r.members) > maxTwinNodes {
		return fmt.Errorf("the twin has %d nodes, limit %d", len(r.members), maxTwinNodes)
	}
	if l.newTwinLink(st.link) { // another member may find that all has to age; its order is yet to come
		s.silenceAll()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes[from.id] != from || l.ctx.Err() != nil {
		return context.Canceled
	}
	next := twinNode{memberList: *r, standing: *st}
	boot := next.bootOf(from.id)
	if boot != from.bootOf(from.id) {
		s.noteDeath(l, from)
		from.found, from.heard = max(from.found, from.heard), 0
	}
	from.memberList, from.standing = next.memberList, next.standing
	from.standing.sealedRecord = nil        // it borrows from the answer
	s.noteEnding(l, from.id, boot, running) // it may have been a firewall that refused
	if len(st.sealedRecord) > 0 {
		l.sealedRecord = slices.Clone(st.sealedRecord)
	}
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

// newTwinLink notes the ID of the twin's link, and reports whether it was another before.
func (d *directory) newTwinLink(id uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.twinLink
	d.twinLink = cmp.Or(id, before)
	return before != 0 && before != d.twinLink
}

// linkTo returns the link that leads to the cluster which has a link of this ID, or nil.
func (s *Service) linkTo(id uint64) *clusterLink {
	if l := s.linkWith(func(n *twinNode) bool { return slices.Contains(n.memberList.links, id) }); l != nil {
		return l
	}
	for _, l := range s.all() {
		if m := s.memoOf(l); slices.Contains(m.Links, id) && slices.Equal(m.Given, l.record.Load().Addrs) {
			return l
		}
	}
	return nil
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

func (s *Service) failed(l *clusterLink, n *twinNode, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n.problem = err
	if errors.Is(err, syscall.ECONNREFUSED) {
		s.noteDeath(l, n)
	}
}

// answered notes an answer whose invalidations have been executed.
func (d *directory) answered(n *twinNode, a *answer, read moment, roundTrip time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n.problem, n.side, n.roundTrip = nil, a.side, roundTrip
	if !a.linked {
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
	return max(nodes, 1), len(n.memberList.members) >= nodes
}

// roundTrip is the longest to any node.
func (d *directory) roundTrip() (longest time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		longest = max(longest, n.roundTrip)
	}
	return longest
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

// heard is the moment before which the twin has changed nothing that is not invalidated here.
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
