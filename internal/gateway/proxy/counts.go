package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// Applications such as Socket.IO ask PUBSUB NUMSUB how many servers there are, and each server may have a proxy of its own.
// Every node has a feed of every proxy, with all its topics. A feed also says which of them have more than one subscriber, so any one
// node can answer PUBSUB for all proxies, and count the receivers of a PUBLISH.

const (
	// countsPerCommand bounds the words of one CLIENT CAPA.
	countsPerCommand = 512
	// countTries is how many nodes are asked in a row. One that has just started cannot answer yet.
	countTries = 3
)

// Recount implements server.Relay.
func (h handler) Recount(kind command.ID, name string, subscribers int) {
	if h.o.CountOwnOnly {
		return
	}

	s := h.sides[New].subs
	s.inbox.Lock()
	s.inbox.counts[topic{kind, name}] = subscribers
	s.inbox.Unlock()
	s.wake.Notify()
}

// takeCounts has the feeds tell those that have changed. mu is held.
func (s *subscriber) takeCounts(counts map[topic]int) {
	for t, subscribers := range counts {
		if _, wanted := s.wanted[t]; !wanted {
			continue
		}

		delete(s.counts, t)
		if subscribers > 1 {
			s.counts[t] = subscribers
		}
		for _, f := range s.feeds {
			f.recount[t] = true
		}
	}
}

// tellCounts queues the counts that a feed owes, behind its subscriptions. mu is held.
func (s *subscriber) tellCounts(f *feed) {
	if len(f.recount) == 0 {
		return
	}

	var words []string
	for t, owed := range f.recount {
		if owed && f.isOwn() && f.topics[t] {
			words = append(words, msgfeed.Count(t.kind, t.name, max(s.counts[t], 1)))
		}
	}
	f.recount = map[topic]bool{}

	for some := range slices.Chunk(words, countsPerCommand) {
		f.send(append([]string{"CLIENT", "CAPA"}, some...)...)
	}
}

// AnswerPubSub implements server.Relay.
func (h handler) AnswerPubSub(id command.ID, args [][]byte) []byte {
	u, _ := h.route()
	sh := u.shape.Load()
	if h.o.CountOwnOnly || sh == nil {
		return nil
	}
	if !sh.native || !sh.cluster {
		h.countOwnOnly("the upstream is no cluster of ring-cache")
		return nil
	}

	ctx, cancel := context.WithTimeout(h.ctx, h.o.Timeout)
	defer cancel()

	reply, lacks, failure := u.countForAll(ctx, id, args)
	for (failure != nil) && (u.breakers.countOpen() == 0) && await.Sleep(ctx, resubscribeEvery) {
		_ = u.refresh(ctx, freshTable) // the old table may do
		reply, lacks, failure = u.countForAll(ctx, id, args)
	}

	switch {
	case failure != nil: // this proxy's own count would look like an answer
		var w resp.Writer
		w.Error(unavailable(failure))
		return w.Buf
	case reply == nil:
		h.countOwnOnly(lacks)
	}

	return reply
}

// countForAll asks some nodes in turn. It returns the first good reply, or else what a node lacks for one, or else a failure.
func (u *upstream) countForAll(ctx context.Context, id command.ID, args [][]byte) (_ []byte, lacks string, failure error) {
	nodes := u.nodes()
	nodes = nodes[:min(len(nodes), countTries)]

	for _, addr := range nodes {
		before := u.p.srv.OwnCounts(id, args)
		share, cancel := context.WithTimeout(ctx, min(u.p.nodeWait, u.p.o.Timeout/time.Duration(len(nodes))))
		reply, why, err := u.askForSums(share, addr, args)
		cancel()

		switch {
		case err != nil:
			failure = err
		case why != "":
			lacks = why
		case isTooFew(countsIn(id, decode(reply)), before, u.p.srv.OwnCounts(id, args)):
			failure = fmt.Errorf("%s: %w", addr, errTooFew)
		default:
			return reply, "", nil
		}
	}

	if lacks != "" {
		return nil, lacks, nil
	}

	return nil, "", failure
}

// errTooFew is the answer of a node that has just started or come back, and to which the proxies have yet to subscribe.
var errTooFew = errors.New("it does not know all subscribers yet; repeat the command")

// countsIn returns what server.Server.OwnCounts does, from a reply. An error has none.
func countsIn(id command.ID, reply resp.Value) (counts []int64) {
	switch {
	case isError(reply):
		return nil
	case id == command.PubSubNumPat:
		return []int64{reply.Int}
	case id == command.PubSubChannels, id == command.PubSubShardChannels:
		return []int64{int64(len(reply.Elems))}
	}

	for i := 1; i < len(reply.Elems); i += 2 {
		counts = append(counts, reply.Elems[i].Int)
	}

	return counts
}

// isTooFew reports whether a count for all proxies is below this one's own, both before and after the question.
func isTooFew(counts, before, after []int64) bool {
	for i := range min(len(counts), len(before)) {
		if counts[i] < min(before[i], after[i]) {
			return true
		}
	}

	return false
}

// askForSums returns a node's reply to PUBSUB for all feeds, or what it lacks for that.
func (u *upstream) askForSums(ctx context.Context, addr string, args [][]byte) (reply []byte, lacks string, err error) {
	if err := u.breakers.Check(addr); err != nil {
		return nil, "", err
	}

	// A list of channels can be long, so it stays off the shared connections. It is the same in both protocols.
	x, err := u.p.dedicated.get(ctx, connKey{u, u.p.own, addr, 2})
	if err != nil {
		return nil, "", err
	}
	defer u.p.dedicated.put(x)

	req := resp.AppendCommand(resp.AppendCommandStrings(nil, "CLIENT", "CAPA", msgfeed.Sums), args...)
	first, err := x.do(ctx, req, 0)
	if err != nil {
		return nil, "", err
	}
	if said := decode(first); isError(said) {
		lacks = said.Text()
	} else if said.Text() != msgfeed.SumsReply {
		lacks = addr + " runs an earlier release"
	}

	if reply, err = x.do(ctx, nil, 0); err != nil {
		return nil, "", err
	}
	if bytes.HasPrefix(reply, []byte("-NOPERM")) {
		lacks = decode(reply).Text()
	}

	return bytes.Clone(reply), lacks, nil
}

func (p *Proxy) countOwnOnly(why string) {
	p.ownCountsLogged.Do(func() {
		p.log.Warn("PUBSUB counts only this proxy's subscribers; those of all proxies need a cluster of ring-cache, "+
			"and +pubsub +client|capa for the proxy's user; if that is as meant, set pubsub-counts: own", "why", why)
	})
}
