package machines

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// StartRing starts one node of ring-cache on each machine, all at once, and waits until they have settled.
func StartRing(ctx context.Context, l Layout) (*Cluster, error) {
	return startMachines(l, 1, func(m *Cluster) error {
		operator := ringOperator{m}
		m.Operator = operator
		m.set.verdict = "peer is dead"
		m.launch = func(ctx context.Context, n node) error { return operator.launch(ctx, n, m.Addrs()) }

		var seeds []string
		for _, nodes := range m.placed[:min(zones, l.Machines)] {
			seeds = append(seeds, nodes[0].addr)
		}

		err := together(m.placed, func(nodes []node) error { return operator.launch(ctx, nodes[0], seeds) })
		if err != nil {
			return err
		}

		return operator.Settle(ctx)
	})
}

type ringOperator struct{ m *Cluster }

// launch starts a node, whose directory keeps its ID and its warm file.
func (o ringOperator) launch(ctx context.Context, n node, seeds []string) error {
	l := o.m.layout
	flags := []string{
		"--data-dir", n.dir,
		"--max-memory", strconv.FormatInt(l.Memory, 10),
		"--zone", fmt.Sprint("zone-", n.machine%zones),
		"--source-addr", o.m.set.host,
		"--log-level", "warn",
	}
	if l.Replicas > 0 {
		flags = append(flags, "--replicas", strconv.Itoa(l.Replicas))
	}

	return o.m.set.run(ctx, n, l.Binary, o.m.set.procs.Spec(n.addr, seeds, append(flags, l.Flags...)...).Args)
}

func (o ringOperator) settled(ctx context.Context) error {
	return o.m.set.ask.Settled(ctx, fleet.Nodes{Addrs: o.m.Addrs()})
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
	return o.tolerate(ctx, proc.PollEach(ctx, 2*askEvery, o.patience(), o.settled))
}

func (o ringOperator) BeginJoin(ctx context.Context) error {
	machine, err := o.m.addMachine(1)
	if err != nil {
		return err
	}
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
