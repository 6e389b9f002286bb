package server

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/msgfeed"
)

// This file is a node's end of the feeds of proxies; package msgfeed says what they are.

const (
	// maxRecent bounds, in bytes, the messages that a new node keeps for proxies that do not know it yet.
	maxRecent  = 4 << 20
	recentCost = 64
	// feedGrace is how long a node that has handed over waits for proxies to read their feeds to the end.
	// Closing earlier could reset a connection, and with it what is unread.
	feedGrace = 5 * lingerTime
)

// HandsOver is implemented by a Handler whose server has feeds.
type HandsOver interface {
	// HasHandedOver reports whether other nodes have taken its place.
	HasHandedOver() bool
}

// feed is the state of a session that is one. hub.mu guards it.
type feed struct {
	live    bool
	weighed bool     // see msgfeed.Weighed
	also    []string // the members whose messages it gets too
}

// feeds is the hub's part for all of them.
type feeds struct {
	// Guarded by hub.mu.
	sessions subscribers
	members  []byte // the notice; nil for a server without feeds

	turns, told atomic.Uint64 // how many NoteTurn has counted, and up to which the feeds know
	keeping     atomic.Bool   // see KeepRecent
	dropped     atomic.Bool   // a message was not kept

	mu          sync.Mutex // for what publishers change, who share hub.mu
	recent      []keptMessage
	recentBytes int
}

// keptMessage is one for msgfeed.Replay.
type keptMessage struct {
	publication
	turn int64 // At of the last msgfeed.Turn before it. The first message counts as one.
}

// takes reports whether a subscriber gets a message from an origin. hub.mu is held.
func (s *subscriptions) takes(origin string) bool {
	if s == nil || s.feed == nil {
		return true
	}
	return s.feed.live && (origin == "" || slices.Contains(s.feed.also, origin))
}

// isFeed may be called only by the goroutine that drives the session.
func (s *Session) isFeed() bool {
	s.srv.hub.mu.RLock()
	defer s.srv.hub.mu.RUnlock()

	return s.subs != nil && s.subs.feed != nil
}

// declareFeed handles a word of CLIENT CAPA.
func (s *Session) declareFeed(word []byte) {
	if !bytes.HasPrefix(word, []byte(msgfeed.Open)) {
		return
	}

	h := &s.srv.hub
	h.mu.Lock()
	defer h.mu.Unlock()

	if string(word) == msgfeed.Open && h.feeds.members != nil && s.w.Proto == 3 && s.subs == nil {
		s.subs = &subscriptions{feed: new(feed)}
		h.feeds.sessions[s] = true
		s.Push(h.feeds.members)
	}
	if s.subs == nil || s.subs.feed == nil {
		return
	}

	f := s.subs.feed
	switch ids, isAlso := strings.CutPrefix(string(word), msgfeed.Also); {
	case isAlso:
		f.also = strings.Split(ids, ",")
	case string(word) == msgfeed.Weighed:
		f.weighed = true
	case string(word) == msgfeed.Live:
		f.live = true
	case string(word) == msgfeed.Replay && !f.live:
		f.live = true
		h.replay(s)
	default:
		s.subs.declareCount(word)
	}
}

// replay sends a feed the recent messages that it has subscribed to. mu is held for writing, so no
// message is both among them and sent live.
func (h *hub) replay(s *Session) {
	all := &h.feeds
	all.mu.Lock()
	defer all.mu.Unlock()

	if all.dropped.Load() {
		s.Push(msgfeed.Notice{Kind: msgfeed.Missed}.Encode())
	}

	// Each turn keeps its place. A publisher may have come here later than the first one, from a feed that has had a turn meanwhile.
	var told int64
	push := func(turn int64, message []byte) {
		if turn != told {
			told = turn
			s.Push(msgfeed.Notice{Kind: msgfeed.Turn, At: turn}.Encode())
		}
		s.Push(message)
	}

	for _, m := range all.recent {
		if _, has := s.subs.of[m.topic()][string(m.channel)]; has {
			push(m.turn, m.encode())
		}
		for pattern := range s.subs.of[onPattern] {
			if !m.shard && matchName(pattern, string(m.channel)) {
				push(m.turn, m.encodeFor(pattern))
			}
		}
	}
}

