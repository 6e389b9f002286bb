package crossdc

import (
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A client that writes an absent key may be filling the cache, or updating a value that only the twin still has.
// An invalidation would make the clusters delete what the other has just loaded. So the write sends a comparison:
// the key with a digest of its value. The twin removes its own value only if that differs.
//
// A comparison is a name of package dbkey, and is queued, handed over and confirmed as any invalidation is.

// fills reports whether an edit stores a value where clients saw none.
func fills(e *engine.Edit) bool {
	return (e.Kind == engine.EditWrite) && !isLease(e.Type, e.New) && (!e.Found || isLease(e.OldType, e.Old))
}

func isLease(typ engine.Type, value []byte) bool {
	return (typ == engine.TypeString) && loader.IsLease(value)
}

func digestOf(typ engine.Type, value []byte) uint64 { return loader.Digest(value) + uint64(typ) }

// needsComparison tells whether the twins must compare their values with that of an edit.
func (s *Service) needsComparison(e *engine.Edit) bool {
	if !fills(e) {
		return false
	}

	refill := s.refills.expects(e.Key, millis(s.eng.Now()))
	if refill {
		s.refills.forget(e.Key)
	}

	return !refill && !e.IfAbsent // SET NX is not meant to replace anything
}

// queueComparison is queueInvalidation for an edit that needsComparison.
func (s *Service) queueComparison(l *clusterLink, e *engine.Edit, digest uint64, now moment) {
	if l.backlog[e.Slot].invalidations.waiting(e.Key) { // the twin is about to delete the key anyway
		return
	}

	var room [128]byte
	s.queueInvalidation(l, e.Slot, dbkey.AppendUnless(room[:0], e.Key, digest), now)
}

// comparisonWaits reports whether the twin has yet to be told the comparison of a key's present value. It would
// not take that value before.
func (l *clusterLink) comparisonWaits(tx *engine.Txn, name []byte) bool {
	q := &l.backlog[tx.Slot()].invalidations
	if !q.hasWaiting() {
		return false
	}

	it, _ := tx.Peek(tx.SelectName(name))

	return q.waiting(dbkey.AppendUnless(nil, name, digestOf(it.Type, it.Value)))
}

// countUnconditional returns how many names are neither comparisons nor the message of a takeover.
func countUnconditional(names packed) (count int64) {
	for name := range names.all() {
		if _, _, isComparison := dbkey.SplitUnless(name); !isComparison && (messageIn(name) != takenOver) {
			count++
		}
	}

	return count
}

// compare executes a comparison in a locked slot, and reports whether it has removed the key.
func (s *Service) compare(l *clusterLink, tx *engine.Txn, name []byte, digest uint64, now moment) (removed bool) {
	key := tx.SelectName(name)
	before, marked := s.slots[tx.Slot()].marks[string(name)]
	after := conflictRules.invalidate(before, l.serial, now)
	after.compared = !marked || before.compared

	g, present := tx.Stat(key)
	if !present || ((g.Type == engine.TypeString) && loader.IsLease(g.Head())) {
		if !present {
			tx.Delete(key) // it may be withheld, or still at a previous owner
		}

		// A third cluster may still give the old value.
		if len(s.all()) > 1 {
			after.rewritten = before.rewritten
			s.setMark(tx.Slot(), name, after)
		}
		return false
	}

	// The pages of a collection lie differently in each cluster.
	if !g.Paged || ((g.Type == engine.TypeString) && (g.Size <= s.eng.MaxValue())) {
		if it, _ := tx.Peek(key); digestOf(it.Type, it.Value) == digest {
			return false
		}
	}

	until := now + defaultTTL
	if g.Deadline != 0 {
		until = millis(g.Deadline)
	}

	remove(tx, name)
	s.setMark(tx.Slot(), name, after)
	s.refills.expect(name, until)

	return true
}
