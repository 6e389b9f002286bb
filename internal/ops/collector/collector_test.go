package collector

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

type caller = func(ctx context.Context, addr string, command []byte) (resp.Value, error)

// simulated is member i of a cluster, with invented figures and so many ms of them behind it.
func simulated(ctx context.Context, addrs []string, i int, past int64, call caller) *Service {
	var members []diagnose.Member
	for j, addr := range addrs {
		members = append(members, diagnose.Member{ID: fmt.Sprintf("%040x", j), Addr: addr, Self: i == j, State: "active", Health: "alive", Weight: 1})
	}
	sample := func(v *h.Values) {
		for s, usual := range (h.Values{h.Commands: 2e4, h.Hits: 15e3, h.Misses: 1e3, h.Expired: 500, h.BytesIn: 2e6, h.BytesOut: 1e7, h.CPU: 3e5,
			h.P99: 300, h.Slowest: 2000, h.Stall: 900, h.Clients: 200, h.Keys: 1e7, h.Memory: 4e9, h.Resident: 4e9, h.MachineFree: 8e9}) {
			if h.Series(s).Kind() != h.Count {
				v[s] = 0
			}
			v[s] += usual + rand.Int64N(min(usual/10+1, 1e6))
		}
		v[h.Slots], v[h.MemoryLimit], v[h.MachineMemory] = 16384/int64(len(addrs)), 8<<30, 16<<30
	}
	ask := func(ctx context.Context, addr, topic string, words ...string) (resp.Value, error) {
		return call(ctx, addr, resp.AppendCommandStrings(nil, append([]string{"RC.RING", topic}, words...)...))
	}
	s := New(ctx, Options{ID: members[i].ID, Addr: addrs[i], Now: func() int64 { return time.Now().UnixMilli() }, Ask: ask, Sample: sample,
		Members: func() []diagnose.Member { return members }, Changes: func() []controlapi.Change { return nil }, Record: func(event.Event) {}})
	for at := (s.started - past) / second * second; past > 0 && at+second <= s.started; at += second {
		r := h.Row{At: at, Span: second}
		sample(&r.V)
		s.store.Own.Add(&r)
	}
	s.store.Tidy(s.started)
	return s
}

// fleet connects simulated members in a bubble. One at "far" takes 300 ms to answer.
type fleet struct {
	addrs    []string
	services sync.Map
	stops    [50]func()
	frozen   sync.Map // addresses
}

func (f *fleet) call(ctx context.Context, addr string, command []byte) (resp.Value, error) {
	if _, ok := f.frozen.Load(addr); ok {
		<-ctx.Done()
		return resp.Value{}, ctx.Err()
	}
	var w resp.Writer
	args, _, _ := new(resp.ReplyParser).Next(command, nil)
	if s, ok := f.services.Load(addr); ok {
		s.(*Service).Serve(words(args), &w, true)
	} else {
		return resp.Value{}, net.ErrClosed
	}
	if strings.HasPrefix(addr, "far") {
		await.Sleep(ctx, 300*time.Millisecond)
	}
	v, _, err := new(resp.ReplyParser).Next(w.Buf, nil)
	return v, err
}

// start starts a member, or restarts it.
func (f *fleet) start(t *testing.T, i int, past int64) *Service {
	if f.stops[i] != nil {
		f.stops[i]()
	}
	ctx, cancel := context.WithCancel(t.Context())
	s := simulated(ctx, f.addrs, i, past, f.call)
	var wg sync.WaitGroup
	wg.Go(s.Run)
	f.stops[i] = func() {
		cancel()
		wg.Wait()
		f.services.Delete(f.addrs[i])
	}
	t.Cleanup(wg.Wait)
	f.services.Store(f.addrs[i], s)
	return s
}

func TestThePastSurvivesTwoRollingRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{addrs: []string{"a", "b", "c"}}
		s := f.start(t, 0, h.Hour)
		f.start(t, 1, 0)
		f.start(t, 2, 0)
		past := request{Read: &query{To: s.started, Step: h.CoarseStep}}
		want := s.answer(&past).Rows
		for _, i := range []int{1, 2, 0, 1, 2, 0} {
			await.Sleep(t.Context(), 3300*time.Millisecond)
			s = f.start(t, i, 0)
		}
		await.Sleep(t.Context(), 3*time.Second)
		if got := s.answer(&past).Rows; len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("%d bytes of %d came back", len(got), len(want))
		}
	})
}

func TestAFarMemberIsNoIncident(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{addrs: []string{"a", "b", "far"}}
		s := f.start(t, 0, 20*minute)
		f.start(t, 1, 20*minute)
		f.start(t, 2, 20*minute)
		for i := range 20 {
			await.Sleep(t.Context(), time.Second)
			began := time.Now()
			p, _ := s.ClusterReport(0)
			again, _ := s.ClusterReport(0)
			if p != again || p.TopFinding.Rule != "ok" || p.Members[2].Old || i > 0 && time.Since(began) > 0 {
				t.Fatalf("round %d, after %v: %+v, %+v", i, time.Since(began), p.TopFinding, p.Members)
			}
		}
		if p, _ := s.ClusterReport(s.started - 17*minute - second); p.TopFinding.Rule != "ok" || p.Total.Commands < 6e4 {
			t.Errorf("among rows of ten seconds: %+v, %+v", p.TopFinding, p.Total)
		}
		await.Sleep(t.Context(), 2*time.Minute)
		if v := <-s.live; v.analysis != nil {
			t.Error("rows are held although nobody looks")
		}
	})
}

