package dispatch_test

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/testkit/clustertest"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/lua"
)

// setup says what a scene is like. The zero value is the nodes a and b at rest, with a key that b owns.
type setup struct {
	single    bool // there is only b, as a single node
	importing bool // b serves the key's slot, and fetches from a only what requests need
	replica   bool // a owns the key, and b has its replica
	starting  bool // all nodes were stopped, and a third one is not back
	rule      string
	log       *slog.Logger

	// fill writes further keys, before b joins.
	fill func(s *scene, at client)
}

// scene is real nodes in virtual time. Requests go to b.
type scene struct {
	*clustertest.Sim
	setup
	t      *testing.T
	clocks *clustertest.Clocks
	b      *node.Node
	front  *front
	key    string // $k in a command; it has the value "old", and so has $ksecond
}

const (
	frontAddr = "b:7002"
	secret    = "secret"
)

func play(t *testing.T, set setup, test func(*scene)) {
	dir := t.TempDir()

	synctest.Test(t, func(t *testing.T) {
		s := &scene{Sim: clustertest.NewSim(t), setup: set, t: t, clocks: clustertest.NewClocks()}
		defer s.Close()
		s.Net.Latency(0)
		s.Net.Buffered = true
		s.Change = func(o *node.Options) { s.configure(o, dir) }

		if set.starting {
			s.stopAll()
		}
		defer s.start().Close()

		test(s)
	})
}

func (s *scene) configure(o *node.Options, dir string) {
	o.Now = s.clocks.Of(o.Host)
	o.Scripts = lua.New(s.log)
	o.ClusterSecret = secret
	o.Single = s.single
	o.JoinSteps = 1
	o.AfterCrash = setting.AfterCrashFade
	o.MaxMemory = 16 << 20
	o.OnShutdown = func(string) {}

	if s.replica {
		o.Replicas = 1
	}
	if s.rule != "" {
		o.ProtectRules = []string{"{k* " + s.rule}
	}
	if s.starting {
		o.DataDir = filepath.Join(dir, o.Host)
		o.Seeds = []string{"a:7001"}
		o.Seeded = true
		o.KeyClasses = []string{"sessions high {k*"}
		o.AwaitMembers = time.Minute
	}
}

// stopAll leaves the warm files of a, b and c.
func (s *scene) stopAll() {
	s.Gossip = clustertest.NewGossipNet(s.Net)
	names := []string{"a", "b", "c"}
	for _, name := range names {
		s.Add(name, "a")
	}
	time.Sleep(5 * time.Second)

	for i := range 30 {
		s.Follow(2, "a", "SET", fmt.Sprint("saved", i), "v")
	}

	var stopping sync.WaitGroup
	for _, name := range names {
		stopping.Go(func() {
			s.Stop(name)
			s.Kill(name)
		})
	}
	stopping.Wait()
	time.Sleep(time.Second)
}

// start brings the nodes up, and returns the server in front of b.
func (s *scene) start() *server.Server {
	var seeds []string
	first := "b"
	if !s.single {
		first = "a"
		seeds = []string{"a:7001"}
		s.Add("a", "a")
	}

	s.b = s.Open("b", nil, seeds...).Node
	s.b.Transfer().SetPaused(s.importing)
	s.front = &front{Node: s.b}
	srv, err := server.New(server.Options{Listener: s.Net.Listen("b", frontAddr), Handler: s.front, Single: s.single,
		Now: s.clocks.Of("b"), Logger: slog.New(slog.DiscardHandler)})
	s.check(err)
	s.b.Attach(srv)
	s.check(srv.Start())

	if s.single {
		s.check(s.b.Start(s.t.Context()))
	}
	s.key = s.chooseKey()
	writer := s.dialAt(first+":7001", respclient.Options{})
	writer.want("MSET $k old $ksecond old", "OK")
	if s.fill != nil {
		s.fill(s, writer)
	}
	if !s.single {
		s.check(s.b.Start(s.t.Context()))
	}

	time.Sleep(5 * time.Second) // a new slot begins under the holdoff of its rules
	slot := ring.SlotString(s.key)
	if s.b.Serving(slot) == s.replica || (s.b.Transfer().Window(slot) != nil) != (s.importing && !s.replica) {
		s.t.Fatalf("slot %d is served by %v, which is not what the scene needs", slot, s.Servers(slot))
	}

	return srv
}

// chooseKey returns one that b will own, or with replica one that it will not.
func (s *scene) chooseKey() string {
	members := []topology.Member{
		{ID: s.ID("a"), Boot: 1, Sequence: 1, State: topology.Active, Weight: 1, Host: "a", Port: 7001},
		{ID: s.ID("b"), Boot: 1, Sequence: 1, State: topology.Active, Weight: 1, Host: "b", Port: 7001},
	}
	view, err := topology.NewView(topology.Params{}, nil, members, nil)
	s.check(err)

	for i := 0; ; i++ {
		key := fmt.Sprintf("{k%d}", i)
		if (view.OwnerMember(ring.SlotString(key)).Host == "a") == s.replica {
			return key
		}
	}
}

