package machines

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// seedsInFiles is how many machines the production files name.
const seedsInFiles = 3

// StartRing starts one node of ring-cache on each machine, all at once, and waits until they have settled.
func StartRing(ctx context.Context, l Layout) (*Cluster, error) {
	return startMachines(ctx, l, 1, func(m *Cluster) error {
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
	args := []string{"serve", "--addr", n.addr}

	switch {
	case l.Single:
		args = append(args, "--single")
	case l.Files != "":
		args = append(args, o.besideFile(seeds)...)
	default:
		args = o.m.set.procs.Spec(n.addr, seeds, o.withoutFile(n)...).Args
	}

	// The machines share a disk and memory.
	own := []string{"--data-dir", n.dir, "--max-memory", strconv.FormatInt(l.Memory, 10)}
	if l.Unsharded {
		own = append(own, "--placement", "unsharded")
	}

	return o.m.set.run(ctx, n, l.Binary, slices.Concat(args, own, l.Flags))
}

// besideFile overrides only that in which the layout differs from the production file.
func (o ringOperator) besideFile(seeds []string) []string {
	l := o.m.layout
	flags := []string{"--config", filepath.Join(l.Files, "ringcache.yaml")}

	if l.Replicas != 1 {
		flags = append(flags, "--replicas", strconv.Itoa(l.Replicas))
	}
	if l.Machines < seedsInFiles && len(seeds) > 0 {
		flags = append(flags, "--seeds", strings.Join(seeds, ","))
	}

	return flags
}

func (o ringOperator) withoutFile(n node) []string {
	l := o.m.layout
	flags := []string{"--zone", fmt.Sprint("zone-", n.machine%zones), "--log-level", "warn"}

	if !l.Networked {
		flags = append(flags, "--source-addr", o.m.set.host)
	}
	if !l.Single { // an earlier release has another default
		flags = append(flags, "--replicas", strconv.Itoa(l.Replicas))
	}

	return flags
}

func (o ringOperator) settled(ctx context.Context) error {
	if o.m.layout.Single {
		_, err := o.m.set.ask.Do(ctx, o.m.Addr(0), "EXISTS", "any")
		return err
	}

	return o.m.set.ask.Settled(ctx, fleet.Nodes{Addrs: o.m.Addrs(), Spares: o.m.layout.Unsharded})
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
	machine, err := o.m.addMachine(ctx, 1)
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

	if _, err := o.m.CLI(ctx, "cluster", "restart", "--settle", o.patience().String()); err != nil {
		return o.tolerate(ctx, err)
	}
	return o.Settle(ctx)
}

// CLI runs an operator's command of ring-cache against the running nodes, and returns what it has printed.
func (m *Cluster) CLI(ctx context.Context, args ...string) ([]byte, error) {
	connecting := []string{"--addr", strings.Join(m.Addrs(), ",")}
	if m.layout.Networked {
		connecting = append(connecting, "--password", Password)
	}

	out, err := proc.Output(ctx, m.layout.Binary, slices.Concat(args, connecting)...)
	if err != nil {
		return out, fmt.Errorf("ringcache %s: %w: %s", strings.Join(args, " "), err, out)
	}

	return out, nil
}
