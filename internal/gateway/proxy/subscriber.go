package proxy

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

const (
	// resubscribeEvery is the pause between attempts while a subscription is missing.
	resubscribeEvery = 50 * time.Millisecond
	// untilGivenUp outlasts the silence after which a feed is ended, and the rounds that replace it.
	untilGivenUp = minStall + checkEvery/2
)

// topic is a channel, pattern or shard channel.
type topic struct {
	kind command.ID // the command that subscribes to it
	name string
}

// subscriber holds the upstream subscriptions for the topics that some client wants. coverage.go says
// where, and gaps.go what happens if messages may have been missed.
//
// A connection for each subscribing client would be simpler, but the nodes would then send every
// message once for each, and a proxy exists to spare them connections.
type subscriber struct {
	u        *upstream
	wake     await.Signal
	progress await.Broadcast // a feed has changed
	carriers atomic.Pointer[carriers]
	gaps     atomic.Int64

	// The server calls in under a lock of its own, which a round takes too. So this part has another.
	inbox struct {
		sync.Mutex
		changes map[topic]bool
		counts  map[topic]int
		done    chan struct{} // closed once they stand; nil while nobody waits
	}

	mu         sync.Mutex // never held over I/O
	rounds     uint64
	nodes      []string       // see owners
	wanted     map[topic]bool // true once clients have been told that it stands
	feeds      map[string]*feed
	pending    []confirmation // the oldest first
	coverage   coverage
	gap        gap
	table      *respclient.Table // when all topics were last placed, as is placedAt
	placedAt   time.Time
	incomplete bool // one of them is missing somewhere

	counts        map[topic]int // of subscribers, if above one; see counts.go
	refusalLogged time.Time
}

// carriers has the addresses at which ordinary channels are subscribed to. One has true if PUBLISH there counts
// each subscriber of this proxy. It is immutable.
type carriers map[string]bool

// confirmation waits until the nodes have executed what a round has sent them.
type confirmation struct {
	round  uint64
	began  time.Time
	topics []topic         // the new ones
	vital  map[string]bool // the nodes at which their messages are most likely to appear
	done   chan struct{}   // may be nil
}

func newSubscriber(u *upstream) *subscriber {
	s := &subscriber{u: u, wake: await.NewSignal(), wanted: map[topic]bool{}, feeds: map[string]*feed{}, coverage: newCoverage()}
	s.gap.since = map[topic]uint64{}
	s.counts = map[topic]int{}
	s.inbox.changes = map[topic]bool{}
	s.inbox.counts = map[topic]int{}
	s.carriers.Store(new(carriers))
	return s
}

func (h handler) Interest(kind command.ID, name string, wanted bool) {
	if wanted && h.o.Plan != nil {
		h.o.Plan.Observe(Command{Spec: command.ByID(kind), Args: [][]byte{nil, []byte(name)}}, false)
	}
	for _, u := range h.sides {
		u.subs.inbox.Lock()
		u.subs.inbox.changes[topic{kind, name}] = wanted
		u.subs.inbox.Unlock()
		u.subs.wake.Notify()
	}
}

// Subscribed waits until the upstream has the subscriptions so far. A client that has its confirmation
// expects every message that is published afterwards.
func (h handler) Subscribed(kind command.ID, names []string) (refusal string) {
	for _, u := range h.sides {
		u.subs.awaitRound(u.subs.patience())
	}

	// During a move, the other side has no publishers of ours.
	first, _ := h.route()

	return first.subs.refusalOf(kind, names)
}

// Unsubscribed waits until the upstream no longer counts what has ended.
func (h handler) Unsubscribed() {
	for _, u := range h.sides {
		u.subs.awaitRound(h.nodeWait)
	}
}

// awaitRound waits for the confirmation of what is in the inbox.
func (s *subscriber) awaitRound(limit time.Duration) {
	s.inbox.Lock()
	if s.inbox.done == nil {
		s.inbox.done = make(chan struct{})
	}
	done := s.inbox.done
	s.inbox.Unlock()

	s.wake.Notify()
	await.Within(s.u.p.ctx, limit, done)
}

