package crossdc_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/testkit/memnet"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	secret = "a secret for the link alone"
	oneWay = 25 * time.Millisecond
	// soon is enough for an invalidation, warm for a value, and calm for every rule to have run out.
	soon = 85 * time.Millisecond
	warm = 3 * time.Second
	calm = 20 * time.Second

	ageWithin = 10 * time.Minute
)

var long = os.Getenv("RINGCACHE_LONG") == "1"

func pass(d time.Duration) { <-time.After(d) }

// world is some clusters in virtual time, oneWay apart.
type world struct {
	*testing.T
	net     *memnet.Network
	sites   []*site
	dir     string                  // of withDisk
	dialers map[string]*atomic.Bool // by node: whether its latest process can still dial
}

// site is one cluster. Its nodes are called name1 to name5.
type site struct {
	*clustertest.Sim
	t     *testing.T
	world *world
	name  string
	alive []string
}

type option = func(*node.Options)

// story runs a test that -short leaves out.
func story(t *testing.T, run func(*world)) {
	if testing.Short() {
		t.Skip("whole clusters")
	}
	shortStory(t, run)
}

func shortStory(t *testing.T, run func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		run(&world{T: t, net: memnet.New(), dialers: map[string]*atomic.Bool{}})
	})
}

func (w *world) site(name string, nodes int, options ...option) *site {
	s := &site{Sim: clustertest.NewSim(w.T), t: w.T, world: w, name: name}
	s.Net, s.Change = w.net, func(o *node.Options) {
		o.LinkSecret, o.JoinSteps, o.Engine.Shards = secret, 1, 4
		o.Seeded, o.Discovers, o.Dialer = true, true, w.mortal(o.Host)
		for _, change := range options {
			change(o)
		}
	}
	for _, other := range w.sites {
		between(s, other, func(a, b string) {
			w.net.Delay(a, b, oneWay)
			w.net.Delay(b, a, oneWay)
		})
	}
	w.sites = append(w.sites, s)
	w.Cleanup(s.Close)
	for i := range nodes {
		s.start(i + 1)
	}
	return s
}

// mortal returns the dialer of a process, which site.crash turns off.
func (w *world) mortal(host string) respclient.Dialer {
	alive, dial := new(atomic.Bool), w.net.Dialer(host)
	alive.Store(true)
	w.dialers[host] = alive
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if !alive.Load() {
			return nil, net.ErrClosed
		}
		return dial(ctx, addr)
	}
}

func between(a, b *site, fn func(a, b string)) {
	for i := range 25 {
		fn(a.node(1+i/5), b.node(1+i%5))
	}
}

// pair makes two linked clusters.
func (w *world) pair(eastNodes, westNodes int, options ...option) (east, west *site) {
	east, west = w.site("east", eastNodes, options...), w.site("west", westNodes, options...)
	w.linkAll()
	return east, west
}

func (w *world) linkAll() {
	for _, a := range w.sites {
		for _, b := range w.sites {
			if a != b {
				a.want("OK", fmt.Sprintf("RING LINK ADD %s lock:,limit: %s:7001 %s:7001", b.name, b.node(1), b.node(2)))
			}
		}
	}
	pass(warm)
	for _, s := range w.sites {
		s.wantState(controlapi.LinkUp)
	}
}

func (w *world) cut(a, b *site, on bool) { between(a, b, func(a, b string) { w.net.Block(a, b, on) }) }

func (w *world) withDisk() option {
	w.dir = w.TempDir()
	return func(o *node.Options) {
		o.DataDir, o.MaxMemory = w.dir+"/"+o.Host, 8<<20
		if err := os.MkdirAll(o.DataDir, 0o755); err != nil {
			w.Fatal(err)
		}
	}
}

func (s *site) node(i int) string { return fmt.Sprint(s.name, i) }

func (s *site) start(i int) {
	s.Add(s.node(i), slices.Clone(s.alive)...)
	s.alive = append(s.alive, s.node(i))
	pass(time.Second)
}

// kill ends a node without a word to anybody, and has the others notice.
func (s *site) kill(i int) {
	s.alive = slices.DeleteFunc(s.alive, func(name string) bool { return name == s.node(i) })
	for _, other := range s.alive {
		s.Net.Block(s.node(i), other, true)
	}
	s.Kill(s.node(i))
	for _, other := range s.alive {
		s.Net.Block(s.node(i), other, false)
		s.Rumours.Bury(s.ID(other), s.ID(s.node(i)))
	}
	s.Rumours.Forget(s.ID(s.node(i)))
}

// crash is kill without a word to the twins either, and without a file of what they are pending.
func (s *site) crash(i int) {
	s.world.dialers[s.node(i)].Store(false)
	s.kill(i)
	if s.world.dir != "" {
		_ = os.Remove(s.world.dir + "/" + s.node(i) + "/links.owed") // there may be none
	}
}

// terminate is SIGTERM to all nodes at once.
func (s *site) terminate() {
	var wg sync.WaitGroup
	for _, name := range s.alive {
		wg.Go(func() { _ = s.Get(name).Node.Drain(context.Background()) }) // nobody stays to take the slots
	}
	wg.Wait()
	for _, name := range s.alive {
		s.Kill(name)
		s.Rumours.Forget(s.ID(name))
	}
	s.alive = nil
}

// startAlone starts a node whose discovery lists nobody yet, as a site of its own.
func (s *site) startAlone(i int) *site {
	s.Rumours.Mute(s.ID(s.node(i)), true)
	for _, other := range s.alive {
		s.Rumours.Mute(s.ID(other), true)
	}
	s.Add(s.node(i))
	pass(time.Second)
	return &site{Sim: s.Sim, t: s.t, world: s.world, name: s.name, alive: []string{s.node(i)}}
}

