package replica

import (
	"encoding/binary"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// copyMargin, in ms, is what rounding may add to a time to live: both nodes cut
	// their clocks to whole milliseconds, and the receiver compares two of them.
	copyMargin = 3
	// hotFirst is how many keys of every slot are sent before the rest of any.
	hotFirst = 256
	// restKeys is how many of the rest are looked up at a time.
	restKeys = 512
	// maxSort is up to how many keys of a slot are sorted for that.
	maxSort = 1 << 14
)

// fill is how far a receiver has what was there before the stream.
type fill struct {
	done  []uint16 // slots of which nothing more is to be sent
	first []uint16 // slots whose hottest keys come next
	rest  []uint16 // slots that have more

	wanted []handoff.SlotKey // keys that the receiver has asked for: recopy.go

	slot uint16   // the one under way
	keys [][]byte // its next keys
	on   bool
	more bool   // there are others behind keys
	part bool   // these are of the rest
	pos  uint64 // where the rest goes on

	keysLeft, bytesLeft float64 // what may be sent now
	at                  int64   // ms: when that was brought up to date
}

// build makes the next Batch; upTo is the position that it brings the receiver to.
// Without anything to send it returns nil, and when to look again at the latest.
func (t *target) build() (b *Batch, upTo uint64, wait time.Duration) {
	b = t.batch.reset(t.s.eng.Now())
	t.mu.Lock()
	w := &writer{t: t, b: b, end: t.queued, lists: t.lists()}
	t.mu.Unlock()
	t.paged.sent = t.paged.sent[:0]
	t.seen.reset()
	t.changes(w)
	settling := t.settleClaims(w)
	t.open(w)
	w.filling = true
	t.listSample(w)
	wait = min(settling, t.listHeat(w))
	if len(b.list) > 0 {
		b.add(recordList, 0, 0, b.list)
	}
	wait = min(wait, t.fillUp(w))
	t.addCensus(w)
	wait = min(wait, t.addHeat(w))
	if len(b.usage) > 0 {
		b.add(recordUsage, 0, 0, b.usage)
	}
	t.mu.Lock()
	upTo = t.queued - uint64(len(t.queue))
	if b.Len() == 0 {
		w.skipped = w.skipped || len(t.fill.done) > 0 || t.partial.Len() > 0
		t.noteMissed()
		t.acked, t.oldest, t.flight = upTo, 0, t.flight[:0]
		t.filledUp()
		if len(t.again) > 0 {
			wait = min(wait, time.Duration(max(t.at-t.s.eng.Now(), 1))*time.Millisecond)
		}
		t.mu.Unlock()
		if w.skipped {
			t.s.moved.Notify()
		}
		if !w.room() { // it was full of what the receiver cannot hold
			wait = 0
			t.kick.Notify()
		}
		return nil, upTo, wait
	}
	t.sent += uint64(w.n)
	t.mu.Unlock()
	t.stamp(b)
	return b, upTo, 0
}

// heartbeat makes a Batch without records.
func (t *target) heartbeat() (*Batch, uint64) {
	b := t.batch.reset(t.s.eng.Now())
	t.mu.Lock()
	t.prunePaged()
	var held handoff.Set
	for s := range t.slots {
		if t.slots[s] >= copyFills || t.slots[s] == copyInSync {
			held.Add(uint16(s))
		}
	}
	upTo := t.acked
	t.mu.Unlock()
	b.Count, b.Sum = held.Len(), sumOf(&held)
	t.stamp(b)
	return b, upTo
}

func (t *target) stamp(b *Batch) {
	t.number++
	b.Stream, b.Number = t.stream, t.number
}

// writer puts records into a Batch.
type writer struct {
	t       *target
	b       *Batch
	n       int // keys
	bytes   int
	listed  int    // keys in the list
	lists   bool   // see target.lists
	end     uint64 // changes that are queued later come with the next one
	skipped bool
	filling bool // the changes have been added
}

func (w *writer) room() bool { return w.n < copyKeys && w.bytes < copyBytes }

// has reports whether a key was looked at for this Batch.
func (w *writer) has(slot uint16, key []byte) bool { return w.t.seen.has(slot, key) }

