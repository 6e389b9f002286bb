package drill

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/client"
)

// ringSystem is a cluster of `ringcache serve`.
type ringSystem struct {
	*nodeSet
	host     string // where the nodes listen
	binary   string // of the nodes that start from now on
	seedless string // address of the node that restarts without seeds
}

// newRing prepares a cluster, behind a faulty network if the scenario needs one.
func newRing(f *nodeSet) (*ringSystem, error) {
	s := &ringSystem{nodeSet: f, host: ownHost(), binary: f.o.Binary}
	if f.o.Scenario == "upgrade" {
		s.binary = f.o.From
	}
	if !f.o.has(faulty) {
		return s, nil
	}
	s.net = newNetwork(fmt.Sprintf("127.%d.", 1+rand.IntN(250)))
	return s, checkHost(s.net.prefix + "0.1")
}

// ownHost draws a loopback address for one cluster, where the system has more than one.
// A port that a node gives up is then never taken by a node of another drill, to which
// the clients of this one would go on talking.
func ownHost() string {
	host := fmt.Sprintf("127.%d.%d.%d", 251+rand.IntN(4), rand.IntN(256), 1+rand.IntN(254))
	if checkHost(host) != nil {
		return "127.0.0.1"
	}
	return host
}

func (s *ringSystem) start(ctx context.Context, nodes int) error {
	if err := addNodes(ctx, nodes, s.join); err != nil {
		return err
	}
	return await(ctx, s.settled)
}

func (s *ringSystem) join(ctx context.Context) (*node, error) {
	n, err := s.place(s.host)
	if err != nil {
		return nil, err
	}
	return s.launch(ctx, n, s.addrs())
}

// launch starts a node, whose directory keeps its ID.
func (s *ringSystem) launch(ctx context.Context, n node, seeds []string, more ...string) (*node, error) {
	if n.addr == s.seedless {
		seeds = nil
	}
	args := s.procs.Spec(n.listen, seeds, "--data-dir", n.dir, "--max-memory", s.o.MaxMemory, "--log-level", "warn").Args
	if !s.o.Full { // where the others have room, keys must survive by moving alone
		args = append(args, "--warm-dir", "off")
	}
	if s.o.Replicas != 1 {
		args = append(args, "--replicas", strconv.Itoa(s.o.Replicas))
	}
	if s.o.Lazy {
		args = append(args, "--warm-rate", "1", "--join-time", max(time.Second, s.o.Duration*2/3).String())
	}
	if n.front != nil {
		args = append(args, "--advertise", n.addr, "--source-addr", n.front.source)
	}
	return s.run(ctx, n, s.binary, slices.Concat(args, more, s.o.Args)...)
}

// open puts every second client on the single node's side of a split.
func (s *ringSystem) open(ctx context.Context, n int) (Driver, error) {
	if n%2 == 1 && s.o.has(sided) {
		return openSDK(ctx, client.Options{Near: client.NearOff, Seeds: s.addrs(), Timeout: s.o.Timeout, Dialer: s.net.dialAside})
	}
	return s.nodeSet.open(ctx, n)
}

func (s *ringSystem) restart(ctx context.Context, n *node) error {
	_, err := s.launch(ctx, *n, s.addrs())
	return err
}

// restartAll starts stopped nodes at new addresses with their old IDs. Each has all
// of them as seeds.
func (s *ringSystem) restartAll(ctx context.Context, nodes []*node) (err error) {
	moved, seeds := make([]node, len(nodes)), make([]string, len(nodes))
	for i, old := range nodes {
		if moved[i], err = s.place(s.host); err != nil {
			return err
		}
		moved[i].dir, seeds[i] = old.dir, moved[i].addr
	}
	return together(moved, func(n node) error {
		_, err := s.launch(ctx, n, seeds)
		return err
	})
}

func (s *ringSystem) settled(ctx context.Context) error {
	want := s.expected()
	want.Lazy = s.o.Lazy
	return s.ask.Settled(ctx, want)
}

// removed checks that no other node shows gone as an owner.
func (s *ringSystem) removed(ctx context.Context, gone *node) error {
	for _, n := range without(s.nodes(), gone) {
		if table, err := s.ask.Slots(ctx, n.listen); err != nil || slices.Contains(table, gone.addr) {
			return cmp.Or(err, fmt.Errorf("%s is still an owner", gone.addr))
		}
	}
	return nil
}

func without(nodes []*node, n *node) []*node {
	return slices.DeleteFunc(nodes, func(o *node) bool { return o == n })
}
