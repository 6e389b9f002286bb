package handoff

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// copyHold is how long a slot whose copies are sent to this node must not have been
// agreed to for anybody else: longer than an agreement counts (see DESIGN.md), so
// that whoever opens the slot from then on needs another agreement of this node,
// which ends the copies.
const copyHold = 3 * time.Second

// maxCopied is how many processes a node has had copies of in its life; it takes
// none of further ones.
const maxCopied = 1<<16 - 1

// Copies has the state of each slot, and so says which hold copies, and of whose content. Only
// Barrier.transition changes that. Any goroutine may read it.
type Copies struct {
	words  []atomic.Uint32           // the holding of each slot
	tagged []atomic.Uint64           // a bit for each slot that has a sender
	peers  atomic.Pointer[[]*copier] // a sender's tag - 1 is an index; only grows
	trails Trails
}

func newCopies(slots int) *Copies {
	c := &Copies{words: make([]atomic.Uint32, slots), tagged: make([]atomic.Uint64, (slots+63)/64)}
	c.peers.Store(new([]*copier))

	return c
}

// copier is a process whose copies were accepted. Each has a lock of its own, so streams do not wait for each other.
type copier struct {
	Peer
	mu sync.Mutex // held while its copies are written, and to take a slot from it; after the Runner's, before a shard's

	position position
}

// Of returns the process whose content a slot holds copies of.
func (c *Copies) Of(slot uint16) (Peer, bool) {
	h := c.holding(slot)
	if !h.state.takesOver() {
		return Peer{}, false
	}
	return c.copierOf(h.sender).Peer, true
}

// sender returns the process whose copies of a slot are accepted, even if they are crowded out or a backup; zero: none.
func (c *Copies) sender(slot uint16) Peer {
	if tag := c.holding(slot).sender; tag != 0 {
		return c.copierOf(tag).Peer
	}
	return Peer{}
}

// areOf tells whether Of returns p.
func (c *Copies) areOf(slot uint16, p Peer) bool {
	of, ok := c.Of(slot)
	return ok && of == p
}

func (c *Copies) copierOf(tag uint16) *copier { return (*c.peers.Load())[tag-1] }

// CrowdedOut tells whether a slot is in that state, so that its copies must not be stored.
func (c *Copies) CrowdedOut(slot uint16) bool { return c.State(slot) == CrowdedOut }

// Lagging tells whether a slot is in that state.
func (c *Copies) Lagging(slot uint16) bool { return c.State(slot) == Lagging }

// Second tells whether copies are those of the second successor.
func (c *Copies) Second(slot uint16) bool { return c.holding(slot).second }

// Writing is the right to change the copies of one process. Until Unlock, no slot is taken from it.
type Writing struct {
	c   *Copies
	tag uint16 // 0: the process has never had copies here
}

// Lock begins a Writing.
func (c *Copies) Lock(p Peer) Writing {
	w := Writing{c, c.find(p)}
	if w.tag != 0 {
		c.copierOf(w.tag).mu.Lock()
	}

	return w
}

// TryLock is Lock that fails if it would have to wait.
func (c *Copies) TryLock(p Peer) (Writing, bool) {
	w := Writing{c, c.find(p)}

	return w, w.tag == 0 || c.copierOf(w.tag).mu.TryLock()
}

// Holds tells whether a slot holds copies of the process.
func (w Writing) Holds(slot uint16) bool {
	h := w.c.holding(slot)
	return w.tag != 0 && h.sender == w.tag && !h.state.isUnfed()
}

// Unlock ends the Writing.
func (w Writing) Unlock() {
	if w.tag != 0 {
		w.c.copierOf(w.tag).mu.Unlock()
	}
}

// Held returns the slots with copies of p. The backup of a move that was called off is left out, so that p begins its
// copies anew. During the move, that would only end the backup.
func (c *Copies) Held(p Peer) Set {
	return c.slotsOf(p, func(s State) bool { return !s.isUnfed() && s != CalledOff })
}

// find returns the tag of p, 0 if there is none.
func (c *Copies) find(p Peer) uint16 {
	for i, of := range slices.Backward(*c.peers.Load()) { // the latest are the likely ones
		if of.Peer == p {
			return uint16(i + 1)
		}
	}
	return 0
}

// tagFor is find that adds p; 0 if there are too many.
func (c *Copies) tagFor(p Peer) uint16 {
	if tag := c.find(p); tag != 0 {
		return tag
	}
	all := *c.peers.Load()
	if len(all) == maxCopied {
		return 0
	}
	all = append(all[:len(all):len(all)], &copier{Peer: p})
	c.peers.Store(&all)
	return uint16(len(all))
}

