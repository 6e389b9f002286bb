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
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// While this node is frozen or cut off, its copies take over, and clients renew their TTLs. Afterwards such a copy may
// stay only if it had every change of its key. Nobody but this node can tell, so when a receiver's copies of
// a slot end, it remembers the changes that were never acknowledged, also those that an overflow has left out.

const (
	// unloggedFor is for how many ms before the end of some copies their changes may not have been logged. A new
	// plan counts for writers before its receivers hear of it.
	unloggedFor = 1000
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
	posted map[uint32]keylog.Stamp // in place of Posted
	at     int64                   // ms
	stamp  keylog.Stamp            // the same moment
	merged bool                    // from then on, the change log knows more than the receiver's: see Merged
}

// postedBytes is about what a key takes in endedCopies.posted.
const postedBytes = 24

func (e *endedCopies) bytes() int64 { return int64(e.Keys.Bytes() + len(e.posted)*postedBytes) }

// end notes that the copies of a slot get no more changes. state is their last one, and since is
// reconcile.Missed.Since. t.mu is held.
func (m *missedChanges) end(t *target, slot uint16, state slotCopy, since int64, stamp keylog.Stamp) {
	h := t.holding(slot)
	now := millisOf(stamp)

	m.mu.Lock()
	defer m.mu.Unlock()

	// Most copies end because slots move in good order, and nobody ever asks about those.
	if len(m.ended) >= maxEnded/2 && now-m.pruned > unloggedFor {
		m.pruneLocked(now, reconcile.FadeFor.Milliseconds())
	}
	if len(m.ended) >= maxEnded && now-m.crowded > unloggedFor {
		m.makeRoom(now)
	}

	if m.ended == nil {
		m.ended = map[holding]*endedCopies{}
		m.holders = map[uint64]int{}
	}
	if m.ended[h] == nil && len(m.ended) < maxEnded {
		m.ended[h] = &endedCopies{Missed: reconcile.Missed{Since: since, Whole: t.hasWhole(slot, state)}, at: now, stamp: stamp}
		m.holders[h.process]++
	}
}

