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

// FlushWithin is the time in which FLUSHALL has to reach every node.
const FlushWithin = 5 * time.Second

// flushHold is the latest flushes of this node.
type flushHold struct {
	at  time.Time // of the one that holds takeovers back
	all time.Time
	dbs map[engine.DB]time.Time
}

// Flushed follows a flush of this node: what it kept for others is gone.
func (b *Barrier) Flushed() {
	b.DropExported()
	b.flushed.at, b.flushed.all = b.renewed(b.flushed.at), b.renewed(b.flushed.all)
}

// FlushingDB precedes the flush of one database of this node. What it keeps for others stays, with
// the entries of the other databases.
func (b *Barrier) FlushingDB(db engine.DB) {
	f := &b.flushed
	if f.dbs == nil {
		f.dbs = map[engine.DB]time.Time{}
	}
	f.at, f.dbs[db] = b.renewed(f.at), b.renewed(f.dbs[db])
}

// renewed returns the time of a flush that follows an earlier one. Flushes in quick succession must
// leave some time for slots to move.
func (b *Barrier) renewed(earlier time.Time) time.Time {
	if b.now().Sub(earlier) > FlushWithin+time.Second {
		return b.now()
	}
	return earlier
}

func (b *Barrier) recent(flush time.Time) bool { return b.now().Sub(flush) < FlushWithin }

// holds tells whether the gained slots have to wait. Those that nobody serves must not.
func (f flushHold) holds(b *Barrier) bool {
	if !b.recent(f.at) {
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
		if p.from.Ask == 0 || !p.Live || !b.gained.Has(p.Slot) {
			continue
		}
		if missed(p, f.all, p.Changes.Flushed) {
			p.Entries, p.Remainders, p.Changes.Flushed = 0, nil, b.millis()
			p.Handovers = nil
		}
		for db, at := range f.dbs {
			if missed(p, at, p.Changes.FlushOf(db)) {
				p.Emptied = append(slices.Clip(p.Emptied), db)
				p.Changes.FlushedDBs = engine.JoinDBFlushes(p.Changes.FlushedDBs, []engine.DBFlush{{DB: db, At: b.millis()}})
			}
		}
	}
}