// agreement is what this node has agreed to lately for one process.
type agreement struct {
	until time.Time // the end of copyHold, which a long agreement puts off
	slots Set
}

// noteAgreement remembers an agreement for as long as it can matter.
func (b *Barrier) noteAgreement(asker Peer, ranges []Range, life time.Duration) {
	now := b.now()
	maps.DeleteFunc(b.agreed, func(_ Peer, a *agreement) bool { return !now.Before(a.until) })
	a := b.agreed[asker]
	if a == nil {
		a = new(agreement)
		b.agreed[asker] = a
	}
	if until := now.Add(copyHold + life - agreementLife); until.After(a.until) {
		a.until = until
	}
	a.slots.AddRanges(ranges...)
}

// agreedLately tells whether somebody else than p may still open the slot by an
// agreement of this node.
func (b *Barrier) agreedLately(p Peer, slot uint16) bool {
	for asker, a := range b.agreed {
		ended := asker.ID == p.ID && asker.Boot != 0 && asker.Boot < p.Boot
		if asker != p && !ended && a.slots.Has(slot) && b.now().Before(a.until) {
			return true
		}
	}
	return false
}

// alive tells whether the targets name that process of a member.
func (b *Barrier) alive(p Peer) bool {
	return b.cur != nil && slices.Contains(b.cur.Members, p)
}

// refusesCopies returns why a slot can hold no copies of p; "" if it can.
func (b *Barrier) refusesCopies(p Peer, slot uint16) string {
	switch {
	case b.retired || b.cur == nil:
		return "this node has no place in the cluster"
	case !b.Owns(p, slot) || p.ID == b.self.ID:
		return "another process owns the slot"
	case b.state(slot) == Served:
		return "this node serves the slot"
	case b.state(slot) == Parked:
		return "the slot has entries from before an absence"
	case b.agreedLately(p, slot):
		return "another process may be about to serve the slot"
	}
	return ""
}

// AcceptCopies prepares a slot for copies of what p holds, from nothing: whatever
// copies it has are dropped. second says that another node has the first copies. It
// returns why that cannot be, "" if it can.
func (b *Barrier) AcceptCopies(p Peer, slot uint16, second bool) string {
	if why := b.refusesCopies(p, slot); why != "" {
		return why
	}
	// A process that is still joining gets only streams that were meant for the one before it, and begin anew soon.
	joining := b.cur.View != nil && b.cur.View.Member(b.cur.index(b.self.ID)).State == topology.Joining
	returning := joining || !b.later.Empty() || (!b.gained.Empty() && len(b.parked) > 0)
	if returning && b.isSteady(p) { // a refill would take the CPU from the slots that clients wait for
		return "this node is taking its own slots back"
	}
	if _, exported := b.exported[slot]; exported && b.awaitsClaim(p, slot) {
		return "the owner has yet to merge what the slot has here"
	}
	if _, backedUp := b.backups[slot]; backedUp || b.copies.Reserve(slot) {
		b.dropCopies(slot)
	}
	if b.exported[slot].Entries > 0 || b.rescues(slot) || (b.keeping && b.leftOver[slot].entries > 0) {
		return "what the slot has here is being taken"
	}
	tag := b.copies.tagFor(p)
	if tag == 0 {
		return "too many processes"
	}
	delete(b.inSync, slot)
	delete(b.seals, slot)
	if b.crowdsOutCopies(slot) {
		b.transition(slot, holding{state: CrowdedOut, sender: tag}, nil)
		return ""
	}
	b.dropLeftOver(slot)
	b.transition(slot, holding{state: Replica, second: second, sender: tag}, func() {
		b.slots.DropSlot(slot, Redundant)
		b.slots.SetReplica(slot, true)
	})
	return ""
}

// EndCopies drops the copies of a slot that are those of p, but no reserve that p may not know of yet.
func (b *Barrier) EndCopies(p Peer, slot uint16) {
	if !b.awaitsClaim(p, slot) {
		b.DisclaimReserve(p, slot)
	}
}

// DropCopies drops the copies of all slots for which keep returns false.
func (b *Barrier) DropCopies(keep func(slot uint16, of Peer) bool) {
	for slot := range b.copies.Tagged {
		if !keep(slot, b.copies.sender(slot)) {
			b.dropCopies(slot)
		}
	}
}

// Owns tells whether the targets name that process the owner of a slot.
func (b *Barrier) Owns(p Peer, slot uint16) bool {
	owner, ok := b.cur.ownerPeer(slot)
	return ok && owner == p
}