// absorb lets the nodes of two parts find each other.
func (s *site) absorb(part *site) {
	s.alive = append(s.alive, part.alive...)
	for _, a := range s.alive {
		s.Rumours.Mute(s.ID(a), false)
		for _, b := range s.alive {
			s.Rumours.Tell(s.ID(a), s.ID(b))
		}
	}
	pass(time.Second)
}

func (s *site) drain(i int) {
	if err := s.Get(s.node(i)).Node.Drain(context.Background()); err != nil {
		s.t.Fatal(err)
	}
	s.kill(i)
}

func (s *site) restart(i int) {
	s.shutDown(i)
	s.start(i)
}

// shutDown is SHUTDOWN SAVE.
func (s *site) shutDown(i int) {
	n := s.Get(s.node(i)).Node
	n.Stay()
	if err := n.Close(); err != nil {
		s.t.Fatal(err)
	}
	s.kill(i)
}

func (s *site) do(line string) string {
	s.t.Helper()
	v, _ := s.Follow(3, s.alive[0], strings.Fields(line)...)
	if v.IsNull() {
		return "nil"
	}
	return v.Text()
}

func (s *site) want(want, line string) {
	s.t.Helper()
	if got := s.do(line); got != want {
		s.t.Fatalf("%s: %s gives %q, want %q", s.name, line, got, want)
	}
}

func (s *site) owner(key string) *node.Node {
	s.t.Helper()
	for _, name := range s.alive {
		if n := s.Get(name).Node; n.Serving(ring.SlotString(key)) {
			return n
		}
	}
	s.t.Fatalf("%s: nobody serves %s", s.name, key)
	return nil
}

func keys(prefix string, n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(prefix, i))
	}
	return all
}

// set, del and read are embedded calls.
func (s *site) set(value string, ttl time.Duration, keys ...string) {
	for _, k := range keys {
		if err := s.owner(k).Set(context.Background(), k, []byte(value), ttl); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *site) del(keys ...string) {
	for _, k := range keys {
		if _, err := s.owner(k).Delete(context.Background(), k); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *site) read(keys ...string) (hits int) {
	for _, k := range keys {
		if _, err := s.owner(k).Get(context.Background(), k); err == nil {
			hits++
		}
	}
	return hits
}

// count looks at entries without reading them.
func (s *site) count(keys []string, match func(engine.Item) bool) (n int) {
	for _, k := range keys {
		tx := s.owner(k).Engine().LockAny(ring.SlotString(k))
		if it, ok := tx.Peek([]byte(k)); ok && match(it) {
			n++
		}
		tx.Unlock()
	}
	return n
}

func (s *site) holding(value string, keys []string) int {
	return s.count(keys, func(it engine.Item) bool { return string(it.Value) == value })
}

func (s *site) wantHolding(want int, value string, keys []string) {
	s.t.Helper()
	if got := s.holding(value, keys); got != want {
		s.t.Fatalf("%s: %d of %d keys hold %.20q, want %d\n%+v", s.name, got, len(keys), value, want, s.status().Total)
	}
}

// wantRefilled is wantHolding for a cluster whose own clients have just changed other keys. It takes
// a key for one of those once in a million pairs, and then refuses its value; see changeTimes.
func (s *site) wantRefilled(value string, keys []string) {
	s.t.Helper()
	const mistaken = 2
	present := s.count(keys, func(engine.Item) bool { return true })
	s.wantHolding(max(present, len(keys)-mistaken), value, keys)
}

// outliving counts the entries that will still be there after d.
func (s *site) outliving(d time.Duration, keys []string) int {
	return s.count(keys, func(it engine.Item) bool { return it.Deadline == 0 || it.Deadline > time.Now().Add(d).UnixMilli() })
}

func ask[T any](s *site, args ...string) (reply T) {
	s.t.Helper()
	if err := controlapi.Read(s.Do(s.alive[0], append([]string{"RING"}, args...)...), &reply); err != nil {
		s.t.Fatal(err)
	}
	return reply
}

func (s *site) status() controlapi.Link { return ask[[]controlapi.Link](s, "LINK", "STATUS")[0] }

func (s *site) wantState(state string) {
	s.t.Helper()
	if got := s.status().Total; got.State != state {
		s.t.Fatalf("%s: the link is not %s: %+v", s.name, state, got)
	}
}

func (s *site) wantEvents(codes ...string) {
	s.t.Helper()
	var got []string
	for _, e := range ask[[]controlapi.Event](s, "EVENTS", "1000") {
		if e.Kind == "link" {
			got = append(got, strings.TrimPrefix(string(e.Code), "link."))
		}
	}
	for _, code := range codes {
		if !slices.Contains(got, code) {
			s.t.Errorf("%s: the events %v lack %s", s.name, got, code)
		}
	}
}

func (s *site) client(o client.Options) *client.Client {
	o.Seeds, o.Dialer = []string{s.alive[0] + ":7001"}, s.Net.Dialer("client")
	c, err := client.Open(context.Background(), o)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// shared writes keys in one cluster and waits until the other has them.
func shared(from, to *site, prefix string, n int) []string {
	from.t.Helper()
	all := keys(prefix, n)
	from.set("old", 0, all...)
	pass(warm + time.Duration(n)*100*time.Microsecond)
	to.wantHolding(n, "old", all)
	return all
}

// added is shared for a backlog that is too small for a comparison of each key.
func added(from, to *site, prefix string, n int) []string {
	from.t.Helper()

	all := keys(prefix, n)
	for _, key := range all {
		from.want("OK", "SET "+key+" old NX")
	}

	pass(warm + time.Duration(n)*100*time.Microsecond)
	to.wantHolding(n, "old", all)

	return all
}

func invalidationsOnly(o *node.Options) { o.LinkBytes = -1 }