// key adds what a key is now; it is a name of package dbkey. It tells whether the slot could be looked at.
func (w *writer) key(slot uint16, key []byte, reason why) bool {
	if w.has(slot, key) {
		return true // its change was queued before it was looked at
	}
	tx, err := w.t.s.eng.Lock(slot)
	switch {
	case err != nil && !w.t.s.final.Load():
		return false
	case err != nil:
		tx = w.t.s.eng.LockAny(slot)
	}
	it, pages, found := tx.OpenToWrite(tx.SelectName(key))
	takesPages := w.t.types && (it.Type != engine.TypeString || w.t.measures.Load()) // see feature.PagedStrings
	if !takesPages {
		it.Flatten(&pages)
	}
	if !found && w.t.claims.slots.Has(slot) && tx.Untouched(tx.SelectName(key)) { // it has yet to come from there
		tx.Unlock()
		return true
	}
	var value []byte
	ttl := int64(0)
	if found {
		value = w.b.keep(it.Value)
		if it.Deadline != 0 {
			// The receiver cannot know how long the quickest Batch was under way: no
			// longer than it took to be answered.
			ttl = it.Deadline - tx.Now() - copyMargin - w.t.way
			found = ttl > 0
		}
	}
	var heat engine.Heat
	if found && w.lists {
		_, heat, _ = tx.Describe(tx.SelectName(key))
	}
	leftOut := found && !w.t.types && (it.Type != engine.TypeString || !dbkey.Plain(key))
	if found && it.Paged && !takesPages {
		found = false
		leftOut = true
	}
	if found && it.Paged {
		value = w.part(tx, key, reason, heat)
		found = value != nil
		leftOut = !found
	} else {
		w.t.paged.forget(w.t.paged.bySlot[slot][string(key)])
	}
	tx.Unlock()
	if leftOut {
		w.t.noteLeftOut(reason, heat)
	} else if found && w.lists {
		w.b.usage = binary.BigEndian.AppendUint16(append(w.b.usage, byte(reason)), uint16(heat))
	}
	w.t.seen.add(slot, key)
	w.n++
	w.bytes += len(key) + len(value) + changeCost
	switch plain := dbkey.Plain(key); {
	case found && plain && it.Type == engine.TypeString && !it.Paged:
		w.b.add(recordSet, slot, ttl, key, value)
	case found && w.t.types && it.Paged:
		w.b.add(recordPart, slot, ttl, key, value, []byte{byte(it.Type)})
	case found && w.t.types:
		w.b.add(recordPut, slot, ttl, key, value, []byte{byte(it.Type)})
	case plain: // also for a value that the receiver cannot hold, which replaces one that it may have
		w.b.add(recordDelete, slot, 0, key)
	case w.t.types:
		w.b.add(recordDrop, slot, 0, key)
	}
	return true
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
	w.n++
	w.t.seen.reset() // a key before it must be looked at again
}

// changes adds what waits in the queue.
func (t *target) changes(w *writer) {
	for w.room() {
		t.mu.Lock()
		if len(t.queue) == 0 || t.queued-uint64(len(t.queue)) >= w.end {
			if len(t.queue) == 0 {
				t.queue = t.short[:0] // the memory of a long one goes
			}
			t.mu.Unlock()
			return
		}
		c := t.queue[0]
		t.queue = t.queue[1:]
		t.flight = append(t.flight, c) // before its value is read; see finalSync
		t.bytes -= len(c.key) + changeCost
		state := t.slots[c.slot]
		if t.oldest == 0 {
			t.oldest = c.at
		}
		t.mu.Unlock()
		w.skipped = true
		switch {
		case c.kind == recordEnd:
			if state == copyNone || state == copyWaits {
				w.b.add(recordEnd, c.slot, 0)
				w.n++
			}
		case state < copyFills: // it begins anew
		case c.kind == recordSeal:
			w.seal(c)
		case c.kind == recordClear:
			w.clear(c.slot, c.key)
		default:
			if !w.key(c.slot, c.key, whyChanged) {
				t.unsent(c)
			}
		}
	}
}

