package transfer

import (
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// A third node may have a backup of the entries that are moving (handoff/backup.go). If their giver
// vanishes, the import goes on from there. The engine's window stays the same, so whatever clients have
// changed meanwhile is refused from the backup too.

// standbys are the backups that this node has for others. Nearly all go unused, so they become exports,
// and show as transfers, only when their taker asks.
type standbys struct {
	mu sync.Mutex // before Transfer.mu
	to map[uint16][]handoff.Export
}

// StandBy implements handoff.Moves.
func (t *Transfer) StandBy(slot uint16, to []handoff.Export) {
	s := &t.standbys
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(to) > 0 {
		if s.to == nil {
			s.to = map[uint16][]handoff.Export{}
		}
		s.to[slot] = to
		return
	}

	if slices.ContainsFunc(s.to[slot], func(e handoff.Export) bool { return t.exported(slot, e) }) {
		t.Export(slot, handoff.Export{})
	}
	delete(s.to, slot)
	if len(s.to) == 0 {
		s.to = nil // a map never shrinks
	}
}

// exportBackup precedes an answer about a slot. It begins the export if the question is for a backup, or takes up an offer.
func (t *Transfer) exportBackup(slot uint16, asked handoff.Export) {
	if t.exported(slot, asked) {
		return
	}
	t.takeOffer(slot, asked)

	s := &t.standbys
	s.mu.Lock()
	defer s.mu.Unlock()

	if slices.Contains(s.to[slot], asked) && !t.exported(slot, asked) {
		t.beginExport(slot, asked, &loan{retained: true})
	}
}

// fromBackup returns the window that goes on in the place of w, whose source has vanished; nil if there is none.
func (w *Window) fromBackup(gone func(handoff.Peer) bool) *Window {
	if w.Backup == (handoff.Export{}) || gone(w.Backup.Peer) {
		return nil
	}

	next := &Window{t: w.t, slot: w.slot, gen: w.gen, opened: w.opened, listsFrom: w.listsFrom, sieve: w.sieve}
	next.Import = handoff.Import{From: w.Backup, Remainders: w.Remainders}
	next.rescueAsk = w.BackupAsk
	next.shared.Store(w.shared.Load())

	return next
}

// turnToBackup replaces an open window whose source has vanished, and reports whether it could.
func (t *Transfer) turnToBackup(w *Window, gone func(handoff.Peer) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	next := w.fromBackup(gone)
	if next == nil || t.closed || t.Window(w.slot) != w {
		return false
	}

	w.src.remove(w, false)
	t.sourceOf(next.From.Peer).add(next)
	t.table().windows[w.slot].Store(next)

	return true
}

// BackupOf implements handoff.Moves.
func (t *Transfer) BackupOf(slot uint16) (holder handoff.Peer, inUse bool) {
	w := t.Window(slot)
	switch {
	case w == nil:
		return handoff.Peer{}, false
	case w.rescueAsk != 0:
		return w.From.Peer, true
	}

	return w.Backup.Peer, false
}

// DeclineBackup implements Slots.
func (t *Transfer) DeclineBackup(slot uint16, offer handoff.Export, ask uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if !t.takes(slot, offer) {
		t.decline(slot, handoff.Export{Peer: offer.Peer, Ask: ask})
	}
}

// releaseBackup lets the holder know that a window needs it no more. mu is held.
func (t *Transfer) releaseBackup(w *Window) {
	if w.Backup != (handoff.Export{}) {
		t.decline(w.slot, handoff.Export{Peer: w.Backup.Peer, Ask: w.BackupAsk})
	}
}
