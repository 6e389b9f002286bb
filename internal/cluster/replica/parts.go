package replica

import (
	"iter"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Of a large collection or bitmap a receiver is sent only the pages that it lacks (engine.Part), so the sender
// remembers how far each has come. They may be more than one Batch takes, and the slot does not count for WAIT until the last:
//
//   - If a client's change has brought that about, the key is awaited. Its shard stays open, and the receiver keeps the
//     old value until the cut. The parts of a new value form a successor there, so they are not kept aside.
//   - Otherwise the rest follows as what was there before does: paced, and between other changes. The receiver has no
//     copy of the key meanwhile, which is always safe.
//
// A receiver that has evicted a copy, or has no room for it, says so. The collection is then sent
// anew. If that happens again soon, it is left out for a while, or a full receiver would be sent all
// of it at each change.

const (
	// changePart is how long a part may be that follows a change. Short ones would never catch up with
	// a collection that is written all the time, and its copy would stay absent.
	changePart = 4 << 20
	// maxPart is the longest part that every receiver's parser takes. Only a single page is longer.
	maxPart = 16 << 20
)

// pagedCopy is what a receiver has of one large collection.
type pagedCopy struct {
	slot       uint16
	name       string
	have       engine.Cursor
	why        why         // it was last sent
	heat       engine.Heat // that it had then
	unfinished bool        // more parts have to follow
	listed     bool        // in pagedCopies.unfinished
	lackedAt   int64       // ms: when the receiver last lacked it
	inBatch    bool        // the present Batch has a part
	unanswered bool        // in pagedCopies.sent
	awaited    bool        // in pagedCopies.awaited
	succeeds   bool        // its parts go to a successor
	resting    bool        // it is left out for a timing.Spell after that
}

// pagedCopies belongs to the goroutine that sends.
type pagedCopies struct {
	bySlot     map[uint16]map[string]*pagedCopy
	unfinished []*pagedCopy // in their turn; some may have been finished since
	sent       []*pagedCopy // with parts of which the receiver has yet to say whether it has stored them
	awaited    []*pagedCopy // that keep their shards open
}

func (p *pagedCopies) of(slot uint16, name []byte) *pagedCopy {
	c := p.bySlot[slot][string(name)]
	if c != nil {
		return c
	}
	if p.bySlot == nil {
		p.bySlot = map[uint16]map[string]*pagedCopy{}
	}
	if p.bySlot[slot] == nil {
		p.bySlot[slot] = map[string]*pagedCopy{}
	}
	c = &pagedCopy{slot: slot, name: string(name)}
	p.bySlot[slot][c.name] = c
	return c
}

// forget notes that the receiver has no such collection any more.
func (p *pagedCopies) forget(c *pagedCopy) {
	if c == nil {
		return
	}
	c.unfinished = false
	p.setAwaited(c, false)
	delete(p.bySlot[c.slot], c.name)
	if len(p.bySlot[c.slot]) == 0 {
		delete(p.bySlot, c.slot)
	}
}

// forgetSlot is forget for a slot, or for the database in it that a name stands for.
func (p *pagedCopies) forgetSlot(slot uint16, whole []byte) {
	flushed, _ := dbkey.Split(whole)
	for name, c := range p.bySlot[slot] {
		if db, _ := dbkey.Split(name); len(whole) == 0 || db == flushed {
			p.forget(c)
		}
	}
}

func (p *pagedCopies) setUnfinished(c *pagedCopy, on bool) {
	c.unfinished = on
	if on && !c.listed {
		c.listed, p.unfinished = true, append(p.unfinished, c)
	}
}

// beginBatch forgets the parts of the Batch before.
func (p *pagedCopies) beginBatch() {
	for _, c := range p.sent {
		c.inBatch = false
	}
}

func (p *pagedCopies) setAwaited(c *pagedCopy, on bool) {
	switch {
	case on && !c.awaited:
		p.awaited = append(p.awaited, c)
	case !on && c.awaited:
		p.awaited = slices.DeleteFunc(p.awaited, func(other *pagedCopy) bool { return other == c })
	}

	c.awaited = on
	c.succeeds = c.succeeds && on
}

// isAwaitedIn tells whether a shard has to stay open.
func (p *pagedCopies) isAwaitedIn(e *engine.Engine, shard int) bool {
	return slices.ContainsFunc(p.awaited, func(c *pagedCopy) bool { return e.ShardOf(c.slot) == shard })
}

// stopAwaiting yields the keys that a shard has waited for.
func (p *pagedCopies) stopAwaiting(e *engine.Engine, shard int) iter.Seq[*pagedCopy] {
	return func(yield func(*pagedCopy) bool) {
		for i := len(p.awaited) - 1; i >= 0; i-- {
			c := p.awaited[i]
			if e.ShardOf(c.slot) != shard {
				continue
			}

			p.setAwaited(c, false)
			if !yield(c) {
				return
			}
		}
	}
}

// sendWhole prepares for a key that the receiver has asked for. It returns false if that is on its way already.
func (p *pagedCopies) sendWhole(slot uint16, name []byte) bool {
	c := p.bySlot[slot][string(name)]
	if c == nil {
		return true
	}
	if c.unfinished || c.inBatch {
		return false
	}

	c.have = engine.Cursor{}

	return true
}

// next returns the collection whose turn it is, or nil.
func (p *pagedCopies) next() *pagedCopy {
	for len(p.unfinished) > 0 && !p.unfinished[0].unfinished {
		p.unfinished[0].listed = false
		p.unfinished = slices.Delete(p.unfinished, 0, 1)
	}
	if len(p.unfinished) == 0 {
		return nil
	}
	return p.unfinished[0]
}

// slots returns those with a collection that is unfinished, or whose last part is only kept aside.
func (p *pagedCopies) slots() (set handoff.Set) {
	for _, c := range p.sent {
		set.Add(c.slot)
	}
	for _, c := range p.unfinished {
		if c.unfinished {
			set.Add(c.slot)
		}
	}
	return set
}

// noteLacked takes the keys of which the receiver could not store a part, and sends them anew or gives up on them.
// The fingerprints are sorted.
func (t *target) noteLacked(fingerprints []uint32, now int64) {
	p := &t.paged
	p.sent = slices.DeleteFunc(p.sent, func(c *pagedCopy) bool {
		open := t.cuts.sectionOf(t.s.eng.ShardOf(c.slot))
		c.inBatch = false
		c.unanswered = open != nil // the receiver has not tried what it keeps aside

		_, lacked := slices.BinarySearch(fingerprints, engine.Fingerprint([]byte(c.name)))
		if !lacked || (p.bySlot[c.slot][c.name] != c) {
			return !c.unanswered
		}

		if c.awaited && (open != nil) {
			open.mustEnd = true
		}
		c.resting = c.lackedAt != 0 && now-c.lackedAt < timing.Spell.Milliseconds()
		c.have = engine.Cursor{}
		c.lackedAt = now
		p.setUnfinished(c, !c.resting)
		if c.resting {
			t.noteLeftOut(c.why, c.heat)
		}

		return !c.unanswered
	})
}

// part makes r, which names a paged key of the held slot, its next part. It returns false if the key is left out.
func (w *writer) part(tx *engine.Txn, r *record, reason why) bool {
	copies := &w.t.paged
	c := copies.of(r.slot, r.key)
	if !c.unfinished || reason == whyChanged {
		c.why = reason
	}
	c.heat = r.heat

	part, ok := w.nextPart(tx, c)
	if !ok {
		copies.setAwaited(c, false)
		w.t.noteLeftOut(reason, r.heat)
		return false
	}

	// In a slot that is still being filled, the receiver most likely has nothing to lose.
	beginsAnew := part.Next.ID != c.have.ID
	mayLose := w.byClient && !c.unfinished && (w.inWholeSlot || (c.have != engine.Cursor{}))
	w.overtaken = w.overtaken || (c.awaited && beginsAnew)
	copies.setAwaited(c, !part.Last && (c.awaited || mayLose))
	c.succeeds = c.awaited && (c.succeeds || beginsAnew)

	r.kind = recordPart
	r.value = part.Bytes
	if c.succeeds {
		r.kind = recordSuccessor
		w.besideBytes += len(part.Bytes)
	}

	c.have = part.Next
	c.resting = false
	c.inBatch = true
	copies.setUnfinished(c, !part.Last)
	if !c.unanswered {
		c.unanswered = true
		copies.sent = append(copies.sent, c)
	}
	w.needsAnswer = true

	return true
}

// nextPart returns false for a key that is resting, or has a page that no receiver takes.
func (w *writer) nextPart(tx *engine.Txn, c *pagedCopy) (engine.Part, bool) {
	if c.resting && tx.Now()-c.lackedAt < timing.Spell.Milliseconds() {
		return engine.Part{}, false
	}

	most := engine.PartBytes
	if !w.filling && c.have != (engine.Cursor{}) {
		most = changePart
	}
	next := tx.Update
	if c.unfinished {
		next = tx.Part
	}

	part, _ := next(tx.SelectName([]byte(c.name)), c.have, most)
	if len(part.Bytes) > max(maxPart, w.t.s.eng.MaxValue()) {
		c.have, c.lackedAt, c.resting, c.unfinished = engine.Cursor{}, tx.Now(), true, false
		return part, false
	}

	return part, true
}

// addAwaitedPart goes on with the key that has kept its shard open for longest. It is not paced, since changes wait for it.
func (t *target) addAwaitedPart(w *writer) {
	if len(t.paged.awaited) == 0 {
		return
	}

	c := t.paged.awaited[0]
	switch {
	case !t.state(c.slot).isFed():
		t.paged.forget(c)
	case !c.inBatch:
		w.filling = true // so the part has the usual length
		w.key(c.slot, []byte(c.name), whyChanged)
		w.filling = false
	}
}

// goOn adds the next part of an unfinished collection, and reports whether the Batch may take more.
func (t *target) goOn(w *writer, c *pagedCopy) bool {
	before := w.b.size()
	if !c.awaited && (t.state(c.slot) < copyFills) {
		t.paged.forget(c)
	} else if !c.inBatch {
		w.key(c.slot, []byte(c.name), c.why)
	}
	t.refill.bytesLeft -= float64(w.b.size() - before)
	return !c.unfinished
}

// prunePaged forgets the collections of slots whose copies have ended. mu is held.
func (t *target) prunePaged() {
	for slot := range t.paged.bySlot {
		if !t.slots.of(slot).isFed() {
			t.paged.forgetSlot(slot, nil)
		}
	}
}
