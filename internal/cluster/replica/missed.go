package replica

import (
	"cmp"
	"iter"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// While this node is frozen or cut off, its copies take over, and clients renew their TTLs. Afterwards such a copy may
// stay only if it had every change of its key. Nobody but this node can tell, so when a receiver's copies of
// a slot end, it remembers the changes that were never acknowledged, also those that an overflow has left out.

const (
	// feedLag is for how many ms a change may be in the engine's feed before it reaches a queue.
	feedLag = 1000
	// maxEnded bounds what is remembered. The oldest ends make room for new ones.
	maxEnded = 2 * engine.Slots
	// Keys are worth a walk over what is remembered once they take heavyBytes, and then once in pruneEvery ms.
	heavyBytes = 256 << 10
	pruneEvery = 60_000
	// wholeBlur is the part of the keys, as a divisor, that whole copies may lack. Two full nodes do not evict in step.
	wholeBlur = 50
)

// holding names the copies of a slot at one process.
type holding struct {
	process uint64
	slot    uint16
}

// missedChanges has what the copies lack that have ended. Its lock comes after all others.
type missedChanges struct {
	mu      sync.Mutex
	ended   map[holding]*endedCopies
	holders map[uint64]int // how many of those each process has
	bytes   int64          // of their keys
	pruned  int64          // ms
	crowded int64          // when makeRoom last found nothing old enough, in ms
}

type endedCopies struct {
	reconcile.Missed
	posted map[uint32]uint64 // in place of Posted
	fed    uint64            // the position in the queue from which Batches have left the slot out
	at     int64             // ms
	merged bool              // from then on, the change log knows more than the feed: see Merged
}

// postedBytes is about what a key takes in endedCopies.posted.
const postedBytes = 24

func (e *endedCopies) bytes() int64 { return int64(e.Keys.Bytes() + len(e.posted)*postedBytes) }

// end notes that the copies of a slot get no more changes. state is their last one, and since is
// reconcile.Missed.Since. t.mu is held.
func (m *missedChanges) end(t *target, slot uint16, state slotCopy, since, now int64) {
	h := t.holding(slot)

	m.mu.Lock()
	defer m.mu.Unlock()

	// Most copies end because slots move in good order, and nobody ever asks about those.
	if len(m.ended) >= maxEnded/2 && now-m.pruned > feedLag {
		m.pruneLocked(now, reconcile.FadeFor.Milliseconds())
	}
	if len(m.ended) >= maxEnded && now-m.crowded > feedLag {
		m.makeRoom(now)
	}

	if m.ended == nil {
		m.ended = map[holding]*endedCopies{}
		m.holders = map[uint64]int{}
	}
	if m.ended[h] == nil && len(m.ended) < maxEnded {
		m.ended[h] = &endedCopies{Missed: reconcile.Missed{Since: since, Whole: t.hasWhole(slot, state)}, fed: t.carriedUntil(), at: now}
		m.holders[h.process]++
	}
}

// makeRoom forgets the oldest ends. A few restarts of other members fill the table with processes that will never
// take over, and without the newest ends this node's return would cost the sessions that were renewed in its absence.
func (m *missedChanges) makeRoom(now int64) {
	for age := reconcile.FadeFor.Milliseconds() / 2; age >= feedLag && len(m.ended) > maxEnded*3/4; age /= 2 {
		m.pruneLocked(now, age)
	}

	if len(m.ended) >= maxEnded {
		m.crowded = now
	}
}

// ofSlot yields the copies of a slot that have ended. mu is held meanwhile.
func (m *missedChanges) ofSlot(slot uint16) iter.Seq[*endedCopies] {
	return func(yield func(*endedCopies) bool) {
		m.mu.Lock()
		defer m.mu.Unlock()

		for process := range m.holders {
			if missed := m.ended[holding{process, slot}]; missed != nil && !yield(missed) {
				return
			}
		}
	}
}

// prune gives back the memory of an overflow whose receiver is not expected to turn up any more.
func (m *missedChanges) prune(now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.bytes >= heavyBytes && now-m.pruned > pruneEvery {
		m.pruneLocked(now, reconcile.KeptFor)
	}
}

func (m *missedChanges) pruneLocked(now, age int64) {
	m.pruned = now
	for h, missed := range m.ended {
		if now-missed.at > age {
			m.forgetLocked(h)
		}
	}
}

// forget is for copies that are fed again, or that have missed changes which nobody can name.
func (m *missedChanges) forget(h holding) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.forgetLocked(h)
}

