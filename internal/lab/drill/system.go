package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

// system is a target of drills: a set of processes and the way its members change.
// Only the script changes it; other goroutines may ask questions meanwhile.
type system interface {
	// start starts the first nodes.
	start(ctx context.Context, nodes int) error
	// open returns client number n.
	open(ctx context.Context, n int) (Driver, error)
	// join and leave add and remove a node gracefully. They may return before the
	// system has settled.
	join(ctx context.Context) (*node, error)
	leave(ctx context.Context, n *node) error
	// restart starts a stopped node again at its address.
	restart(ctx context.Context, n *node) error
	// settled returns nil if the running nodes agree and serve all slots, or else the reason.
	settled(ctx context.Context) error
	// owners returns the slot table, or nil if the system has no slots.
	owners(ctx context.Context) (fleet.SlotTable, error)
}

func newSystem(f *nodeSet) (system, error) {
	switch f.o.Target {
	case TargetModulo:
		return newSharded(f, modulo), nil
	case TargetKetama:
		return newSharded(f, ketama), nil
	case TargetRedis:
		return newRedis(f)
	}
	return newRing(f)
}

// node is one server of a system; it does not change once it runs. A restart makes a new one.
type node struct {
	addr   string // what clients are told
	listen string // where the process listens, behind any cut
	dir    string // its own directory
	proc   *proc.Process
	front  *front // nil without a faulty network
}

// nodeSet is what the systems have in common: directories, processes, and a way to ask nodes.
type nodeSet struct {
	o    *Options
	root string // directory of this system
	// procs has the processes of list, and those on their way into it.
	procs *fleet.Fleet
	ask   *fleet.Inspector
	net   *network // nil if the nodes reach each other directly

	mu   sync.Mutex
	list []*node
	dead int // deaths logged by processes that have exited
}

const (
	askTimeout  = 10 * time.Second
	askEvery    = 100 * time.Millisecond // questions cost the nodes time
	settleLimit = 3 * time.Minute
	leaveLimit  = 5 * time.Minute // for a drain
	deadLine    = "peer is dead"  // what a node logs when it declares a peer dead
)

func newNodeSet(o *Options) (*nodeSet, error) {
	root, err := os.MkdirTemp("", "ringcache-drill")
	if err != nil {
		return nil, err
	}
	procs, err := fleet.New(fleet.Options{AskTimeout: askTimeout})
	if err != nil {
		return nil, errors.Join(err, os.Remove(root))
	}
	return &nodeSet{o: o, root: root, procs: procs, ask: procs.Ask}, nil
}

// nodes returns the running nodes, oldest first.
func (f *nodeSet) nodes() []*node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.list)
}

func (f *nodeSet) addrs() []string {
	var out []string
	for _, n := range f.nodes() {
		out = append(out, n.addr)
	}
	return out
}

// place finds an address on host and a directory for a new node.
func (f *nodeSet) place(host string) (n node, err error) {
	if n.listen, err = proc.FreeAddr(host); err != nil {
		return n, err
	}
	n.addr = n.listen
	if f.net != nil {
		n.front = f.net.add(n.listen)
		n.addr = n.front.addr
	}
	n.dir, err = os.MkdirTemp(f.root, "node")
	return n, err
}

// run starts the process of a node and adds the node to the set.
func (f *nodeSet) run(ctx context.Context, n node, binary string, args ...string) (_ *node, err error) {
	if f.o.Nice > 0 {
		binary, args = "nice", append([]string{"-n", strconv.Itoa(f.o.Nice), binary}, args...)
	}
	spec := proc.Spec{Binary: binary, Args: args, Addr: n.listen, Dir: n.dir, Count: deadLine}
	if n.front != nil {
		spec.Started = func(int) error { return n.front.raise() }
	}
	if n.proc, err = f.procs.Start(ctx, spec); err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.list = append(f.list, &n)
	return &n, nil
}

// leave stops a node with SIGTERM.
func (f *nodeSet) leave(ctx context.Context, n *node) error {
	defer f.kill(n)
	return n.proc.Term(ctx, leaveLimit)
}

// kill stops a node with SIGKILL and removes it from the set.
func (f *nodeSet) kill(n *node) {
	n.proc.Kill()
	if n.front != nil {
		n.front.lower()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dead += n.proc.Counted()
	f.list = slices.DeleteFunc(f.list, func(o *node) bool { return o == n })
}

// deaths counts how often a node declared another one dead.
func (f *nodeSet) deaths() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	sum := f.dead
	for _, n := range f.list {
		sum += n.proc.Counted()
	}
	return sum
}

// close ends all processes and removes what they left.
func (f *nodeSet) close() {
	f.procs.Close()
	if f.net != nil {
		f.net.close()
	}
	_ = os.RemoveAll(f.root)
}

func (f *nodeSet) open(ctx context.Context, _ int) (Driver, error) { return f.o.Open(ctx, f.addrs()) }

func (f *nodeSet) owners(ctx context.Context) (fleet.SlotTable, error) {
	return f.ask.Slots(ctx, f.nodes()[0].listen)
}

// askAll sends a command to every node and returns the first objection to a reply.
func (f *nodeSet) askAll(ctx context.Context, objection func(reply string) string, args ...string) error {
	for _, n := range f.nodes() {
		v, err := f.ask.Do(ctx, n.listen, args...)
		if err != nil {
			return err
		}
		if why := objection(v.Text()); why != "" {
			return fmt.Errorf("%s: %s", n.addr, why)
		}
	}
	return nil
}

// expected describes the running nodes as the cluster that they should form.
func (f *nodeSet) expected() (want fleet.Nodes) {
	for _, n := range f.nodes() {
		want.Addrs, want.Listen = append(want.Addrs, n.addr), append(want.Listen, n.listen)
	}
	return want
}

// await polls check until it passes, for as long as a cluster may take to settle.
func await(ctx context.Context, check func(context.Context) error) error {
	return proc.PollEach(ctx, askEvery, settleLimit, check)
}

// addNodes calls add n times.
func addNodes(ctx context.Context, n int, add func(context.Context) (*node, error)) (err error) {
	for ; n > 0 && err == nil; n-- {
		_, err = add(ctx)
	}
	return err
}

// together calls do for all items at the same time.
func together[T any](items []T, do func(T) error) error {
	errs := make([]error, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { errs[i] = do(item) }) // ends with do
	}
	wg.Wait()
	return errors.Join(errs...)
}
