package replica

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Of a large collection or bitmap a receiver is sent only the pages that it lacks (engine.Part), so the sender
// remembers how far each has come. If they are more than one Batch takes, the rest follows as what
// was there before does: paced, and between other changes. The receiver has no copy of the key
// meanwhile, which is always safe, and the slot does not count for WAIT.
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
	inBatch    bool        // in pagedCopies.sent
	resting    bool        // it is left out for a timing.Spell after that
}

// pagedCopies belongs to the goroutine that sends.
type pagedCopies struct {
	bySlot     map[uint16]map[string]*pagedCopy
	unfinished []*pagedCopy // in their turn; some may have been finished since
	sent       []*pagedCopy // by the parts of the Batch that is under way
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

	p.sent = p.sent[:0]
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

// slots returns those with an unfinished collection.
func (p *pagedCopies) slots() (set handoff.Set) {
	for _, c := range p.unfinished {
		if c.unfinished {
			set.Add(c.slot)
		}
	}
	return set
}

// lacked takes the numbers of the parts of the last Batch that the receiver could not store. It
// calls gaveUp for those that are not sent anew.
func (p *pagedCopies) lacked(parts []handoff.Range, now int64, gaveUp func(why, engine.Heat)) {
	for i := range handoff.SlotsOf(parts) {
		if int(i) >= len(p.sent) || p.bySlot[p.sent[i].slot][p.sent[i].name] != p.sent[i] {
			continue
		}
		c := p.sent[i]
		if !c.inBatch { // an earlier part of this Batch was lacked too
			continue
		}
		c.inBatch = false
		c.resting = c.lackedAt != 0 && now-c.lackedAt < timing.Spell.Milliseconds()
		c.have, c.lackedAt = engine.Cursor{}, now
		p.setUnfinished(c, !c.resting)
		if c.resting {
			gaveUp(c.why, c.heat)
		}
	}
}

// part returns what is to be sent of a paged key of the held slot; nil if it is left out.
func (w *writer) part(tx *engine.Txn, name []byte, reason why, heat engine.Heat) []byte {
	copies := &w.t.paged
	c := copies.of(tx.Slot(), name)
	if !c.unfinished || reason == whyChanged {
		c.why = reason
	}
	c.heat = heat
	if c.resting && tx.Now()-c.lackedAt < timing.Spell.Milliseconds() {
		return nil
	}
	most := engine.PartBytes
	if !w.filling && c.have != (engine.Cursor{}) {
		most = changePart
	}
	next := tx.Update
	if c.unfinished {
		next = tx.Part
	}
	part, _ := next(tx.SelectName(name), c.have, most)
	if len(part.Bytes) > max(maxPart, w.t.s.eng.MaxValue()) {
		c.have, c.lackedAt, c.resting, c.unfinished = engine.Cursor{}, tx.Now(), true, false
		return nil
	}
	c.have, c.resting, copies.sent = part.Next, false, append(copies.sent, c)
	copies.setUnfinished(c, !part.Last)
	c.inBatch = true
	w.needsAnswer = true
	return part.Bytes
}

// goOn adds the next part of an unfinished collection, and reports whether the Batch may take more.
func (t *target) goOn(w *writer, c *pagedCopy) bool {
	before := w.b.size()
	if t.state(c.slot) < copyFills {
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
		if !t.feeds(slot) {
			t.paged.forgetSlot(slot, nil)
		}
	}
}
