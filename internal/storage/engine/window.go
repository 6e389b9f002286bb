package engine

import "slices"

// MaxWindowKeys is the most touched keys that an import window can be given.
const MaxWindowKeys = 1 << 20

// AddResult says what AddToWindow did.
type AddResult uint8

const (
	// Added says that the key was stored.
	Added AddResult = iota
	// Touched says that the key is present, or was touched since the window
	// opened.
	Touched
	// WindowClosed says that no window is open.
	WindowClosed
	// WindowFull says that the window ended because its filter was full.
	WindowFull
	// Expired says that the deadline of the value has passed.
	Expired
	// Outranked says that memory is full of hotter entries. The key counts as evicted.
	Outranked
	// Incomplete says that more parts are needed: Engine.Assembled tells which.
	Incomplete
)

var addResultNames = [...]string{"added", "touched", "window closed", "window full", "expired", "outranked", "incomplete"}

func (r AddResult) String() string { return addResultNames[r] }

// WindowState describes the import window of a slot.
type WindowState struct {
	Open bool
	Full bool // the last window ended because its filter was full
	Keys int  // touched keys in the filter
}

// window is the filter of the keys of one slot that were touched (written, deleted, given a TTL,
// or evicted) since it opened: an open addressing set of their hashes. An imported key
// needs no place in it, because it is refused while it is present and touched when it goes.
type window struct {
	gen    uint64 // tells windows apart; never 0
	max    int
	n      int
	sets   []uint64 // power of two, 0 = free
	barred []DB     // flushed since it opened
	purged []Purge  // since it opened

	mayCome func(fingerprint uint32) bool // see NarrowWindow; nil: any key may

}

const minWindowSet = 8

func filterWord(h uint64) uint64 { return max(1, h) }

func (w *window) find(fp uint64) int {
	mask := uint32(len(w.sets) - 1)
	i := uint32(fp) * 0x9e3779b1 & mask
	for w.sets[i] != 0 && w.sets[i] != fp {
		i = (i + 1) & mask
	}
	return int(i)
}

func (w *window) has(h uint64) bool {
	if w.n == 0 {
		return false
	}
	return w.sets[w.find(filterWord(h))] != 0
}

// refuses reports whether a key may not come in any more.
func (w *window) refuses(db DB, h uint64, key []byte) bool {
	return w.has(h) || slices.Contains(w.barred, db) || purged(w.purged, db, key)
}

// bar refuses all keys of a database.
func (w *window) bar(db DB) {
	if !slices.Contains(w.barred, db) {
		w.barred = append(w.barred, db)
	}
}

// add returns false when the filter is full. grown is the change of its bytes.
func (w *window) add(h uint64) (ok bool, grown int) {
	if w.has(h) {
		return true, 0
	}
	if w.n == w.max {
		return false, 0
	}
	if (w.n+1)*4 > len(w.sets)*3 {
		old := w.sets
		w.sets = make([]uint64, max(minWindowSet, 2*len(old)))
		for _, fp := range old {
			if fp != 0 {
				w.sets[w.find(fp)] = fp
			}
		}
		grown = 8 * (len(w.sets) - len(old))
	}
	fp := filterWord(h)
	w.sets[w.find(fp)] = fp
	w.n++
	return true, grown
}

// All filters together take windowShare of the memory limit at most, beside it,
// or windowBytes if that is more; without a limit windowFree.
const (
	windowShare = 8 // a divisor
	windowBytes = 16 << 20
	windowFree  = 256 << 20
)

func (e *Engine) maxWindowBytes() int64 {
	limit := e.limit.Load()
	if limit == unlimited {
		return windowFree
	}
	return max(limit/windowShare, windowBytes)
}

// touch records a key if its slot has an open window. It ends the window when the filter is full,
// or all of them are too large together: hits are lost then, never correctness.
func (s *shard) touch(m *mutation) {
	i := s.e.place(m.slot)
	st := &s.slots[i]
	if st.win == nil {
		return
	}
	ok, grown := st.win.add(m.h)
	if grown != 0 && s.e.windows.Add(int64(grown)) > s.e.maxWindowBytes() {
		ok = false
	}
	if !ok {
		s.closeWindow(i)
		st.winFull = true
	}
}

func (s *shard) closeWindow(i int) {
	st := &s.slots[i]
	st.winFull = false
	if st.win != nil {
		s.e.windows.Add(-8 * int64(len(st.win.sets)))
		st.win = nil
		s.windows--
		s.mark(i, cellWindow, false)
	}
}

// OpenWindow opens the import window of slot, or opens it anew and forgets what
// was touched before. maxKeys (1 to MaxWindowKeys, other values are brought into
// that range) bounds the filter, which takes up to 22 bytes per touched key
// beside the memory limit; Stats.WindowBytes tells the sum, which is bounded too.
// It returns the number of the window, 0 for a closed engine.
func (e *Engine) OpenWindow(slot uint16, maxKeys int) (gen uint64) {
	s, st := e.hold(slot)
	i := e.place(slot)
	s.closeWindow(i)
	if !e.closed.Load() {
		gen = e.windowGen.Add(1)
		st.win = &window{gen: gen, max: min(max(maxKeys, 1), MaxWindowKeys)}
		s.windows++
		s.mark(i, cellWindow, true)
	}
	s.unlock()
	return gen
}

// NarrowWindow says which keys the window of that number may still bring. Others are Untouched no more.
// mayCome is called under the shard lock.
func (e *Engine) NarrowWindow(slot uint16, gen uint64, mayCome func(fingerprint uint32) bool) {
	s, st := e.hold(slot)
	defer s.unlock()

	if (st.win != nil) && (st.win.gen == gen) {
		st.win.mayCome = mayCome
	}
}

// mayBring tells whether a key is worth waiting for.
func (w *window) mayBring(db DB, h uint64, key []byte) bool {
	return !w.refuses(db, h, key) && ((w.mayCome == nil) || w.mayCome(fingerprintOf(db, key)))
}

// CloseWindow ends the import window of slot, if one is open.
func (e *Engine) CloseWindow(slot uint16) {
	s, _ := e.hold(slot)
	s.closeWindow(e.place(slot))
	s.unlock()
}

// Window returns the state of slot's import window.
func (e *Engine) Window(slot uint16) WindowState {
	s, st := e.hold(slot)
	defer s.unlock()
	if st.win == nil {
		return WindowState{Full: st.winFull}
	}
	return WindowState{Open: true, Keys: st.win.n}
}

// Window returns the number of the window that is open for the slot held, 0 if
// none is.
func (t *Txn) Window() uint64 {
	t.check()
	if t.st.win == nil {
		return 0
	}
	return t.st.win.gen
}

// Serving returns the serving bit of the slot held.
func (t *Txn) Serving() bool { return t.s.served(int(t.slot >> t.s.e.bits)) }
