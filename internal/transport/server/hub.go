package server

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/glob"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// maxSubscriptions bounds those of one session, of all kinds together.
	maxSubscriptions = 16 << 10
	// maxNames bounds, in bytes, the names of all subscriptions of all sessions,
	// with nameCost for each, unless SetSubscriptionLimit allows more.
	maxNames = 32 << 20
	nameCost = 128
)

// topic says what a subscription names.
type topic uint8

const (
	onChannel topic = iota
	onShard         // a shard channel
	onPattern
	topics
)

// subscribers are the sessions that listen to one name. One has false while it waits for its upstream.
type subscribers map[*Session]bool

// hub holds all subscriptions. Publishing takes mu for reading, subscribing for writing; nothing
// blocks under it.
type hub struct {
	relay Relay // or nil

	mu    sync.RWMutex
	names [topics]map[string]subscribers
	bytes int64 // see maxNames
	feeds feeds

	listening atomic.Int64 // sessions with a subscription
	limit     atomic.Int64 // of bytes
}

// SetSubscriptionLimit lets the subscriptions of all sessions take so many bytes, and maxNames in any case. Those above a lower limit stay.
func (s *Server) SetSubscriptionLimit(bytes int64) { s.hub.limit.Store(max(bytes, maxNames)) }

// SubscriptionBytes returns what counts against that limit.
func (s *Server) SubscriptionBytes() int64 {
	s.hub.mu.RLock()
	defer s.hub.mu.RUnlock()

	return s.hub.bytes
}

// subscriptions are those of one session. The maps are guarded by the hub's mu;
// the session makes them with its first subscription.
type subscriptions struct {
	of    [topics]map[string]int32 // for how many clients: 1, unless a feed has said otherwise
	total atomic.Int64

	stranded *time.Timer // see closeIfStranded; guarded by the hub's mu
	feed     *feed       // nil for an ordinary subscriber; likewise
}

// count is the number that replies to SUBSCRIBE and its relatives tell: shard
// channels are counted by themselves. hub.mu is held.
func (s *subscriptions) count(t topic) int64 {
	if t == onShard {
		return int64(len(s.of[onShard]))
	}
	return int64(len(s.of[onChannel]) + len(s.of[onPattern]))
}

// room returns the error if the session cannot subscribe to these names as well, or "".
func (h *hub) room(s *Session, names [][]byte) (refusal string) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	need := int64(0)
	for _, name := range names {
		need += int64(len(name) + nameCost)
	}
	_, isFeed := h.feeds.sessions[s] // it has those of all clients of a proxy
	if !isFeed && (s.subs != nil && s.subs.total.Load()+int64(len(names)) > maxSubscriptions || len(names) > maxSubscriptions) {
		return fmt.Sprintf(replycode.TooLarge+" a connection has at most %d subscriptions; use patterns, or more connections", maxSubscriptions)
	}
	if limit := h.limit.Load(); h.bytes+need > limit {
		return fmt.Sprintf(replycode.Busy+" the subscriptions of all connections would take %d bytes, limit %d; try again later", h.bytes+need, limit)
	}
	return ""
}

// add subscribes and returns how many subscriptions of the kind the session has.
func (h *hub) add(s *Session, t topic, name []byte) (count int64, isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.subs == nil {
		s.subs = &subscriptions{}
	}
	s.subs.cancelClose()
	own := s.subs.of[t]
	if _, has := own[string(name)]; has {
		return s.subs.count(t), false
	}
	if own == nil {
		own = map[string]int32{}
		s.subs.of[t] = own
	}
	key := string(name)
	own[key] = 1
	if h.names[t][key] == nil {
		h.names[t][key] = subscribers{}
		h.interest(t, key, true)
	}
	h.names[t][key][s] = h.relay == nil
	if len(h.names[t][key]) > 1 {
		h.recount(t, key)
	}
	h.bytes += int64(len(key) + nameCost)
	if s.subs.total.Add(1) == 1 {
		h.listening.Add(1)
	}
	return s.subs.count(t), true
}

// remove ends a subscription, if there is one, and returns how many the session
// has left.
func (h *hub) remove(s *Session, t topic, name string) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.drop(s, t, name)
}

// drop is remove with mu held.
func (h *hub) drop(s *Session, t topic, name string) int64 {
	if s.subs == nil {
		return 0
	}
	if _, has := s.subs.of[t][name]; has {
		delete(s.subs.of[t], name)
		all := h.names[t][name]
		delete(all, s)
		if len(all) == 0 {
			delete(h.names[t], name)
			h.interest(t, name, false)
		} else {
			h.recount(t, name)
		}
		h.bytes -= int64(len(name) + nameCost)
		if s.subs.total.Add(-1) == 0 {
			h.listening.Add(-1)
		}
	}
	return s.subs.count(t)
}

// list gives the names of a session's subscriptions of a kind, sorted.
func (h *hub) list(s *Session, t topic) []string {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if s.subs == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(s.subs.of[t]))
}

// forget ends all subscriptions of a session.
func (h *hub) forget(s *Session) {
	if s.subs != nil {
		h.evict(s)
	}
}

// evict is forget for any goroutine.
func (h *hub) evict(s *Session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.subs == nil {
		return
	}
	s.subs.cancelClose()
	s.subs.feed = nil
	delete(h.feeds.sessions, s)
	for t := range topics {
		for name := range s.subs.of[t] {
			h.drop(s, t, name)
		}
	}
}

