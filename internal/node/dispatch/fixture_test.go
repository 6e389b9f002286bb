package dispatch

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/lww"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/node/protect"
	"github.com/ringcache/ringcache/internal/node/replacement"
	"github.com/ringcache/ringcache/internal/node/rulestore"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/notify"
	"github.com/ringcache/ringcache/internal/transport/acl"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// alone returns a Dispatcher that serves all slots. It has a real engine and real guards, and no node.
func alone(t testing.TB, change func(*Parts)) *Dispatcher {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())

	p := partsOf(ctx, t)
	services := new(service.Registry)
	p.Services = Services{Execute: services.Execute, Closed: services.SessionClosed}
	if change != nil {
		change(&p)
	}

	d := New(ctx, p)
	services.Add(d)
	t.Cleanup(func() {
		cancel()
		services.Stop()
	})

	return d
}

func partsOf(ctx context.Context, t testing.TB) Parts {
	clock := selfcheck.NewClock(nil)
	eng, err := engine.New(engine.Options{MaxBytes: 64 << 20, Seed: 1, Now: clock.Millis, NoBackground: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { eng.Close() })
	for slot := range uint16(ring.Slots) {
		eng.SetServing(slot, true)
	}

	routes := routesOf(t, member(1, "127.0.0.1"))
	imports := transfer.New(transfer.Options{Engine: eng, Boot: routes.Self.Boot})
	t.Cleanup(imports.Close)
	barrier := handoff.NewRunner(handoff.RunnerOptions{Self: routes.Self, Slots: imports, Log: eng})
	t.Cleanup(barrier.Close)

	return Parts{
		Engine:   eng,
		Clock:    clock,
		Settings: Settings{Databases: 16},
		Guards: Guards{
			Stopping:   func() bool { return false },
			Gate:       replacement.NewGate(clock, 0),
			StartOfAll: new(atomic.Pointer[handoff.Start]),
			Blindness:  new(handoff.Blindness),
			Imports:    imports,
			Rules:      noRules(ctx, eng),
		},
		Cluster: Cluster{Routes: func() *Routes { return routes }, HasLeft: func(topology.NodeID) bool { return false }, Barrier: barrier},
		Observers: Observers{
			Tracking:     notify.New(eng, 1000, func(_, _ []byte) {}),
			Detector:     hotkey.NewDetector(0),
			Links:        nobody{},
			Commands:     nobody{},
			Record:       func(event.Event) {},
			Redirected:   func(Session, uint64) {},
			Keyless:      func(Session) {},
			ValueRefused: func(Session, dbkey.DB, string, int64) {},
		},
	}
}

func noRules(ctx context.Context, eng *engine.Engine) *protect.Service {
	shared := lww.NewReplicator(ctx, lww.Options{Handle: func(string, func([][]byte, *resp.Writer)) {}, Now: eng.Now})
	configured := rulestore.Setting[protection.Rule]{Catalog: new(rulestore.Catalog), Text: protection.Rule.String, Keys: protection.Rule.String}

	return protect.New(ctx, protect.Options{Shared: shared, Configured: configured, Engine: eng, Now: eng.Now})
}

func member(i int, host string) topology.Member {
	return topology.Member{ID: topology.NodeID{byte(i)}, Boot: 1, Sequence: uint64(i), State: topology.Active, Weight: 1,
		Host: host, Port: uint16(7000 + i), Gossip: "127.0.0.1:17001"}
}

// routesOf returns those of the first member.
func routesOf(t testing.TB, members ...topology.Member) *Routes {
	view, err := topology.NewView(topology.Params{}, nil, members, nil)
	if err != nil {
		t.Fatal(err)
	}

	routes := &Routes{Self: handoff.Peer{ID: members[0].ID, Boot: members[0].Boot}, View: view}
	for _, m := range view.Members() {
		routes.Addrs = append(routes.Addrs, m.Addr())
	}

	return routes
}

// nobody observes nothing.
type nobody struct{}

func (nobody) Sampling() bool                                                 { return false }
func (nobody) Picks() bool                                                    { return false }
func (nobody) Read([]byte, bool)                                              {}
func (nobody) Ran(Session, *command.Command, [][]byte, []byte, time.Duration) {}
func (nobody) Failed(*command.Command, bool, []byte) bool                     { return false }

// fakeSession is a session without a connection.
type fakeSession struct {
	attachment   any
	peer, closed bool
	readOnly     bool
	db           dbkey.DB
}

func (s *fakeSession) ID() uint64                                     { return 1 }
func (s *fakeSession) DB() dbkey.DB                                   { return s.db }
func (s *fakeSession) Name() string                                   { return "" }
func (s *fakeSession) RemoteAddr() net.Addr                           { return nil }
func (s *fakeSession) Attachment() any                                { return s.attachment }
func (s *fakeSession) SetAttachment(v any)                            { s.attachment = v }
func (s *fakeSession) SetPeer(v bool)                                 { s.peer = v }
func (s *fakeSession) CloseAfterReply()                               { s.closed = true }
func (s *fakeSession) NoTouch() bool                                  { return false }
func (s *fakeSession) Tracks() bool                                   { return false }
func (*fakeSession) Plain() bool                                      { return true }
func (*fakeSession) Restricted() bool                                 { return false }
func (*fakeSession) Library() string                                  { return "" }
func (*fakeSession) InDoubt() bool                                    { return false }
func (*fakeSession) LateRefusal() string                              { return "" }
func (s *fakeSession) ReadOnly() bool                                 { return s.readOnly }
func (s *fakeSession) ReplicaAge() int64                              { return 0 }
func (s *fakeSession) ReadsFresh() bool                               { return false }
func (s *fakeSession) Age() time.Duration                             { return 0 }
func (s *fakeSession) Commands() uint16                               { return 0 }
func (s *fakeSession) Lane() int                                      { return 0 }
func (*fakeSession) ArrivedAlone() bool                               { return true }
func (s *fakeSession) TriesAgain() bool                               { return false }
func (*fakeSession) InvalidateKeys([]string, bool)                    {}
func (s *fakeSession) IsPeer() bool                                   { return s.peer }
func (*fakeSession) SetTwin()                                         {}
func (*fakeSession) Welcome()                                         {}
func (*fakeSession) Rules() *acl.Rules                                { return &acl.Rules{Unrestricted: true} }
func (*fakeSession) Proto() int                                       { return 2 }
func (*fakeSession) UserName() string                                 { return "" }
func (*fakeSession) ReadableIn(string, bool) ([]dbkey.DB, bool)       { return nil, true }
func (*fakeSession) MayRead(string) bool                              { return true }
func (*fakeSession) Push([]byte) bool                                 { return false }
func (*fakeSession) InvalidateAll()                                   {}
func (s *fakeSession) Guard() func(*command.Command, [][]byte) string { return nil }

// run executes a command as a server does: subcommands resolved, arity checked.
func run(t testing.TB, n *Dispatcher, proto int, args ...string) resp.Value {
	t.Helper()
	return runAs(t, n, &fakeSession{}, proto, args...)
}

func runAs(t testing.TB, n *Dispatcher, s Session, proto int, args ...string) resp.Value {
	t.Helper()
	var raw [][]byte
	for _, a := range args {
		raw = append(raw, []byte(a))
	}
	cmd := command.Lookup(raw[0])
	if cmd == nil {
		t.Fatalf("no command %q", args[0])
	}
	if cmd.Subs != nil && len(args) > 1 {
		if sub := cmd.Sub(raw[1]); sub != nil {
			cmd = sub
		}
	}
	w := resp.Writer{Proto: proto}
	n.Exec(s, cmd, raw, &w, true)
	var p resp.ReplyParser
	v, size, err := p.Next(w.Buf, nil)
	if err != nil || size != len(w.Buf) {
		t.Fatalf("%q gives no single reply: %q (%v)", args, w.Buf, err)
	}
	return v.Clone()
}
