package replica

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// copyMargin, in ms, is what rounding may add to a time to live: both nodes cut
	// their clocks to whole milliseconds, and the receiver compares two of them.
	copyMargin = 3
	// copyKeys and copyBytes bound a Batch; a single value may be larger.
	copyKeys  = 512
	copyBytes = 256 << 10
	// burstKeys takes the place of copyKeys while the queue is long. A busy receiver reads its connections
	// in turn, and one stream has to carry as much as all of the owner's clients write.
	burstKeys = 8192
	// slotlessRecords is how many records without a slot a Batch may have.
	slotlessRecords = 3
	// opened is how many slots are begun at once.
	opened = MaxRecords - copyKeys - slotlessRecords
)

// writer puts records into a Batch.
type writer struct {
	t *target
	b *Batch

	n                   int // keys
	mostKeys, mostBytes int
	listed              int  // keys in the list
	unacknowledged      int  // changes, with those of this Batch
	filling             bool // the changes have been added
	backlog             bool // some of them had no room
	slotBurst           bool // see addSlotBurst
	needsAnswer         bool
}

func (w *writer) room() bool { return w.n < w.mostKeys && w.b.size() < w.mostBytes }

// allow makes room behind the changes for so many keys that are in no hurry. An earlier release takes no larger Batch.
func (w *writer) allow(keys int) {
	if w.b.steady {
		w.mostKeys = w.n + keys
		w.mostBytes = w.b.size() + copyBytes
	}
}

// newWriter begins the next Batch.
func (t *target) newWriter(now int64) writer {
	w := writer{t: t, b: t.window.next(now), mostKeys: copyKeys, mostBytes: copyBytes}
	w.b.usage = t.lists()
	w.b.steady = t.steady.Load()
	if w.b.steady {
		w.mostKeys = burstKeys
		w.mostBytes = max(t.window.most/2, copyBytes)
	}

	t.paged.beginBatch()

	return w
}

// sendNext makes the next Batch and sends it, and returns how long the one after can wait.
func (t *target) sendNext(now int64) time.Duration {
	w := t.newWriter(now)
	t.addOutdated(&w)
	t.addChanges(&w)

	changes := w.b.Len()
	wait := t.addBackground(&w)
	w.needsAnswer = w.needsAnswer || w.b.Len() > changes

	if w.b.Len() == 0 && len(t.window.posted) > 0 && (w.needsAnswer || t.untilAsk(now) <= 0) {
		w.b.add(recordAsk, 0, 0)
		w.needsAnswer = true
	}
	if w.b.Len() == 0 {
		t.skipped()
	} else if !t.tryPost(&w) {
		t.ask(w.b)
		return 0 // the answer may have brought work
	}

	if w.backlog {
		return 0
	}

	return min(wait, t.untilAsk(now))
}

// addBackground adds whatever is no change, and returns when more of that is due.
func (t *target) addBackground(w *writer) time.Duration {
	// The receiver may walk those slots for long, and would add that time to the TTL of any key behind them.
	if w.slotBurst {
		return 0
	}

	wait := t.open(w)

	// It yields to a backlog of changes, but must not starve.
	if w.backlog && w.b.Sent < t.backgroundAt+timing.Tick.Milliseconds() {
		return 0
	}
	if yields := t.s.o.Yields; yields != nil && yields() && t.paged.next() == nil { // the parts of a collection may be a change
		return min(wait, paceWait)
	}
	t.backgroundAt = w.b.Sent

	wait = min(wait, t.settleClaims(w))
	w.filling = true

	t.listSample(w)
	wait = min(wait, t.addHeat(w))
	if len(w.b.list) > 0 {
		w.b.add(recordList, 0, 0, w.b.list)
	}

	wait = min(wait, t.fillUp(w))
	t.addCensus(w)

	return wait
}

// tryPost numbers the Batch of a writer. If it returns false, that has to be asked next.
func (t *target) tryPost(w *writer) bool {
	t.sent.Add(uint64(w.n))
	t.number++
	w.b.Stream = t.stream
	w.b.Number = t.number

	return t.mayPost(w) && t.post(w.b)
}

// heartbeat sends a Batch without records.
func (t *target) heartbeat(now int64) {
	t.mu.Lock()
	t.prunePaged()
	t.queue.shrink()
	date := t.sentUntil(now)
	held := t.slots[copyFills].Or(t.slots.between(copyInSync, copyRefused))
	t.mu.Unlock()

	t.s.missed.prune(now)
	t.window.shrink()
	t.refill.wanted.shrink()
	t.heat.wanted.shrink()

	w := t.newWriter(date)
	w.needsAnswer = true
	w.b.Count = held.Len()
	w.b.Sum = sumOf(&held)
	if !t.tryPost(&w) {
		t.ask(w.b)
	}
}

