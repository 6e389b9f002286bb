package node

import "github.com/ringcache/ringcache/internal/cluster/transfer"

// A drain is the peak of a node's Go heap: each slot whose entries are on their way takes about a kilobyte
// here and at its taker. A full node would evict for what exceeds RuntimeGrant, and so lose entries
// that its warm file was to keep.

// smallNode is the limit below which the exports of all slots together take a noticeable part of it.
const smallNode = 512 << 20

// makeRoomToDrain frees what a node that leaves has no more use for.
func (n *Node) makeRoomToDrain() {
	if n.eng.NearlyFull() {
		n.eng.EndCurve()
	}
}

// exportsBeforeNextStep returns for how many slots the next step of a drain waits. Usually those are the ones
// with hot keys left. But compressed entries are so many that all steps would be under way together.
func (n *Node) exportsBeforeNextStep(f transfer.Figures) int {
	if n.eng.DictionaryBytes() > 0 && n.eng.MaxBytes() < smallNode {
		return f.Exported
	}
	return f.HotExported
}
