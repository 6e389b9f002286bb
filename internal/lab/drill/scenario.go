package drill

import (
	"context"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

// scenario is a script of faults.
type scenario struct {
	about   string
	faults  int // default of Options.Faults
	nodes   int // the fewest at the start
	traits  trait
	targets []string // beside TargetRing
	run     script
}

// A script changes the cluster of a run, and a nodeFault one of its nodes.
type (
	script    func(*run, context.Context) error
	nodeFault func(*run, context.Context, *node) error
)

// trait is something that a scenario needs or does.
type trait uint8

const (
	faulty    trait = 1 << iota // needs the faulty network
	sided                       // every second client can be cut off together with a node
	ownClient                   // needs more of the SDK than a Driver has
	keeps                       // counts kept keys by default, and probes no slots
	grows                       // every fault adds a node
	twinned                     // runs on two clusters
	fronted                     // of these: clients reach their own cluster through the faulty network too
)

var everywhere = []string{TargetModulo, TargetKetama, TargetRedis}

var scenarios = map[string]scenario{
	"join":          {"nodes are added", 1, 1, grows, everywhere, repeated((*run).join)},
	"leave":         {"nodes leave in good order (SIGTERM)", 1, 2, 0, everywhere, repeated(onOwner((*run).leave))},
	"kill":          {"nodes are killed (SIGKILL) and stay away", 1, 2, 0, everywhere, repeated(onOwner((*run).kill))},
	"pause":         {"nodes are frozen for 0.2 to 2 s (SIGSTOP, SIGCONT)", 10, 2, 0, everywhere, repeated(onOwner((*run).pause))},
	"blackhole":     {"a node is cut off from nodes and clients until it is out, then comes back", 1, 3, faulty, nil, repeated(onOwner((*run).blackhole))},
	"partition":     {"half of the nodes do not hear the other half, clients reach all; then it heals", 1, 2, faulty, nil, repeated((*run).partition)},
	"flap":          {"a node is cut off for 0.5 to 2 s, again and again", 8, 2, faulty, nil, repeated((*run).flap)},
	"rolling":       {"every node is stopped (SIGTERM) and started again, with 2 s between them", 1, 2, 0, []string{TargetModulo, TargetKetama}, (*run).rolls},
	"mass-restart":  {"all nodes are killed and come back at other addresses under the same IDs", 1, 2, 0, nil, (*run).restartsAll},
	"mixed":         {"joins, leaves, kills, restarts and pauses in random order", 20, 3, 0, []string{TargetModulo, TargetKetama}, (*run).mixes},
	"mixed-network": {"the same, and nodes that are cut off", 20, 3, faulty, nil, (*run).mixes},

	"rolling-seedless": {"as rolling, but the first node has no seeds", 1, 2, keeps, nil, (*run).rollsSeedless},
	"upgrade":          {"as rolling, from another executable (--from) to this one", 1, 2, keeps, nil, (*run).upgrades},
	"late-network":     {"a node joins whose network comes up late (--away)", 1, 1, faulty | keeps | grows, nil, repeated((*run).lateNetwork)},
	"late-discovery":   {"a node joins whose discovery lists the others late (--away)", 1, 1, keeps | grows, nil, repeated((*run).lateDiscovery)},
	"cutoff":           {"a node is cut off (--away); all clients stay with the majority", 1, 3, faulty | keeps, nil, repeated(onOwner((*run).cutOff))},
	"split":            {"a node is cut off (--away) together with half of the clients", 1, 3, faulty | sided | keeps, nil, repeated(onOwner((*run).splitAndRecover))},
	"freeze":           {"a node is stopped by SIGSTOP (--away), then continues", 1, 2, keeps, nil, repeated(onOwner((*run).freeze))},
	"mixed-away":       {"splits, cuts, freezes, restarts, crashes, late joins and leaves in random order", 10, 3, faulty | sided | keeps, nil, repeated((*run).mixAbsence)},
	"locks":            {"nodes join and leave in turn while clients try held locks and count", 2, 1, ownClient, nil, (*run).contends},
}

// Scenarios lists the names of all scenarios on one cluster.
func Scenarios() []string { return slices.Sorted(maps.Keys(scenarios)) }

// About says what happens in a scenario.
func About(name string) string { return scenarioOf(name).about }

// scenarioOf also describes the scenarios on two clusters, without their scripts.
func scenarioOf(name string) scenario {
	if t, ok := twinScenarios[name]; ok {
		return scenario{about: t.about, nodes: t.nodes, traits: t.traits | twinned | faulty | ownClient}
	}
	return scenarios[name]
}

// Times of the scripts.
const (
	shortestPause = 200 * time.Millisecond
	longestPause  = 2 * time.Second
	rollingGap    = 2 * time.Second
	outLimit      = 30 * time.Second // until a node that is cut off must be out
	cutTime       = 15 * time.Second // of a partition
	blackTime     = 20 * time.Second // of a black hole, at least until the node is out
)

// repeated runs a script Options.Faults times, evenly spread over the duration.
func repeated(step script) script {
	return func(r *run, ctx context.Context) (err error) {
		start := time.Now()
		for i := 0; i < r.o.Faults && err == nil; i++ {
			if err = proc.Pause(ctx, r.due(start, i)); err == nil {
				err = step(r, ctx)
			}
		}
		return err
	}
}

// due returns the time left until fault number i.
func (r *run) due(start time.Time, i int) time.Duration {
	return time.Until(start.Add(r.o.Duration * time.Duration(i) / time.Duration(r.o.Faults)))
}

// onOwner makes a script that applies a fault to a random owner.
func onOwner(fault nodeFault) script {
	return func(r *run, ctx context.Context) error { return r.hit(ctx, fault) }
}

func (r *run) join(ctx context.Context) error {
	r.fault("a node joins")
	begun := time.Now()
	n, err := r.main.sys.join(ctx)
	if err != nil {
		return err
	}
	r.event("%s has joined", n.addr)
	return r.settle(ctx, "join", begun)
}

func (r *run) leave(ctx context.Context, n *node) error {
	r.fault("%s leaves", n.addr)
	begun := time.Now()
	if err := r.main.sys.leave(ctx, n); err != nil {
		return err
	}
	r.event("%s has left", n.addr)
	return r.settle(ctx, "leave", begun)
}

// kill ends a node; until all agree again, old values have an excuse.
func (r *run) kill(ctx context.Context, n *node) error {
	r.fault("%s is killed", n.addr)
	end := r.unclean()
	begun := time.Now()
	r.main.nodeSet.kill(n)
	stop := r.probe(ctx, n, begun)
	defer stop()
	defer end()
	return r.settle(ctx, "kill", begun)
}

func (r *run) pause(ctx context.Context, n *node) error {
	return r.suspend(ctx, n, shortestPause+time.Duration(r.rnd.Int64N(int64(longestPause-shortestPause))))
}

func (r *run) suspend(ctx context.Context, n *node, d time.Duration) error {
	r.fault("%s is frozen for %v", n.addr, d.Round(time.Millisecond))
	resume, err := n.proc.Freeze()
	if err != nil {
		return err
	}
	defer resume()
	return proc.Pause(ctx, d)
}

func (r *run) rolls(ctx context.Context) error {
	for _, n := range r.nodes() {
		if err := r.roll(ctx, n); err != nil {
			return err
		}
		if err := proc.Pause(ctx, rollingGap); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) roll(ctx context.Context, n *node) error {
	r.fault("%s is stopped", n.addr)
	begun := time.Now()
	if err := r.main.nodeSet.leave(ctx, n); err != nil {
		return err
	}
	if err := r.main.sys.restart(ctx, n); err != nil {
		return err
	}
	r.event("%s is back after %v", n.addr, time.Since(begun).Round(time.Millisecond))
	return r.settle(ctx, "restart", begun)
}

// restartsAll kills everything at once. What the nodes knew is gone with them; only
// their directories, with the IDs, are left. Applications learn the new addresses
// as they would from a DNS name.
func (r *run) restartsAll(ctx context.Context) error {
	sys := r.ring()
	nodes := sys.nodes()
	if err := r.lookAtOwners(ctx); err != nil {
		return err
	}
	r.fault("all %d nodes are killed", len(nodes))
	end := r.unclean()
	begun := time.Now()
	for _, n := range nodes {
		n.proc.Signal(syscall.SIGKILL)
	}
	for _, n := range nodes {
		sys.kill(n)
	}
	if err := sys.restartAll(ctx, nodes); err != nil {
		return err
	}
	r.event("all are back at other addresses")
	if err := r.main.connect(ctx); err != nil {
		return err
	}
	stop := r.probe(ctx, nil, begun)
	defer stop()
	defer end()
	return r.settle(ctx, "mass restart", begun)
}
