package replica

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// A stream sends present values, and a receiver that takes over must never have half of a transaction. Say that
// a script moves a unit from a to b again and again. If a is read before one of its runs and b after it, the
// copies have a unit that never existed.
//
// So a stream consists of cuts. The sender goes through the log of one shard, and reads the value of each key. A key
// that changes after that gets a new record. Whenever the sender holds the shard and no record waits, all that it has
// read is therefore the shard as it is at that moment. That is a cut, and the receiver applies it in one step.
//
// Most cuts fit into a Batch. If one does not, the shard is open: the receiver keeps its records aside until the cut
// comes (aside.go). If that takes too much memory or time, or the log has overflowed, the sender forces a cut. The copies
// are then at least as new as their position, and some of them may be newer.

const (
	// firstHold is how many records the sender takes before it lets the shard's writers in. Each further hold is twice as
	// long, or many writers could keep it from ever catching up.
	firstHold = 128

	// What a receiver keeps aside for one stream takes this part of the memory limit, as a divisor, within two bounds.
	asidePart      = 64
	minAsideBytes  = 1 << 20
	mostAsideBytes = 16 << 20
	// mostAsideRecords bounds the sender's log meanwhile.
	mostAsideRecords = 2 * keylog.MaxWaiting
	// openFor is for how long a shard may stay open. A large value that is edited faster than it travels would never arrive.
	openFor = 10 * timing.Beat
)

// asideLimit is how many bytes may be kept aside for one stream.
func asideLimit(e *engine.Engine) int {
	return int(min(max(e.MaxBytes()/asidePart, minAsideBytes), mostAsideBytes))
}

// cuts is how far the shards of one receiver are. The goroutine that sends owns it.
type cuts struct {
	turn int       // the shard with which the next Batch begins
	open []section // few: one that had no room, and those that wait for a large value
	made []cut     // in the present Batch
}

// section is what was read of one shard since its last cut.
type section struct {
	shard          int
	bytes, records int
	since          int64 // ms
	mustEnd        bool  // a large value that it waits for will not arrive
}

// cut says that the slots of a shard have all changes up to a stamp.
type cut struct {
	shard   int
	stamp   keylog.Stamp
	wasOpen bool
}

// sectionOf returns nil unless the shard is open.
func (c *cuts) sectionOf(shard int) *section {
	for i := range c.open {
		if c.open[i].shard == shard {
			return &c.open[i]
		}
	}

	return nil
}

// mayWait tells whether the receiver can keep a section aside beside the others.
func (c *cuts) mayWait(s *section, mostBytes int, now int64) bool {
	bytes := s.bytes
	records := s.records
	for _, other := range c.open {
		if other.shard != s.shard {
			bytes += other.bytes
			records += other.records
		}
	}

	return !s.mustEnd && (bytes < mostBytes) && (records < mostAsideRecords) && (now-s.since < openFor.Milliseconds())
}

// addChanges adds what has changed, and the position that the receiver has afterwards.
func (t *target) addChanges(w *writer) {
	tick := t.s.tick()
	c := &t.cuts
	c.made = c.made[:0]

	t.mu.Lock()
	w.overflows = t.overflow.pending()
	t.mu.Unlock()

	// A value that is kept aside would else be stored after the word that it is outdated.
	if w.overflows {
		t.forceCuts(w)
		t.addOutdated(w)
	}

	for shard := range t.follower.Behind(c.turn) {
		if !t.addShard(w, shard) {
			w.backlog = true
			break
		}
	}
	t.addAwaitedPart(w)
	w.backlog = w.backlog || (len(c.open) > 0)

	t.addPosition(w, tick)
}

// addShard adds the records of a shard, and reports whether the Batch had room for all.
func (t *target) addShard(w *writer, shard int) (caughtUp bool) {
	c := &t.cuts
	tx := t.s.eng.LockAny(uint16(shard))
	log := t.follower.Open(shard)

	// In the next Batch the shard may fit, and need not be kept aside.
	if !w.room() || ((w.n > 0) && (log.Waiting() > w.mostKeys-w.n)) {
		tx.Unlock()
		c.turn = shard
		return false
	}

	w.beginSection()
	for most := firstHold; ; most *= 2 {
		w.addRecords(tx, log, most)
		if (log.Waiting() == 0) || !w.room() || (most >= burstKeys) {
			break
		}

		t.follower.Pause(shard)
		tx.Unlock()
		tx = t.s.eng.LockAny(uint16(shard))
	}
	defer tx.Unlock()

	caughtUp = log.Waiting() == 0
	isCut := t.endSection(w, shard, caughtUp)
	switch {
	case caughtUp:
	case isCut: // a shard that is never done must not keep the others waiting
		c.turn = (shard + 1) % t.s.eng.Shards()
	default:
		c.turn = shard
	}

	return caughtUp
}

// keyRun is some records that follow each other. Their keys are looked up together, so that their waits for memory overlap.
type keyRun struct {
	n     int
	slots [engine.MaxPrefetch]uint16
	names [engine.MaxPrefetch][]byte
}

