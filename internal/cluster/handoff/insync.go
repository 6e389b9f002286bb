package handoff

import "slices"

// Copies at the next owner. When a node gives a slot up for a process
// that has copies of it, it says whether they are kept up to date, and which keys
// have changes that may not have arrived: the rest is the latest, and may become
// content beside the window. replica/DESIGN.md has the proof.

// SlotKey is a key of a slot.
type SlotKey struct {
	Slot uint16
	Key  []byte
}

// InSync is what a member that gives slots up says of the copies that the asker
// has: those of Slots are the latest, but for the keys Lagging.
type InSync struct {
	Slots   []Range
	Lagging []SlotKey
}

// Syncer knows what copies of this node's slots another process has. Streams is one.
type Syncer interface {
	// FinalSync is called when the bits of slots have just been cleared for a process, and
	// before it is told so. It returns those of which the process has copies that are
	// kept up to date, and their keys whose latest value may not be there. From then
	// on nothing of what has changed later may be sent, nor that the copies end.
	FinalSync(p Peer, slots *Set) (exact Set, lagging []SlotKey)
}

// syncedCopies is what was said of the copies of a slot, with the export to one Ask.
type syncedCopies struct {
	from    Export
	lagging [][]byte
}

// finalSync notes, with the exports that were made just now, which copies of the asker
// are the latest.
func (b *Barrier) finalSync(taker Peer, exported *Set) {
	if b.syncer == nil || exported.Empty() {
		return
	}
	exact, lagging := b.syncer.FinalSync(taker, exported)
	exact.Each(func(slot uint16) {
		if c, ok := b.exported[slot]; ok {
			c.inSync = true
			b.exported[slot] = c
		}
	})
	for _, k := range lagging {
		if c, ok := b.exported[k.Slot]; ok {
			c.lagging = append(c.lagging, k.Key)
			b.exported[k.Slot] = c
		}
	}
}

// noteInSync takes what a process, with its agreement, says of its copies here. Those that it
// does not call the latest go: it serves their slots no more, and if it vanished now, nobody
// would know what they lack.
func (b *Barrier) noteInSync(of Peer, asked []Range, s InSync) {
	exact := SetOf(s.Slots)
	for slot := range SlotsOf(asked) {
		if !b.copies.areOf(slot, of) {
			continue
		}
		parts := b.unmerged[slot].parts
		if i := slices.IndexFunc(parts, func(r reported) bool { return r.from.Peer == of && r.from.Ask != 0 }); i >= 0 && exact.Has(slot) && !b.copies.Reserve(slot) {
			b.inSync[slot] = syncedCopies{from: parts[i].from}
		} else {
			b.dropCopies(slot)
		}
	}
	for _, k := range s.Lagging {
		if was := b.inSync[k.Slot]; was.from.Peer == of {
			was.lagging = append(was.lagging, k.Key)
			b.inSync[k.Slot] = was
			if b.state(k.Slot) == Replica {
				b.enter(k.Slot, Lagging)
			}
		}
	}
}
