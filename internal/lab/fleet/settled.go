package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
)

// Nodes are those that a cluster should consist of.
type Nodes struct {
	Addrs []string // as the nodes advertise them
	// Listen is where to ask them, if that differs: behind a faulty network, for example.
	Listen []string
	// Spares allows nodes without slots, such as the replicas of Redis.
	Spares bool
	// Lazy says that entries move only when they are requested, so that an import never ends by itself.
	Lazy bool
}

func (n Nodes) listen() []string {
	if n.Listen != nil {
		return n.Listen
	}
	return n.Addrs
}

// Settled returns nil if nothing in a cluster of ring-cache would change by itself, and otherwise the
// reason: the nodes agree (see Agree), each has its full share and serves it, no entries are on their
// way, and all replicas are complete.
//
// Only then does a measurement see the cluster and not its last change, and a fault cost what it
// would cost in production.
func (in *Inspector) Settled(ctx context.Context, nodes Nodes) error {
	for _, addr := range nodes.listen() { // first, since INFO costs a node less than its slot table
		v, err := in.Do(ctx, addr, "INFO", "cluster", "replication")
		if err != nil {
			return err
		}
		info := Fields(v.Text())
		if why := cmp.Or(unsettled(info, nodes.Lazy), lacksReplicas(info, len(nodes.Addrs))); why != "" {
			return fmt.Errorf("%s: %s", addr, why)
		}
		nodes.Spares = nodes.Spares || (info["ringcache_unsharded"] == "1")
	}
	return in.Agree(ctx, nodes)
}

// unsettled says by a node's INFO what is still changing there. A field that an earlier release lacks
// does not count.
func unsettled(info map[string]string, lazy bool) (why string) {
	moving := []string{"ringcache_slots_opening", "ringcache_slots_releasing"}
	if !lazy {
		moving = append(moving, "ringcache_handoff_windows")
	}
	for _, name := range moving {
		if value, told := info[name]; told && value != "0" {
			return name + " is " + value
		}
	}
	if presence, told := info["ringcache_presence"]; told {
		if p, err := strconv.ParseFloat(presence, 64); err != nil || p < 1 {
			return "it owns " + presence + " of its slots"
		}
	}
	if wanted, full := info["ringcache_replica_slots"], info["ringcache_replica_slots_complete"]; wanted != full {
		return full + " of " + wanted + " copies of slots are complete"
	}
	return ""
}

// lacksReplicas says if the primary of an unsharded cluster has yet to hear of a node. The owners do not show that.
func lacksReplicas(info map[string]string, nodes int) (why string) {
	if (info["ringcache_unsharded"] != "1") || (info["role"] != "master") {
		return ""
	}

	configured, _ := strconv.Atoi(info["ringcache_replicas"])
	connected, _ := strconv.Atoi(info["connected_slaves"])
	if wanted := min(configured, nodes-1); connected < wanted {
		return fmt.Sprintf("it has %d of %d replicas", connected, wanted)
	}

	return ""
}

// Agree returns nil if all nodes show the same owners, and those are exactly these nodes; otherwise the
// reason. Slots and entries may still be moving. It works for Redis Cluster too.
func (in *Inspector) Agree(ctx context.Context, nodes Nodes) error {
	table, err := in.Slots(ctx, nodes.listen()...)
	if err != nil {
		return err
	}
	if slot := slices.IndexFunc(table, func(owner string) bool { return !slices.Contains(nodes.Addrs, owner) }); slot >= 0 {
		return fmt.Errorf("slot %d has no owner that runs (%q)", slot, table[slot])
	}
	if n := len(table.Owners()); n < len(nodes.Addrs) && !nodes.Spares {
		return fmt.Errorf("%d nodes own slots, %d run", n, len(nodes.Addrs))
	}
	return nil
}