func (m *missedChanges) forgetLocked(h holding) {
	missed := m.ended[h]
	if missed == nil {
		return
	}

	m.bytes -= missed.bytes()
	delete(m.ended, h)

	m.holders[h.process]--
	if m.holders[h.process] == 0 {
		delete(m.holders, h.process)
	}
}

// add notes a change that a receiver may not get, if its copies of that slot have ended. position is that in the
// queue, or unsent. t.mu is held.
func (m *missedChanges) add(t *target, c *change, position uint64) {
	if !c.outdates() {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	missed := m.ended[t.holding(c.slot)]
	if missed == nil || c.at > missed.at+feedLag || missed.merged { // the change log has the later ones
		return
	}

	before := missed.bytes()
	switch db, _ := dbkey.Split(c.key); {
	case c.kind == recordSet && position < missed.fed:
		if missed.posted == nil {
			missed.posted = map[uint32]uint64{}
		}
		missed.posted[engine.Fingerprint(c.key)] = t.batchAt(position)
	case c.kind == recordSet:
		missed.Keys.Add(engine.Fingerprint(c.key), m.bytes < t.s.mostOutdatedBytes())
	case !dbkey.IsWhole(c.key):
		missed.Keys = reconcile.AllKeys()
	case !slices.Contains(missed.Flushed, db):
		missed.Flushed = append(missed.Flushed, db)
	}
	m.bytes += missed.bytes() - before
}

// addOverflow notes the changes of a slot that had no room in the queue. t.mu is held.
func (m *missedChanges) addOverflow(t *target, slot uint16) {
	for _, keys := range [...]*outdatedKeys{t.overflow.keys[slot], t.overflow.sent[slot]} {
		if keys != nil {
			m.addKeys(t.holding(slot), keys.changed, t.s.mostOutdatedBytes())
		}
	}
}

func (m *missedChanges) addKeys(h holding, keys reconcile.KeySet, mostBytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	missed := m.ended[h]
	if missed == nil {
		return
	}

	before := missed.Keys.Bytes()
	if keys.Coarse && m.bytes >= mostBytes {
		missed.Keys = reconcile.AllKeys()
	} else {
		missed.Keys.AddAll(keys, m.bytes < mostBytes)
	}
	m.bytes += int64(missed.Keys.Bytes() - before)
}

// addQueue notes the changes that a receiver has not acknowledged. t.mu is held.
func (m *missedChanges) addQueue(t *target) {
	for position := t.queue.acked; position < t.queue.end(); position++ {
		m.add(t, new(t.queue.at(position)), position)
	}
}

// addLags appends what is known of some slots to their lags, which then lack only their Owner. An inventory takes
// just a few for each slot, so the copies that have ended last come first: the others are of earlier processes.
func (m *missedChanges) addLags(lags map[uint16][]reconcile.Lag, slots *handoff.Set) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var chosen []holding
	for h := range m.ended {
		if slots.Has(h.slot) {
			chosen = append(chosen, h)
		}
	}
	slices.SortFunc(chosen, func(x, y holding) int { return cmp.Compare(m.ended[y].at, m.ended[x].at) })

	for _, h := range chosen {
		lags[h.slot] = append(lags[h.slot], reconcile.Lag{Holder: h.process, Missed: m.ended[h].clone()})
	}
}

func (e *endedCopies) clone() reconcile.Missed {
	missed := reconcile.Missed{Since: e.Since, Keys: e.Keys.Clone(), Flushed: slices.Clone(e.Flushed), Whole: e.Whole}
	for fingerprint, batch := range e.posted {
		missed.Posted = append(missed.Posted, reconcile.Posted{Fingerprint: fingerprint, Batch: batch})
	}

	return missed
}

// outdates tells whether copies that lack c have an old value.
func (c *change) outdates() bool {
	return c.kind == recordClear || (c.kind == recordSet && !c.sameValue)
}

func (t *target) holding(slot uint16) holding { return holding{t.peer.Process(), slot} }

// noteState follows the state of a slot. mu is held.
func (t *target) noteState(slot uint16, from, to slotCopy) {
	switch {
	case (t.s.eng.Sharding == ring.Unsharded) && (slot != 0): // it has no keys, and would take the place of the one that has
	case from >= copyFills && to < copyFills:
		now := t.s.eng.Now()
		unqueued := now - feedLag
		if to == copyInSync { // a final sync has emptied the feed, and the slot is not served any more
			unqueued = now + 1
		}
		if (to == copyPassing) && !t.s.eng.Serving(slot) { // so has the plan, after the slot was given up
			unqueued = now
		}

		t.s.missed.end(t, slot, from, t.unqueuedSince(slot, from, unqueued), now)
		t.s.missed.addOverflow(t, slot)
		t.ending = true
	case from < copyFills && to >= copyFills:
		t.s.missed.forget(t.holding(slot))
	}
}

