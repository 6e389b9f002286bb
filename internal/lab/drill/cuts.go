package drill

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// blackhole cuts a node off from everybody: nothing is refused, nothing answers.
func (r *run) blackhole(ctx context.Context, n *node) error {
	r.fault("%s is cut off from everybody", n.addr)
	end := r.unclean()
	begun := time.Now()
	r.ring().net.isolate(n.front.index)
	stop := r.probe(ctx, n, begun)
	defer stop()
	defer end()
	err := proc.PollEach(ctx, askEvery, outLimit, func(ctx context.Context) error { return r.ring().removed(ctx, n) })
	if err != nil {
		return err
	}
	took := time.Since(begun)
	r.event("%s is out after %v", n.addr, took.Round(10*time.Millisecond))
	r.took("out", took)
	return r.healAfter(ctx, min(blackTime, r.o.Duration/2)-took, r.settle)
}

// healAfter ends all cuts after d, and then waits for the cluster.
func (r *run) healAfter(ctx context.Context, d time.Duration, wait func(context.Context, string, time.Time) error) error {
	if err := proc.Pause(ctx, d); err != nil {
		return err
	}
	r.ring().net.heal()
	r.healed = time.Since(r.main.zero)
	r.event("the network is back")
	return wait(ctx, "heal", time.Now())
}

// partition separates the first half of the nodes from the second; clients reach
// both, and both serve all slots once each has given the other up.
func (r *run) partition(ctx context.Context) error {
	nodes := r.nodes()
	half := len(nodes) / 2
	r.fault("%d nodes do not hear the other %d", half, len(nodes)-half)
	defer r.unclean()()
	for _, a := range nodes[:half] {
		for _, b := range nodes[half:] {
			r.ring().net.cut(a.front.index, b.front.index)
		}
	}
	return r.healAfter(ctx, min(cutTime, r.o.Duration/2), r.settle)
}

// flap cuts off the same node each time.
func (r *run) flap(ctx context.Context) error {
	if r.flapping == nil {
		return r.hit(ctx, (*run).blip)
	}
	return r.blip(ctx, r.flapping)
}

// blip cuts a node off too briefly for the others to remove it. That excuses no old value.
func (r *run) blip(ctx context.Context, n *node) error {
	r.flapping = n
	d := 500*time.Millisecond + time.Duration(r.rnd.Int64N(int64(1500*time.Millisecond)))
	r.fault("%s is cut off for %v", n.addr, d.Round(time.Millisecond))
	r.ring().net.isolate(n.front.index)
	defer r.ring().net.heal()
	return proc.Pause(ctx, d)
}

const (
	mixedFewest = 3 // nodes that mixed leaves
	mixedSpread = 3 // nodes that it adds at most
	mixedGap    = 500 * time.Millisecond
)

// mixes does one random thing after the other, evenly spread over the time.
func (r *run) mixes(ctx context.Context) error {
	start := time.Now()
	for i := range r.o.Faults {
		if err := r.mix(ctx); err != nil {
			return err
		}
		if err := proc.Pause(ctx, max(r.due(start, i+1), mixedGap)); err != nil {
			return err
		}
	}
	return nil
}

// mix runs a random fault among those that the number of nodes allows.
func (r *run) mix(ctx context.Context) error {
	nodes := len(r.nodes())
	faults := []struct {
		run     script
		allowed bool
	}{
		{(*run).join, nodes < min(MaxNodes, r.o.Nodes+mixedSpread)},
		{onOwner((*run).leave), nodes > mixedFewest},
		{onOwner((*run).kill), nodes > mixedFewest},
		{onOwner((*run).replace), true},
		{onOwner((*run).pause), true},
		{onOwner((*run).pause), true},
		{onOwner((*run).blip), true},
		{onOwner((*run).blackhole), true},
	}
	if r.main.nodeSet.net == nil { // the last two cut the network
		faults = faults[:len(faults)-2]
	}
	for {
		if f := faults[r.rnd.IntN(len(faults))]; f.allowed {
			return f.run(r, ctx)
		}
	}
}

// replace kills a node and starts it again at once, mostly before anybody noticed.
func (r *run) replace(ctx context.Context, n *node) error {
	r.fault("%s is killed and restarted at once", n.addr)
	defer r.unclean()()
	begun := time.Now()
	r.main.nodeSet.kill(n)
	if err := r.main.sys.restart(ctx, n); err != nil {
		return err
	}
	return r.settle(ctx, "restart", begun)
}
