package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// MoveLimit bounds one step of an Operator.
const MoveLimit = 30 * time.Minute

// Operator makes planned changes to Machines, as the product's manual says. All but BeginJoin return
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
func (m *Machines) Join(ctx context.Context) error {
	if err := m.BeginJoin(ctx); err != nil {
		return err
	}
	return m.Settle(ctx)
}

// addMachine places one more machine, and returns its number.
func (m *Machines) addMachine(servers int) (machine int, err error) {
	machine = len(m.placed)
	nodes := make([]node, servers)
	for i := range nodes {
		if nodes[i], err = m.set.place(m.host); err != nil {
			return 0, err
		}
		nodes[i].machine = machine
	}

	m.placed = append(m.placed, nodes)
	m.members = append(m.members, machine)
	return machine, nil
}

func (m *Machines) retire(machine int) {
	m.members = slices.DeleteFunc(m.members, func(member int) bool { return member == machine })
}

// stop ends the servers of a machine with SIGTERM, and with SIGKILL when ctx ends.
func (m *Machines) stop(ctx context.Context, machine int) error {
	return together(m.running(machine), func(n *node) error {
		defer m.set.kill(n)
		return n.proc.Term(ctx, MoveLimit)
	})
}

// stopAndStart restarts a machine by SIGTERM, and waits until the cluster has settled.
func (m *Machines) stopAndStart(ctx context.Context, machine int) error {
	if err := m.stop(ctx, machine); err != nil {
		return err
	}
	if err := m.Start(ctx, machine); err != nil {
		return err
	}
	return m.Settle(ctx)
}

type ringOperator struct {
	m       *Machines
	cluster *ringSystem
}

// configure gives the node of a new machine its flags.
func (o ringOperator) configure(machine int) node {
	n := &o.m.placed[machine][0]
	n.flags = append([]string{"--zone", fmt.Sprint("zone-", machine%Zones), "--source-addr", o.m.host}, o.m.layout.Flags...)
	if o.m.layout.TLS {
		n.flags = append(n.flags, "--tls-cert", o.m.cert, "--tls-key", o.m.key, "--tls-ca", o.m.cert)
	}

	return *n
}

func (o ringOperator) patience() time.Duration { return cmp.Or(o.m.layout.Patience, MoveLimit) }

// tolerate turns the failure of a wait into a call of Layout.Impatient.
func (o ringOperator) tolerate(ctx context.Context, err error) error {
	if err == nil || o.m.layout.Impatient == nil || ctx.Err() != nil {
		return err
	}

	o.m.layout.Impatient(err)
	return nil
}

func (o ringOperator) Settle(ctx context.Context) error {
	return o.tolerate(ctx, proc.PollEach(ctx, 2*askEvery, o.patience(), o.cluster.settled))
}

func (o ringOperator) BeginJoin(ctx context.Context) error {
	machine, err := o.m.addMachine(1)
	if err != nil {
		return err
	}
	o.configure(machine)
	if err := o.m.Start(ctx, machine); err != nil {
		return err
	}
	return o.tolerate(ctx, o.m.AwaitOwner(ctx, machine, true, o.patience()))
}

func (o ringOperator) Drain(ctx context.Context, machine int) error {
	o.m.retire(machine)
	if err := o.m.stop(ctx, machine); err != nil {
		return err
	}
	return o.Settle(ctx)
}

func (o ringOperator) Restart(ctx context.Context, machine int) error {
	return o.m.stopAndStart(ctx, machine)
}

func (o ringOperator) RestartInPlace(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, MoveLimit)
	defer cancel()

	out, err := proc.Output(ctx, o.m.layout.Binary, "cluster", "restart", "--addr", o.m.Addrs()[0], "--settle", o.patience().String())
	if err != nil {
		return o.tolerate(ctx, fmt.Errorf("ringcache cluster restart: %w: %s", err, out))
	}
	return o.Settle(ctx)
}