func (s *scene) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// stored returns the key's value once the network is whole and all imports have ended.
func (s *scene) stored() string {
	s.Net.Block("a", "b", false)
	s.Net.Delay("a", "b", 0)
	s.b.Transfer().SetPaused(false)
	time.Sleep(time.Second)

	v, _ := s.Follow(2, "b", "GET", s.key)

	return show(v)
}

// freeze begins a stop of the cluster, as `ringcache cluster stop` does.
func (s *scene) freeze() {
	if s.single {
		s.dialAt("b:7001", respclient.Options{}).do("RING STOP DISCARD")
	} else {
		s.dialAt("b:7001", s.asMember()).do(fmt.Sprintf("RC.RING FREEZE token %016x", s.b.View().Hash()))
	}

	if s.b.Ready() == nil {
		s.t.Fatal("b is ready, and should be stopping")
	}
}

func (s *scene) asMember() respclient.Options {
	return respclient.Options{Peer: &respclient.PeerAuth{Cluster: "test", Secret: []byte(secret), Self: s.ID("a")}}
}

// offer says how the server offers a command to the node. An event loop and a worker each have their ways.
type offer uint8

const (
	asWorker    offer = iota // Exec with mayWait
	asLoop                   // first Exec without it
	asShortPath              // first ExecIn
)

// front stands between b and its server. It chooses how commands are offered, and can hold one up after the server has
// let it in.
type front struct {
	*node.Node
	offer offer

	mu   sync.Mutex
	next func()
}

// beforeNext has f called when the server has let the next command in.
func (f *front) beforeNext(call func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next = call
}

func (f *front) letIn() {
	f.mu.Lock()
	call := f.next
	f.next = nil
	f.mu.Unlock()

	if call != nil {
		call()
	}
}

func (*front) ExecIn(uint16, server.Client, *command.Command, [][]byte, *resp.Writer) bool {
	return false
}

func (f *front) Exec(c server.Client, cmd *command.Command, args [][]byte, w *resp.Writer, mayWait bool) bool {
	if !mayWait {
		return false
	}
	f.letIn()

	switch {
	case f.offer == asShortPath && cmd.OneKey() && f.Node.ExecIn(ring.Slot(args[1]), c, cmd, args, w):
		return true
	case f.offer != asWorker && f.Node.Exec(c, cmd, args, w, false):
		return true
	}

	return f.Node.Exec(c, cmd, args, w, true)
}

func (f *front) Transact(c server.Client, t server.Transaction, w *resp.Writer, mayWait bool) bool {
	if mayWait {
		f.letIn()
	}

	return mayWait && f.Node.Transact(c, t, w, true)
}

// client is a connection. In its commands $k stands for the scene's key.
type client struct {
	s    *scene
	conn *respclient.Exclusive
}

func (s *scene) dial() client { return s.dialAt(frontAddr, respclient.Options{}) }

func (s *scene) dialAt(addr string, o respclient.Options) client {
	s.t.Helper()
	o.Dialer = s.Net.Dialer("client")
	o.Proto = 2

	conn, err := respclient.DialExclusive(context.Background(), addr, o)
	s.check(err)
	s.t.Cleanup(func() { conn.Close() })

	return client{s, conn}
}

// do sends commands that semicolons separate, and returns the last reply.
func (c client) do(commands string) (reply string) {
	for line := range strings.SplitSeq(commands, "; ") {
		reply = c.send(strings.Fields(line)...)
	}

	return reply
}

func (c client) send(words ...string) string {
	words = slices.Clone(words)
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "$k", c.s.key)
	}

	raw, err := c.conn.Ask(time.Minute, words...)
	if err != nil {
		return "-" + err.Error()
	}

	return showEncoded(raw)
}

func (c client) want(commands, reply string) {
	c.s.t.Helper()
	if got := c.do(commands); got != reply {
		c.s.t.Fatalf("%s: got %q, want %q", commands, got, reply)
	}
}

func showEncoded(raw []byte) string {
	v, _, err := new(resp.ReplyParser).Next(raw, nil)
	if err != nil {
		return "-" + err.Error()
	}

	return show(v)
}

// show writes an error with a dash in front, and the elements of an array with spaces between them.
func show(v resp.Value) string {
	switch {
	case v.IsNull():
		return "nil"
	case v.Kind == resp.Error:
		return "-" + v.Text()
	case v.Kind != resp.Array:
		return v.Text()
	}

	var elements []string
	for _, e := range v.Elems {
		elements = append(elements, show(e))
	}

	return strings.Join(elements, " ")
}

func isError(reply string) bool { return strings.HasPrefix(reply, "-") }