// makeRoom forgets the oldest ends. A few restarts of other members fill the table with processes that will never
// take over, and without the newest ends this node's return would cost the sessions that were renewed in its absence.
func (m *missedChanges) makeRoom(now int64) {
	for age := reconcile.FadeFor.Milliseconds() / 2; age >= unloggedFor && len(m.ended) > maxEnded*3/4; age /= 2 {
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

// add notes a change that a receiver has not acknowledged, if its copies of that slot have ended since.
// sent says that it may have arrived all the same.
func (m *missedChanges) add(t *target, r keylog.Record, sent bool) {
	if r.Flags&keylog.Outdates == 0 {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	missed := m.ended[t.holding(r.Slot)]
	if (missed == nil) || (r.First > missed.stamp) || missed.merged { // the change log has the later ones
		return
	}

	before := missed.bytes()
	isKey := r.Flags&keylog.Flush == 0
	switch db, _ := dbkey.Split(r.Name); {
	case isKey && sent:
		if missed.posted == nil {
			missed.posted = map[uint32]keylog.Stamp{}
		}
		fingerprint := engine.Fingerprint(r.Name)
		missed.posted[fingerprint] = max(missed.posted[fingerprint], r.Last)
	case isKey:
		missed.Keys.Add(engine.Fingerprint(r.Name), m.bytes < t.s.mostOutdatedBytes())
	case !dbkey.IsWhole(r.Name):
		missed.Keys = reconcile.AllKeys()
	case !slices.Contains(missed.Flushed, db):
		missed.Flushed = append(missed.Flushed, db)
	}
	m.bytes += missed.bytes() - before
}

// addOverflow notes the changes of a slot that had no room in the log. t.mu is held.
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

// addLogs notes the changes that a receiver has not acknowledged. No lock of a shard may be held, nor t.mu.
func (m *missedChanges) addLogs(t *target) {
	t.s.eng.EachUnconfirmed(t.follower, func(r keylog.Record, taken bool) { m.add(t, r, taken) })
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
	for fingerprint, stamp := range e.posted {
		missed.Posted = append(missed.Posted, reconcile.Posted{Fingerprint: fingerprint, Stamp: uint64(stamp)})
	}

	return missed
}

func (t *target) holding(slot uint16) holding { return holding{t.peer.Process(), slot} }

// noteState follows the state of a slot. mu is held.
func (t *target) noteState(slot uint16, from, to slotCopy) {
	switch {
	case (t.s.eng.Sharding == ring.Unsharded) && (slot != 0): // it has no keys, and would take the place of the one that has
	case from >= copyFills && to < copyFills:
		now := t.s.eng.Now()
		unlogged := now - unloggedFor
		if to == copyInSync { // the slot is not served any more
			unlogged = now + 1
		}
		if (to == copyPassing) && !t.s.eng.Serving(slot) { // nor is this one, since before the plan
			unlogged = now
		}

		t.s.missed.end(t, slot, from, t.unloggedSince(slot, from, unlogged), t.s.stamp())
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

// unloggedSince is reconcile.Missed.Since, which as a rule is usual. But a reserve keeps its older values
// until the refill has compared them. mu is held.
func (t *target) unloggedSince(slot uint16, state slotCopy, usual int64) int64 {
	if state == copyMends && t.unsettled.Has(slot) {
		return 1
	}

	return usual
}

// noteMissed has to follow the end of any copies before the receiver's next answer frees their records, and before
// anybody asks. No lock of a shard may be held, nor mu.
func (t *target) noteMissed() {
	// Whoever finds ending cleared must also find the work done.
	t.noting.Lock()
	defer t.noting.Unlock()

	t.mu.Lock()
	ending := t.ending
	t.ending = false
	t.mu.Unlock()

	if ending {
		t.s.missed.addLogs(t)
	}
}

// abandon ends all copies at a receiver that is not one any more.
func (t *target) abandon() {
	t.cancel()

	t.mu.Lock()
	t.setAll(t.slots[copyPassing].Set, copyNone)
	t.forgetOverflow()
	t.mu.Unlock()

	t.noteMissed()
}

// Missed returns which changes of a slot have not reached its copies at a process; nil if that is unknown.
// It is for a process whose copies have taken over, so they have ended if this node has not noticed yet.
func (s *Streams) Missed(process uint64, slot uint16) *reconcile.Missed {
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

	for _, t := range s.all() {
		if replaced {
			t.noteTakeover(slot)
		} else {
			t.noteMissed()
		}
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
	if t.slots[copyFills].Has(slot) {
		t.slots[copyFills].Each(t.resyncLocked)
	}
	t.mu.Unlock()

	t.noteMissed()
}

// Lags is Missed for all holders of slots that this node has ceased to serve, and that another process will merge.
// Nobody knows yet whether their copies have taken over, so it ends none.
func (s *Streams) Lags(slots *handoff.Set) map[uint16][]reconcile.Lag {
	// While mu is held the plan stays.
	s.mu.Lock()
	defer s.mu.Unlock()

	// Unless a flush came first, only the change log has heard of what followed Close.
	var unlogged int64
	if s.closed && !s.final.Load() {
		unlogged = s.closedAt - unloggedFor
	}

	lags := map[uint16][]reconcile.Lag{}
	for _, t := range s.targets {
		t.addLags(lags, slots, unlogged)
	}
	s.missed.addLags(lags, slots)

	return lags
}

// addLags is for the copies that have not ended. unlogged is their usual reconcile.Missed.Since.
func (t *target) addLags(lags map[uint16][]reconcile.Lag, slots *handoff.Set, unlogged int64) {
	var fed missedChanges
	stamp := t.s.stamp()

	t.mu.Lock()
	for slot := range t.slots[copyFills].And(*slots).All() {
		fed.end(t, slot, t.slots.of(slot), t.unloggedSince(slot, t.slots.of(slot), unlogged), stamp)
		fed.addOverflow(t, slot)
	}
	t.mu.Unlock()

	t.noteMissed()
	fed.addLogs(t)
	fed.addLags(lags, slots)
}
