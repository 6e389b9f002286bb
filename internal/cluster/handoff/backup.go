package handoff

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// While a slot moves, the entries that have not been fetched are only at the giver. So the third node
// that had the giver's copies keeps them as a backup:
//
//	it agrees to the taker       the copies answer no read and do not take over any more
//	the giver's stream ends      they have every change that the giver has made
//	the giver vanishes           the taker fetches the rest from them, behind the same window
//	the taker has all entries    they go
//
// The taker may also claim them as a reserve (reserve.go), and they are then both. If it never hears from the
// giver, they are an orphan (orphan.go).

const (
	// lastChangesWait is how long a taker's claim waits for the end of the giver's stream, if the backup is of no use without it.
	lastChangesWait = 2 * time.Second
	// rescueWithin is how long a backup whose giver has vanished waits to be fetched from.
	rescueWithin = 30 * time.Second
	// backupFor is how long a backup waits for the end of its move, of whose progress it hears nothing.
	backupFor = time.Hour
)

// backup describes the copies that a slot had when it began to move.
type backup struct {
	giver    Peer
	taker    Peer // zero until this node has agreed to one
	since    time.Time
	orphaned time.Time // when the giver vanished
	complete bool      // the giver has stopped serving, and all of its changes have arrived
	// overtaken says that others may have served the slot since. An import that knows of the backup may
	// still use it, but no further one is told.
	overtaken bool
	heirs     []Peer // others than the taker whom this node has agreed to since
}

// fetchers returns the processes that may fetch from a backup.
func (k backup) fetchers() []Peer { return append([]Peer{k.taker}, k.heirs...) }

func (k backup) isFor(p Peer) bool { return k.taker == p || slices.Contains(k.heirs, p) }

// backupExport names a backup between its holder and the taker; other is the one of them that is not this node.
// The giver stands in the place of an Ask, since the taker may ask many times for one move.
func backupExport(other, giver Peer) Export { return Export{other, giver.Process()} }

// mayBackUp tells whether the copies of a slot can stand for the entries of their process.
func (b *Barrier) mayBackUp(slot uint16, giver Peer) bool {
	_, exported := b.exported[slot]

	return !exported && !b.copies.Reserve(slot) && !b.copies.Second(slot) && b.alive(giver) && b.isSteady(giver)
}

// setBackup notes the state of a backup, and lets its taker fetch from it if that is safe.
func (b *Barrier) setBackup(slot uint16, k backup) {
	b.backups[slot] = k

	if b.trusts(k) {
		var to []Export
		for _, p := range k.fetchers() {
			to = append(to, backupExport(p, k.giver))
		}
		b.o.Moves.StandBy(slot, to)
	}
}

// trusts tells whether a backup may replace its giver. Fetched entries do not fade, so one that may
// lack the last changes will do only where copies would not fade either.
func (b *Barrier) trusts(k backup) bool { return k.taker != Peer{} && (k.complete || !b.o.FadeCopies) }

// backUp follows an agreement to a taker that is not the process of the slot's copies.
func (b *Barrier) backUp(slot uint16, taker Peer) {
	k, known := b.backups[slot]
	switch {
	case !known:
		giver, ok := b.copies.Of(slot)
		if ok && giver.ID != taker.ID && b.mayBackUp(slot, giver) && b.isSteady(taker) {
			b.enter(slot, Passing)
			b.setBackup(slot, backup{giver: giver, taker: taker, since: b.now()})
		}
	case taker == k.giver || !b.isSteady(taker):
		b.endBackup(slot)
	case k.taker == Peer{}:
		k.taker = taker
		b.setBackup(slot, k)
	case !k.isFor(taker):
		b.callOff(slot)
		k.overtaken = true
		k.heirs = append(k.heirs, taker)
		b.setBackup(slot, k)
	}
}

// callOff notes that the move for which a backup was made will not end as it began.
func (b *Barrier) callOff(slot uint16) {
	if b.state(slot) == Passing {
		b.enter(slot, CalledOff)
	}
}

// revive lets the backup of a vanished giver take over like any copies. It answers no read before that,
// since the taker may have served the slot.
func (b *Barrier) revive(slot uint16) {
	if b.state(slot).isBackup() && b.copies.sender(slot) == b.backups[slot].giver {
		// Nobody must fetch the keys that a final sync has named.
		revived := holding{state: Lagging, sender: b.copies.holding(slot).sender}
		b.transition(slot, revived, func() { b.slots.RemoveKeys(slot, b.inSync[slot].lagging) })
	}
}

// PassCopies takes the word of a process that it has given a slot up, and has sent all of its changes.
// That may come before this node has heard from the taker.
func (b *Barrier) PassCopies(giver Peer, slot uint16) {
	if b.copies.sender(slot) != giver {
		return
	}

	k, known := b.backups[slot]
	if !known && !b.copies.CrowdedOut(slot) && b.mayBackUp(slot, giver) {
		k = backup{giver: giver, since: b.now()}
	}
	if k.giver != giver {
		b.dropCopies(slot)
		return
	}

	k.complete = true
	b.enter(slot, Backup)
	b.setBackup(slot, k)
}

// listBackups returns those that an asker may rely on, by the processes of their givers.
func (b *Barrier) listBackups(q *Request) []ExportedSlots {
	return b.backupsByGiver(q, func(_ uint16, k backup) bool { return k.taker == q.From && !k.overtaken })
}

