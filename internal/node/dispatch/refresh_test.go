package dispatch

import (
	"bytes"
	"net"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/luavm"
)

type numbered struct {
	fakeSession
	id   uint64
	host byte
}

func (s *numbered) ID() uint64           { return s.id }
func (*numbered) Library() string        { return "go-redis" }
func (s *numbered) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, s.host)} }

// A client that asks a dead owner for its slots, and the survivors for theirs,
// would never hear that the slots have moved: each older session gets one MOVED,
// to the node that it asked, and the repetition is executed.
func TestClientsHearOfADeadOwner(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	n := alone(t, func(p *Parts) { p.Clock = selfcheck.NewClock(func() time.Time { return now }) })
	old, young := &numbered{id: 3}, &numbered{id: 4}
	if v := runAs(t, n, old, 2, "INCR", "k"); v.Int != 1 {
		t.Fatalf("before: %q", v.Text())
	}
	for range 2 {
		n.refreshHints.begin(3)
		if v := runAs(t, n, old, 2, "DBSIZE"); v.Int != 1 {
			t.Errorf("without a key: %q", v.Text())
		}
		if v := runAs(t, n, young, 2, "GET", "k"); v.Text() != "1" {
			t.Errorf("a session that began after the death: %q", v.Text())
		}
		if v := runAs(t, n, old, 2, "GET", "k"); v.Text() != "MOVED 7629 127.0.0.1:7001" {
			t.Errorf("the first command: %q", v.Text())
		}
		if v := runAs(t, n, old, 2, "GET", "k"); v.Text() != "1" {
			t.Errorf("the second command: %q", v.Text())
		}
	}
}

// The repetition of a command that got its MOVED may come by another session of
// the same client: that is not answered by one more.
func TestOneHostIsHintedOnceAtATime(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	n := alone(t, func(p *Parts) { p.Clock = selfcheck.NewClock(func() time.Time { return now }) })
	a, b, other := &numbered{id: 1}, &numbered{id: 2}, &numbered{id: 3, host: 1}
	n.refreshHints.begin(3)
	hinted := func(s Session) bool { return runAs(t, n, s, 2, "GET", "k").Kind == resp.Error }
	if !hinted(a) || hinted(b) || !hinted(other) {
		t.Error("want one hint for each of the two hosts")
	}
	now = now.Add(hintInterval * time.Millisecond)
	if hinted(a) || !hinted(b) || hinted(b) {
		t.Error("later, want one for the other session of the first host")
	}
}

// Loops answer without waiting: their sessions hear of it too.
func TestLoopsTellOfADeadOwner(t *testing.T) {
	n := alone(t, nil)
	n.refreshHints.begin(1)
	s := &numbered{id: 1}
	get := [][]byte{[]byte("GET"), []byte("k")}
	for _, want := range []string{"-MOVED 7629 127.0.0.1:7001\r\n", "$-1\r\n"} {
		w := resp.Writer{Proto: 2}
		if !n.Exec(s, command.Lookup(get[0]), get, &w, false) || string(w.Buf) != want {
			t.Errorf("%q, want %q", w.Buf, want)
		}
	}
}

// A client that is sent elsewhere would lose what it watches here.
func TestNobodyIsHintedWhileItWatches(t *testing.T) {
	n := alone(t, nil)
	s := &numbered{id: 1}
	runAs(t, n, s, 2, "WATCH", "k")
	n.refreshHints.begin(1)
	if v := runAs(t, n, s, 2, "GET", "k"); v.Kind == resp.Error {
		t.Errorf("while it watches: %q", v.Text())
	}
	runAs(t, n, s, 2, "UNWATCH")
	if v := runAs(t, n, s, 2, "GET", "k"); v.Text() != "MOVED 7629 127.0.0.1:7001" {
		t.Errorf("afterwards: %q", v.Text())
	}
}

type stackExchange struct{ numbered }

func (*stackExchange) Library() string { return "SE.Redis-suffix" }

func TestOneCrashSlowedEverySurvivorForGood(t *testing.T) {
	defer func(usual time.Duration) { luavm.TrialTime = usual }(luavm.TrialTime)
	luavm.TrialTime = time.Hour // see staysOnLoop

	n := withScripts(t, false, nil)
	n.refreshHints.begin(2)

	hinted := &numbered{id: 1}
	if v := runAs(t, n, hinted, 2, "GET", "k"); v.Kind != resp.Error {
		t.Fatalf("no hint: %q", v.Text())
	}

	for name, s := range map[string]Session{"hinted": hinted, "only writing": &numbered{id: 2}, "never hinted": &stackExchange{numbered{id: 2}}, "new": &numbered{id: 3}} {
		w := resp.Writer{Proto: 2}
		incr := bytes.Fields([]byte("INCR k"))
		if !n.ExecIn(7629, s, command.Lookup(incr[0]), incr, &w) {
			t.Errorf("a %s session cannot take the short path", name)
		}

		runAs(t, n, s, 2, "EVAL", "return(1)", "1", "k")
		eval := bytes.Fields([]byte("EVAL return(1) 1 k"))
		if !n.Exec(s, command.Lookup(eval[0]), eval, &w, false) {
			t.Errorf("the script of a %s session needs a worker", name)
		}
	}
}
