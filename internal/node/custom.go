package node

import (
	"github.com/ringcache/ringcache/internal/node/extension"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

// A custom policy decides which of a node's own keys stay. It has no say over replicas: a full member drops those first,
// unless a key class names them. Whoever wrote the policy would find that out in the first crash.

// CustomPolicyNotice is logged once by a node that has a custom policy and replicas, but no key class of the operator's.
const CustomPolicyNotice = "a custom eviction policy does not decide which keys keep their replicas, so a crash of a full node can lose " +
	"its whole share of the keys that the policy keeps; name those keys in key-classes too"

// warnOfOwnCode logs at the start what may go wrong with the program's placement and policy. It cannot know
// which keys the policy cares for, and takes any class but the stock one as the answer.
func (n *Node) warnOfOwnCode() {
	for _, text := range setting.PlacementWarnings(n.o.PlaceSlots, n.o.Zone) {
		n.log.Warn(text)
	}

	if n.o.Eviction != nil && n.o.Replicas > 0 && len(keyclass.Stated(n.o.Engine.KeyClasses)) == 0 {
		n.log.Warn(CustomPolicyNotice, "policy", n.eng.CustomPolicy())
	}
}

// customNames returns those of the policy in force and of the placement, or "" for one that is built in.
func (n *Node) customNames() (policy, placement string) {
	if n.eng.Policy() == n.eng.CustomPolicy() {
		policy = n.eng.CustomPolicy()
	}

	return policy, n.placer.OwnName()
}

func (n wiring) newFaultReporter() *extension.Reporter {
	return extension.NewReporter(extension.Options{
		Placer: n.placer, View: n.View, PolicyPanics: n.eng.PolicyPanics, PolicyName: n.eng.CustomPolicy(), Now: n.clock.Millis, Logger: n.log,
	})
}
