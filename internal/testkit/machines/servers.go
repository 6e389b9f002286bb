package machines

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	askTimeout  = 10 * time.Second
	askEvery    = 100 * time.Millisecond // questions cost the servers time
	settleLimit = 3 * time.Minute
	// firstPort is that of the production files. Further servers of a machine have the next ones.
	firstPort = 7001
)

// node is the place of one server, which stays the same through restarts.
type node struct {
	machine int
	name    string // of its log
	addr    string
	dir     string
	flags   []string

	// These are set only in the copy that stands for a running process.
	proc    *proc.Process
	brake   *brake
	lastCPU *atomic.Int64
}

// nodeSet is the running servers of a cluster. It is safe for concurrent use.
type nodeSet struct {
	network *Network // nil on loopback
	host    string   // of all servers on loopback
	env     []string
	logs    logFolder
	root    string // the directory of all nodes
	verdict string // what a server logs when it declares another one dead
	procs   *fleet.Fleet
	ask     *fleet.Inspector

	mu    sync.Mutex
	list  []*node
	dead  int           // the verdicts of processes that have ended
	spent time.Duration // and their CPU
}

func newNodeSet(ctx context.Context, l Layout) (*nodeSet, error) {
	s := &nodeSet{host: drawHost(), env: l.Env, logs: logFolder{path: l.Logs, files: map[string]*os.File{}}}

	options := fleet.Options{AskTimeout: askTimeout}
	if l.Networked {
		options.AskPassword = Password
		s.env = append([]string{"RINGCACHE_PASSWORD=" + Password}, s.env...)
	}
	if l.Networked && !l.Single {
		s.env = append(s.env, "RINGCACHE_CLUSTER_SECRET="+clusterSecret)
	}

	var err error
	if s.procs, err = fleet.New(options); err != nil {
		return nil, err
	}
	s.ask = s.procs.Ask

	s.root, err = os.MkdirTemp("", "ringcache-machines")
	if err == nil && l.Networked {
		s.network, err = NewNetwork(ctx, l.RoundTrip)
	}
	if err != nil {
		s.close()
		return nil, err
	}

	return s, nil
}

// drawHost gives each cluster a loopback address of its own. A port that a killed server gives up is then never
// taken by another cluster.
func drawHost() string {
	return fmt.Sprintf("127.%d.%d.%d", 251+rand.IntN(4), rand.IntN(256), 1+rand.IntN(254))
}

// nodes returns the running ones, oldest first.
func (s *nodeSet) nodes() []*node {
	s.mu.Lock()
	defer s.mu.Unlock()

	return slices.Clone(s.list)
}

func (s *nodeSet) addrs() (addrs []string) {
	for _, n := range s.nodes() {
		addrs = append(addrs, n.addr)
	}

	return addrs
}

// place finds an address and a directory for one of a machine's servers, which are counted from 0.
func (s *nodeSet) place(machine, server int) (n node, err error) {
	n.machine = machine
	n.name = fmt.Sprint("node-", machine+1)
	if server > 0 {
		n.name += fmt.Sprint("-", server+1)
	}

	if s.network != nil {
		n.addr = fmt.Sprint(Host(machine), ":", firstPort+server)
	} else if n.addr, err = proc.FreeAddr(s.host); err != nil {
		return n, fmt.Errorf("a cluster of machines needs all of 127.0.0.0/8, as Linux has it: %w", err)
	}
	n.dir, err = os.MkdirTemp(s.root, "node")

	return n, err
}

// run starts the process of a node. The node's own flags come last, so they win.
func (s *nodeSet) run(ctx context.Context, n node, binary string, args []string) (err error) {
	spec := proc.Spec{Binary: binary, Args: slices.Concat(args, n.flags), Addr: n.addr, Dir: n.dir, Count: s.verdict, Env: s.env}
	if s.network != nil {
		spec = s.network.On(n.machine, spec)
	}
	if spec.Output, err = s.logs.open(n.name); err != nil {
		return err
	}

	if n.proc, err = s.procs.Start(ctx, spec); err != nil {
		return err
	}
	n.brake = new(brake)
	n.lastCPU = new(atomic.Int64)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, &n)

	return nil
}

// kill ends a process with SIGKILL, unless it has ended, and keeps what it has counted.
func (s *nodeSet) kill(n *node) {
	n.proc.Kill()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.dead += n.proc.Counted()
	s.spent += n.usage().CPU
	s.list = slices.DeleteFunc(s.list, func(other *node) bool { return other == n })
}

func (s *nodeSet) deaths() int {
	s.mu.Lock()
	defer s.mu.Unlock()

	sum := s.dead
	for _, n := range s.list {
		sum += n.proc.Counted()
	}

	return sum
}

func (s *nodeSet) close() {
	s.procs.Close()
	s.logs.close()
	if s.network != nil {
		s.network.Close()
	}
	_ = os.RemoveAll(s.root)
}

// await polls check until it passes, for as long as a cluster may take to agree.
func await(ctx context.Context, check func(context.Context) error) error {
	return proc.PollEach(ctx, askEvery, settleLimit, check)
}

// together calls do for all items at the same time.
func together[T any](items []T, do func(T) error) error {
	failures := make([]error, len(items))
	var running sync.WaitGroup
	for i, item := range items {
		running.Go(func() { failures[i] = do(item) }) // ends with do
	}
	running.Wait()

	return errors.Join(failures...)
}
