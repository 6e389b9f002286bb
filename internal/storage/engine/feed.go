package engine

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

const (
	// MaxFeedSize is the most events that a Feed can be made to keep.
	MaxFeedSize = 1 << 20
	// feedKeyBytes is how many bytes of keys a Feed keeps per event of its
	// size, on average; longer keys make the ring shorter.
	feedKeyBytes = 256
	// eventBytes is what an Event takes in the ring.
	eventBytes = 48
)

// EventKind says what happened to a key.
type EventKind uint8

const (
	// EventWrite: the key was set or added; Deadline is the new one.
	EventWrite EventKind = iota + 1
	// EventDelete: the key was deleted.
	EventDelete
	// EventTTL: only the deadline changed, to Deadline.
	EventTTL
	// EventExpire: the key was removed because its Deadline had passed.
	EventExpire
	// EventEvict: the key was removed to make room.
	EventEvict
	// EventInvalidate: the key was removed by Invalidate or DropSlot.
	EventInvalidate
	// EventFlush: everything in the shard was removed; Slot is AllSlots.
	EventFlush
	// EventFlushDB: the same for one database; Key is dbkey.Whole of it.
	EventFlushDB
)

var eventNames = [...]string{"", "write", "delete", "ttl", "expire", "evict", "invalidate", "flush", "flushdb"}

func (k EventKind) String() string { return eventNames[k] }

// Event is one change. It does not carry the value: read the key again, and
// what is found is at least as new as the event.
type Event struct {
	Number   uint64 // counts the events of this feed from 1 without holes; a jump means lost events
	Kind     EventKind
	Slot     uint16
	Deadline int64
	Key      []byte // the name of the key: package dbkey
}

// Feed is the ordered record of the changes of one shard since SubscribeAll. It
// keeps the latest events; older ones that nobody read are lost, which the
// reader sees. Writers never wait for it. One goroutine may read at a time.
type Feed struct {
	s     *shard
	wake  func()      // may be nil
	fresh atomic.Bool // events came since the last Fresh

	// Guarded by the shard lock:
	only  func(slot uint16) bool // nil: all slots
	ring  []Event
	first uint64 // number of the oldest event kept
	next  uint64 // number of the next event
	bytes int    // of the keys kept
	lost  uint64 // dropped since the last Read

	forReserves bool // see ForReserves

	bursts chan []Event // see AllowBursts
	own    []Event      // its ring, while it has one of those
}

// SubscribeAll returns one feed per shard, with the changes from now on. Each keeps up to size
// events, which take up to 304 bytes each beside the memory limit. wake, which must not block,
// is called when events have come; Fresh tells in which feeds. The caller must Close them all.
func (e *Engine) SubscribeAll(size int, wake func()) ([]*Feed, error) {
	if size < 1 || size > MaxFeedSize {
		return nil, fmt.Errorf("engine: feed size is %d, must be 1 to %d: %w", size, MaxFeedSize, errs.ErrConfig)
	}
	if e.closed.Load() {
		return nil, errs.ErrClosed
	}
	feeds := make([]*Feed, len(e.shards))
	for i := range feeds {
		feeds[i] = e.shards[i].subscribe(size, wake)
	}
	return feeds, nil
}

func (s *shard) subscribe(size int, wake func()) *Feed {
	f := &Feed{s: s, wake: wake, ring: make([]Event, size), first: 1, next: 1}
	s.mu.Lock()
	defer s.unlock()
	s.feeds = append(slices.Clone(s.feeds), f)
	return f
}

// holds returns the bytes of the ring and of the keys in it; the shard lock is
// held.
func (f *Feed) holds() int64 { return int64(len(f.ring))*eventBytes + int64(f.bytes) }

// Close ends the feed. Events that were not read are dropped.
func (f *Feed) Close() {
	s := f.s
	s.mu.Lock()
	defer s.unlock()
	s.feeds = slices.DeleteFunc(slices.Clone(s.feeds), func(g *Feed) bool { return g == f })
	f.ring, f.bytes = nil, 0
}

// Only leaves out the changes of slots for which wanted is false at that moment. It is called under
// the shard's lock.
func (f *Feed) Only(wanted func(slot uint16) bool) {
	f.s.mu.Lock()
	defer f.s.unlock()
	f.only = wanted
}

// Fresh tells whether events came since the last call. It takes no lock.
func (f *Feed) Fresh() bool { return f.fresh.Load() && f.fresh.Swap(false) }

func (f *Feed) signal() {
	if !f.fresh.Load() {
		f.fresh.Store(true)
	}
	if f.wake != nil {
		f.wake()
	}
}

// Read appends the oldest unread events to dst, max at most, and returns it.
// lost is how many events were dropped before the first of them since the last
// Read: if it is not 0, the reader must start over from the slots' content. The
// keys are the reader's own; key buffers in dst's unused capacity are reused.
func (f *Feed) Read(dst []Event, max int) (events []Event, lost uint64) {
	f.s.mu.Lock()
	defer f.s.unlock()
	lost, f.lost = f.lost, 0
	if f.ring == nil {
		return dst, lost
	}
	for ; max > 0 && f.first < f.next; max-- {
		var key []byte
		if len(dst) < cap(dst) {
			key = dst[:len(dst)+1][len(dst)].Key[:0]
		}
		ev := *f.cell(f.first)
		ev.Key = append(key, ev.Key...)
		dst = append(dst, ev)
		f.drop()
	}
	f.endBurst()
	return dst, lost
}

func (f *Feed) cell(number uint64) *Event { return &f.ring[number%uint64(len(f.ring))] }

// drop forgets the oldest event. A long key's buffer is not kept for reuse.
func (f *Feed) drop() {
	c := f.cell(f.first)
	f.bytes -= len(c.Key)
	if cap(c.Key) > feedKeyBytes {
		c.Key = nil
	}
	f.first++
}

func (f *Feed) push(m *mutation) {
	if f.next-f.first == uint64(len(f.ring)) && f.own == nil {
		f.beginBurst()
	}
	size := len(m.key)
	limit := max(len(f.ring)*feedKeyBytes, size)
	for f.first < f.next && (f.next-f.first == uint64(len(f.ring)) || f.bytes+size > limit) {
		f.drop()
		f.lost++
	}
	c := f.cell(f.next)
	c.Number, c.Kind, c.Slot, c.Deadline = f.next, m.event, m.slot, m.deadline
	switch {
	case m.event == EventFlushDB:
		c.Key = dbkey.Whole(m.db)
	case m.db == 0 && dbkey.Plain(m.key):
		c.Key = append(c.Key[:0], m.key...)
	default:
		c.Key = dbkey.Append(c.Key[:0], m.db, m.key)
	}
	f.bytes += len(c.Key)
	f.next++
}