// patience is how long a new subscription may wait for a node.
func (s *subscriber) patience() time.Duration {
	if !s.u.p.o.KeepAfterGap {
		return max(s.u.p.nodeWait, untilGivenUp)
	}

	return s.u.p.nodeWait
}

// MaySubscribe tries a subscription as the client's own user, if it has one upstream: the shared
// subscription is made as the proxy's.
func (h handler) MaySubscribe(s *server.Session, args [][]byte) (refusal string) {
	h.Flush(s.LoopIndex())
	if !h.o.ClientAuth {
		return ""
	}
	x, err := h.sides[New].dialAny(&h.clientOf(s).account.credentials)
	if err != nil {
		return unavailable(err)
	}
	defer x.Close()
	switch reply, err := x.Do(resp.AppendCommand(nil, args...), 0, time.Now().Add(h.nodeWait)); {
	case err != nil:
		return unavailable(err)
	case reply[0] == '-' && !bytes.HasPrefix(reply, []byte("-MOVED")): // permissions are checked first
		return decode(reply).Text()
	}
	return ""
}

// uncounted returns what the count of a message's receivers lacks at the owner of a slot. Unless that is told the
// numbers, it sees this proxy's subscribers as one, or not at all.
func (s *subscriber) uncounted(channel []byte, shard bool, slot uint16) int {
	countsEach, carries := (*s.carriers.Load())[s.u.owner(slot)]
	if countsEach {
		return 0
	}

	subscriptions, names := s.u.p.srv.Subscribers(channel, shard)
	if shard || carries {
		return subscriptions - names
	}
	return subscriptions
}

func (s *subscriber) run() {
	for ctx, pause := s.u.p.ctx, checkEvery; await.Within(ctx, pause, s.wake) && ctx.Err() == nil; {
		s.inbox.Lock()
		changes := s.inbox.changes
		counts := s.inbox.counts
		done := s.inbox.done
		s.inbox.changes = map[topic]bool{}
		s.inbox.counts = map[topic]int{}
		s.inbox.done = nil
		s.inbox.Unlock()

		pause = checkEvery
		if busy := s.round(changes, counts, done); busy {
			pause = resubscribeEvery
		}
	}
}

// round brings the subscriptions in line with what is wanted, and reports whether something is still under way.
//
// It works from what is wanted and not from a log of commands, so a broken connection, a moved slot
// and a new topic need no separate cases. It never waits, so a silent node holds up no other.
func (s *subscriber) round(changes map[topic]bool, counts map[topic]int, done chan struct{}) (busy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := time.Now()
	s.rounds++
	s.nodes = nil
	next := s.takeChanges(changes)
	next.began = now
	next.done = done
	s.takeCounts(counts)

	joined, ended := s.reviewFeeds(now)
	s.coverMembers(now, joined)

	due := s.incomplete && now.Sub(s.placedAt) >= resubscribeEvery
	moved := s.table != s.u.router.Table() && s.coverage.needsTable()
	placedAll := len(joined) > 0 || ended || due || moved
	if placedAll {
		s.placeAll(now)
	} else {
		for t := range changes {
			s.place(t)
		}
	}

	s.release()
	for _, f := range s.feeds {
		s.tend(f, now, slices.Contains(joined, f))
	}

	if len(changes) > 0 || done != nil || s.gap.noted || (placedAll && len(s.gap.since) > 0) {
		s.pending = append(s.pending, next)
	}
	s.reportGap(now)
	s.confirm(now)
	return s.incomplete || len(s.pending) > 0 || s.gap.noted
}

// takeChanges updates wanted, and returns the confirmation of the new topics.
func (s *subscriber) takeChanges(changes map[topic]bool) confirmation {
	next := confirmation{round: s.rounds, vital: map[string]bool{}}

	for t, wanted := range changes {
		if !wanted {
			delete(s.wanted, t)
			delete(s.counts, t)
			delete(s.gap.since, t)
			continue
		}

		s.wanted[t] = false // whoever had it before has gone
		delete(s.gap.since, t)
		next.topics = append(next.topics, t)
		s.askAgain(t)
		for _, addr := range s.homes(t) {
			next.vital[addr] = true
		}
	}

	// An unwanted topic is no longer among those that placeAll goes through.
	for t := range changes {
		if _, wanted := s.wanted[t]; !wanted {
			s.withdraw(t, nil)
		}
	}
	return next
}

