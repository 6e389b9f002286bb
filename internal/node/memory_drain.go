package node

import (
	"github.com/ringcache/ringcache/internal/cluster/transfer"
)

// A drain is the peak of a node's Go heap: each slot whose entries are on their way takes about a kilobyte
// here and at its taker. A full node would evict for what exceeds RuntimeGrant, and so lose entries
// that its warm file was to keep.

const (
	// movingSlotBytes is that kilobyte.
	movingSlotBytes = 1 << 10
	// moveShare is the part of max-memory, as a divisor, that is worth evicting to send hot keys sooner.
	moveShare = 512
)

// moveBytes returns what the open imports and exports hold.
func (m *memory) moveBytes(f transfer.Figures) int64 {
	return int64(f.Windows+f.Exported)*movingSlotBytes + m.n.eng.WindowBytes()
}

// makeRoomToDrain frees what a node that leaves has no more use for.
func (n *Node) makeRoomToDrain() {
	n.eng.NoteLeaving()
	if n.eng.NearlyFull() {
		n.eng.EndCurve()
	}
}

// exportsBeforeNextStep returns for how many slots the next step of a drain waits. Usually those are the ones
// with hot keys left. It waits for all if as many exports again would displace entries. It does not count on
// RuntimeGrant, which a drain's garbage fills before the ledger has measured that.
func (n *Node) exportsBeforeNextStep(f transfer.Figures) int {
	if n.memory.moveBytes(f) > max(n.eng.Unused(), n.eng.MaxBytes()/moveShare) {
		return f.Exported
	}
	return f.HotExported
}
