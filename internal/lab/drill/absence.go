package drill

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
	"github.com/ringcache/ringcache/internal/lib/textfile"
)

// recoveryTime is how long after a split the hit ratio may take to come back. The
// same time again is then compared with the control.
const recoveryTime = 10 * time.Second

// markAbsent notes the slots of a node that will be away.
func (r *run) markAbsent(n *node) {
	for slot, addr := range r.owners {
		r.absent[slot] = r.absent[slot] || addr == n.addr
	}
}

// rejoined waits until the nodes agree after an absence. It looks twice: when a node
// returns just as it is given up, they still agree at first.
func (r *run) rejoined(ctx context.Context, what string, begun time.Time) error {
	if err := r.settle(ctx, what, begun); err != nil {
		return err
	}
	if err := proc.Pause(ctx, calmAfter); err != nil {
		return err
	}
	return await(ctx, r.main.sys.settled)
}

// freeze stops a process. That is neither a split nor a crash, and excuses no old value after its end.
func (r *run) freeze(ctx context.Context, n *node) error {
	r.markAbsent(n)

	end := r.silent()
	err := r.suspend(ctx, n, r.away)
	end()
	if err != nil {
		return err
	}

	r.event("%s runs again", n.addr)
	return r.rejoined(ctx, "freeze", time.Now())
}

// cutOff separates a node from the other nodes and from all clients.
func (r *run) cutOff(ctx context.Context, n *node) error {
	return r.separate(ctx, n, "alone", r.ring().net.isolate)
}

// split separates a node and every second client from the other nodes and clients.
func (r *run) split(ctx context.Context, n *node) error {
	return r.separate(ctx, n, "with half of the clients", r.ring().net.split)
}

// separate cuts the network around one node. Old values are excused until the nodes
// agree again, and no longer.
func (r *run) separate(ctx context.Context, n *node, how string, cut func(node int)) error {
	r.markAbsent(n)
	r.fault("%s is cut off for %v, %s", n.addr, r.away.Round(time.Millisecond), how)
	end := r.main.check.Split(r.main.now())
	defer func() { end(r.main.now()) }()
	cut(n.front.index)
	return r.healAfter(ctx, r.away, r.rejoined)
}

// splitAndRecover is a split, followed by the time in which its recovery is measured.
func (r *run) splitAndRecover(ctx context.Context, n *node) error {
	if err := r.split(ctx, n); err != nil || r.o.NoControl {
		return err
	}
	r.recoveries = append(r.recoveries, r.healed)
	return proc.Pause(ctx, time.Until(r.main.zero.Add(r.healed+2*recoveryTime)))
}

// lateNetwork starts a node that reaches nobody at first. Its seeds name all nodes,
// itself included, as a list that the whole cluster shares does.
func (r *run) lateNetwork(ctx context.Context) error {
	sys := r.ring()
	at, err := sys.place(sys.host)
	if err != nil {
		return err
	}
	r.fault("%s starts %v before its network", at.addr, r.away.Round(time.Millisecond))
	sys.net.isolate(at.front.index)
	if _, err := sys.launch(ctx, at, append(sys.addrs(), at.addr)); err != nil {
		return err
	}
	return r.healAfter(ctx, r.away, r.rejoined)
}

// lateDiscovery starts a node whose discovery lists only the node itself at first.
func (r *run) lateDiscovery(ctx context.Context) error {
	sys := r.ring()
	at, err := sys.place(sys.host)
	if err != nil {
		return err
	}
	r.fault("%s starts %v before its discovery lists the others", at.addr, r.away.Round(time.Millisecond))
	file := filepath.Join(at.dir, "seeds.txt")
	if err := writeSeeds(file, at.addr); err != nil {
		return err
	}
	if _, err := sys.launch(ctx, at, nil, "--discovery", "file:"+file); err != nil {
		return err
	}
	if err := proc.Pause(ctx, r.away); err != nil {
		return err
	}
	if err := writeSeeds(file, sys.addrs()...); err != nil {
		return err
	}
	r.event("discovery lists all nodes")
	return r.rejoined(ctx, "discovery", time.Now())
}

// writeSeeds replaces the file in one step, so that no node reads half an address.
func writeSeeds(file string, addrs ...string) error {
	return textfile.Replace(file, []byte(strings.Join(addrs, "\n")+"\n"))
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

// mixAbsence draws an absence of any kind. The oldest node restarts without seeds:
// it is a seed of all the others, which therefore find it again.
func (r *run) mixAbsence(ctx context.Context) error {
	nodes := r.nodes()
	r.ring().seedless = nodes[0].addr
	r.away = 1 + time.Duration(r.rnd.Int64N(int64(r.o.Away)))
	switch kind := r.rnd.IntN(10); {
	case kind < 2:
		return r.hit(ctx, (*run).split)
	case kind < 3:
		return r.hit(ctx, (*run).cutOff)
	case kind < 5:
		return r.hit(ctx, (*run).freeze)
	case kind < 7:
		return r.roll(ctx, nodes[r.rnd.IntN(len(nodes))])
	case kind < 8:
		return r.hit(ctx, (*run).replace)
	case len(nodes) > r.o.Nodes:
		return r.hit(ctx, (*run).leave)
	case kind < 9:
		return r.lateNetwork(ctx)
	}
	return r.lateDiscovery(ctx)
}