// reviewFeeds removes the feeds that have ended, and returns those that have just connected.
func (s *subscriber) reviewFeeds(now time.Time) (joined []*feed, ended bool) {
	for addr, f := range s.feeds {
		if f.missed {
			f.missed = false
			s.noteGapInAll(addr + " was found too late")
		}

		switch {
		case f.fault != nil:
			delete(s.feeds, addr)
			s.noteEnd(f, now)
			ended = ended || f.state >= held || !f.retry
		case f.state == connected:
			f.state = held
			f.heardAt = now
			joined = append(joined, f)
		case len(f.lost) > 0:
			s.dropLost(f, now)
		}
	}
	return joined, ended
}

func (s *subscriber) placeAll(now time.Time) {
	if s.incomplete {
		s.refreshSoon()
	}

	s.table = s.u.router.Table()
	s.placedAt = now
	s.incomplete = false
	for t := range s.wanted {
		s.place(t)
	}
}

func (s *subscriber) refreshSoon() {
	if sh := s.u.shape.Load(); sh != nil && sh.cluster {
		s.u.router.RefreshSoon()
	}
}

// tend writes what the round has queued for a feed, and finds out whether its node still answers.
func (s *subscriber) tend(f *feed, now time.Time, isNew bool) {
	f.retryRefused(now)
	s.tellCounts(f)

	switch {
	case f.state < held:
	case f.changed && isNew:
		f.ping(0)
	case f.changed:
		f.ping(s.rounds)
	case f.silence(now) > minStall:
		f.stop(errStalled)
	case len(f.pings) == 0 && now.Sub(f.heardAt) >= checkEvery:
		f.ping(s.rounds)
	}
}

// confirm ends the confirmations that no feed holds up any more.
func (s *subscriber) confirm(now time.Time) {
	for len(s.pending) > 0 {
		c := s.pending[0]
		var slow []*feed
		for _, f := range s.feeds {
			if f.owes(c.round) {
				slow = append(slow, f)
			}
		}
		if slices.ContainsFunc(slow, func(f *feed) bool { return s.waitsFor(f, c, now) }) {
			return
		}

		if len(slow) == 0 {
			s.endGap(c.round)
		} else if len(s.gap.since) > 0 {
			s.gap.noted = true // for another confirmation
		}
		for _, t := range c.topics {
			if _, wanted := s.wanted[t]; wanted {
				s.wanted[t] = true
			}
		}
		for _, f := range slow {
			if n := len(f.pings); n > 0 {
				f.pings[n-1].late = append(f.pings[n-1].late, c.topics...)
			}
		}

		if c.done != nil {
			close(c.done)
		}
		s.pending = s.pending[1:]
	}
}

// owes reports whether the feed may lack what was wanted in a round.
func (f *feed) owes(round uint64) bool {
	if f.state < live {
		return f.state == held || !f.retry
	}
	return slices.ContainsFunc(f.pings, func(p ping) bool { return p.changes && p.round <= round })
}

// waitsFor gives a node a quarter of nodeWait, unless the messages depend on it: any node is asked, and
// one that is silent should not stall every SUBSCRIBE.
//
// A subscription that a node takes late is a gap. Where that closes the client, which would only subscribe late again, it waits
// until the node has it or is given up.
func (s *subscriber) waitsFor(f *feed, c confirmation, now time.Time) bool {
	if !s.u.p.o.KeepAfterGap && len(c.topics) > 0 {
		return now.Sub(c.began) < s.patience()-resubscribeEvery // the round must come before the client's wait is over
	}

	timeout := s.u.p.nodeWait
	vital := c.vital[f.addr] || len(s.coverage.own) == 0

	return now.Sub(c.began) < timeout && (vital || f.silence(now) < timeout/4)
}