// SetMembers lets sessions become feeds, and tells them if the members have changed.
func (s *Server) SetMembers(members []msgfeed.Member) {
	notice := msgfeed.Notice{Kind: msgfeed.Members, Members: members}.Encode()

	h := &s.hub
	h.mu.Lock()
	defer h.mu.Unlock()

	if !bytes.Equal(notice, h.feeds.members) {
		h.feeds.members = notice
		h.feeds.tell(notice)
	}
}

// tell is called with hub.mu held.
func (all *feeds) tell(notice []byte) {
	for s := range all.sessions {
		s.Push(notice)
	}
}

// KeepRecent begins or ends keeping the messages that are published here, for msgfeed.Replay.
func (s *Server) KeepRecent(on bool) {
	all := &s.hub.feeds
	all.mu.Lock()
	defer all.mu.Unlock()

	all.keeping.Store(on)
	if !on && len(all.recent) > 0 {
		all.dropped.Store(true)
		all.recent = nil
	}
}

// NoteTurn says that publishers may have come from another node. The feeds hear of it before the next message.
func (s *Server) NoteTurn() { s.hub.feeds.turns.Add(1) }

// beforeMessage precedes one that is published here. hub.mu is held for reading.
func (all *feeds) beforeMessage(m *publication, now func() time.Time) {
	if !all.keeping.Load() && all.turns.Load() == all.told.Load() {
		all.noteDropped()
		return
	}

	all.mu.Lock()
	defer all.mu.Unlock()

	turn := now().UnixNano()
	if turns := all.turns.Load(); turns != all.told.Load() {
		all.tell(msgfeed.Notice{Kind: msgfeed.Turn, At: turn}.Encode())
		all.told.Store(turns)
	} else if len(all.recent) > 0 {
		turn = all.recent[len(all.recent)-1].turn
	}

	size := len(m.channel) + len(m.text) + recentCost
	if !all.keeping.Load() || all.recentBytes+size > maxRecent {
		all.keeping.Store(false)
		all.noteDropped()
		return
	}

	kept := publication{channel: bytes.Clone(m.channel), text: bytes.Clone(m.text), shard: m.shard}
	all.recent = append(all.recent, keptMessage{kept, turn})
	all.recentBytes += size
}

// noteDropped writes only once, since all loops read the flag.
func (all *feeds) noteDropped() {
	if !all.dropped.Load() {
		all.dropped.Store(true)
	}
}

// drainSessions asks sessions to end. Feeds go last, since the others may still publish.
func (s *Server) drainSessions(ctx context.Context, sessions []*Session) {
	h := &s.hub
	var feeds, others []*Session

	h.mu.RLock()
	for _, c := range sessions {
		if _, isFeed := h.feeds.sessions[c]; isFeed {
			feeds = append(feeds, c)
		} else {
			others = append(others, c)
		}
	}
	h.mu.RUnlock()

	for _, c := range others {
		c.interrupt(stopDrain)
	}
	if len(feeds) == 0 || !s.awaitEnd(ctx, others) {
		return
	}

	last := msgfeed.Notice{Kind: msgfeed.Stopped}
	grace := lingerTime // clients may be waiting for the next process
	if node, ok := s.o.Handler.(HandsOver); ok && node.HasHandedOver() {
		last.Kind = msgfeed.HandedOver
		grace = feedGrace
	}

	h.mu.Lock()
	h.feeds.tell(last.Encode())
	h.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	s.awaitEnd(ctx, feeds)
	for _, c := range feeds {
		c.interrupt(stopDrain)
	}
}

// awaitEnd reports whether some sessions have ended before ctx.
func (s *Server) awaitEnd(ctx context.Context, sessions []*Session) bool {
	for {
		s.mu.Lock()
		for len(sessions) > 0 && s.sessions[sessions[0].id] == nil {
			sessions = sessions[1:]
		}
		s.mu.Unlock()

		if len(sessions) == 0 {
			return true
		}
		if !await.Sleep(ctx, time.Millisecond) {
			return false
		}
	}
}
