package machines

import (
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// MoveLimit bounds one step of an Operator.
const MoveLimit = 30 * time.Minute

// Operator makes planned changes to a Cluster, as the product's manual says. All but BeginJoin return
// when the cluster has settled.
type Operator interface {
	// Settle completes what a fault or BeginJoin has left open. All members must run.
	Settle(ctx context.Context) error
	// BeginJoin adds a machine, and returns when the oldest member has begun to give it slots.
	BeginJoin(ctx context.Context) error
	// Drain moves the slots of a machine to the others, and removes it.
	Drain(ctx context.Context, machine int) error
	// Restart stops and starts a machine, while others serve its slots.
	Restart(ctx context.Context, machine int) error
	// RestartInPlace has each server in turn save, start again and load. No slot moves.
	RestartInPlace(ctx context.Context) error
}

// awaitMove is await for what takes longer the more keys there are.
func awaitMove(ctx context.Context, check func(context.Context) error) error {
	return proc.PollEach(ctx, 2*askEvery, MoveLimit, check)
}

// Join adds a machine, and gives it its share of the slots.
func (m *Cluster) Join(ctx context.Context) error {
	if err := m.BeginJoin(ctx); err != nil {
		return err
	}
	return m.Settle(ctx)
}

// addMachine places one more machine, and returns its number.
func (m *Cluster) addMachine(ctx context.Context, servers int) (machine int, err error) {
	machine = len(m.placed)
	if network := m.set.network; network != nil {
		if err := network.Connect(ctx); err != nil {
			return 0, err
		}
	}

	nodes := make([]node, servers)
	for i := range nodes {
		if nodes[i], err = m.set.place(machine, i); err != nil {
			return 0, err
		}
	}

	m.placed = append(m.placed, nodes)
	m.members = append(m.members, machine)
	return machine, nil
}

func (m *Cluster) retire(machine int) {
	m.members = slices.DeleteFunc(m.members, func(member int) bool { return member == machine })
}

// stop ends the servers of a machine with SIGTERM, and with SIGKILL when ctx ends.
func (m *Cluster) stop(ctx context.Context, machine int) error {
	return together(m.running(machine), func(n *node) error {
		defer m.set.kill(n)
		return n.proc.Term(ctx, MoveLimit)
	})
}

// stopAndStart restarts a machine by SIGTERM, and waits until the cluster has settled.
func (m *Cluster) stopAndStart(ctx context.Context, machine int) error {
	if err := m.stop(ctx, machine); err != nil {
		return err
	}
	if err := m.Start(ctx, machine); err != nil {
		return err
	}
	return m.Settle(ctx)
}
