package node

import "github.com/ringcache/ringcache/internal/protocol/controlapi"

// withheld describes the saved entries that this node hides from its clients.
func (n *Node) withheld() (w controlapi.Withheld) {
	slots, awaited := n.barrier.Withheld()
	if slots.Empty() {
		return w
	}

	w.Slots = slots.Len()
	w.Keys = n.eng.WithheldKeys(slots.All())
	w.SetShare(n.eng.Stats().ServedKeys)

	for _, a := range awaited {
		node := controlapi.Awaited{Addr: a.Addr, Back: a.Back}
		if !a.ID.IsZero() {
			node.ID = a.ID.String()
		}
		w.Awaited = append(w.Awaited, node)
	}

	return w
}