func (b *Barrier) dropCopies(slot uint16) {
	delete(b.inSync, slot)
	delete(b.seals, slot)
	delete(b.reserved, slot)
	if b.rescues(slot) {
		b.enter(slot, Backup)
		return
	}

	b.forgetBackup(slot)
	if c := b.exported[slot]; (c.Entries > 0) && b.copies.Reserve(slot) && !b.alive(c.Peer) {
		endExport(b, c)
	}

	switch {
	case b.state(slot) == CrowdedOut:
		b.enter(slot, LeftOver)
	case b.exported[slot].Entries > 0: // a reserve that its owner still fetches
		b.enter(slot, Exported)
	default:
		b.transition(slot, holding{state: Empty}, func() {
			b.slots.DropSlot(slot, Redundant)
			b.slots.SetReplica(slot, false)
		})
	}
}

// abandonCopies ends copies and leaves their entries to the engine, which is about to close. That removes
// all that is not saved in one pass over its index, while clients wait; dropCopies takes a pass for each slot.
func (b *Barrier) abandonCopies() {
	for slot := range b.copies.Tagged {
		_, exported := b.exported[slot] // then the slot may be saved, and its copies must not be
		if b.state(slot) == Replica && !exported {
			b.forgetBackup(slot)
			b.enter(slot, Empty)
		}
	}
}

// keepCopies makes the copies of a slot its content, but for what is known to be
// behind what the process that they are of had last.
func (b *Barrier) keepCopies(slot uint16) {
	b.forgetBackup(slot)
	b.transition(slot, holding{state: Parked}, func() {
		b.slots.RemoveKeys(slot, b.inSync[slot].lagging)
		b.slots.SetReplica(slot, false)
	})
	delete(b.inSync, slot)
	delete(b.reserved, slot)
}

// parkCopies makes the copies of a process that is gone a branch.
func (b *Barrier) parkCopies(slot uint16, of Peer) {
	h := reconcile.Copies(b.holders.termOf(slot, of), b.millis())
	h.After = b.roster.Finished()
	h.Gaps[0].Heard = b.heardBy(slot)
	if hasTrail(b, slot) {
		h.Gaps[0].Trail = b.copies.trails.of(slot)
		h.Gaps[0].Trail.Second = b.copies.Second(slot)
	}
	if b.copies.Reserve(slot) {
		h = b.promoteReserve(slot, h)
	}
	b.parked[slot] = parkedSlot{copies: true, second: b.copies.Second(slot), since: b.now()}

	b.dropExported(slot) // that process has served the slot since
	b.keepCopies(slot)
	b.setHistory(slot, &h)
}

// yieldCopies ends the copies of a slot that this node has just agreed to, unless they are the
// asker's own or become a backup. While their process lives, it gives its entries to the asker itself. If it is
// gone, they may be all that is left, and are exported.
func (b *Barrier) yieldCopies(slot uint16, asker Peer, wanted bool) {
	b.backUp(slot, asker)
	switch of, ok := b.copies.Of(slot); {
	case !ok || of == asker:
	case wanted && (!b.alive(of) || of.ID == asker.ID && asker.Boot > of.Boot):
		b.parkCopies(slot, of)
	default:
		b.dropCopies(slot)
	}
}

// settleCopies decides what becomes of the copies of a slot that is being opened. Nobody but
// their process can have served it since they were accepted; replica/DESIGN.md says why. If that process
// is gone, they take its place. If it lives, they stay only as a part of the branch that it
// has declared them in sync with, which settleCopies then names.
func (b *Barrier) settleCopies(slot uint16, parts []reported) Export {
	of, ok := b.copies.Of(slot)
	switch from := b.inSync[slot].from; {
	case !ok:
	case !b.alive(of):
		b.parkCopies(slot, of)
		b.counts.TakenOver++
		b.noteLoan(slot, wakesWithin)
	case slices.ContainsFunc(parts, func(r reported) bool { return r.from == from }):
		b.keepCopies(slot)
		b.counts.Kept++
		return from
	default:
		b.dropCopies(slot)
	}
	return Export{}
}

// pullable are the slots whose entries this node would take: not those of which it has a
// vanished owner's first copies, unless a trail lets it join them with others. A node that has just been away cannot
// know that: the owner may have handed the slot over before it went. For the same reason a member
// that serves the slot exports it in any case. So does one with a warm file: copies give way to that.
func (b *Barrier) pullable(asked *Set) []Range {
	if b.now().Sub(b.rechecked) < lostFor {
		return asked.Ranges()
	}
	pull := *asked
	b.gained.Each(func(slot uint16) {
		if of, ok := b.copies.Of(slot); ok && !b.alive(of) && !b.copies.Second(slot) && !hasTrail(b, slot) {
			pull.Remove(slot)
		}
	})
	return pull.Ranges()
}
