package proxy

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// This file says where the proxy listens. subscriber.mu is held in all of it.
//
// Every member has an own feed with all topics, so nothing has to be switched when slots move or members
// come and go: a member that stops ends its feed after its last message, and one that starts keeps its
// first messages until the proxy has found it. If a member can have none, because it is of an earlier
// release or out of reach, one of the others passes on what that member relays to it.
//
// Without any own feed, as in front of Redis, ordinary channels are subscribed to at one node, the carrier.

// remembered is how long a process is known after it was last listed. That outlasts what it keeps for a
// replay, and the lists of members that have not heard of its end.
const remembered = time.Minute

type coverage struct {
	own      []*feed
	members  map[msgfeed.Process]msgfeed.Member // that any own feed lists
	plain    map[string]bool                    // addresses of members that take only plain feeds
	failed   map[string]time.Time               // addresses whose last feed has broken, or never stood
	heard    map[msgfeed.Process]time.Time      // a replay of these might repeat messages
	finished map[msgfeed.Process]time.Time      // these have ended their feeds

	standIn  *feed
	stoodFor map[string]bool // IDs

	changed   bool // a list of members has, since coveredAt
	coveredAt time.Time

	carrier *feed
	carried bool // there has been one since the last own feed
}

func newCoverage() coverage {
	return coverage{failed: map[string]time.Time{}, heard: map[msgfeed.Process]time.Time{}, finished: map[msgfeed.Process]time.Time{}}
}

// needsTable reports whether some topics are placed by the owners of slots.
func (c *coverage) needsTable() bool { return len(c.own) == 0 || len(c.plain) > 0 }

// noteEnd looks at a feed that has ended.
func (s *subscriber) noteEnd(f *feed, now time.Time) {
	c := &s.coverage
	c.changed = true
	reason := f.addr + ": " + f.fault.Error()

	switch {
	case f.last != "":
		c.finished[f.process()] = now
		if f.last != msgfeed.HandedOver {
			s.noteGapInAll(reason)
		}
		return
	case f.isOwn(), f.state < held && !f.retry && c.lists(f.addr):
		s.noteGapInAll(reason)
	default:
		for t := range f.topics {
			s.noteGap(t, reason)
		}
	}
	c.failed[f.addr] = now
}

func (c *coverage) lists(addr string) bool {
	for _, m := range c.members {
		if m.Addr == addr {
			return true
		}
	}
	return false
}

// coverMembers gives each member an own feed, or else a stand-in.
func (s *subscriber) coverMembers(now time.Time, joined []*feed) {
	c := &s.coverage
	if !c.changed && len(joined) == 0 && now.Sub(c.coveredAt) < checkEvery/2 { // each SUBSCRIBE makes rounds
		return
	}
	c.changed = false
	c.coveredAt = now

	for _, f := range joined {
		s.admit(f, now)
	}
	s.listMembers(now)

	wasPlain := c.plain
	c.plain = map[string]bool{}
	uncovered := map[string]bool{}
	for _, m := range c.members {
		if slices.ContainsFunc(c.own, func(f *feed) bool { return f.addr == m.Addr || f.process() == m.Process }) {
			continue
		}

		if f := s.feeds[m.Addr]; (f != nil) && (f.state >= held) {
			c.plain[m.Addr] = true
		} else {
			s.feedAt(m.Addr, checkEvery)
		}
		if _, failed := c.failed[m.Addr]; failed || c.plain[m.Addr] {
			uncovered[m.ID] = true
			c.heard[m.Process] = now
		}
	}

	if !maps.Equal(wasPlain, c.plain) {
		s.incomplete = true
	}
	s.standInFor(uncovered)
}

// admit decides how a feed that has connected begins.
func (s *subscriber) admit(f *feed, now time.Time) {
	c := &s.coverage
	delete(c.failed, f.addr)
	if !f.isOwn() {
		return
	}

	_, heard := c.heard[f.process()]
	_, stoodFor := c.stoodFor[f.process().ID]
	switch {
	case heard || stoodFor || c.carried:
		s.noteGapInAll(f.addr + " is heard directly again")
	case slices.Contains(slices.Collect(maps.Values(s.wanted)), true):
		f.replays = true
	}
	c.heard[f.process()] = now
}

