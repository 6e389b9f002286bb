package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pause "github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/alert"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// watchedSim is three nodes with real gossip. The clock of b is 90 s ahead.
type watchedSim struct {
	*Sim
	t      *testing.T
	clocks *Clocks
}

func withHistory(t *testing.T, story func(t *testing.T, s watchedSim)) { withHistoryOf(t, nil, story) }

func withHistoryOf(t *testing.T, change func(*node.Options), story func(t *testing.T, s watchedSim)) {
	synctest.Test(t, func(t *testing.T) {
		s := watchedSim{NewSim(t), t, NewClocks()}
		defer s.Close()
		s.Change = change
		s.Gossip, s.Clock = NewGossipNet(s.Net), s.clocks.Of
		s.clocks.Away("b", 90*time.Second)
		s.Add("a")
		s.Add("b", "a")
		s.Add("c", "a")
		s.pass(5.5)
		story(t, s)
	})
}

func (s watchedSim) pass(seconds float64) { pause.Sleep(s.t.Context(), time.Duration(seconds*1e9)) }

func (s watchedSim) ring(at, args string) string {
	return s.Do(at, strings.Fields("RING "+args)...).Text()
}

func (s watchedSim) clusterReport(at, args string) (p diagnose.ClusterReport) {
	s.t.Helper()
	if text := s.ring(at, "HISTORY PICTURE "+args); json.Unmarshal([]byte(text), &p) != nil {
		s.t.Fatal(text)
	}
	return p
}

func TestTheDeadCanBeAskedAndGetTheirPastBack(t *testing.T) {
	withHistory(t, func(t *testing.T, s watchedSim) {
		for range 17 {
			s.Do("b", "DBSIZE")
		}
		counted := time.Now().UnixMilli()
		s.ring("b", "NOTE deploy v2")
		s.ring("b", "GAUGE db_qps 12.5")
		s.pass(2)
		check := func(when string, gone int) {
			var h controlapi.History
			err := controlapi.Read(s.Do("a", "RING", "HISTORY", "NODE", "b:7001"), &h)
			i := slices.IndexFunc(h.Rows, func(r []int64) bool { return r[2] == 17 && r[0] <= counted && counted < r[0]+1000 })
			if err != nil || i < 0 || len(h.Gone) != gone || len(h.Gauges) != 1 || !slices.Equal(h.Gauges[0].Values, []float64{12.5}) {
				t.Errorf("%s: %v, %+v", when, err, h)
			}
			if text := s.ring("c", "HISTORY EVENTS"); strings.Count(text, "deploy v2 (by user default)") != 1 {
				t.Errorf("%s: %s", when, text)
			}
			if text := s.ring("c", "HISTORY CURVES SINCE -60000"); !strings.Contains(text, ",17,") || !strings.Contains(text, "12.5") {
				t.Errorf("%s: %s", when, text)
			}
		}
		check("alive", 0)
		s.Kill("b")
		killed := time.Now().UnixMilli()
		check("just killed", 0)
		s.pass(8)
		check("dead", 1)
		live := s.clusterReport("a", "").TopFinding
		s.clocks.Away("b", time.Hour)
		s.Add("b", "a")
		s.pass(4)
		check("restarted with another clock", 0)
		for _, f := range []diagnose.Finding{live, s.clusterReport("c", fmt.Sprint("AT ", killed+6000)).TopFinding} {
			if f.Rule != "out" || f.Addr != "b:7001" || f.Cause != "process_ended" || f.SinceMS > killed || f.SinceMS < killed-1000 {
				t.Errorf("killed at %d: %+v", killed, f)
			}
		}
		if before, now := s.clusterReport("a", fmt.Sprint("AT ", killed-1)).TopFinding, s.clusterReport("a", "").TopFinding; before.Rule != "ok" || now.Rule != "returned" {
			t.Errorf("%+v, then %+v", before, now)
		}
	})
}

func TestASilentMemberDelaysNoClusterReport(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	withHistory(t, func(t *testing.T, s watchedSim) {
		cut := func(on bool) {
			s.Net.Block("a", "c", on)
			s.Net.Block("b", "c", on)
		}
		s.clusterReport("a", "")
		cut(true)
		var said []string
		var waited time.Duration
		for range 45 {
			s.pass(1)
			began := time.Now()
			f := s.clusterReport("a", "").TopFinding
			said, waited = append(said, f.Rule+f.Addr), waited+time.Since(began)
		}
		said = slices.Compact(said)
		if waited > 200*time.Millisecond || !slices.Equal(said, []string{"ok", "silentc:7001", "outc:7001"}) {
			t.Errorf("%v, after waiting for %v in all", said, waited)
		}
		if f := s.clusterReport("c", "").TopFinding; f.Rule != "isolated" {
			t.Errorf("%+v", f)
		}
		cut(false)
		s.pass(20)
		for _, at := range []string{"a", "c"} {
			if now, then := s.clusterReport(at, "").TopFinding, s.clusterReport(at, "AT -22000").TopFinding; !slices.Equal(append(now.Addrs, then.Addrs...), []string{"c:7001", "c:7001"}) {
				t.Errorf("%s blames others: %+v, before that %+v", at, now, then)
			}
		}
	})
}

