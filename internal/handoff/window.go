package handoff

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/lineage"
)

// Window is the time in which a slot that was opened may take keys from who
// served it before.
type Window struct {
	Intake
	t      *Transfer
	slot   uint16
	gen    uint64 // of the engine's window: what comes later than its end is refused there
	src    *source
	opened int64 // ms

	mu      sync.Mutex
	filters []lineage.Filter // of keys that were changed elsewhere
	flights map[string]*flight
	// batch is closed when the entries of a TakeMany that is under way have been
	// added: until then a key that the source does not have may be on its way.
	batch chan struct{}
	// drained: the source has nothing any more; the window ends with its last
	// flight.
	drained bool
	refused bool // it has ended the export itself, and may have made another since
}

// flight is a key under way. Requests for one key share it.
type flight struct {
	key  []byte
	done chan struct{} // closed when the key was added or will not come
	sent time.Time
}

// join returns the flights of keys; those of them that are new, fresh, have to be
// sent.
func (w *Window) join(keys [][]byte, firm bool) (all, fresh []*flight) {
	muted := !firm && w.src.muted()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, k := range keys {
		f := w.flights[string(k)]
		if f == nil {
			if muted || w.drained || len(w.flights) >= maxFlights {
				continue
			}
			f = &flight{slices.Clone(k), make(chan struct{}), time.Now()}
			if w.flights == nil {
				w.flights = map[string]*flight{}
			}
			w.flights[string(k)] = f
			fresh = append(fresh, f)
		}
		all = append(all, f)
	}
	return all, fresh
}

// land ends flights.
func (w *Window) land(fs []*flight) {
	w.mu.Lock()
	for _, f := range fs {
		delete(w.flights, string(f.key))
		close(f.done)
	}
	over, tell := w.drained && len(w.flights) == 0, !w.refused
	w.mu.Unlock()
	if over {
		w.t.end(w, tell)
	}
}

// drain ends the window once nothing is under way.
func (w *Window) drain(refused bool) {
	w.mu.Lock()
	w.drained, w.refused = true, refused
	w.mu.Unlock()
	w.land(nil)
}

// ask sends for the keys that are not under way yet, and returns the flights of all.
func (w *Window) ask(keys [][]byte, firm bool) []*flight {
	all, fresh := w.join(keys, firm)
	if len(fresh) > 0 {
		w.t.figures.pulls.Add(1)
	}
	for part := range slices.Chunk(fresh, MaxTake) {
		// Ends with the answer, flightMost later, or at Close.
		if !w.t.spawn(func() { w.t.fetch(w, part) }) {
			w.land(part)
		}
	}
	return all
}

// Pull takes keys, which are borrowed, from the source of a window and waits for them, for
// wait at most; 0 is pullWait, or not at all while the source is silent. No hold may be held.
// What comes later is added all the same, if the key is still untouched then.
func (t *Transfer) Pull(w *Window, keys [][]byte, wait time.Duration) {
	all := w.ask(keys, wait > 0)
	if len(all) == 0 {
		return
	}
	timer := time.NewTimer(cmp.Or(wait, pullWait))
	defer timer.Stop()
	for _, f := range all {
		select {
		case <-f.done:
		case <-timer.C:
			t.figures.timeouts.Add(1)
			w.src.inVain()
			return
		}
	}
}

// Request is Pull without the wait. It tells whether a read should still hope for the keys.
func (t *Transfer) Request(w *Window, keys [][]byte, firm bool) bool {
	all := w.ask(keys, firm)
	if slices.ContainsFunc(all, func(f *flight) bool { return time.Since(f.sent) > requestWait }) {
		t.figures.timeouts.Add(1)
		w.src.inVain()
		return false
	}
	return len(all) > 0
}

// Slow tells whether waiting for the source takes longer than repeating a command.
func (w *Window) Slow() bool { return w.src.lag.Load() > int64(slowAnswer) || w.src.silent.Load() != 0 }

// fetch asks the source for keys and adds what it gives.
func (t *Transfer) fetch(w *Window, fs []*flight) {
	ctx, cancel := context.WithTimeout(t.ctx, flightMost)
	defer cancel()
	defer w.land(fs)
	var absent [][]byte
	for rest := fs; len(rest) > 0; {
		keys := make([][]byte, len(rest))
		for i, f := range rest {
			keys[i] = f.key
		}
		at := t.eng.Now() // what remains of a TTL counts from before the answer
		got, err := t.o.Caller.Take(ctx, w.From.Peer, w.slot, w.From.Ask, keys)
		if errors.Is(err, ErrNotExported) {
			if w.awaitBatch(ctx) {
				w.drain(true)
			}
			return
		}
		if err != nil || len(got) != len(rest) {
			t.figures.failures.Add(1)
			w.src.mute()
			return
		}
		w.src.answered(time.Since(fs[0].sent))
		var later []*flight
		for i, e := range got {
			switch {
			case e.Later:
				later = append(later, rest[i])
			case !e.Found:
				absent = append(absent, keys[i])
			default:
				e.Key = keys[i]
				if t.add(w, e, at, false) == engine.Added {
					t.figures.pulled.Add(1)
				}
			}
		}
		if len(later) == len(rest) && !pause(ctx, laterWait) {
			return
		}
		rest = later
	}
	t.figures.misses.Add(uint64(len(absent)))
	if len(absent) > 0 && w.awaitBatch(ctx) {
		w.mark(absent...)
	}
}

// awaitBatch waits until nothing that the source has handed over before is still
// to be added; false if that takes too long.
func (w *Window) awaitBatch(ctx context.Context) bool {
	w.mu.Lock()
	batch := w.batch
	w.mu.Unlock()
	if batch == nil {
		return true
	}
	select {
	case <-batch:
		return true
	case <-ctx.Done():
		return false
	}
}

// mark notes that keys will not come: they are not asked for again.
func (w *Window) mark(keys ...[]byte) {
	tx := w.t.eng.LockAny(w.slot)
	defer tx.Unlock()
	if tx.Window() == w.gen {
		for _, key := range keys {
			tx.MarkTouched(key)
		}
	}
}

// add stores what was handed over, unless the key has been touched here or the
// window is another one by now. at is a time before the source answered: so a TTL
// never grows by the move. Every entry comes unasked once, also if it was pulled before.
func (t *Transfer) add(w *Window, e Entry, at int64, unasked bool) engine.AddResult {
	deadline := int64(0)
	if e.TTL != 0 {
		deadline = at + e.TTL
	}
	w.mu.Lock() // so that a filter is either seen here or applied to the entry later
	if i := slices.IndexFunc(w.filters, func(f lineage.Filter) bool { return f.Rejects(engine.Print(e.Key)) }); i >= 0 {
		if w.filters[i].Only == nil && unasked {
			t.Dropped(ChangedElsewhere, 1)
		}
		w.mu.Unlock()
		w.mark(e.Key)
		return engine.Touched
	}
	r, err := t.eng.AddToWindow(w.slot, w.gen, e.Key, e.Value, deadline)
	w.mu.Unlock()
	switch {
	case err != nil: // too large for this node, or no room under noeviction: it is lost
		t.Dropped(NoRoom, 1)
		w.mark(e.Key)
		return engine.Touched
	case r == engine.WindowFull || r == engine.WindowClosed:
		t.end(w, true)
	}
	return r
}
