package twin_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/client"
	"github.com/ringcache/ringcache/internal/clustertest"
	"github.com/ringcache/ringcache/internal/engine"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/operate"
	"github.com/ringcache/ringcache/internal/ring"
)

const (
	secret = "a secret for the link alone"
	oneWay = 25 * time.Millisecond
	// soon is enough for a drop, warm for a value, and calm for every rule to have run out.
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
	net   *clustertest.MemNet
	sites []*site
}

// site is one cluster. Its nodes are called name1 to name5.
type site struct {
	*clustertest.Sim
	t     *testing.T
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
	synctest.Test(t, func(t *testing.T) { run(&world{T: t, net: clustertest.NewMemNet()}) })
}

func (w *world) site(name string, nodes int, options ...option) *site {
	s := &site{Sim: clustertest.NewSim(w.T), t: w.T, name: name}
	s.Net, s.Change = w.net, func(o *node.Options) {
		o.LinkSecret, o.JoinSteps, o.Engine.Shards = secret, 1, 4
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
		s.wantState(operate.LinkUp)
	}
}

func (w *world) cut(a, b *site, on bool) { between(a, b, func(a, b string) { w.net.Block(a, b, on) }) }

func (w *world) withDisk() option {
	dir := w.TempDir()
	return func(o *node.Options) {
		o.DataDir, o.MaxMemory = dir+"/"+o.Host, 8<<20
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

// outliving counts the entries that will still be there after d.
func (s *site) outliving(d time.Duration, keys []string) int {
	return s.count(keys, func(it engine.Item) bool { return it.Deadline == 0 || it.Deadline > time.Now().Add(d).UnixMilli() })
}

func ask[T any](s *site, args ...string) (reply T) {
	s.t.Helper()
	if err := operate.Read(s.Do(s.alive[0], append([]string{"RING"}, args...)...), &reply); err != nil {
		s.t.Fatal(err)
	}
	return reply
}

func (s *site) status() operate.Link { return ask[[]operate.Link](s, "LINK", "STATUS")[0] }

func (s *site) wantState(state string) {
	s.t.Helper()
	if got := s.status().Total; got.State != state {
		s.t.Fatalf("%s: the link is not %s: %+v", s.name, state, got)
	}
}

func (s *site) wantEvents(codes ...string) {
	s.t.Helper()
	var got []string
	for _, e := range ask[[]operate.Event](s, "EVENTS", "1000") {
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

func dropsOnly(o *node.Options) { o.LinkBytes = -1 }
