package machines

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// valkeyLinger is how long a server that has given up its slots goes on redirecting, so that
// clients learn of the change without a failed request.
const valkeyLinger = time.Second

// valkeyOperator keeps one primary on each machine, with equal shares and its replicas on the next
// machines. It moves slots by the atomic migration of Valkey 9.
type valkeyOperator struct{ m *Cluster }

func (o valkeyOperator) do(ctx context.Context, addr string, args ...string) error {
	_, err := o.m.set.ask.Do(ctx, addr, args...)
	return err
}

func (o valkeyOperator) settled(ctx context.Context) error {
	addrs := o.m.Addrs()
	for _, addr := range addrs {
		info, infoErr := o.m.set.ask.Do(ctx, addr, "INFO", "replication", "persistence")
		cluster, clusterErr := o.m.set.ask.Do(ctx, addr, "CLUSTER", "INFO")
		if err := cmp.Or(infoErr, clusterErr); err != nil {
			return err
		}

		if why := unsettled(fleet.Fields(info.Text()), fleet.Fields(cluster.Text())); why != "" {
			return fmt.Errorf("%s: %s", addr, why)
		}
	}

	return o.m.set.ask.Agree(ctx, fleet.Nodes{Addrs: addrs, Spares: true})
}

func (o valkeyOperator) Settle(ctx context.Context) error {
	if err := awaitMove(ctx, o.settled); err != nil {
		return err
	}

	// After a failover one machine has two primaries. Its loss would leave no majority.
	for _, machine := range o.m.members {
		if err := o.promote(ctx, o.m.placed[machine][0].addr); err != nil {
			return err
		}
	}
	if err := o.rebalance(ctx); err != nil {
		return err
	}

	return awaitMove(ctx, o.settled)
}

// promote makes a server a primary by a planned failover, unless it is one.
func (o valkeyOperator) promote(ctx context.Context, addr string) error {
	const failoverLimit = 6 * time.Second // Valkey gives an attempt up after five
	var asked time.Time

	return await(ctx, func(ctx context.Context) error {
		info, err := o.m.info(ctx, addr)
		if err != nil || info["role"] == "master" {
			return err
		}

		if time.Since(asked) > failoverLimit && o.do(ctx, addr, "CLUSTER", "FAILOVER") == nil {
			asked = time.Now()
		}
		return fmt.Errorf("%s has not taken the place of its primary", addr)
	})
}

// attachReplicas has each replica follow the primary that its place calls for. The newest machine
// goes first and each sync is awaited, so that a join leaves no primary without a replica.
func (o valkeyOperator) attachReplicas(ctx context.Context) error {
	members := o.m.members
	for place, machine := range slices.Backward(members) {
		for i, replica := range o.m.placed[machine][1:] {
			primary := o.m.placed[members[(place+len(members)-1-i)%len(members)]][0]
			if err := awaitMove(ctx, func(ctx context.Context) error { return o.follow(ctx, replica.addr, primary.addr) }); err != nil {
				return err
			}
		}
	}

	return awaitMove(ctx, o.settled)
}

// follow returns nil if a replica is in sync with a primary, and orders that if it has another.
func (o valkeyOperator) follow(ctx context.Context, replica, primary string) error {
	info, err := o.m.info(ctx, replica)
	if err != nil {
		return err
	}

	if fleet.JoinHost(info["master_host"], info["master_port"], replica) != primary {
		id, err := o.m.set.ask.Do(ctx, primary, "CLUSTER", "MYID")
		if err != nil {
			return err
		}
		if err := o.do(ctx, replica, "CLUSTER", "REPLICATE", id.Text()); err != nil {
			return err // until the two have met
		}
	} else if info["master_link_status"] == "up" {
		return nil
	}

	return fmt.Errorf("%s is not in sync with %s", replica, primary)
}

func (o valkeyOperator) BeginJoin(ctx context.Context) error {
	added, err := o.m.addMachine(ctx, 1+o.m.layout.Replicas)
	if err != nil {
		return err
	}

	for i := range o.m.placed[added] {
		others := o.m.Addrs()
		newcomer := &o.m.placed[added][i]
		if err := o.m.startValkeyServer(ctx, newcomer); err != nil {
			return err
		}

		host, port, _ := net.SplitHostPort(newcomer.addr)
		if err := together(others, func(addr string) error { return o.do(ctx, addr, "CLUSTER", "MEET", host, port) }); err != nil {
			return err
		}
	}
	if err := o.attachReplicas(ctx); err != nil {
		return err
	}

	return await(ctx, func(ctx context.Context) error {
		_, err := o.beginMigration(ctx)
		return err
	})
}

func (o valkeyOperator) Drain(ctx context.Context, machine int) error {
	o.m.retire(machine)
	if err := o.rebalance(ctx); err != nil {
		return err
	}
	if err := o.attachReplicas(ctx); err != nil {
		return err
	}
	if err := proc.Pause(ctx, valkeyLinger); err != nil {
		return err
	}

	var ids []string
	for _, n := range o.m.running(machine) {
		id, err := o.m.set.ask.Do(ctx, n.addr, "CLUSTER", "MYID")
		if err != nil {
			return err
		}
		ids = append(ids, id.Text())
	}
	o.m.Kill(machine)

	for _, addr := range o.m.Addrs() {
		for _, id := range ids {
			_ = o.do(ctx, addr, "CLUSTER", "FORGET", id) // it fails where gossip was faster
		}
	}

	return awaitMove(ctx, o.settled)
}

func (o valkeyOperator) Restart(ctx context.Context, machine int) error {
	if o.m.layout.Replicas == 0 {
		return o.restartWithFiles(ctx, machine)
	}

	if err := o.promote(ctx, o.m.placed[o.m.Next(machine)][1].addr); err != nil {
		return err
	}
	if err := proc.Pause(ctx, valkeyLinger); err != nil {
		return err
	}

	return o.m.stopAndStart(ctx, machine)
}

func (o valkeyOperator) RestartInPlace(ctx context.Context) error {
	for _, machine := range o.m.members {
		if err := o.restartWithFiles(ctx, machine); err != nil {
			return err
		}
	}
	return nil
}

func (o valkeyOperator) restartWithFiles(ctx context.Context, machine int) error {
	for _, n := range o.m.placed[machine] {
		if err := o.do(ctx, n.addr, "CONFIG", "SET", "shutdown-on-sigterm", "save", "rdbcompression", "no"); err != nil {
			return err
		}
	}
	if err := o.m.stopAndStart(ctx, machine); err != nil {
		return err
	}

	// A start after a later crash would load these files, and serve old values.
	return together(o.m.placed[machine], func(n node) error { return os.RemoveAll(filepath.Join(n.dir, "dump.rdb")) })
}
