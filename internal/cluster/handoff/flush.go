package handoff

import (
	"slices"
	"time"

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

// overtake applies the flush to the branches that arrive in spite of it, unless their holder
// has been flushed too.
func (f flushHold) overtake(b *Barrier, parts []reported) {
	missed := func(p *reported, here time.Time, there int64) bool {
		return b.recent(here) && here.UnixMilli() >= b.metAt(p) && here.UnixMilli()-there > FlushWithin.Milliseconds()
	}
	if !b.recent(f.all) && len(f.dbs) == 0 {
		return
	}
	for i := range parts {
		p := &parts[i]
		// Copies have no log, so their owner may have had the flush, and the writes since would go for nothing.
		mereCopies := !p.Live && p.HasCopies() && p.Changes.Len() == 0
		if p.from.Ask == 0 || mereCopies || !b.gained.Has(p.Slot) {
			continue
		}
		if missed(p, f.all, p.Changes.Flushed) {
			p.Overtaken, p.Changes.Flushed = f.all.UnixMilli(), f.all.UnixMilli()
			p.Handovers = nil
		}
		for db, at := range f.dbs {
			if missed(p, at, p.Changes.FlushOf(db)) {
				flush := engine.DBFlush{DB: db, At: at.UnixMilli()}
				p.OvertakenIn = append(slices.Clip(p.OvertakenIn), flush)
				p.Changes.FlushedDBs = engine.JoinDBFlushes(p.Changes.FlushedDBs, []engine.DBFlush{flush})
			}
		}
	}
}