// timeToLive is what a copy gets of a deadline. The receiver cannot know how long the quickest Batch was
// under way: no longer than it took to be answered.
func (t *target) timeToLive(deadline, now int64) int64 { return deadline - now - copyMargin - t.way }

// key adds what a key is now; it is a name of package dbkey. The slot need not be served any more: its
// entries then stay as they were, or go.
func (w *writer) key(slot uint16, name []byte, reason why) {
	tx := w.t.s.eng.LockAny(slot)
	defer tx.Unlock()

	w.keyIn(tx, name, reason)
}

// keyIn is key in a slot that is held.
func (w *writer) keyIn(tx *engine.Txn, name []byte, reason why) {
	t := w.t
	key := tx.SelectName(name)
	it, pages, heat, found := tx.OpenToCopy(key)
	if !found && t.claims.slots.Has(tx.Slot()) && tx.Untouched(key) { // it has yet to come from there
		t.paged.forget(t.paged.bySlot[tx.Slot()][string(name)])
		return
	}

	takesPages := t.types && (it.Type != engine.TypeString || t.measures.Load()) // see feature.PagedStrings
	if !takesPages {
		it.Flatten(&pages)
	}

	r := record{kind: recordPut, slot: tx.Slot(), key: name, value: it.Value, typ: it.Type}
	if w.b.usage {
		r.why = reason
		r.heat = heat
	}
	if found && it.Deadline != 0 {
		r.ttl = t.timeToLive(it.Deadline, tx.Now())
		found = r.ttl > 0
	}

	plain := dbkey.Plain(name)
	fits := t.types
	switch {
	case found && it.Paged && takesPages:
		r.kind = recordPart
		r.value = w.part(tx, name, reason, r.heat)
		fits = r.value != nil
	case it.Paged:
		fits = false
	case plain && it.Type == engine.TypeString:
		r.kind = recordSet
		fits = true
	}
	if r.kind != recordPart {
		t.paged.forget(t.paged.bySlot[r.slot][string(name)])
	}
	if found && !fits {
		t.noteLeftOut(reason, r.heat)
	}

	w.n++
	switch {
	case found && fits:
		w.b.append(&r)
	case plain: // also for a value that the receiver cannot hold, which replaces one that it may have
		w.b.add(recordDelete, r.slot, 0, name)
	case t.types:
		w.b.add(recordDrop, r.slot, 0, name)
	}
}

// clear adds that a slot has lost all entries, or those of the database that a name stands for.
func (w *writer) clear(slot uint16, whole []byte) {
	switch db, _ := dbkey.Split(whole); {
	case len(whole) > 0 && w.t.types:
		w.b.add(recordDrop, slot, 0, whole)
	case db == 0:
		w.b.add(recordClear, slot, 0)
	}
	w.t.paged.forgetSlot(slot, whole)
}

// keyRun is some changes of keys that follow each other in the queue. They are looked up together, so
// that their waits for memory overlap.
type keyRun struct {
	n     int
	slots [engine.MaxPrefetch]uint16
	names [engine.MaxPrefetch][]byte
	fed   [engine.MaxPrefetch]bool
}

// takeRun takes the next changes before a position, as long as they are of keys. mu is held.
func (t *target) takeRun(run *keyRun, end uint64) {
	q := &t.queue
	run.n = 0
	for ; run.n < len(run.slots) && q.taken < end; run.n++ {
		c := q.at(q.taken)
		if c.kind != recordSet {
			return
		}

		run.slots[run.n] = c.slot
		run.names[run.n] = c.key
		run.fed[run.n] = t.feeds(c.slot)
		q.taken++ // before the value is read, so that no later change is merged into this one
	}
}

// addRun returns for how many of the keys the Batch had room.
func (w *writer) addRun(run *keyRun) (added int) {
	if run.n > 2 {
		w.t.s.eng.Prefetch(run.slots[:run.n], run.names[:run.n])
	}

	for ; added < run.n && w.room(); added++ {
		if run.fed[added] {
			w.key(run.slots[added], run.names[added], whyChanged)
		}
	}

	return added
}

