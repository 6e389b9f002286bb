package drill

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/child"
)

// recoveryTime is how long after a split the hit ratio may take to come back. The
// same time again is then compared with the control.
const recoveryTime = 10 * time.Second

// absence is a fault that keeps one node away from the others for d.
type absence func(r *run, ctx context.Context, d time.Duration) error

// repeated makes a script of Options.Faults absences that last Options.Away.
func repeated(fault absence) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		return r.each(ctx, func(ctx context.Context) error { return fault(r, ctx, r.o.Away) })
	}
}

// ring is the system with the faults, in scenarios that run on no other target.
func (r *run) ring() *ringSystem { return r.main.sys.(*ringSystem) }

// pickAbsent chooses the node that will be away and notes its slots.
func (r *run) pickAbsent(ctx context.Context) (*node, error) {
	n, err := r.pick(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range r.owners {
		for slot := o.first; slot <= o.last && o.owner == n.addr; slot++ {
			r.absent[slot] = true
		}
	}
	return n, nil
}

// rejoined waits until the nodes agree after an absence. It looks twice: when a node
// returns just as it is given up, they still agree at first.
func (r *run) rejoined(ctx context.Context, what string) error {
	if err := r.settle(ctx, what, time.Now()); err != nil {
		return err
	}
	if err := child.Pause(ctx, calmAfter); err != nil {
		return err
	}
	return child.PollEach(ctx, askEvery, settleLimit, r.main.sys.settled)
}

// freeze stops a process. That is neither a split nor a crash and excuses no old value.
func (r *run) freeze(ctx context.Context, d time.Duration) error {
	n, err := r.pickAbsent(ctx)
	if err != nil {
		return err
	}
	if err := r.suspend(ctx, n, d); err != nil {
		return err
	}
	r.event("%s runs again", n.addr)
	return r.rejoined(ctx, "freeze")
}

// cutOff separates a node from the other nodes and from all clients.
func (r *run) cutOff(ctx context.Context, d time.Duration) error {
	return r.separate(ctx, d, "alone", r.ring().net.isolate)
}

// split separates a node and every second client from the other nodes and clients.
func (r *run) split(ctx context.Context, d time.Duration) error {
	return r.separate(ctx, d, "with half of the clients", r.ring().net.split)
}

// separate cuts the network around one node. Old values are excused until the nodes
// agree again, and no longer.
func (r *run) separate(ctx context.Context, d time.Duration, how string, cut func(node int)) error {
	n, err := r.pickAbsent(ctx)
	if err != nil {
		return err
	}
	r.fault("%s is cut off for %v, %s", n.addr, d.Round(time.Millisecond), how)
	end := r.main.check.Split(r.main.now())
	defer func() { end(r.main.now()) }()
	cut(n.front.index)
	return r.healAfter(ctx, d)
}

func (r *run) healAfter(ctx context.Context, d time.Duration) error {
	err := child.Pause(ctx, d)
	r.ring().net.heal()
	if err != nil {
		return err
	}
	r.healed = time.Since(r.main.zero)
	r.event("the network is back")
	return r.rejoined(ctx, "heal")
}

// splitAndRecover is a split, followed by the time in which its recovery is measured.
func (r *run) splitAndRecover(ctx context.Context, d time.Duration) error {
	if err := r.split(ctx, d); err != nil || r.o.NoControl {
		return err
	}
	r.recoveries = append(r.recoveries, r.healed)
	return child.Pause(ctx, time.Until(r.main.zero.Add(r.healed+2*recoveryTime)))
}

// lateNetwork starts a node that reaches nobody at first. Its seeds name all nodes,
// itself included, as a list that the whole cluster shares does.
func (r *run) lateNetwork(ctx context.Context, d time.Duration) error {
	sys := r.ring()
	dir, at, err := sys.newNode()
	if err != nil {
		return err
	}
	r.fault("%s starts %v before its network", at.addr, d.Round(time.Millisecond))
	sys.net.isolate(at.front.index)
	if _, err := sys.launch(ctx, dir, at, append(sys.addrs(), at.addr)); err != nil {
		return err
	}
	return r.healAfter(ctx, d)
}

// lateDiscovery starts a node whose discovery lists only the node itself at first.
func (r *run) lateDiscovery(ctx context.Context, d time.Duration) error {
	sys := r.ring()
	dir, at, err := sys.newNode()
	if err != nil {
		return err
	}
	r.fault("%s starts %v before its discovery lists the others", at.addr, d.Round(time.Millisecond))
	file := filepath.Join(dir, "seeds.txt")
	if err := writeSeeds(file, at.addr); err != nil {
		return err
	}
	if _, err := sys.launch(ctx, dir, at, nil, "--discovery", "file:"+file); err != nil {
		return err
	}
	if err := child.Pause(ctx, d); err != nil {
		return err
	}
	if err := writeSeeds(file, sys.addrs()...); err != nil {
		return err
	}
	r.event("discovery lists all nodes")
	return r.rejoined(ctx, "discovery")
}

// writeSeeds replaces the file in one step, so that no node reads half an address.
func writeSeeds(file string, addrs ...string) error {
	if err := os.WriteFile(file+".new", []byte(strings.Join(addrs, "\n")+"\n"), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// rollsSeedless restarts every node, the first one without seeds as at its first start.
func (r *run) rollsSeedless(ctx context.Context) error {
	r.ring().seedless = r.ring().nodes()[0].addr
	return r.rolls(ctx)
}

// upgrades restarts every node of a cluster of Options.From with Options.Binary.
func (r *run) upgrades(ctx context.Context) error {
	r.ring().binary = r.o.Binary
	return r.rolls(ctx)
}

// mixesAbsences draws absences of all kinds. The oldest node restarts without seeds:
// it is a seed of all the others, which therefore find it again.
func (r *run) mixesAbsences(ctx context.Context) error {
	return r.each(ctx, func(ctx context.Context) error {
		nodes := r.ring().nodes()
		r.ring().seedless = nodes[0].addr
		d := 1 + time.Duration(r.rnd.Int64N(int64(r.o.Away)))
		switch kind := r.rnd.IntN(10); {
		case kind < 2:
			return r.split(ctx, d)
		case kind < 3:
			return r.cutOff(ctx, d)
		case kind < 5:
			return r.freeze(ctx, d)
		case kind < 7:
			return r.roll(ctx, nodes[r.rnd.IntN(len(nodes))])
		case kind < 8:
			return r.replace(ctx)
		case len(nodes) > r.o.Nodes:
			return r.leave(ctx)
		case kind < 9:
			return r.lateNetwork(ctx, d)
		}
		return r.lateDiscovery(ctx, d)
	})
}
