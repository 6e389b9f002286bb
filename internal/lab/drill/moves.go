package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// MoveLimit bounds one step of an Operator.
const MoveLimit = 30 * time.Minute

// Operator makes planned changes to Machines, as the product's manual says. Each returns when the
// cluster has settled.
type Operator interface {
	// Join adds a machine, and gives it its share of the slots.
	Join(ctx context.Context) error
	// Drain moves the slots of a machine to the others. After grace the machine is killed, done or not.
	Drain(ctx context.Context, machine int, grace time.Duration) error
	// Restart stops and starts a machine, while others serve its slots.
	Restart(ctx context.Context, machine int) error
	// RestartInPlace has each server in turn save, start again and load. No slot moves.
	RestartInPlace(ctx context.Context) error
}

// awaitMove is await for what takes longer the more keys there are.
func awaitMove(ctx context.Context, check func(context.Context) error) error {
	return proc.PollEach(ctx, 2*askEvery, MoveLimit, check)
}

// addMachine places one more machine with one server, and returns its number.
func (m *Machines) addMachine() (int, error) {
	n, err := m.set.place(m.host)
	if err != nil {
		return 0, err
	}
	m.placed = append(m.placed, []node{n})
	return len(m.placed) - 1, nil
}

// stop ends the servers of a machine with SIGTERM, and with SIGKILL when ctx ends.
func (m *Machines) stop(ctx context.Context, machine int) error {
	return together(m.running(machine), func(n *node) error {
		defer m.set.kill(n)
		return n.proc.Term(ctx, MoveLimit)
	})
}

// stopAndStart restarts a machine by SIGTERM, and waits until settled passes.
func (m *Machines) stopAndStart(ctx context.Context, machine int, settled func(context.Context) error) error {
	if err := m.stop(ctx, machine); err != nil {
		return err
	}
	if err := m.Start(ctx, machine); err != nil {
		return err
	}
	return awaitMove(ctx, settled)
}

// withinGrace gives a step so much time. It is no error if that runs out.
func withinGrace(ctx context.Context, grace time.Duration, step func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, grace)
	defer cancel()

	err := step(limited)
	if errors.Is(limited.Err(), context.DeadlineExceeded) {
		return ctx.Err()
	}
	return err
}

type ringOperator struct {
	m       *Machines
	cluster *ringSystem
}

// firstStart starts the node of a new machine.
func (o ringOperator) firstStart(ctx context.Context, machine int) error {
	n := &o.m.placed[machine][0]
	n.flags = append([]string{"--zone", fmt.Sprint("zone-", machine%Zones)}, o.m.layout.Flags...)
	n.env = o.m.layout.Env
	return o.m.Start(ctx, machine)
}

func (o ringOperator) Join(ctx context.Context) error {
	machine, err := o.m.addMachine()
	if err != nil {
		return err
	}
	if err := o.firstStart(ctx, machine); err != nil {
		return err
	}
	return awaitMove(ctx, o.cluster.settled)
}

func (o ringOperator) Drain(ctx context.Context, machine int, grace time.Duration) error {
	if err := withinGrace(ctx, grace, func(ctx context.Context) error { return o.m.stop(ctx, machine) }); err != nil {
		return err
	}
	return awaitMove(ctx, o.cluster.settled)
}

func (o ringOperator) Restart(ctx context.Context, machine int) error {
	return o.m.stopAndStart(ctx, machine, o.cluster.settled)
}

func (o ringOperator) RestartInPlace(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, MoveLimit)
	defer cancel()

	if out, err := proc.Output(ctx, o.m.layout.Binary, "cluster", "restart", "--addr", o.m.Addrs()[0]); err != nil {
		return fmt.Errorf("ringcache cluster restart: %w: %s", err, out)
	}
	return awaitMove(ctx, o.cluster.settled)
}