func words(command resp.Value) (args [][]byte) {
	for _, e := range command.Elems {
		args = append(args, e.Str)
	}
	return args
}

func TestANodeThatJoinedLateLostItsPast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{addrs: []string{"a", "b"}}
		f.start(t, 0, minute)
		f.start(t, 1, 0)
		await.Sleep(t.Context(), 3*time.Second)
		f.stops[0]()
		s := simulated(t.Context(), f.addrs, 0, 0, f.call)
		members := s.o.Members()
		s.o.Members = func() []diagnose.Member { return members[:1+(s.o.Now()-s.started)/minute] }
		go s.Run()
		await.Sleep(t.Context(), 63*time.Second)
		if len(s.answer(&request{Read: &query{To: s.started}}).Rows) == 0 {
			t.Error("nothing came back")
		}
	})
}

func TestRelaysSaveCallsAndBlameNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{}
		for i := range 40 {
			f.addrs = append(f.addrs, fmt.Sprint("n", i))
		}
		for i := range 39 {
			f.start(t, i+1, 0)
		}
		var reads atomic.Int32
		var freezeRelay atomic.Bool
		s := simulated(t.Context(), f.addrs, 0, 0, func(ctx context.Context, addr string, command []byte) (resp.Value, error) {
			if bytes.Contains(command, []byte(`"read"`)) {
				reads.Add(1)
			}
			if bytes.Contains(command, []byte(`"relay"`)) && freezeRelay.Swap(false) {
				f.frozen.Store(addr, true)
			}
			return f.call(ctx, addr, command)
		})
		go s.Run()
		await.Sleep(t.Context(), 500*time.Millisecond)
		var p *diagnose.ClusterReport
		for round := range 7 {
			await.Sleep(t.Context(), 2*time.Second)
			reads.Store(0)
			freezeRelay.Store(round == 3)
			p, _ = s.ClusterReport(0)
			if round == 2 && reads.Load() != 2 {
				t.Errorf("%d calls for 40 members", reads.Load())
			}
			for _, m := range p.Members {
				if _, frozen := f.frozen.Load(m.Addr); !frozen && (m.Old || m.Health != "alive") {
					t.Fatalf("round %d: %+v", round, m)
				}
			}
		}
		if _, frozen := f.frozen.Load(p.TopFinding.Addr); !frozen || p.TopFinding.Rule != "silent" {
			t.Error(p.TopFinding)
		}
	})
}

func TestSnapshotsOutliveTheirNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{addrs: []string{"a", "b"}}
		s := f.start(t, 0, 0)
		f.start(t, 1, 0)
		expect := func(ago string, nodes int) {
			t.Helper()
			_, found, err := s.Snapshots(statusKind, ago)
			for _, taken := range found {
				err = errors.Join(err, taken.Unpack(new(diagnose.Status)))
			}
			if err != nil || len(found) != nodes {
				t.Errorf("at %s: %v, %v", ago, found, err)
			}
		}
		await.Sleep(t.Context(), 10*time.Second)
		f.stops[1]()
		await.Sleep(t.Context(), 10*time.Second)
		expect("-15000", 2)
		expect("-5000", 1)
		f.start(t, 1, 0)
		await.Sleep(t.Context(), 5*time.Second)
		expect("-20000", 2)
		expect("-10000", 1)
		expect("-1", 2)
	})
}

func TestAnIdleNodeTakesNoSnapshots(t *testing.T) {
	s, taken := simulated(t.Context(), []string{"a"}, 0, 0, nil), 0
	s.camera.subjects = []Subject{{Every: minute, OnEvent: true, Take: func() any {
		taken++
		return taken
	}}}
	r := h.Row{At: s.started, Span: second}
	hour := func() int {
		for taken = 0; r.At < s.started+h.Hour || (r.At-s.started)%h.Hour != 0; r.At += second {
			s.takeSnapshots(&r)
			r.V[h.Commands] = 0
		}
		r.At += second
		return taken
	}
	hour()
	idle := hour()
	r.V[h.Commands] = 1
	afterWork := hour()
	s.AddEvent(event.New(event.View))
	if idle != 0 || afterWork != 2 || hour() != eventRows {
		t.Errorf("%d when idle, %d after one command, %d after an event", idle, afterWork, taken)
	}
}

// A round does not wait for slow members, so their rows are as old as the last look.
func TestStatusBlamedTheHealthyNode(t *testing.T) {
	for _, tc := range []struct {
		frozen     []string
		rule, addr string
	}{{[]string{"b"}, "silent", "b"}, {[]string{"b", "far1", "far2"}, "isolated", "a"}} {
		synctest.Test(t, func(t *testing.T) {
			f := &fleet{addrs: []string{"a", "b", "far1", "far2"}}
			s := f.start(t, 0, minute)
			for i := 1; i < len(f.addrs); i++ {
				f.start(t, i, minute)
			}

			look := func() diagnose.Finding {
				next := time.After(2800 * time.Millisecond)
				p, _ := s.ClusterReport(0)
				<-next
				return p.TopFinding
			}
			look()

			for _, addr := range tc.frozen {
				f.frozen.Store(addr, true)
				f.stops[slices.Index(f.addrs, addr)]()
			}
			look()
			look()

			for range 3 {
				if top := look(); top.Rule != tc.rule || top.Addr != tc.addr {
					t.Errorf("%v are frozen: %s", tc.frozen, top.Title.EN)
				}
			}
		})
	}
}
