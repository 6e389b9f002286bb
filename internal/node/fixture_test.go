package node

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/acl"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const crossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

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

// alone opens and starts a node without peers.
func alone(t testing.TB, change func(*Options)) *Node {
	t.Helper()
	n := unstarted(t, change)
	if err := n.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	return n
}

// unstarted is alone before its start. The loops of a started node read its fields, so a test may set them only now.
func unstarted(t testing.TB, change func(*Options)) *Node {
	t.Helper()
	o := Options{Host: "127.0.0.1", Port: 7001, Values: setting.Values{Standalone: true, ClusterName: "test", MaxMemory: 64 << 20, DrainTimeout: time.Minute}}
	o.Engine.Seed = 1
	if change != nil {
		change(&o)
	}
	n, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// run executes a command as a server does: subcommands resolved, arity checked.
func run(t testing.TB, n *Node, proto int, args ...string) resp.Value {
	t.Helper()
	return runAs(t, n, &fakeSession{}, proto, args...)
}

func runAs(t testing.TB, n *Node, s Session, proto int, args ...string) resp.Value {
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
	n.Took(s, cmd.ID, 1, 0)
	if len(w.Buf) > 0 && w.Buf[0] == '-' {
		n.Failed(cmd, true, w.Buf)
	}
	var p resp.ReplyParser
	v, size, err := p.Next(w.Buf, nil)
	if err != nil || size != len(w.Buf) {
		t.Fatalf("%q gives no single reply: %q (%v)", args, w.Buf, err)
	}
	return v.Clone()
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