func TestChangesHaveAuthorsAndReports(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	// A report counts the keys that travel, and those with a replica at their new owner do not.
	withHistoryOf(t, withoutReplicas, func(t *testing.T, s watchedSim) {
		for i := range 200 {
			s.Follow(2, "a", "SET", fmt.Sprint(i), "v")
		}
		s.pass(1)
		before := s.clusterReport("c", "").Members[1].Figures
		s.ring("a", "WEIGHT b:7001 2")
		s.pass(45)
		p := s.clusterReport("c", "")
		after, r := p.Members[1].Figures, p.Summaries[0]
		if r.Kind != "weight" || r.User != "default" || r.EndedMS == 0 || r.Keys < after.Keys-before.Keys || r.Keys > 100 || r.Slots < after.Slots-before.Slots || r.Slots == 0 {
			t.Errorf("%+v", r)
		}
		if p.TopFinding.Rule != "ok" || p.LastChange.Code != event.WeightOrdered {
			t.Errorf("%+v, %+v", p.TopFinding, p.LastChange)
		}
		s.Do("b", "CONFIG", "SET", "requirepass", "hush", "maxmemory", "32mb")
		if text := s.ring("a", "HISTORY EVENTS"); strings.Contains(text, "hush") || !strings.Contains(text, "maxmemory is set to 32mb") {
			t.Error(text)
		}
	})
}

func TestHistoryCommandsExplainBadArguments(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	withHistory(t, func(t *testing.T, s watchedSim) {
		for i := range 8 {
			s.ring("a", fmt.Sprint("GAUGE g", i, " 1"))
		}
		for args, want := range map[string]string{
			"GAUGE ninth 1": "limit of 8", "GAUGE g0 NaN": "from 0 to", "GAUGE g0 1,5": "from 0 to", "GAUGE \x1b 1": "printable",
			"NOTE " + strings.Repeat("x", 201): "1 to 200", "HISTORY NODE": "syntax", "HISTORY AT 5": "expected NODE", "HISTORY STEP 0": "1 to 3600",
			"HISTORY NODE 6": "several", "HISTORY NODE z": "no member", "history picture at 5": "24 hours", "HISTORY SINCE -1 UNTIL -2": "after",
			fmt.Sprint("HISTORY SINCE ", time.Now().UnixMicro()): "milliseconds", fmt.Sprint("HISTORY UNTIL ", time.Now().UnixNano()): "milliseconds", "HISTORY CURVE": "CURVES",
			fmt.Sprint("HISTORY SINCE ", time.Now().Unix()): "milliseconds", "HISTORY CURVES UNTIL 1": "[", "HISTORY CURVES SINCE 9223372036854775807": "[",
		} {
			if got := s.ring("a", args); !strings.Contains(got, want) {
				t.Errorf("%s: %s", args, got)
			}
		}
	})
}

// inbox takes the place of the network for a node's alerts.
type inbox struct {
	from string
	got  chan string
}

func (in inbox) RoundTrip(r *http.Request) (*http.Response, error) {
	var m struct{ Status, Addr string }
	err := json.NewDecoder(r.Body).Decode(&m)
	in.got <- in.from + ": " + m.Status + " " + m.Addr
	return &http.Response{StatusCode: 200, Body: io.NopCloser(strings.NewReader(""))}, err
}

// alerts returns what the nodes post during a story, which may start and stop their senders.
func (s watchedSim) alerts(story func(run func(string), stop map[string]func())) (all []string) {
	var senders sync.WaitGroup
	got, stop := make(chan string, 100), map[string]func(){}
	run := func(name string) {
		ctx, cancel := context.WithCancel(s.t.Context())
		src := s.Get(name).Node.Collector()
		stop[name] = cancel
		senders.Go(func() {
			alert.Run(ctx, src, alert.Options{URL: "http://127.0.0.1/", Transport: inbox{name, got}, Logger: slog.New(slog.DiscardHandler)})
		})
	}
	run("a")
	run("b")
	run("c")
	s.pass(5)
	story(run, stop)
	for _, cancel := range stop {
		cancel()
	}
	senders.Wait()
	for len(got) > 0 {
		all = append(all, <-got)
	}
	return all
}

func TestOneNodeSendsAlertsAndAnotherIfItDies(t *testing.T) {
	withHistory(t, func(t *testing.T, s watchedSim) {
		all := s.alerts(func(run func(string), stop map[string]func()) {
			stop["a"]()
			s.Kill("a")
			s.pass(10)
			s.Add("a", "b")
			run("a")
			s.pass(25)
		})
		if !slices.Equal(all, []string{"b: firing a:7001", "a: resolved a:7001"}) {
			t.Error(all)
		}
	})
}

func TestAnAlertFromASplitWasNeverResolved(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	withHistory(t, func(t *testing.T, s watchedSim) {
		all := s.alerts(func(func(string), map[string]func()) {
			for _, cut := range []bool{true, false} {
				s.Net.Block("a", "b", cut)
				s.Net.Block("a", "c", cut)
				s.pass(45)
			}
		})
		if want := []string{"a: firing a:7001", "a: resolved a:7001", "b: firing a:7001", "b: resolved a:7001"}; !slices.Equal(slices.Compact(slices.Sorted(slices.Values(all))), want) {
			t.Error(all)
		}
	})
}