// listMembers joins the lists of all own feeds, and forgets what is over.
func (s *subscriber) listMembers(now time.Time) {
	c := &s.coverage
	c.own = c.own[:0]
	c.members = map[msgfeed.Process]msgfeed.Member{}

	for _, addr := range slices.Sorted(maps.Keys(s.feeds)) {
		f := s.feeds[addr]
		if f.state < held || !f.isOwn() {
			continue
		}
		// A node can have two names, such as a seed's and the one that it announces.
		if slices.ContainsFunc(s.feedsOf(f.process()), func(other *feed) bool { return other.outranks(f) }) {
			f.stop(nil)
			delete(s.feeds, addr)
			continue
		}

		c.own = append(c.own, f)
		for _, m := range f.members {
			c.members[m.Process] = m
		}
	}

	for process := range c.members {
		if _, heard := c.heard[process]; heard || c.carried {
			c.heard[process] = now
		}
		if _, finished := c.finished[process]; finished {
			c.finished[process] = now
			delete(c.members, process)
		}
	}

	if len(c.own) > 0 {
		c.carried = false
		c.carrier = nil
		maps.DeleteFunc(c.failed, func(addr string, _ time.Time) bool { return !c.lists(addr) })
	}
	maps.DeleteFunc(c.failed, func(_ string, at time.Time) bool { return now.Sub(at) > remembered })
	maps.DeleteFunc(c.heard, func(_ msgfeed.Process, at time.Time) bool { return now.Sub(at) > remembered })
	maps.DeleteFunc(c.finished, func(_ msgfeed.Process, at time.Time) bool { return now.Sub(at) > remembered })
}

func (s *subscriber) feedsOf(process msgfeed.Process) (all []*feed) {
	for _, f := range s.feeds {
		if f.state >= held && f.isOwn() && f.process() == process {
			all = append(all, f)
		}
	}
	return all
}

// outranks says which of two feeds of one process stays.
func (f *feed) outranks(other *feed) bool {
	return f.state > other.state || (f.state == other.state && f.addr < other.addr)
}

// standInFor has one own feed pass on the messages of some members.
func (s *subscriber) standInFor(ids map[string]bool) {
	c := &s.coverage
	if !slices.Contains(c.own, c.standIn) {
		if len(c.stoodFor) > 0 {
			s.noteGapInAll("the node has gone through which others were heard")
		}
		c.standIn = nil
		c.stoodFor = nil
	}
	if maps.Equal(ids, c.stoodFor) {
		return
	}

	for id := range ids {
		if _, already := c.stoodFor[id]; !already {
			s.noteGapInAll("the member " + id + " is heard through another")
		}
	}

	if c.standIn == nil {
		c.standIn = c.own[0]
	}
	c.stoodFor = ids
	c.standIn.send("CLIENT", "CAPA", msgfeed.Also+strings.Join(slices.Sorted(maps.Keys(ids)), ","))
	c.standIn.noteStop()
	c.standIn.ping(0) // a client that has waited for the member counts on this
}

// noteStop says that the feed stops carrying something with the commands that are queued.
func (f *feed) noteStop() { f.stopsAt = f.answered + uint64(len(f.pings)) + 1 }

// release lets the messages of new feeds begin, once no other feed can bring the same ones.
func (s *subscriber) release() {
	overlaps := false
	for _, f := range s.feeds {
		overlaps = overlaps || f.answered < f.stopsAt
	}

	carriers := carriers{}
	for _, f := range s.feeds {
		if f == s.coverage.carrier || slices.Contains(s.coverage.own, f) {
			carriers[f.addr] = f.isOwn() && !s.u.p.o.CountOwnOnly
		}

		switch {
		case f.state != held:
		case !f.isOwn():
			f.state = live
		case f.replays: // no other feed has had its messages
			f.state = live
			f.send("CLIENT", "CAPA", msgfeed.Replay)
			f.ping(0)
		case !overlaps:
			f.state = live
			f.send("CLIENT", "CAPA", msgfeed.Live)
			f.ping(0)
		}
	}
	s.carriers.Store(&carriers)
}

// feedAt returns the feed at an address if it is connected. Otherwise it dials, with a pause after a failure.
func (s *subscriber) feedAt(addr string, pause time.Duration) *feed {
	f := s.feeds[addr]
	failedAt, failed := s.coverage.failed[addr]
	if f == nil && addr != "" && time.Since(failedAt) >= pause {
		f = s.open(addr, failed)
	}

	if f == nil || f.state < held {
		return nil
	}
	return f
}

