package workload

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lab/fleet"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// loadRetry is the pause before a connection or a refresh is tried again.
	loadRetry = 100 * time.Millisecond
	// loadBacklog bounds the requests without a reply; while it is reached, no more
	// are made. They stay due when they were.
	loadBacklog = 1 << 18
	// loadBurst is how many requests are made before those are sent.
	loadBurst    = 64
	loadProgress = 100 * time.Millisecond
	preloadDepth = 16
	preloadAhead = 64 // requests for each connection
)

// loadSource draws the key of a request and whether it is a SET.
type loadSource struct {
	key func() int
	set func() bool
}

// loadEngine is a load under way.
type loadEngine struct {
	o       *LoadOptions
	ctx     context.Context // ends with close
	cancel  context.CancelFunc
	cluster bool
	value   []byte
	ttl     string
	zipf    *Zipf // nil if all keys are equally likely
	start   time.Time
	from    time.Duration // since start: what is due from here on is counted
	until   atomic.Int64  // and until here, a Duration
	slots   [ring.Slots]atomic.Pointer[loadNode]
	open    atomic.Int64 // requests that were made and have neither a reply nor an error
	depth   atomic.Int64 // requests on a connection at most
	busy    atomic.Bool  // a load without a rate is on
	first   atomic.Pointer[error]
	unsent  uint64 // counted requests that were never made because the backlog was full
	moved   atomic.Uint64
	late    Histogram
	work    sync.WaitGroup // readers, writers and a refresh

	mu        sync.Mutex
	nodes     []*loadNode // guarded by mu, as what follows
	refreshed time.Time
}

func newLoadEngine(ctx context.Context, o *LoadOptions) *loadEngine {
	e := &loadEngine{o: o, value: pattern(o.MaxValue), start: time.Now()}
	e.ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	e.depth.Store(int64(o.Pipeline))
	if o.TTL > 0 {
		ms := fmt.Sprint(o.TTL.Milliseconds())
		e.ttl = fmt.Sprintf("$2\r\nPX\r\n$%d\r\n%s\r\n", len(ms), ms)
	}
	if o.Theta > 0 {
		e.zipf, _ = NewZipf(o.Seed, o.Keys, o.Theta) // the options are valid
	}
	return e
}

// connect finds the servers and opens all connections.
func (e *loadEngine) connect(ctx context.Context) error {
	slots, err := e.discover(ctx)
	if err != nil {
		return err
	}
	addrs := slots.Owners()
	if len(addrs) > maxLoadNodes {
		return fmt.Errorf("the cluster has %d nodes, at most %d are possible", len(addrs), maxLoadNodes)
	}
	for i, addr := range addrs {
		e.newNode(addr, max(e.o.Conns*(i+1)/len(addrs)-e.o.Conns*i/len(addrs), 1))
	}
	e.adoptSlots(slots)
	for _, n := range e.all() {
		for _, c := range n.conns {
			nc, err := e.dial(ctx, n.addr)
			if err != nil {
				return fmt.Errorf("%s: %w", n.addr, err)
			}
			c.adopt(nc)
			e.work.Go(func() { c.serve(nc) })
		}
	}
	return nil
}

// newSource returns generator number i of keys and commands.
func (e *loadEngine) newSource(i uint64) loadSource {
	rng := rand.New(rand.NewPCG(e.o.Seed, i))
	s := loadSource{key: func() int { return rng.IntN(e.o.Keys) }, set: func() bool { return rng.Float64() >= e.o.Reads }}
	if e.zipf != nil {
		zipf := e.zipf.Fork(e.o.Seed + i)
		s.key = func() int { return int(zipf.Next()) }
	}
	return s
}

// newNode adds a server. e.mu must be held once connections are open.
func (e *loadEngine) newNode(addr string, conns int) *loadNode {
	n := &loadNode{e: e, addr: addr, source: e.newSource(uint64(len(e.nodes)) + 1)}
	for range conns {
		n.conns = append(n.conns, &loadConn{n: n})
	}
	e.nodes = append(e.nodes, n)
	return n
}

