package transfer

import (
	"context"

	"github.com/ringcache/ringcache/internal/cluster/keyset"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A key that is absent here costs its command a round trip to the source, even if it exists nowhere. Most commands
// make that trip side by side. But the scripts of a job queue number their keys, so all of them wait for the same next
// key, and the queue would take one job for each round trip. The taker then asks once which keys the source has left.
// No command waits for any other key from then on.

// waitsBeforeListing is how often scripts wait for undeclared keys of a slot before that is worth its names.
const waitsBeforeListing = 8

// NoteScriptWait says that a script waits for keys that it has not declared. The slot may be held.
func (w *Window) NoteScriptWait() { w.scriptWaits.Add(1) }

// listForScripts follows each wait for keys. No hold may be held.
func (t *Transfer) listForScripts(w *Window) {
	if (w.scriptWaits.Load() < waitsBeforeListing) || w.listed.Swap(true) {
		return
	}

	t.spawn(func() { // ends with the window, or at the first failure
		if !t.listComing(w) {
			w.scriptWaits.Store(0)
			w.listed.Store(false)
		}
	})
}

// listComing tells the engine which keys may still come. It returns false if that is worth another try.
func (t *Transfer) listComing(w *Window) bool {
	var coming keyset.Set
	for at, more := uint64(0), true; more; more = at != 0 {
		if (t.Window(w.slot) != w) || w.shared.Load() {
			return true
		}

		var ok bool
		if at, ok = t.addPage(w, at, &coming); !ok {
			return false
		}
	}
	coming.Sort()

	// A further source has other keys. Import holds mu while it adds one.
	t.mu.Lock()
	defer t.mu.Unlock()

	if (t.Window(w.slot) == w) && !w.shared.Load() {
		t.eng.NarrowWindow(w.slot, w.gen, coming.Has)
	}

	return true
}

// addPage adds the names from a position of the source on, and returns the next one; 0 at the end.
func (t *Transfer) addPage(w *Window, at uint64, coming *keyset.Set) (next uint64, ok bool) {
	ctx, cancel := context.WithTimeout(t.ctx, flightTimeout)
	defer cancel()

	page, err := t.call(ctx, w.From.Peer, "RC.KEYS", []uint64{uint64(w.slot), t.o.Boot, w.From.Ask, at})
	if (err != nil) || (len(page.Elems) == 0) {
		return 0, false
	}

	for _, name := range page.Elems[1:] {
		coming.Add(engine.Fingerprint(name.Str), true)
	}

	return uint64(page.Elems[0].Int), true
}
