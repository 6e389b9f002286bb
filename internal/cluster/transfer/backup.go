package transfer

import (
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// The followers of a giver have the entries that are moving too. If it vanishes, the import goes on from one of them.
// The engine's window stays the same, so whatever clients have changed meanwhile is refused from there too.

// fromBackup returns the window that goes on in the place of w, whose source has vanished; nil if there is none.
func (w *Window) fromBackup(gone func(handoff.Peer) bool) *Window {
	left := slices.DeleteFunc(slices.Clone(w.Backups), func(in handoff.Import) bool { return gone(in.From.Peer) })
	if len(left) == 0 {
		return nil
	}

	next := &Window{Import: left[0], t: w.t, slot: w.slot, gen: w.gen}
	next.Backups = left[1:]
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

// releaseBackups lets their holders know that a window needs them no more. mu is held.
func (t *Transfer) releaseBackups(w *Window) {
	for _, in := range w.Backups {
		t.decline(w.slot, in.From)
	}
}
