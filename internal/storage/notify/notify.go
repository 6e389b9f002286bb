// Package notify owns messages about changed keys: invalidations for CLIENT TRACKING, and keyspace
// notifications. It observes one engine, and only while one of the two is in use.
//
// It never deals with sockets, Views or other nodes, and starts no goroutine. Any goroutine may
// call it. It works under the engine's shard locks, so a message is queued before the change that
// it reports becomes visible.
package notify

import (
	"sync"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Client is a session that tracks. Its methods do not block, and any goroutine
// may call them, also under a hold.
type Client interface {
	ID() uint64
	// InvalidateKeys tells in one message that keys are not what the client has
	// read; own says that it changed them itself. keys are borrowed.
	InvalidateKeys(keys []string, own bool)
	InvalidateAll()
}

// Notifier is the Observer and the Listener of an engine.
type Notifier struct {
	eng     *engine.Engine
	publish func(channel, message []byte)
	events  atomic.Uint32 // Events
	shards  []shard

	maxKeys, maxBytes  atomic.Int64
	keys, items, bytes atomic.Int64 // of the tables of all shards
	orphans            atomic.Int64 // at most that many items are of sessions that ended
	clients            atomic.Int64 // that track now

	purging sync.Mutex // only its holder lowers orphans

	prefixes atomic.Pointer[prefixTable] // replaced under mu; nil: none

	mu   sync.RWMutex        // taken under shard locks
	byID map[uint64]*tracker // the open sessions that track or once did
}

// shard is what belongs to one shard of the engine, whose lock guards it.
type shard struct {
	read    keyTable
	one     [1]string             // room for a message about one key
	pending map[audience][]string // keys of the running hold, for BCAST
	order   []audience            // of pending
}

// tracker is a session that tracks.
type tracker struct {
	id       uint64
	items    atomic.Int64
	ended    atomic.Bool
	client   Client   // nil while it does not track; guarded by Notifier.mu
	prefixes []string // of BCAST, else nil; the same
}

// New returns a notifier that remembers up to maxKeys keys that clients have read
// (0: DefaultKeys, below 0: any number). publish hands a message to the subscribers
// at this node; it must not block or keep its arguments.
func New(eng *engine.Engine, maxKeys int, publish func(channel, message []byte)) *Notifier {
	n := &Notifier{eng: eng, publish: publish, shards: make([]shard, eng.Shards()), byID: map[uint64]*tracker{}}
	if maxKeys == 0 {
		maxKeys = DefaultKeys
	}
	n.maxKeys.Store(int64(max(maxKeys, 0)))
	n.maxBytes.Store(MaxBytes)
	return n
}

// attach lets the engine report what somebody wants to know. n.mu is held.
func (n *Notifier) attach() {
	var o engine.Observer
	var l engine.Listener
	if len(n.byID) > 0 || n.Events().sends(expired|evicted) {
		o = n
	}
	if n.Events().sends(generic | stringOps | listOps | setOps | hashOps | sortedSetOps | newKey | keyMiss) {
		l = n
	}
	n.eng.Observe(o)
	n.eng.Listen(l)
}

// Track tells that a session tracks: all keys that have one of the prefixes or,
// without any, the keys that Read names.
func (n *Notifier) Track(c Client, prefixes []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := n.byID[c.ID()]
	if f == nil {
		f = &tracker{id: c.ID()}
		n.byID[f.id] = f
		n.attach()
	}
	if f.client == nil {
		n.clients.Add(1)
	}
	f.client, f.prefixes = c, prefixes
	if len(prefixes) > 0 {
		n.indexPrefixes()
	}
}

// Untrack ends Track. As in Redis, what the session has read stays remembered in
// case it tracks again.
func (n *Notifier) Untrack(id uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := n.byID[id]
	if f == nil || f.client == nil {
		return
	}
	n.clients.Add(-1)
	f.client = nil
	if len(f.prefixes) > 0 {
		f.prefixes = nil
		n.indexPrefixes()
	}
}

// Closed tells that a session has ended, after Untrack. What it has read counts
// against no limit any more, and Purge removes it.
func (n *Notifier) Closed(id uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f := n.byID[id]; f != nil {
		delete(n.byID, id)
		f.ended.Store(true)
		n.orphans.Add(f.items.Load())
		n.attach()
	}
}

// Changed is part of engine.Observer. As in Redis, tracking knows keys without their database.
func (n *Notifier) Changed(shard int, kind engine.EventKind, slot uint16, db engine.DB, key []byte, author uint64) {
	s := &n.shards[shard]
	if kind == engine.EventEvict || kind == engine.EventExpire {
		author = 0 // whose command made it happen did not mean this key
		n.removed(kind, slot, db, key)
	}
	if kind == engine.EventFlush || kind == engine.EventFlushDB || n.clients.Load() == 0 {
		// Nobody tracks any more, or Flushed follows.
		n.forgetAll(s)
		return
	}
	if at := s.read.find(slot, key); at >= 0 {
		n.invalidate(s, at, author)
		s.read.shrink()
	}
	n.broadcast(s, key, author)
}

// Lost is part of engine.Observer. What lies in the slot goes next, which those
// hear of who follow prefixes.
func (n *Notifier) Lost(shard int, slot uint16) { n.invalidateSlot(&n.shards[shard], slot) }

// Flushed is part of engine.Observer. It comes after the last shard, so that what
// was read in between is covered.
func (n *Notifier) Flushed() {
	n.mu.RLock()
	defer n.mu.RUnlock()
	for _, f := range n.byID {
		if f.client != nil {
			f.client.InvalidateAll()
		}
	}
}

// Figures are for INFO: clients that track, and what is kept for them.
func (n *Notifier) Figures() (clients, keys, items int64, prefixes int) {
	if p := n.prefixes.Load(); p != nil {
		prefixes = len(p.clients)
	}
	return n.clients.Load(), n.keys.Load(), n.items.Load(), prefixes
}