// adoptSlots installs a slot table and routes all queued requests again. Requests for a
// slot without an owner go to a known server, which answers with MOVED or an error.
func (e *loadEngine) adoptSlots(slots fleet.SlotTable) {
	for slot, addr := range slots {
		n := cmp.Or(e.find(addr), e.slots[slot].Load())
		if n == nil {
			n = e.all()[0]
		}
		e.slots[slot].Store(n)
	}
	for _, n := range e.all() {
		n.mu.Lock()
		queued := n.queue.drain()
		n.mu.Unlock()
		for _, r := range queued {
			e.route(r).offer(r)
		}
	}
	for _, n := range e.all() {
		n.pump()
	}
}

// find returns the server at addr, and connects to it if it is new; nil if there are too many.
func (e *loadEngine) find(addr string) *loadNode {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, n := range e.nodes {
		if n.addr == addr {
			return n
		}
	}
	if addr == "" || len(e.nodes) >= maxLoadNodes || e.ctx.Err() != nil {
		return nil
	}
	n := e.newNode(addr, max(e.o.Conns/(len(e.nodes)+1), 1))
	for _, c := range n.conns {
		e.work.Go(func() { c.serve(nil) })
	}
	return n
}

// refresh asks for the slots again, at most every few hundred milliseconds.
func (e *loadEngine) refresh() {
	if !e.refreshIsDue() {
		return
	}
	for _, n := range e.all() {
		if e.adoptTableOf(n) {
			return
		}
	}
}

func (e *loadEngine) refreshIsDue() bool {
	e.mu.Lock()
	defer e.mu.Unlock()

	soon := time.Since(e.refreshed) < 3*loadRetry
	if !soon {
		e.refreshed = time.Now()
	}
	return !soon && e.cluster
}

func (e *loadEngine) adoptTableOf(n *loadNode) bool {
	v, err := e.askSlots(e.ctx, n.addr)
	if err != nil || v.Err() != nil {
		return false
	}

	slots, err := fleet.ParseSlots(v, n.addr)
	if err == nil {
		e.adoptSlots(slots)
	}
	return err == nil
}

// reloadFrom fetches the table of a node that has sent a redirect, unless one was fetched just now.
func (e *loadEngine) reloadFrom(n *loadNode) {
	if !e.refreshIsDue() {
		return
	}

	e.work.Go(func() { e.adoptTableOf(n) }) // ends with one call
}

// all are the servers known so far.
func (e *loadEngine) all() []*loadNode {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.nodes)
}

func (e *loadEngine) route(r loadRequest) *loadNode {
	var key [loadKey]byte
	return e.slots[ring.Slot(appendKey(key[:0], r.key))].Load()
}

// refused deals with an error reply: MOVED sends the request elsewhere.
func (e *loadEngine) refused(n *loadNode, r loadRequest, line []byte) {
	if slot, addr, ok := moved(line, n.addr); ok && r.hops < maxHops {
		e.moved.Add(1)
		// Slots move by the thousand. Learning each by itself, the cold ones would still lead to a node that stops.
		e.reloadFrom(n)
		if to := e.find(addr); to != nil {
			e.slots[slot].Store(to)
			r.hops++
			to.offer(r)
			to.pump()
			return
		}
	}
	n.fail(1, fmt.Errorf("%.200s", bytes.TrimSpace(line[1:])))
}

// fail counts failed requests and keeps the first error of the load.
func (n *loadNode) fail(requests int, err error) {
	err = fmt.Errorf("%s: %w", n.addr, err)
	n.e.first.CompareAndSwap(nil, &err)
	n.errors.Add(uint64(requests))
	n.e.open.Add(-int64(requests))
}

func (e *loadEngine) since() time.Duration { return time.Since(e.start) }

// counts tells whether a request that was due then is counted.
func (e *loadEngine) counts(due time.Duration) bool {
	return due >= e.from && int64(due) < e.until.Load()
}

// saturates tells whether connections make requests for themselves.
func (e *loadEngine) saturates() bool {
	return e.busy.Load() && int64(e.since()) < e.until.Load()
}

// close ends all connections and waits for what runs. Requests without a reply stay
// where they are.
func (e *loadEngine) close() {
	e.cancel()
	for _, n := range e.all() {
		n.mu.Lock()
		for _, c := range n.conns {
			if c.nc != nil {
				c.nc.Close()
			}
		}
		n.mu.Unlock()
	}
	e.work.Wait()
}
