package node

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A custom policy decides which of a node's own keys stay. It has no say over replicas: a full member drops those first,
// unless a key class names them. Whoever wrote the policy would find that out in the first crash.

// CustomPolicyNotice is logged once by a node that has a custom policy and replicas, but no key class of the operator's.
const CustomPolicyNotice = "a custom eviction policy does not decide which keys keep their replicas, so a crash of a full node can lose " +
	"its whole share of the keys that the policy keeps; name those keys in key-classes too"

// warnOfCustomPolicy cannot know which keys the policy cares for. It takes any class but the profile's as the answer.
func (n *Node) warnOfCustomPolicy() {
	stated := func(c keyclass.Class) bool { return c.Yielding == 0 }
	if n.o.Eviction != nil && n.o.Replicas > 0 && !slices.ContainsFunc(n.o.Engine.KeyClasses, stated) {
		n.log.Warn(CustomPolicyNotice, "policy", n.eng.CustomPolicy())
	}
}

// customNames returns those of the policy in force and of the placement, or "" for one that is built in.
func (n *Node) customNames() (policy, placement string) {
	if n.eng.Policy() == n.eng.CustomPolicy() {
		policy = n.eng.CustomPolicy()
	}
	if !slices.Contains(ring.Names(), n.place.Name()) {
		placement = n.place.Name()
	}

	return policy, placement
}