// addChanges adds what waits in the queue. Changes that are queued meanwhile come with the next Batch.
func (t *target) addChanges(w *writer) {
	var run keyRun
	q := &t.queue

	t.mu.Lock()
	defer t.mu.Unlock()

	end := q.end()
	for q.taken < end && w.room() {
		t.takeRun(&run, end)
		if run.n == 0 {
			t.addSlotChange(w, q.at(q.taken))
			q.taken++
			continue
		}

		t.mu.Unlock() // it comes after the locks of shards
		added := w.addRun(&run)
		t.mu.Lock()
		q.taken -= uint64(run.n - added)
	}

	if t.s.ending.Load() {
		t.addSlotBurst(w, end)
	}

	t.noteCarried()
	w.unacknowledged = int(q.taken - q.acked)
	w.backlog = q.taken < end
}

// addSlotBurst goes on beyond the room of a Batch, for as long as slots end, are passed on or ranked. mu is held.
func (t *target) addSlotBurst(w *writer, end uint64) {
	q := &t.queue
	for w.b.steady && (q.taken < end) && (w.n < burstKeys) {
		c := q.at(q.taken)
		if (c.kind != recordEnd) && (c.kind != recordPassed) && (c.kind != recordRank) {
			return
		}

		t.addSlotChange(w, c)
		q.taken++
		w.slotBurst = true
	}
}

// addSlotChange adds something that has happened to a whole slot. mu is held.
func (t *target) addSlotChange(w *writer, c change) {
	w.needsAnswer = true
	w.n++
	w.mostKeys = copyKeys // the receiver may have to walk the slot, so there are no bursts of these

	state := t.slots.of(c.slot)
	switch {
	case c.kind == recordEnd:
		if state < copyOpening && state != copyInSync {
			w.b.add(recordEnd, c.slot, endCopies)
		}
	case c.kind == recordPassed:
		if state == copyPassing {
			t.set(c.slot, copyNone)
			w.b.add(recordPassed, c.slot, 0)
		}
	case !t.feeds(c.slot): // it begins anew
	case c.kind == recordRank:
		if state >= copyFills {
			w.b.add(recordRank, c.slot, t.rank(c.slot))
		}
	case c.kind == recordSeal:
		w.seal(c)
	case c.kind == recordClear:
		w.clear(c.slot, c.key)
	}
}

// rank returns what kind of copies the receiver is to have of a slot. mu is held.
func (t *target) rank(slot uint16) int64 {
	if t.seconds.Has(slot) {
		return resetSecond
	}

	return resetFirst
}

// open begins slots that wait, and returns when to call it again. Their content follows once the receiver has
// agreed: what is read then is newer than its consent.
func (t *target) open(w *writer) time.Duration {
	now := w.b.Sent
	mostBytes := w.b.size() + copyBytes
	mostRecords := w.b.Len() + opened

	t.mu.Lock()
	defer t.mu.Unlock()

	if t.slots.any(copyRefused) && now >= t.retryAt {
		t.setAll(t.slots.between(copyRefused, copyWaits), copyWaits)
	}

	// The search goes round, so that slots which begin again and again keep no other waiting.
	for t.slots.any(copyWaits) && w.b.Len() < mostRecords && w.b.size() < mostBytes {
		slot := t.nextOpened
		t.nextOpened = (slot + 1) % handoff.MaxSlots
		if !t.slots[copyWaits].Has(slot) || t.slots[copyOpening].Has(slot) {
			continue
		}

		t.set(slot, copyOpening)
		t.paged.forgetSlot(slot, nil)
		rank := t.rank(slot)
		interim := t.interim.Has(slot)

		t.mu.Unlock()
		begun := t.openSlot(w, slot, rank, interim)
		t.mu.Lock()

		if !begun {
			t.postpone(slot, now)
		}
	}

	if t.slots.any(copyRefused) {
		return time.Duration(max(t.retryAt-now, 1)) * time.Millisecond
	}

	return nothingDue
}

// serves tells whether the entries of a slot are the latest: it is served, or this node has stopped to save it.
func (s *Streams) serves(slot uint16) bool { return s.eng.Serving(slot) || s.final.Load() }

// openSlot adds a claim or a reset, and reports whether it could.
func (t *target) openSlot(w *writer, slot uint16, rank int64, interim bool) bool {
	// Only who serves a slot may begin its copies: DESIGN.md.
	serving := t.s.serves(slot)
	if serving && t.claim(w, slot, rank) {
		return true
	}

	// An interim holder is of use only for what it has.
	if !serving || interim {
		w.b.add(recordEnd, slot, endCopies)
		return false
	}

	// The receiver may not know yet that its backup is all that is left, and a reset would drop it.
	if origins := t.s.o.Origins; origins != nil {
		if holder, inUse := origins.BackupOf(slot); inUse && (holder == t.peer) {
			return false
		}
	}

	w.b.add(recordReset, slot, rank)

	return true
}
