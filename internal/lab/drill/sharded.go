package drill

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/lab/workload"
)

// What a client that shards by itself does about a node that fails: after so many
// failures in a row it is left out for a while, as twemproxy's server_failure_limit
// and server_retry_timeout advise.
const (
	ejectAfter    = 3
	ejectFor      = 30 * time.Second
	ketamaHashes  = 40 // MD5 sums per node, each gives four points
	pointsPerHash = 4
)

// sharded is a number of nodes that do not know each other: the client chooses the node
// of a key. All clients learn of a join and of a leave at once; that a node was
// killed they find out.
type sharded struct {
	*nodeSet
	choose func(addrs []string) func(key string) int
	view   atomic.Pointer[[]string] // the nodes that clients are told of
	filled atomic.Bool              // all keys are stored
}

func newSharded(f *nodeSet, choose func([]string) func(string) int) *sharded {
	s := &sharded{nodeSet: f, choose: choose}
	s.view.Store(&[]string{})
	return s
}

func (s *sharded) start(ctx context.Context, nodes int) error { return addNodes(ctx, nodes, s.join) }

func (s *sharded) launch(ctx context.Context, n node) (*node, error) {
	args := []string{"serve", "--addr", n.addr, "--cluster-name", s.procs.Name() + "-" + filepath.Base(n.dir),
		"--max-memory", s.o.MaxMemory, "--log-level", "warn", "--warm-dir", "off"}
	return s.run(ctx, n, s.o.Binary, append(args, s.o.Args...)...)
}

func (s *sharded) join(ctx context.Context) (*node, error) {
	at, err := s.place("127.0.0.1")
	if err != nil {
		return nil, err
	}
	n, err := s.launch(ctx, at)
	view := *s.view.Load()
	if err == nil && !slices.Contains(view, n.addr) {
		s.view.Store(new(append(slices.Clone(view), n.addr)))
	}
	return n, err
}

func (s *sharded) leave(ctx context.Context, n *node) error {
	view := slices.DeleteFunc(slices.Clone(*s.view.Load()), func(a string) bool { return a == n.addr })
	s.view.Store(&view)
	return s.nodeSet.leave(ctx, n)
}

func (s *sharded) restart(ctx context.Context, n *node) error {
	_, err := s.launch(ctx, *n)
	return err
}

// settled is asked when all keys are stored: from then on clients leave nodes out that
// fail. Before, a busy machine would only store keys where nobody looks for them.
func (s *sharded) settled(context.Context) error {
	s.filled.Store(true)
	return nil
}

func (s *sharded) owners(context.Context) (fleet.SlotTable, error) { return nil, nil }

func (s *sharded) open(ctx context.Context, _ int) (Driver, error) {
	d := &shardDriver{s: s, clients: map[string]*shard{}}
	d.rebuild(ctx, s.view.Load(), time.Now())
	if len(d.live) == 0 {
		return nil, errNoShard
	}
	return d, nil
}

// modulo is hash modulo N.
func modulo(addrs []string) func(string) int {
	return func(key string) int { return int(workload.Hash(key) % uint64(len(addrs))) }
}

// ketama is the continuum of libketama (R. Jones, 2007): 160 points per node, from
// the MD5 sums of "address-0" to "address-39"; a key belongs to the next point
// after the first four bytes of its own sum.
func ketama(addrs []string) func(string) int {
	type point struct {
		at   uint32
		node int
	}
	var circle []point
	for n, addr := range addrs {
		for i := range ketamaHashes {
			sum := md5.Sum([]byte(addr + "-" + strconv.Itoa(i)))
			for p := range pointsPerHash {
				circle = append(circle, point{binary.LittleEndian.Uint32(sum[4*p:]), n})
			}
		}
	}
	slices.SortFunc(circle, func(a, b point) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(addrs[a.node], addrs[b.node]))
	})
	return func(key string) int {
		sum := md5.Sum([]byte(key))
		at := binary.LittleEndian.Uint32(sum[:])
		i, _ := slices.BinarySearchFunc(circle, at, func(p point, at uint32) int { return cmp.Compare(p.at, at) })
		return circle[i%len(circle)].node
	}
}

// shardDriver is one client that shards by itself.
type shardDriver struct {
	s *sharded

	mu      sync.Mutex
	clients map[string]*shard
	view    *[]string        // of which live was made
	live    []string         // nodes that are not left out
	choose  func(string) int // index in live
	until   time.Time        // when the first of those left out is tried again
}

// shard is a client of one node. Its fields are guarded by shardDriver.mu.
type shard struct {
	Driver
	failures int
	out      time.Time // left out until
}

var errNoShard = errors.New("no node is left to ask")

// client finds the client for a key.
func (d *shardDriver) client(ctx context.Context, key string) (*shard, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if view := d.s.view.Load(); view != d.view || !d.until.IsZero() && now.After(d.until) {
		d.rebuild(ctx, view, now)
	}
	if len(d.live) == 0 {
		return nil, errNoShard
	}
	return d.clients[d.live[d.choose(key)]], nil
}

// rebuild chooses the nodes to ask: those of the view that are not left out.
func (d *shardDriver) rebuild(ctx context.Context, view *[]string, now time.Time) {
	d.view, d.live, d.until = view, nil, time.Time{}
	for _, addr := range *view {
		c := d.clients[addr]
		if c == nil {
			c = &shard{}
			d.clients[addr] = c
		}
		if c.Driver == nil && !c.out.After(now) {
			var err error
			if c.Driver, err = d.s.o.Open(ctx, []string{addr}); err != nil {
				c.Driver, c.out = nil, now.Add(ejectFor)
			}
		}
		if !c.out.After(now) {
			d.live = append(d.live, addr)
		} else if d.until.IsZero() || c.out.Before(d.until) {
			d.until = c.out
		}
	}
	if len(d.live) > 0 {
		d.choose = d.s.choose(d.live)
	}
}

// call runs do on the node of a key, and ejects a node that has failed too often.
func (d *shardDriver) call(ctx context.Context, key string, do func(Driver) error) error {
	c, err := d.client(ctx, key)
	if err != nil {
		return err
	}
	err = do(c.Driver)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		c.failures = 0
	} else {
		c.failures++
		if c.failures >= ejectAfter && d.s.filled.Load() {
			c.failures, c.out = 0, time.Now().Add(ejectFor)
			d.view = nil // forces a rebuild
		}
	}
	return err
}

func (d *shardDriver) Get(ctx context.Context, key string) (value []byte, found bool, err error) {
	err = d.call(ctx, key, func(c Driver) error {
		value, found, err = c.Get(ctx, key)
		return err
	})
	return value, found, err
}

func (d *shardDriver) Set(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	return d.call(ctx, key, func(c Driver) error { return c.Set(ctx, key, value, ttl) })
}

func (d *shardDriver) Del(ctx context.Context, key string) error {
	return d.call(ctx, key, func(c Driver) error { return c.Del(ctx, key) })
}

func (d *shardDriver) Incr(ctx context.Context, key string) (n int64, err error) {
	err = d.call(ctx, key, func(c Driver) error {
		n, err = c.Incr(ctx, key)
		return err
	})
	return n, err
}

func (d *shardDriver) Stats() (sum DriverStats) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.clients {
		if c.Driver != nil {
			sum.add(c.Driver.Stats())
		}
	}
	return sum
}

func (d *shardDriver) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var errs []error
	for _, c := range d.clients {
		if c.Driver != nil {
			errs = append(errs, c.Driver.Close())
		}
	}
	return errors.Join(errs...)
}
