package handoff

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// FLUSHALL empties one node, and clients empty a cluster by sending it to each in turn. A slot
// that moved meanwhile from a node that is not flushed yet to one that is would keep its
// entries. So a node that was flushed takes no slot over from a living member for a moment; that
// member serves it on. FLUSHDB is the same for one database.

const (
	// FlushWithin is the time in which FLUSHALL has to reach every node.
	FlushWithin = 5 * time.Second
	// Flushes in quick succession hold takeovers back for maxHold, and then leave holdPause for slots to move.
	maxHold   = 2 * FlushWithin
	holdPause = time.Second
)

// flushHold is the latest flushes of this node.
type flushHold struct {
	from, until time.Time // takeovers are held back
	all         time.Time
	dbs         map[engine.DB]time.Time
}

// Flushed follows a flush of this node: what it kept for others is gone.
func (b *Barrier) Flushed() {
	b.DropExported()
	b.flushed.all = b.now()
	b.flushed.extend(b.now())
}

// FlushingDB precedes the flush of one database of this node. What it keeps for others stays, with
// the entries of the other databases.
func (b *Barrier) FlushingDB(db engine.DB) {
	f := &b.flushed
	if f.dbs == nil {
		f.dbs = map[engine.DB]time.Time{}
	}
	f.dbs[db] = b.now()
	f.extend(b.now())
}

// extend lets the hold last for FlushWithin from now, as far as maxHold allows.
func (f *flushHold) extend(now time.Time) {
	if now.Sub(f.until) > holdPause {
		f.from = now
	}
	f.until = f.from.Add(min(now.Sub(f.from)+FlushWithin, maxHold))
}

func (b *Barrier) recent(flush time.Time) bool { return b.now().Sub(flush) < FlushWithin }

// holds tells whether the gained slots have to wait. Those that nobody serves must not.
func (f flushHold) holds(b *Barrier) bool {
	if !b.now().Before(f.until) {
		return false
	}
	served := true
	b.gained.Each(func(slot uint16) {
		holder := b.holders.of[slot].Process
		served = served && b.holders.alive[holder] && holder != b.self.Process()
	})
	return served
}

// recentFlushes returns those that have yet to reach the other nodes.
func (b *Barrier) recentFlushes() (flushes []changes.Removal) {
	note := func(scope changes.Scope, at time.Time) {
		if b.recent(at) {
			flushes = append(flushes, changes.Removal{Scope: scope, Stamp: b.slots.Stamps().StampOf(at.UnixMilli())})
		}
	}

	note(changes.Everything, b.flushed.all)
	for db, at := range b.flushed.dbs {
		note(engine.Prefix{DB: db}.Scope(), at)
	}
	return flushes
}