// staysAtItsNode reports whether the messages of a topic are not relayed to the other nodes.
func (t topic) staysAtItsNode() bool {
	return t.kind == command.SSubscribe || strings.HasPrefix(t.name, "__key")
}

// owners asks the table once in a round, since that goes through the slots.
func (s *subscriber) owners() []string {
	if s.nodes == nil {
		s.nodes = s.u.nodes()
	}
	return s.nodes
}

// homes returns the addresses at which proxies publish to a topic, or nodes announce the events of their keys.
func (s *subscriber) homes(t topic) []string {
	switch {
	case t.kind == command.SSubscribe:
		return []string{s.u.owner(ring.SlotString(t.name))}
	case t.staysAtItsNode():
		return s.owners()
	}
	return []string{s.u.owner(0)}
}

// where returns the feeds that should have a topic, and whether that is all that it needs.
func (s *subscriber) where(t topic) (feeds []*feed, complete bool) {
	c := &s.coverage
	sh := s.u.shape.Load()

	switch {
	case sh == nil || sh.fragile:
		return nil, sh != nil
	case len(c.own) > 0 && (len(c.plain) == 0 || !t.staysAtItsNode()):
		return c.own, true
	case !t.staysAtItsNode():
		carrier := s.findCarrier()
		if carrier == nil {
			return nil, false
		}
		return []*feed{carrier}, true
	}

	feeds = slices.Clone(c.own)
	complete = true
	for _, addr := range s.homes(t) {
		if len(c.own) > 0 && !c.plain[addr] {
			continue
		}

		if f := s.feedAt(addr, resubscribeEvery); f != nil {
			feeds = append(feeds, f)
		} else {
			complete = false
		}
	}
	return feeds, complete && len(feeds) > 0
}

// findCarrier keeps the carrier for as long as it answers. It tries the nodes one at a time, and
// last the one that has failed last.
func (s *subscriber) findCarrier() *feed {
	c := &s.coverage
	if f := c.carrier; f != nil && s.feeds[f.addr] == f && (s.u.shape.Load().cluster || f.addr == s.u.owner(0)) {
		return f
	}

	c.carrier = nil
	nodes := slices.Clone(s.owners())
	slices.SortStableFunc(nodes, func(a, b string) int { return c.failed[a].Compare(c.failed[b]) })
	if len(nodes) > 0 {
		c.carrier = s.feedAt(nodes[0], resubscribeEvery)
	}

	c.carried = c.carried || c.carrier != nil
	return c.carrier
}

// place subscribes to a wanted topic at exactly the feeds that should have it.
func (s *subscriber) place(t topic) {
	if _, wanted := s.wanted[t]; !wanted {
		return
	}

	feeds, complete := s.where(t)
	s.incomplete = s.incomplete || !complete
	s.withdraw(t, feeds)

	for _, f := range feeds {
		if f.topics[t] {
			continue
		}

		f.subscribe(t, true)
		if s.counts[t] > 1 {
			f.recount[t] = true
		}
		if !f.isOwn() {
			s.noteGap(t, "a subscription has moved to "+f.addr)
		}
	}
}

// withdraw ends a subscription at all but some feeds.
func (s *subscriber) withdraw(t topic, but []*feed) {
	_, wanted := s.wanted[t]

	for _, f := range s.feeds {
		if !f.topics[t] || slices.Contains(but, f) {
			continue
		}

		f.subscribe(t, false)
		if wanted {
			f.noteStop()
			s.noteGap(t, "a subscription has left "+f.addr)
		}
	}
}

// stands reports whether a topic has all the subscriptions that it needs.
func (s *subscriber) stands(t topic) bool {
	feeds, complete := s.where(t)
	return complete && !slices.ContainsFunc(feeds, func(f *feed) bool { return !f.topics[t] || f.refused[t] != "" })
}

// dropLost forgets the shard channels that the node of a plain feed does not keep. They are placed
// again after a pause, in which the table may follow.
func (s *subscriber) dropLost(f *feed, now time.Time) {
	for t := range f.topics {
		if t.kind == command.SSubscribe && (f.lost[allSlots] || f.lost[ring.SlotString(t.name)]) {
			delete(f.topics, t)
			delete(f.refused, t)
			s.noteGap(t, "a shard channel has left "+f.addr)
		}
	}

	clear(f.lost)
	s.refreshSoon()
	s.incomplete = true
	s.placedAt = now
}
