package node

import (
	"math"
	"runtime/debug"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/node/footprint"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The list of changed keys lives on the Go heap, and is copied whenever it goes to another node or
// through a warm file. It grows faster than memoryLoop could follow, so its room is made beforehand.

const (
	// listGranted is how many listed keys, with their copies, fit into RuntimeGrant.
	listGranted = 1 << 17
	// listedBytes is what a listed key takes, with the garbage of a list that grows.
	listedBytes = engine.ChangeBytes * 3 / 2
	// A key on its way is an engine.Change, and takes about encodedBytes in a report. Each slot
	// brings its history.
	changeBytes  = 24
	encodedBytes = 12
	historyBytes = 500
	// restoredBytes is what a key takes while it is read from a warm file.
	restoredBytes = encodedBytes*4/3 + encodedBytes + changeBytes + engine.ChangeBytes
	// spareFor is how long room is kept for a copy. By then the meter has counted what is left of it.
	spareFor = 3 * time.Second
)

// spared is memory that the entries leave free for a copy of the change list.
type spared struct {
	mu    sync.Mutex
	size  int64
	until time.Time
}

func (s *spared) bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().After(s.until) {
		s.size = 0
	}
	return s.size
}

// raise keeps at least size bytes for spareFor, and returns how many that are.
func (s *spared) raise(size int64) int64 {
	size = max(size, s.bytes())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size, s.until = size, time.Now().Add(spareFor)
	return size
}

// listRoom is how much of the memory limit the change list takes.
func (m *memory) listRoom() int64 {
	listed, _, _ := m.n.eng.Listed()
	return footprint.Round((listed - listGranted) * listedBytes)
}

// spare returns when the entries have left room for so many slots and changed keys that take each
// bytes. It does nothing for a list that fits into the grant, or in a process that is not the node's.
func (m *memory) spare(slots int, keys, each int64) {
	if !m.n.o.WholeProcess || keys <= listGranted/2 {
		return
	}
	room := footprint.ExcessWith(int64(slots)*historyBytes+keys*each, RuntimeGrant)
	_ = m.n.eng.SetOutside(max(m.spared.raise(room), m.n.eng.Outside())) // it fails only for less than nothing
	m.changed.Notify()
}

// spareToGive makes room for the answer to a request that may end this node's serving of slots. The
// keys leave the list, and are encoded and copied into the reply.
func (m *memory) spareToGive(q *handoff.Request) {
	listed, _, _ := m.n.eng.Listed()
	if !q.Last || listed <= listGranted {
		return
	}
	slots, keys := 0, int64(0)
	for slot := range handoff.SlotsOf(q.Ranges) {
		slots++
		keys += m.n.eng.ListedIn(slot)
	}
	m.spare(slots, keys, changeBytes+2*encodedBytes-engine.ChangeBytes)
}

// spareToTake makes room for decoding a report of so many bytes. Its keys then move into the list
// and into filters, slot by slot.
func (m *memory) spareToTake(report int) {
	keys := int64(report / encodedBytes)
	m.spare(int(min(keys/16, engine.Slots/2)), keys, encodedBytes+changeBytes)
}

// spareToSave makes room for the report in the note of a warm file. The list, the report, its
// encoding and the note each replace the one before. Call collect between two of them: on a busy
// machine the collector by itself would come too late.
func (m *memory) spareToSave() (collect func()) {
	listed, _, _ := m.n.eng.Listed()
	if !m.n.o.WholeProcess || listed <= listGranted {
		return func() {}
	}
	if m.listIsBurden(listed) {
		m.n.eng.TrimChanges(math.MaxInt64)
		listed, _, _ = m.n.eng.Listed()
	}
	m.spare(engine.Slots, listed, changeBytes)
	debug.FreeOSMemory()
	return debug.FreeOSMemory
}

// listIsBurden tells whether a restart in place would evict entries to carry over a list that nobody waits for.
// Listing goes on for a while after every return, in case that branches are still being merged. But such a
// restart begins only when no member moves anything.
func (m *memory) listIsBurden(listed int64) bool {
	if !m.n.inPlace.busy.Load() || !m.n.Staying() || !m.n.barrier.Whole() {
		return false
	}

	return footprint.ExcessWith(engine.Slots*historyBytes+listed*restoredBytes, RuntimeGrant) > m.n.eng.Unused()
}

// spareToRestore makes room for reading the note of a warm file, which has a third more bytes
// than its report. Note, report, its keys and the list are all there at once. Up to half of a
// short note are histories.
func (m *memory) spareToRestore(note int) {
	if keys := int64(note * 3 / 4 / encodedBytes); keys > 2*listGranted {
		m.spare(engine.Slots/2, keys, restoredBytes)
	}
}
