package node

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

func TestFreezeEndsWithoutASecondPhase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := alone(t, func(o *Options) { o.OnShutdown = func(string) { t.Error("the node stops") } })
		refuses := func(name string) bool { return n.Refuses(command.Lookup([]byte(name)), new(resp.Writer)) }
		peer := &fakeSession{attachment: &peerSession{proven: true}}
		phase := func(what, token, arg string) string { return runAs(t, n, peer, 2, "RC.RING", what, token, arg).Text() }
		if why := phase("FREEZE", "one", viewHash(n.View())); why != "" {
			t.Fatal(why)
		}
		if phase("FREEZE", "two", viewHash(n.View())) == "" || phase("THAW", "two", "") == "" {
			t.Error("a second stop interferes with the first")
		}
		if n.Ready() == nil || !refuses("set") || !refuses("eval") || !refuses("flushall") || refuses("get") {
			t.Error("a frozen node must serve reads only, and not be ready")
		}
		<-time.After(11 * time.Second)
		if n.Ready() != nil || refuses("set") || phase("STOP", "one", "KEEP") == "" {
			t.Error("the stop was not given up")
		}
	})
}

func TestStoppingClusterRefusesEmbeddedWrites(t *testing.T) {
	n, ctx := alone(t, func(o *Options) { o.OnShutdown = func(string) {} }), t.Context()
	run(t, n, 2, "SET", "k", "1")
	if why := runAs(t, n, proven(n.ID()), 2, "RC.RING", "FREEZE", "token", viewHash(n.View())).Text(); why != "" {
		t.Fatal(why)
	}
	_, deleted := n.Delete(ctx, "k")
	_, counted := n.Incr(ctx, "k", 1)
	for i, err := range []error{deleted, counted, n.Set(ctx, "k", nil, 0), n.Touch(ctx, "k", time.Hour)} {
		if !errors.Is(err, errs.ErrUnavailable) {
			t.Errorf("embedded write %d: %v", i, err)
		}
	}
	if v, err := n.Get(ctx, "k"); string(v) != "1" {
		t.Errorf("reads must go on and find the old value: %q, %v", v, err)
	}
}
