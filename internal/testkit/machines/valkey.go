package machines

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Valkey counts some fixed costs against maxmemory that vanish in a server of real size, but would
// decide a comparison of small ones. Each server gets them on top of its share.
const (
	valkeyBacklog = 1 << 20 // of replication
	valkeyTables  = 1 << 20 // a hash table for each used slot, and the clients' buffers
)

// StartValkey starts a Valkey Cluster that is set up as a cache, and waits until its replicas are
// in sync. Each machine has one primary, whose replicas are on the next machines, and so in other
// zones. The servers of a machine share its memory equally. Redis 7 works too.
func StartValkey(ctx context.Context, l Layout) (*Cluster, error) {
	return startMachines(ctx, l, 1+l.Replicas, func(m *Cluster) error {
		operator := valkeyOperator{m}
		m.Operator = operator
		m.set.verdict = "as failing (quorum"
		m.launch = func(ctx context.Context, n node) error { return m.set.run(ctx, n, m.layout.Binary, nil) }

		if l.Single {
			return m.startValkeyServer(ctx, &m.placed[0][0])
		}

		for machine, nodes := range m.placed {
			for i := range nodes {
				if err := m.startValkeyServer(ctx, &nodes[i]); err != nil {
					return err
				}
			}
			if err := m.assignSlots(ctx, machine); err != nil {
				return err
			}
		}

		if err := m.introduce(ctx); err != nil {
			return err
		}
		return operator.attachReplicas(ctx)
	})
}

// startValkeyServer starts a server for the first time, and leaves the flags for later starts in n.
func (m *Cluster) startValkeyServer(ctx context.Context, n *node) error {
	l := m.layout
	host, port, _ := net.SplitHostPort(n.addr)
	n.flags = []string{
		"--bind", host,
		"--port", port,
		"--dir", n.dir,
		"--save", "",
		"--cluster-node-timeout", "5000",
		"--cluster-require-full-coverage", "no",
		"--cluster-announce-ip", host,
		"--bind-source-addr", host,
		"--protected-mode", "no", // it would admit no loopback address but 127.0.0.1
		"--cluster-allow-replica-migration", "no", // the operator knows the machines, Valkey does not
		"--maxmemory-policy", "allkeys-lfu",
		"--repl-backlog-size", strconv.Itoa(valkeyBacklog),
		"--repl-diskless-sync-delay", "0",
		"--repl-diskless-load", "swapdb",
		"--cluster-replica-validity-factor", "0", // a cache prefers any replica to none
	}
	if !l.Single {
		n.flags = append(n.flags, "--cluster-enabled", "yes")
	}
	if l.Networked {
		n.flags = append(n.flags, "--requirepass", Password, "--masterauth", Password)
	}
	n.flags = append(n.flags, l.Flags...)

	if err := m.launch(ctx, *n); err != nil {
		return err
	}

	info, err := m.info(ctx, n.addr)
	if err != nil {
		return err
	}
	empty, err := strconv.ParseInt(info["used_memory"], 10, 64)
	if err != nil {
		return fmt.Errorf("used_memory of %s: %w", n.addr, err)
	}

	limit := strconv.FormatInt(l.Memory/int64(1+l.Replicas)+empty+valkeyBacklog+valkeyTables, 10)
	n.flags = append(n.flags, "--maxmemory", limit)
	_, err = m.set.ask.Do(ctx, n.addr, "CONFIG", "SET", "maxmemory", limit)
	return err
}

// assignSlots makes the first server of a machine the primary of that machine's share.
func (m *Cluster) assignSlots(ctx context.Context, machine int) error {
	first, count := share(machine, m.layout.Machines)
	_, err := m.set.ask.Do(ctx, m.placed[machine][0].addr, "CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(first), strconv.Itoa(first+count-1))
	return err
}

// introduce has every pair of servers meet, which gossip would take many seconds to do.
func (m *Cluster) introduce(ctx context.Context) error {
	addrs := m.Addrs()
	for i, addr := range addrs {
		if _, err := m.set.ask.Do(ctx, addr, "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1)); err != nil {
			return err
		}

		for _, earlier := range addrs[:i] {
			host, port, _ := net.SplitHostPort(earlier)
			if _, err := m.set.ask.Do(ctx, addr, "CLUSTER", "MEET", host, port); err != nil {
				return err
			}
		}
	}
	return nil
}

// unsettled says by the replies to INFO and CLUSTER INFO why a server is not ready; "" if it is.
func unsettled(info, cluster map[string]string) string {
	switch {
	case info["loading"] == "1":
		return "it is loading"
	case info["master_link_status"] == "down":
		return "it is not in sync with its primary"
	case cluster["cluster_state"] != "ok" || cluster["cluster_slots_ok"] != strconv.Itoa(ring.Slots):
		return cluster["cluster_slots_ok"] + " slots are ok, and the cluster's state is " + cluster["cluster_state"]
	}

	return ""
}