// hasWhole is reconcile.Missed.Whole. A full holder evicts copies without a word, so its last census counts too. mu is held.
func (t *target) hasWhole(slot uint16, state slotCopy) bool {
	counted := (t.keys.Measured > 0) && (t.keys.Measured-t.keys.Copied <= t.keys.Measured/wholeBlur)

	return counted && (state == copyFull) && !t.partial.Has(slot) && !t.unsettled.Has(slot)
}

// unqueuedSince is reconcile.Missed.Since, which as a rule is usual. But a reserve keeps its older values
// until the refill has compared them. mu is held.
func (t *target) unqueuedSince(slot uint16, state slotCopy, usual int64) int64 {
	if state == copyMends && t.unsettled.Has(slot) {
		return 1
	}

	return usual
}

// noteMissed has to follow the end of any copies before changes leave the queue. mu is held.
func (t *target) noteMissed() {
	if t.ending {
		t.ending = false
		t.s.missed.addQueue(t)
	}
}

// abandon ends all copies at a receiver that is not one any more.
func (t *target) abandon() {
	t.cancel()

	t.mu.Lock()
	defer t.mu.Unlock()

	t.setAll(t.slots[copyPassing].Set, copyNone)
	t.noteMissed()
	t.forgetOverflow()
}

// Missed returns which changes of a slot have not reached its copies at a process; nil if that is unknown.
// It is for a process whose copies have taken over, so they have ended if this node has not noticed yet.
func (s *Streams) Missed(process uint64, slot uint16) *reconcile.Missed {
	s.drainSlot(slot)
	targets := s.all()
	if i := slices.IndexFunc(targets, func(t *target) bool { return t.peer.Process() == process }); i >= 0 {
		targets[i].noteTakeover(slot)
	}

	s.missed.mu.Lock()
	defer s.missed.mu.Unlock()

	missed := s.missed.ended[holding{process, slot}]
	if missed == nil {
		return nil
	}

	return new(missed.clone())
}

// Merged says that a slot is about to be merged with other branches, whose first change was made at a time. Copies
// that have ended lack those changes too. But an entry that the merge removes or brings need not differ from its copy.
// replaced says that the others have served the slot in this node's place, which has ended all of its copies.
func (s *Streams) Merged(slot uint16, first int64, replaced bool) {
	concerned := replaced
	for range s.missed.ofSlot(slot) {
		concerned = true
	}
	if !concerned {
		return
	}

	s.drainSlot(slot)
	for _, t := range s.all() {
		if replaced {
			t.noteTakeover(slot)
			continue
		}

		t.mu.Lock()
		t.noteMissed()
		t.mu.Unlock()
	}

	for missed := range s.missed.ofSlot(slot) {
		missed.Since = min(missed.Since, first)
		missed.merged = true
		missed.Whole = false
	}
}

// noteTakeover follows the news that another node has served a slot. The receiver has taken this node for dead,
// which ends its copies of all slots.
func (t *target) noteTakeover(slot uint16) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.slots[copyFills].Has(slot) {
		t.slots[copyFills].Each(t.resyncLocked)
	}
	t.noteMissed()
}

// Lags is Missed for all holders of slots that this node has ceased to serve, and that another process will merge.
// Nobody knows yet whether their copies have taken over, so it ends none.
func (s *Streams) Lags(slots *handoff.Set) map[uint16][]reconcile.Lag {
	// While mu is held the plan stays, so every change up to now finds its queue.
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drainAll()

	// Unless a flush came first, only the change log has heard of what followed the end of the feeds.
	var unqueued int64
	if s.closed && !s.final.Load() {
		unqueued = s.closedAt - feedLag
	}

	lags := map[uint16][]reconcile.Lag{}
	for _, t := range s.targets {
		t.addLags(lags, slots, unqueued)
	}
	s.missed.addLags(lags, slots)

	return lags
}

// addLags is for the copies that have not ended. unqueued is their usual reconcile.Missed.Since.
func (t *target) addLags(lags map[uint16][]reconcile.Lag, slots *handoff.Set, unqueued int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.noteMissed()

	var fed missedChanges
	now := t.s.eng.Now()
	for slot := range t.slots[copyFills].And(*slots).All() {
		fed.end(t, slot, t.slots.of(slot), t.unqueuedSince(slot, t.slots.of(slot), unqueued), now)
		fed.addOverflow(t, slot)
	}

	fed.addQueue(t)
	fed.addLags(lags, slots)
}
