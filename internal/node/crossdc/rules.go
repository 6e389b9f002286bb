package crossdc

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// moment is a reading of one node's clock. Those of two nodes are never compared. 0 is long ago.
type moment = time.Duration

const (
	// fresh is how old news of a twin may be and still count. holdOff exceeds twice that; see rules.
	fresh   = 5 * time.Second
	holdOff = 15 * time.Second
)

// rules decide whether a value may travel between two clusters.
//
// A link sends two things. An invalidation makes the twin delete a key, which is always safe. A
// value makes the twin warm, and is the danger: it can cross an invalidation on the way, or be read
// just before one, and so bring back what a client has overwritten or deleted. The goal is that no
// old value stays in any cluster, although no write waits for the twin and no clocks are compared.
//
// The rules bound for how long an old value can be under way, and refuse values for longer than
// that. For a key that a client changes in cluster A at time 0:
//
//	0      A takes no value for the key (changed), and queues the invalidation.
//	5 s    Until B has executed that, it has not heard A in full since 0. So from now on it
//	       gives no values at all (heard). Once it has, it gives none for this key (invalidated).
//	10 s   The last old value that B can have given is too late to be taken (answer).
//	15 s   A takes values for the key again. Only new ones can still exist.
//
// That rests on three invariants:
//
//  1. changed, invalidated and opened are each longer than heard plus answer.
//  2. Each duration is measured on one node. The taker times its own question, which is why values
//     are pulled and never pushed.
//  3. Not knowing counts as a change. A node that has just got a slot lacks the past of its keys, so
//     it waits as if all had changed (opened). changeTimes and the marks err in the same direction.
//
// One exception keeps the twin warm. A value from the very cluster that sent the invalidation, asked
// for after it, is the new one and is taken at once. And one rule guards against the database: a
// client that refills a key just after its invalidation may have read a replica that lags, so that
// value is never given, and is deleted when the mark ends.
//
// Sending every write, and letting the later one win, would be simpler. But it needs clocks that
// agree, a timestamp in every entry and a tombstone for every delete, which a cache would evict. And
// the later write to a cache is often the older value, from a slow load. Deleting on both sides
// costs a miss and needs no order. Sending only invalidations would be simpler still, and would leave
// the twin cold on the day that it must take over.
//
// model_test.go tries every interleaving for one key, and must fail without any one of the rules.
type rules struct {
	changed     time.Duration // a key that was changed here takes no value
	invalidated time.Duration // a key that a twin has changed is not given, and is taken only from that twin
	opened      time.Duration // a slot that has come to this node neither gives nor takes
	heard       time.Duration // within which a node that gives must have heard all its twins
	answer      time.Duration // within which a value must follow its question
}

var conflictRules = rules{changed: holdOff, invalidated: holdOff, opened: holdOff, heard: fresh, answer: fresh}

// mark says that a key was invalidated by a twin. It lasts for holdOff.
type mark struct {
	at        moment
	by        uint32 // the serial of the link; 0 for several
	rewritten bool   // by a client here, perhaps from a database replica that lagged
	compared  bool   // only by comparisons, so a client's write is an ordinary fill, and stays
}

// past is what a node knows about the latest changes of a key.
type past struct {
	opened, changed moment
	mark
}

// invalidate returns the mark of a key after another invalidation.
func (r *rules) invalidate(m mark, by uint32, now moment) mark {
	// Two twins have changed the key. Either may not have heard the other yet, so neither's value is
	// safe.
	if m.by != by && !r.over(m, now) {
		by = 0
	}
	return mark{at: now, by: by}
}

// over reports whether a mark has had its time. A rewritten key must be invalidated again then.
func (r *rules) over(m mark, now moment) bool { return now-m.at >= r.invalidated }

// quietOver reports whether a slot has been here for long enough to know the past of its keys.
func (r *rules) quietOver(opened, now moment) bool { return now-opened >= r.opened }

// mayGive reports whether a value here is known to be current. heard is the time up to which all twins
// have told their changes.
func (r *rules) mayGive(p past, heard, now moment) bool {
	return now-heard <= r.heard && r.quietOver(p.opened, now) && r.over(p.mark, now) && !p.rewritten
}

// mayTake reports whether a value that was asked of the link from cannot be older than a change that
// this node knows of.
func (r *rules) mayTake(p past, from uint32, asked, now moment) bool {
	return now-asked <= r.answer && now-p.changed >= r.changed && r.quietOver(p.opened, now) &&
		(r.over(p.mark, now) || p.by == from && p.at < asked)
}

// pastOf reads the past of a key in a locked slot.
func (s *Service) pastOf(tx *engine.Txn, key []byte) past {
	st := &s.slots[tx.Slot()]
	return past{st.opened, s.changes.latest(key), st.marks[string(key)]}
}

// changeTimes remembers in 1 MiB when keys were changed, to the next second. A key has two cells of
// one cache line, so the answer can be too late, which costs a value, but never too early.
type changeTimes struct {
	lines [1 << 14][16]atomic.Uint32
	seed  maphash.Seed
}

func newChangeTimes() *changeTimes { return &changeTimes{seed: maphash.MakeSeed()} }

func (c *changeTimes) cells(key []byte) [2]*atomic.Uint32 {
	h := maphash.Bytes(c.seed, key)
	line := &c.lines[h>>8%uint64(len(c.lines))]
	return [2]*atomic.Uint32{&line[h%8], &line[8+h>>4%8]}
}

func (c *changeTimes) note(key []byte, now moment) {
	second := uint32(now/time.Second) + 1
	for _, cell := range c.cells(key) {
		for was := cell.Load(); was < second && !cell.CompareAndSwap(was, second); {
			was = cell.Load()
		}
	}
}

func (c *changeTimes) latest(key []byte) moment {
	cells := c.cells(key)
	return moment(min(cells[0].Load(), cells[1].Load())) * time.Second
}
