package simulator

import (
	"fmt"
	"testing/synctest"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// A replica has a position, and any subset of the entries that are current there. So a copy may differ from its
// owner's entry only if the owner has logged a change of that key beyond the position. Whoever takes over relies on that.

// checkPositions holds all replicas to that rule. w.mu must not be held.
func (w *world) checkPositions() {
	if w.findWrongCopy() == "" {
		return
	}

	// A change may have been on its way. Waiting for those after every act would spare the next act its races.
	synctest.Wait()
	if wrong := w.findWrongCopy(); wrong != "" {
		w.mu.Lock()
		defer w.mu.Unlock()

		w.report("position", "%s", wrong)
	}
}

// findWrongCopy describes one that breaks the rule; "" if there is none.
func (w *world) findWrongCopy() string {
	w.mu.Lock()
	defer w.mu.Unlock()

	// A frozen clock lets entries outlive their deadlines, and an engine that closes loses them without a record.
	var awake []*process
	for _, p := range w.all() {
		if !p.frozen() && !p.closing {
			awake = append(awake, p)
		}
	}

	for _, owner := range awake {
		for _, holder := range awake {
			if wrong := compareCopies(owner, holder, w.keys); wrong != "" {
				return wrong
			}
		}
	}

	return ""
}

func peerOf(p *process) handoff.Peer {
	view := p.node.View()
	i, member := view.Index(p.node.ID())
	if !member {
		return handoff.Peer{}
	}

	return handoff.Peer{ID: p.node.ID(), Boot: view.Member(i).Boot}
}

func compareCopies(owner, holder *process, keys []*key) (wrong string) {
	copies := holder.node.Barrier().Copies()
	held := copies.SlotsOf(peerOf(owner))
	if held.Empty() {
		return ""
	}

	unseen := owner.node.Streams().Unseen(peerOf(holder), copies.Position)
	sharding := owner.node.Engine().Sharding
	for _, k := range keys {
		slot := sharding.SlotString(k.name)
		follows := held.Has(slot) && unseen.Named.Has(slot) && !copies.Doubtful(slot) && !copies.Inherited(slot) && owner.node.Serving(slot)
		if !follows || unseen.Keys[dbkey.NameString(dbkey.DB(k.db), k.name)] {
			continue
		}

		copied := peek(holder, k)
		if entry := peek(owner, k); (copied != "") && (copied != entry) {
			return fmt.Sprintf("%s has %q of %s and its owner %s has %q, although the position has all changes of that key", holder, copied, k, owner, entry)
		}
	}

	return ""
}