// Publish sends a message to this server's subscribers of a channel or shard channel, once per
// matching subscription, and counts them. It never blocks.
func (s *Server) Publish(channel, text []byte, shard bool) int {
	return s.publish(&publication{channel: channel, text: text, shard: shard})
}

// PublishRelayed is Publish for a message that was published at another member.
func (s *Server) PublishRelayed(origin string, channel, text []byte) int {
	return s.publish(&publication{channel: channel, text: text, origin: origin})
}

func (s *Server) publish(m *publication) (n int) {
	h := &s.hub
	if h.listening.Load() == 0 && (m.origin != "" || (!h.feeds.keeping.Load() && h.feeds.dropped.Load())) {
		return 0
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if m.origin == "" {
		h.feeds.beforeMessage(m, s.o.Now)
	}
	if all := h.names[m.topic()][string(m.channel)]; all.take(m.origin) {
		n += s.pushToAll(all, m.topic(), string(m.channel), m.origin, m.encode())
	}
	if m.shard || len(h.names[onPattern]) == 0 || !h.mayTake(m.origin) {
		return n
	}
	name := string(m.channel)
	for pattern, all := range h.names[onPattern] {
		if matchName(pattern, name) && all.take(m.origin) {
			n += s.pushToAll(all, onPattern, pattern, m.origin, m.encodeFor(pattern))
		}
	}
	return n
}

// mayTake is false if only feeds listen, and none of them gets the messages of an origin. Behind proxies, that spares all
// nodes but the publisher's the matching of patterns. mu is held.
func (h *hub) mayTake(origin string) bool {
	deaf := int64(0)
	for s := range h.feeds.sessions {
		if s.subs.takes(origin) {
			return true
		}
		deaf += min(s.subs.total.Load(), 1)
	}

	return h.listening.Load() > deaf
}

// take reports whether any of them gets a message from an origin. hub.mu is held.
func (all subscribers) take(origin string) bool {
	for s := range all {
		if s.subs.takes(origin) {
			return true
		}
	}
	return false
}

// publication is a message that is being published.
type publication struct {
	channel, text []byte
	shard         bool
	origin        string // the ID of the member that has relayed it; "" if it is published here
}

func (m *publication) topic() topic {
	if m.shard {
		return onShard
	}
	return onChannel
}

// encode returns the push for the subscribers of the channel, and encodeFor that for those of a pattern.
func (m *publication) encode() []byte {
	word := "message"
	if m.shard {
		word = "smessage"
	}

	w := resp.Writer{Proto: 3, Buf: make([]byte, 0, len(m.channel)+len(m.text)+64)}
	w.Push(3)
	w.BulkString(word)
	w.Bulk(m.channel)
	w.Bulk(m.text)
	return w.Buf
}

func (m *publication) encodeFor(pattern string) []byte {
	w := resp.Writer{Proto: 3, Buf: make([]byte, 0, len(pattern)+len(m.channel)+len(m.text)+80)}
	w.Push(4)
	w.BulkString("pmessage")
	w.BulkString(pattern)
	w.Bulk(m.channel)
	w.Bulk(m.text)
	return w.Buf
}

// Receivers returns what Publish would, without sending anything.
func (s *Server) Receivers(channel []byte, shard bool) int {
	h := &s.hub
	if h.listening.Load() == 0 {
		return 0
	}
	h.mu.RLock()
	defer h.mu.RUnlock()
	if shard {
		return h.receivers(onShard, string(channel))
	}
	name := string(channel)
	n := h.receivers(onChannel, name)
	for pattern := range h.names[onPattern] {
		if matchName(pattern, name) {
			n += h.receivers(onPattern, pattern)
		}
	}
	return n
}

// matchName is glob.Match for names of channels: as in Redis, no star matches the
// empty one.
func matchName(pattern, name string) bool {
	if name == "" {
		return pattern == ""
	}
	return glob.Match(pattern, name)
}

// LeaveShards unsubscribes everybody from the shard channels that are gone, and tells them. gone
// must not block.
func (s *Server) LeaveShards(gone func(channel string) bool) {
	h := &s.hub
	if _, shards, _ := h.counts(nil); shards == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, all := range h.names[onShard] {
		if !gone(name) {
			continue
		}
		for s := range all {
			if s.subs.feed != nil {
				continue
			}
			left := h.drop(s, onShard, name)
			w := resp.Writer{Proto: 3}
			w.Push(3)
			w.BulkString("sunsubscribe")
			w.BulkString(name)
			w.Int(left)
			s.Push(w.Buf)

			if s.onlyListens() {
				h.closeIfStranded(s, graceAfterMove)
			}
		}
	}
}

// eachName calls fn for every name of a kind that has listeners, as a session counts them.
func (h *hub) eachName(asker *Session, t topic, fn func(name string)) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(h.names[t])) {
		if asker.listeners(t, name) > 0 {
			fn(name)
		}
	}
}

// size is how many listen to a name, as a session counts them.
func (h *hub) size(asker *Session, t topic, name []byte) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return asker.listeners(t, string(name))
}

// counts returns how many channels, shard channels and patterns a session subscribes to or, for
// nil, anybody does.
func (h *hub) counts(s *Session) (channels, shards, patterns int) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if s == nil {
		return len(h.names[onChannel]), len(h.names[onShard]), len(h.names[onPattern])
	}
	if s.subs == nil {
		return 0, 0, 0
	}
	return len(s.subs.of[onChannel]), len(s.subs.of[onShard]), len(s.subs.of[onPattern])
}
