package purge

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// lone is a cluster of one node with a key "page:N" in each of its first 2000 slots.
func lone(t *testing.T, change func(*Options)) (*Service, *engine.Engine) {
	e, err := engine.New(engine.Options{Seed: 1, MaxBytes: 8 << 20, NoBackground: true, Now: func() int64 { return time.Now().UnixMilli() }})
	if err != nil {
		t.Fatal(err)
	}
	for slot := range uint16(engine.Slots) {
		e.SetServing(slot, true)
	}
	for slot := range uint16(2000) {
		_ = e.Set(slot, fmt.Append(nil, "page:", slot), nil, 0)
	}
	self := topology.Member{ID: topology.NodeID{1}, Host: "a", Port: 1, State: topology.Active, Weight: 1, Boot: 1, Sequence: 1}
	view, err := topology.NewView(topology.Params{}, nil, []topology.Member{self}, nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Purging: func(engine.Prefix) func() { return func() {} },
		ID: self.ID, Engine: e, View: func() *topology.View { return view },
		CopiesCaughtUp: func(context.Context) bool { return true }, NearCaches: func() bool { return false }, Record: func(event.Event) {}}
	change(&o)
	s := New(t.Context(), o)
	t.Cleanup(func() {
		s.Close()
		_ = e.Close()
	})
	return s, e
}

func run(t *testing.T, s *Service, line string) string {
	var w resp.Writer
	s.Delete(t.Context(), "", 0, bytes.Split([]byte(line), []byte(" ")), &w)
	return strings.TrimSpace(string(w.Buf))
}

func TestReplies(t *testing.T) {
	never := func(ctx context.Context) bool { return await.Sleep(ctx, time.Hour) }
	for _, tc := range []struct {
		line, reply string
		change      func(*Options)
		left        int64
		takes       time.Duration
	}{
		{line: "DELPREFIX page:19", reply: ":111", left: 1889},
		{line: "DELPREFIX page: dryrun", reply: ":2000", left: 2000},
		{line: "DELPREFIX page:*", reply: ":0", left: 2000},
		{line: "DELPREFIX ", reply: "-ERR the prefix is empty", left: 2000},
		{line: "DELPREFIX " + strings.Repeat("p", 513), reply: "-ERR the prefix has 513 bytes, limit 512", left: 2000},
		{line: "DELPREFIX page: JOB", reply: "-ERR syntax error", left: 2000},
		{line: "DELPREFIX page: JOB -1", reply: "-ERR invalid job", left: 2000},
		{line: "DELPREFIX page:", reply: ":2000", takes: nearLag,
			change: func(o *Options) { o.NearCaches = func() bool { return true } }},
		{line: "DELPREFIX page:", reply: "for the replicas of a:1, and is incomplete", left: 2000 - confirmSlots, takes: time.Minute,
			change: func(o *Options) { o.CopiesCaughtUp = never }},
	} {
		synctest.Test(t, func(t *testing.T) {
			if tc.change == nil {
				tc.change = func(*Options) {}
			}
			s, e := lone(t, tc.change)
			began := time.Now()
			reply, took := run(t, s, tc.line), time.Since(began)
			if !strings.Contains(reply, tc.reply) || e.Stats().Keys != tc.left || took < tc.takes || took > tc.takes+time.Second/2 {
				t.Errorf("%.40s: %q after %v, %d keys left", tc.line, reply, took, e.Stats().Keys)
			}
		})
	}
}

func TestARequestThatWaitedInASocketDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, e := lone(t, func(*Options) {})
		o := order{id: 1, Prefix: engine.Prefix{Text: "page:"}}
		first, _ := s.advance(o, "", 0)
		await.Sleep(t.Context(), time.Minute)
		_, _ = s.advance(o, "", first.Clock)
		await.Sleep(t.Context(), time.Minute)
		if keys := e.Stats().Keys; keys != 2000 {
			t.Errorf("%d keys are left", keys)
		}
	})
}

func TestAJobThatNobodyPollsStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func(ctx context.Context) bool { return await.Sleep(ctx, 2*pollWithin) }
		s, e := lone(t, func(o *Options) { o.CopiesCaughtUp = slow })
		run(t, s, "DELPREFIX page: JOB 0")
		await.Sleep(t.Context(), time.Hour)
		if keys := e.Stats().Keys; keys != 2000-confirmSlots {
			t.Errorf("%d keys are left", keys)
		}
	})
}