func (b *Barrier) backupsByGiver(q *Request, chosen func(slot uint16, k backup) bool) []ExportedSlots {
	byGiver := slotsByAsk{}
	for slot := range SlotsOf(q.Ranges) {
		if k, known := b.backups[slot]; known && chosen(slot, k) {
			byGiver.add(k.giver.Process(), slot)
		}
	}

	return byGiver.list()
}

// noteBackups keeps what a member says of its backups until their slots are merged.
func (b *Barrier) noteBackups(holder Peer, list []ExportedSlots) {
	for _, some := range list {
		for slot := range SlotsOf(some.Ranges) {
			offer := Export{holder, some.Ask}
			all := b.unmerged[slot]

			// One is enough, and a holder that is never told would keep its own.
			if !b.gained.Has(slot) || (all.backup != Export{} && all.backup != offer) {
				b.slots.DeclineBackup(slot, offer, b.pending[holder.ID].ID)
				continue
			}

			all.backup = offer
			all.backupAsk = b.pending[holder.ID].ID
			b.unmerged[slot] = all
		}
	}
}

// backupOf returns where the entries of a branch can be had if its giver vanishes; zero: nowhere.
func (b *Barrier) backupOf(slot uint16, part *reported) Export {
	offered := b.unmerged[slot].backup
	if !part.Live || offered != backupExport(offered.Peer, part.from.Peer) {
		return Export{}
	}

	return offered
}

// withoutBackedUp leaves the slots out of Ask.Pull whose imports rely on a backup at the member. After its giver's death,
// the member cannot tell that the slot has been opened. It would export the backup as copies, which a served slot declines.
func withoutBackedUp(b *Barrier, pull []Range, member topology.NodeID) []Range {
	if b.o.Moves == nil {
		return pull
	}

	slots := SetOf(pull)
	for slot := range SlotsOf(pull) {
		if !b.slots.Serving(slot) {
			continue
		}
		if holder, _ := b.o.Moves.BackupOf(slot); holder.ID == member {
			slots.Remove(slot)
		}
	}

	return slots.Ranges()
}

// rescues tells whether a backup is all that is left of entries which its taker still wants.
func (b *Barrier) rescues(slot uint16) bool {
	k, known := b.backups[slot]

	return known && b.trusts(k) && !b.alive(k.giver) && !b.retired
}

// forgetBackup ends the taker's right to fetch, and leaves the entries as they are.
func (b *Barrier) forgetBackup(slot uint16) {
	if _, known := b.backups[slot]; known {
		delete(b.backups, slot)
		b.o.Moves.StandBy(slot, nil)
	}
}

// endBackup also drops the entries, unless the taker has made them its own copies.
func (b *Barrier) endBackup(slot uint16) {
	giver := b.backups[slot].giver
	b.forgetBackup(slot)

	if b.copies.sender(slot) == giver || b.state(slot).isBackup() {
		b.dropCopies(slot)
	}
}

// reviewBackups follows new targets.
func (b *Barrier) reviewBackups() {
	for slot, k := range b.backups {
		if !b.Owns(k.taker, slot) || !b.alive(k.giver) {
			b.callOff(slot)
		}

		switch {
		case k.taker != Peer{} && !b.alive(k.taker):
			b.endBackup(slot)
		case !b.alive(k.giver) && k.orphaned.IsZero():
			// A giver that died before its last word may never have given the slot up. Then its copies
			// have to take over as after any crash. If it has, they give way to the taker's branch.
			if !k.complete && !k.overtaken {
				b.revive(slot)
			}

			k.overtaken = true
			k.orphaned = b.now()
			b.backups[slot] = k
		}
	}
}

// expireBackups ends those whose taker has never said that it is done.
func (b *Barrier) expireBackups() {
	now := b.now()
	fetches := func(p Peer) bool { return now.Sub(b.slots.LastGiven(p)) < rescueWithin }

	for slot, k := range b.backups {
		patience := backupFor
		if k.taker == (Peer{}) {
			patience = claimWithin
		}

		// One that rescues keeps new copies out, so it stays only while its taker fetches.
		unused := !k.orphaned.IsZero() && now.Sub(k.orphaned) >= rescueWithin && !slices.ContainsFunc(k.fetchers(), fetches)
		if unused || now.Sub(k.since) >= patience {
			b.endBackup(slot)
		}
	}
}

// claimBackup makes a backup an unclaimed reserve of its taker, if it can be one. It returns why the
// claim has to come again; "" if it may go ahead.
func (b *Barrier) claimBackup(taker Peer, slot uint16) string {
	k, known := b.backups[slot]

	switch {
	case !known || !k.isFor(taker) || b.copies.sender(slot) != k.giver:
	case k.complete || b.rescues(slot):
		b.reserve(slot, taker, true)
	case b.trusts(k) || (b.now().Sub(k.since) < lastChangesWait):
		// A giver that owes its last word for longer has probably failed, and the taker may hear of that first.
		// So a backup that could replace it stays until that word, the giver's death or the end of the import.
		return "the last changes of the previous owner are on their way"
	}

	return ""
}

// adoptBackup ends the backup of a slot that this node opens itself. If one of the branches was still
// fetching from it, the rest stays as a part of that branch, which adoptBackup then names.
func (b *Barrier) adoptBackup(slot uint16, parts []reported) Export {
	k := b.backups[slot]
	for _, p := range parts {
		for _, remainder := range p.Remainders {
			if b.rescues(slot) && remainder.Holder.Process == k.giver.Process() {
				b.keepCopies(slot)
				b.slots.Remove(slot, remainder.Filter().PurgedSince(k.since.UnixMilli(), p.Changes), Redundant)
				return p.from
			}
		}
	}

	b.endBackup(slot)

	return Export{}
}