// addRecords takes up to so many records of the shard that is held.
func (w *writer) addRecords(tx *engine.Txn, log *keylog.Log, most int) {
	t := w.t
	var run keyRun
	var states [engine.MaxPrefetch]slotCopy

	for ; (most > 0) && (log.Waiting() > 0) && w.room(); most -= run.n {
		run.n = min(log.Waiting(), len(run.slots))

		t.mu.Lock()
		for i := range run.n {
			r := log.Peek(i)
			run.slots[i] = r.Slot
			run.names[i] = r.Name
			states[i] = t.slots.of(r.Slot)
		}
		t.mu.Unlock()

		if run.n > 2 {
			t.s.eng.Prefetch(run.slots[:run.n], run.names[:run.n])
		}
		for i := 0; (i < run.n) && w.room(); i++ {
			w.addRecord(tx, log.Take(), states[i])
		}
	}
}

// addRecord adds what has become of a key, or a flush, if the state of its slot calls for that.
func (w *writer) addRecord(tx *engine.Txn, r keylog.Record, state slotCopy) {
	t := w.t
	w.taken++
	if (w.oldest == 0) || (r.First < w.oldest) {
		w.oldest = r.First
	}

	tx.Enter(r.Slot)
	if state == copyWaits {
		state = w.begin(tx, true)
	}
	if !state.isFed() {
		return
	}

	w.noteChange(r)
	switch {
	case (r.Flags&keylog.Echo != 0) && t.isEcho(r.Slot):
	case t.mayShorten(tx, r) || t.evictsLoan(tx, r):
	case r.Flags&keylog.Purge != 0:
		w.purge(r.Slot, r.Name)
	case r.Flags&keylog.Flush != 0:
		w.clear(r.Slot, r.Name)
		if dbkey.IsWhole(r.Name) {
			t.noteFlush(r.Name, t.s.millisOf(r.First))
		}
	default:
		w.byClient = r.Flags&keylog.Fetched == 0
		w.inWholeSlot = state != copyFills
		w.keyIn(tx, r.Name, whyChanged)
		w.byClient = false
	}
}

// endSection makes a cut, or leaves the shard open. It reports which. The shard is held.
func (t *target) endSection(w *writer, shard int, caughtUp bool) (isCut bool) {
	c := &t.cuts
	s := section{shard: shard, since: w.b.Sent}
	open := c.sectionOf(shard)
	if open != nil {
		s = *open
	}
	w.addTo(&s)

	isWhole := caughtUp && !t.paged.isAwaitedIn(t.s.eng, shard)
	if isWhole || w.overflows || !c.mayWait(&s, asideLimit(t.s.eng), w.b.Sent) {
		stamp := t.cutShard(w, shard)
		if (open != nil) || (s.bytes > 0) {
			c.made = append(c.made, cut{shard, stamp, open != nil})
		}
		return true
	}

	t.follower.Pause(shard)
	if open != nil {
		*open = s
	} else {
		c.open = append(c.open, s)
		w.b.add(recordOpen, uint16(shard), 0)
	}

	return false
}

// cutShard returns the position of the shard's slots. The shard is held.
func (t *target) cutShard(w *writer, shard int) keylog.Stamp {
	// The old value of such a key would outlast its change.
	for large := range t.paged.stopAwaiting(t.s.eng, shard) {
		w.remove(large.slot, []byte(large.name))
	}
	t.cuts.open = slices.DeleteFunc(t.cuts.open, func(s section) bool { return s.shard == shard })

	return t.follower.Cut(shard)
}

// forceCuts ends all sections with what they have.
func (t *target) forceCuts(w *writer) {
	for len(t.cuts.open) > 0 {
		shard := t.cuts.open[0].shard

		tx := t.s.eng.LockAny(uint16(shard))
		t.follower.Open(shard)
		t.cutShard(w, shard)
		tx.Unlock()

		w.b.add(recordCut, uint16(shard), 0)
	}
}

// cutUntil returns up to which stamp all records are part of a cut. tick is from before the shards were read.
func (t *target) cutUntil(tick keylog.Stamp) keylog.Stamp {
	if _, oldest := t.follower.Backlog(); oldest != 0 {
		return min(tick, oldest-1)
	}

	return tick
}

// position is cutUntil without the changes that have been left out, and of which the receiver has yet to hear. mu is held.
func (t *target) position(cutUntil keylog.Stamp) keylog.Stamp {
	if t.overflow.hasUnsent() {
		cutUntil = min(cutUntil, t.overflow.since-1)
	}
	if t.behind.n > 0 {
		cutUntil = min(cutUntil, t.behindSince)
	}
	if t.unrouted != 0 {
		cutUntil = min(cutUntil, t.unrouted)
	}
	return cutUntil
}

// addPosition ends the changes of a Batch: with its cuts, and the notices that have waited for them.
func (t *target) addPosition(w *writer, tick keylog.Stamp) {
	until := t.cutUntil(tick)

	t.mu.Lock()
	defer t.mu.Unlock()

	// All slots share the position of the Batch. Only a shard that is further needs one of its own.
	w.b.Position = t.position(until)
	for _, c := range t.cuts.made {
		further := int64(max(t.position(c.stamp)-w.b.Position, 0))
		if c.wasOpen || (further > 0) {
			w.b.add(recordCut, uint16(c.shard), further)
		}
	}

	t.addNotices(w, until)
	t.positionSent = max(t.positionSent, w.b.Position)

	if t.taken == t.confirmed {
		t.unconfirmedSince = w.oldest
	}
	t.taken += uint64(w.taken)
	t.sentUntil = t.notices.sentUntil(until)
	w.unacknowledged = int(t.taken - t.confirmed)
}
