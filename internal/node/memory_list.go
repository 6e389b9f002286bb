package node

import (
	"math"
	"runtime/debug"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/node/ledger"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The list of changed keys lives on the Go heap, and is copied whenever it goes to another node or
// through a warm file. It grows faster than memoryLoop could follow, so its room is made beforehand.

const (
	// listGranted is how many listed keys, with their copies, fit into RuntimeGrant.
	listGranted = 1 << 17
	// A key on its way is a changes.Record, and takes about encodedBytes in a report. Each slot
	// brings its history.
	changeBytes  = 24
	encodedBytes = 12
	historyBytes = 300
	// restoredBytes is what a key takes while it is read from a warm file.
	restoredBytes = encodedBytes*4/3 + encodedBytes + changeBytes + engine.ChangeBytes
)

// bookCopy books so many slots, and changed keys that take each bytes. It does nothing for a list that
// fits into the grant, or in a process that is not the node's.
func (m *memory) bookCopy(slots int, keys, each int64) (giveBack func()) {
	if !m.n.o.WholeProcess || keys <= listGranted/2 {
		return func() {}
	}
	if m.n.o.Unsharded() {
		slots = 1
	}
	return m.book(ledger.Changes, int64(slots)*historyBytes+keys*each)
}

// bookToGive makes room for the answer to a request that may end this node's serving of slots. The
// keys leave the list, and are encoded and copied into the reply.
func (m *memory) bookToGive(q *handoff.Request) (giveBack func()) {
	listed, _, _ := m.n.eng.Listed()
	if !q.Last || listed <= listGranted {
		return func() {}
	}
	slots, keys := 0, int64(0)
	for slot := range handoff.SlotsOf(q.Ranges) {
		slots++
		keys += m.n.eng.ListedIn(slot)
	}
	return m.bookCopy(slots, keys, changeBytes+2*encodedBytes-engine.ChangeBytes)
}

// bookToTake makes room for decoding a report of so many bytes. Its keys then move into the list
// and into filters, slot by slot.
func (m *memory) bookToTake(report int) (giveBack func()) {
	keys := int64(report / encodedBytes)
	return m.bookCopy(int(min(keys/16, engine.Slots/2)), keys, encodedBytes+changeBytes)
}

// bookToSave makes room for the report in the note of a warm file. The list, the report, its
// encoding and the note each replace the one before. Call collect between two of them: on a busy
// machine the collector by itself would come too late.
func (m *memory) bookToSave() (collect, giveBack func()) {
	listed, _, _ := m.n.eng.Listed()
	if !m.n.o.WholeProcess {
		return func() {}, func() {}
	}
	if listed <= listGranted {
		return debug.FreeOSMemory, func() {}
	}
	if m.listIsBurden(listed) {
		m.n.eng.TrimChanges(math.MaxInt64)
		listed, _, _ = m.n.eng.Listed()
	}
	giveBack = m.bookCopy(engine.Slots, listed, changeBytes)
	debug.FreeOSMemory()
	return debug.FreeOSMemory, giveBack
}

// listIsBurden tells whether a restart in place would evict entries to carry over a list that nobody waits for.
// Listing goes on for a while after every return, in case that copies are still being merged. But such a
// restart begins only when no member moves anything.
func (m *memory) listIsBurden(listed int64) bool {
	if !m.n.inPlace.busy.Load() || !m.n.Staying() || !m.n.barrier.Whole() {
		return false
	}

	return engine.Slots*historyBytes+listed*restoredBytes+ledger.Margin > m.ledger.Free()
}

// bookToRestore makes room for reading the note of a warm file, which has a third more bytes
// than its report. Note, report, its keys and the list are all there at once. Up to half of a
// short note are histories.
func (m *memory) bookToRestore(note int) (giveBack func()) {
	if keys := int64(note * 3 / 4 / encodedBytes); keys > 2*listGranted {
		return m.bookCopy(engine.Slots/2, keys, restoredBytes)
	}
	return func() {}
}