// open begins slots that wait. Their content follows once the receiver has
// agreed: what is read then is newer than its consent.
func (t *target) open(w *writer) {
	now := t.s.eng.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.again) > 0 && now >= t.at {
		t.begin = append(t.begin, t.again...)
		t.again = nil
	}
	limit := w.bytes + copyBytes
	for n := 0; len(t.begin) > 0 && n < opened && w.bytes < limit && w.b.Len() < MaxRecords; {
		slot := t.begin[0]
		t.begin = t.begin[1:]
		if t.slots[slot] != copyWaits {
			continue
		}
		t.set(slot, copyOpening)
		t.paged.forgetSlot(slot, nil)
		kind := int64(resetFirst)
		if t.seconds.Has(slot) {
			kind = resetSecond
		}
		if !t.claim(w, slot, kind) {
			w.b.add(recordReset, slot, kind)
		}
		n++
	}
	if len(t.begin) == 0 {
		t.begin = nil
	}
}

// fillUp adds what is there, as far as the pace allows, and returns how long that
// has to wait if it was the pace that ended it.
func (t *target) fillUp(w *writer) time.Duration {
	f := &t.fill
	now := t.s.eng.Now()
	o := &t.s.o
	if f.at == 0 {
		f.at = now
		f.keysLeft, f.bytesLeft = copyKeys, copyBytes
	}
	passed := float64(max(now-f.at, 0)) / 1000
	f.at = now
	rate := t.fillRate()
	f.keysLeft = min(f.keysLeft+passed*rate, max(copyKeys, rate/10))
	f.bytesLeft = min(f.bytesLeft+passed*float64(o.Bytes), max(copyBytes, float64(o.Bytes)/10))
	for w.room() {
		large := t.paged.next()
		if large == nil && len(f.wanted) == 0 && len(f.keys) == 0 && !t.nextKeys() {
			return heartbeatEvery
		}
		if f.keysLeft < 1 || f.bytesLeft < 1 {
			return 5 * time.Millisecond
		}
		if large != nil {
			if !t.goOn(w, large) {
				break
			}
			continue
		}
		if len(f.wanted) > 0 {
			t.recopy(w)
			continue
		}
		key := f.keys[0]
		f.keys = f.keys[1:]
		t.mu.Lock()
		state := t.slots[f.slot]
		t.mu.Unlock()
		before := w.bytes
		if state != copyFills || !w.key(f.slot, key, whyFilled) {
			if state == copyFills {
				t.unsent(change{kind: recordSet, slot: f.slot, key: key})
			}
			f.keys, f.on = nil, false // it begins anew, or is not served any more
			continue
		}
		f.keysLeft--
		f.bytesLeft -= float64(w.bytes - before)
		t.mu.Lock()
		t.filled++
		t.mu.Unlock()
	}
	return heartbeatEvery
}

// nextKeys finds the next keys to send; false if there are none.
func (t *target) nextKeys() bool {
	f := &t.fill
	for {
		switch {
		case f.on && !f.more:
			f.done = append(f.done, f.slot)
			f.on = false
		case f.on && !f.part:
			f.rest = append(f.rest, f.slot)
			f.on = false
		case f.on:
			f.keys = f.keys[:0]
			next, done := t.s.eng.SlotKeys(f.slot, f.pos, restKeys, func(key []byte) { f.keys = append(f.keys, append([]byte(nil), key...)) })
			f.pos, f.more = next, !done
		case t.takeFirst():
			f.keys, f.more = t.hottest(f.slot)
			f.on, f.part = true, false
		case len(f.rest) > 0:
			f.slot, f.rest = f.rest[0], f.rest[1:]
			f.on, f.part, f.more, f.pos = true, true, true, 0
		default:
			return false
		}
		if len(f.keys) > 0 {
			return true
		}
	}
}

// takeFirst takes the next slot that was begun.
func (t *target) takeFirst() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := &t.fill
	if len(f.first) == 0 {
		return false
	}
	f.slot, f.first = f.first[0], f.first[1:]
	return true
}

// hottest returns the keys of a slot that are read most; more says that it has
// others.
func (t *target) hottest(slot uint16) (keys [][]byte, more bool) {
	if n := t.s.eng.SlotStats(slot).Keys; n == 0 {
		return nil, false
	} else if n > maxSort {
		return nil, true // sorting them would take long
	}
	t.s.eng.HottestFirst(slot, func(key []byte, _ engine.Item) bool {
		if len(keys) == hotFirst {
			more = true
			return false
		}
		keys = append(keys, append([]byte(nil), key...))
		return true
	})
	return keys, more
}
