package transfer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// Several holders can have entries of a slot that the others lack. The slot imports from one source at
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
	isFrom := func(in handoff.Import) bool { return in.From == from }
	is := func(w *Window) bool {
		return (w != nil) && (isFrom(w.Import) || slices.ContainsFunc(w.Backups, isFrom))
	}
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
			t.decline(slot, w.From)
			t.releaseBackups(w)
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
			got, _ := t.takeKeys(ctx, &source{t: t, peer: next.From.Peer}, next, keys, time.Now()) // an error leaves its keys unanswered
			keys = append(got.absent, got.refused...)
		}
	}
	return keys
}
