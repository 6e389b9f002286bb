package transfer

import (
	"cmp"
	"context"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// After restarts, parts of a slot can wait at several nodes. The slot imports from one source at
// a time and queues the others. They share the engine's window, so a key that was touched while
// it imported from the first is refused from the last too.

// imports returns the open window of a slot and the queued ones.
func (t *Transfer) imports(slot uint16) []*Window {
	t.mu.Lock()
	defer t.mu.Unlock()
	if w := t.Window(slot); w != nil {
		return append([]*Window{w}, t.queued[slot]...)
	}
	return nil
}

// takes runs under mu.
func (t *Transfer) takes(slot uint16, from handoff.Export) bool {
	is := func(w *Window) bool { return w != nil && (w.From == from || w.Backup == from) }
	return is(t.Window(slot)) || slices.ContainsFunc(t.queued[slot], is)
}

// dequeue returns the next window of a slot; nil if there is none, or the engine has closed its
// own. mu is held.
func (t *Transfer) dequeue(slot uint16) *Window {
	queue := t.queued[slot]
	delete(t.queued, slot)
	if len(queue) == 0 {
		return nil
	}
	if t.closed || !t.eng.Window(slot).Open {
		for _, w := range queue {
			t.decline(slot, w.From.Peer)
			t.releaseBackup(w)
		}
		return nil
	}
	if len(queue) > 1 {
		t.queued[slot] = queue[1:]
	}
	return queue[0]
}

// unqueue forgets the queued windows whose source is gone, unless it has a backup.
func (t *Transfer) unqueue(gone func(handoff.Peer) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for slot, queue := range t.queued {
		for i, w := range queue {
			if gone(w.From.Peer) {
				queue[i] = cmp.Or(w.fromBackup(gone), w)
			}
		}
		t.queued[slot] = slices.DeleteFunc(queue, func(w *Window) bool { return gone(w.From.Peer) })
	}
}

// fetchQueued asks the sources after that of w for keys, and returns those that all lack for certain.
func (t *Transfer) fetchQueued(ctx context.Context, w *Window, keys [][]byte) (absent [][]byte) {
	for _, next := range t.imports(w.slot) {
		if next != w && len(keys) > 0 {
			keys = t.fetchAhead(ctx, next, keys)
		}
	}
	return keys
}

// fetchAhead asks one queued source, and returns the keys for which it has no value to give.
func (t *Transfer) fetchAhead(ctx context.Context, w *Window, keys [][]byte) (absent [][]byte) {
	from := &source{t: t, peer: w.From.Peer}
	for len(keys) > 0 {
		at := t.eng.Now()
		got, f, err := from.callForEntries(ctx, "RC.TAKE", []uint64{uint64(w.slot), t.o.Boot, w.From.Ask}, keys...)
		if err != nil || len(got.Elems) != len(keys) {
			return absent
		}
		var later [][]byte
		for i, e := range got.Elems {
			switch {
			case !e.IsNull() && len(e.Elems) != int(f):
				later = append(later, keys[i])
			case e.IsNull():
				absent = append(absent, keys[i])
			default:
				if r := t.addWhole(ctx, w, entryOf(keys[i], e.Elems), at); r != engine.Added && r != engine.Incomplete {
					absent = append(absent, keys[i])
				}
			}
		}
		if len(later) == len(keys) && !await.Sleep(ctx, laterWait) {
			break
		}
		keys = later
	}
	return absent
}
