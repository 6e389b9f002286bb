package server

import (
	"bytes"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
)

// A proxy subscribes once for all of its clients, so a node's PUBSUB counts proxies. A feed can say for how many clients it
// has a subscription, and a proxy can ask for the sums of all feeds. The answers to other sessions stay as they are, because
// cluster clients add up those of all nodes.

// declareCount handles a word of CLIENT CAPA. hub.mu is held, and the session is a feed.
func (s *subscriptions) declareCount(word []byte) {
	kind, name, count, ok := msgfeed.ParseCount(word)
	if !ok {
		return
	}

	own := s.of[subscribing[kind].topic]
	if _, has := own[string(name)]; has {
		own[string(name)] = count
	}
}

// weight is for how many receivers a subscription counts in the reply to PUBLISH. hub.mu is held.
func (s *subscriptions) weight(t topic, name string) int {
	if s == nil || s.feed == nil || !s.feed.weighed {
		return 1
	}

	return int(s.of[t][name])
}

// receivers adds up the weights of all subscriptions to a name. mu is held.
func (h *hub) receivers(t topic, name string) (n int) {
	all := h.names[t][name]
	if len(h.feeds.sessions) == 0 {
		return len(all)
	}

	for s := range all {
		n += s.subs.weight(t, name)
	}

	return n
}

// declareSums handles CLIENT CAPA with msgfeed.Sums, and reports whether it was that. The reply tells the proxy that this release knows the word.
func (s *Session) declareSums(words [][]byte) bool {
	if s.relayed || !slices.EqualFunc(words, [][]byte{[]byte(msgfeed.Sums)}, bytes.Equal) {
		return false
	}

	s.change(func(p *profile) { p.sumsFeeds = true })
	s.w.Simple(msgfeed.SumsReply)

	return true
}

// listeners is what PUBSUB tells this session of the subscribers of a name. hub.mu is held.
func (s *Session) listeners(t topic, name string) (n int) {
	all := s.srv.hub.names[t][name]
	if !s.profile.Load().sumsFeeds {
		return len(all)
	}

	for other := range all {
		if other.subs.feed != nil {
			n += int(other.subs.of[t][name])
		}
	}

	return n
}

// countPatterns answers PUBSUB NUMPAT.
func (s *Session) countPatterns() (n int) {
	h := &s.srv.hub
	if !s.profile.Load().sumsFeeds {
		_, _, n = h.counts(nil)
		return n
	}

	h.eachName(s, onPattern, func(string) { n++ })

	return n
}

// OwnCounts returns what a subcommand of PUBSUB would count among the confirmed subscriptions of this server: the subscribers of each
// name for NUMSUB and SHARDNUMSUB, and otherwise the number of names.
func (s *Server) OwnCounts(id command.ID, args [][]byte) []int64 {
	s.hub.mu.RLock()
	defer s.hub.mu.RUnlock()

	names := s.hub.names[onChannel]
	switch id {
	case command.PubSubShardNumSub, command.PubSubShardChannels:
		names = s.hub.names[onShard]
	case command.PubSubNumPat:
		names = s.hub.names[onPattern]
	}

	var counts []int64
	if id == command.PubSubNumSub || id == command.PubSubShardNumSub {
		for _, name := range args[2:] {
			counts = append(counts, names[string(name)].confirmed())
		}
		return counts
	}

	var matching int64
	for name, all := range names {
		if all.confirmed() > 0 && (len(args) < 3 || matchName(string(args[2]), name)) {
			matching++
		}
	}

	return []int64{matching}
}

func (all subscribers) confirmed() (n int64) {
	for _, hears := range all {
		if hears {
			n++
		}
	}

	return n
}
