package diagnose

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	h "github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// set is six seconds in which the victim has these figures, after some events.
func set(figures h.Values, events ...event.Event) func(*cluster) {
	return func(c *cluster) {
		for _, e := range events {
			c.record(e)
		}
		c.run(6, func(v *h.Values) {
			for s, value := range figures {
				if value != 0 {
					v[s] = value
				}
			}
		})
	}
}

// misplace lets the victim report a fault of its placement.
func misplace(kind string) func(*cluster) {
	return func(c *cluster) {
		c.SetStatus(source(victim), Status{Placement: "mine", OwnCode: OwnCode{Placement: kind, PlacementSinceMS: c.AtMS + offsets[victim]}})
	}
}

var scenarios = []struct {
	rule, addr, cause, first string
	happen                   func(*cluster)
}{
	{"isolated", "n0:7001", "", "", func(c *cluster) {
		c.Members[1].Health, c.Members[2].Health, c.Members[3].Health = Silent, Silent, Silent
		c.run(5, nil)
	}},
	{"silent", victim, "unresponsive", "", func(c *cluster) {
		c.Members[1].Health = Silent
		c.run(5, nil)
	}},
	{"out", victim, "unresponsive", "", func(c *cluster) { c.kill(event.CauseSilent) }},
	{"out", victim, "shutdown", "", func(c *cluster) {
		c.record(event.New(event.Shutdown).By("chen"))
		c.kill(event.CauseRefused)
	}},
	{"out", victim, "process_ended", "node", func(c *cluster) {
		c.kill(event.CauseRefused)
		c.gauge *= 3
		c.run(6, nil)
	}},
	{"out", victim, "process_ended", "database", func(c *cluster) {
		c.gauge *= 2
		c.run(2, nil)
		c.kill(event.CauseRefused)
	}},
	{"out", victim, "process_ended", "same_time", func(c *cluster) {
		c.gauge *= 2
		c.kill(event.CauseRefused)
		c.run(4, nil)
	}},
	{"out", victim, "process_ended", "node", func(c *cluster) { // misses, from the next second on
		c.Members[1].Health, c.gauge, c.gauges = Silent, 0, [h.MaxGauges]h.GaugeName{}
		c.run(1, nil)
		c.reads *= 3
		c.kill(event.CauseRefused)
		c.run(4, nil)
	}},
	{"returned", victim, "process_ended", "", set(h.Values{}, event.New(event.Restarted))},
	{"machine_memory", victim, "machine_memory", "", set(h.Values{h.MachineFree: 1e8})},
	{"machine_memory", victim, "machine_memory", "", set(h.Values{h.MemoryPressure: 60})},
	{"starved", victim, "cpu_starved", "", set(h.Values{h.Stall: 4e5, h.Slowest: 4e5, h.RTT: 2e5})},
	{"throttled", victim, "cpu_throttled", "", set(h.Values{}, event.New(event.Throttled, 250))},
	{"saturated", victim, "", "", set(h.Values{}, event.New(event.HeavyClients, "10.0.0.9").Because(event.CauseSaturated))},
	{"flushed", victim, "flush", "", set(h.Values{h.Misses: 5000}, event.New(event.Flushed, "FLUSHALL").By("chen"))},
	{"evicting", victim, "memory_full", "", set(h.Values{h.Evicted: 900, h.Misses: 2000})},
	{"evicting", victim, "limit_lowered", "", set(h.Values{h.Evicted: 900, h.MemoryLimit: 1 << 30}, event.New(event.Configured, "maxmemory", "1gb").By("chen"))},
	{"slow_commands", victim, "slow_commands", "", set(h.Values{h.Slowest: 3e5})},
	{"slow_commands", victim, "slow_commands", "", func(c *cluster) {
		c.run(8, func(v *h.Values) { v[h.Slowest] = 3e5 * (1 - c.AtMS/second%2) })
	}},
	{"out", victim, "process_ended", "node", func(c *cluster) {
		c.kill(event.CauseRefused)
		c.gauge *= 1.4
		c.run(6, nil)
	}},
	{"overloaded", victim, "", "", set(h.Values{h.Commands: 40_000})},
	{"overloaded", victim, "hot_key", "", set(h.Values{h.Commands: 40_000}, event.New(event.HotKey, 12, 35_000))},
	{"late", victim, "", "", set(h.Values{h.RTT: 62_000})},
	{"client_limit", victim, "protected_mode", "", set(h.Values{h.Rejected: 3}, event.New(event.Denied, "10.0.0.9:4711"))},
	{"client_limit", victim, "max_clients", "", set(h.Values{h.Rejected: 3})},
	{"large_values", victim, "max_value", "", set(h.Values{h.Refused: 1})},
	{"logins", victim, "wrong_password", "", set(h.Values{h.LoginsFailed: 30, h.Errors: 30})},
	{"degraded", victim, "", "", func(c *cluster) {
		c.Members[1].Health = "degraded"
		set(h.Values{}, event.New(event.Health, "degraded", "alive"))(c)
	}},
	{"misses", "", "traffic", "", func(c *cluster) {
		c.reads *= 2
		c.run(6, nil)
	}},
	{"misses", "", "expiry", "", set(h.Values{h.Misses: 3000, h.Expired: 4000})},
	{"misses", "", "expiry", "", func(c *cluster) { // a burst of writes is no rise of the traffic that misses
		c.run(2, func(v *h.Values) { v[h.Commands] = 2e5 })
		set(h.Values{h.Misses: 3000, h.Expired: 4000})(c)
	}},
	{"misses", "", "", "", set(h.Values{h.Misses: 3000})},
	{"gauge", "", "outside", "", func(c *cluster) {
		c.gauge *= 2
		c.run(6, nil)
	}},
	{"twin_unheard", "", "", "", func(c *cluster) {
		c.run(6, nil)
		own := controlapi.Link{Name: "west", Total: controlapi.LinkFigures{State: controlapi.LinkDown, HeardMS: 6 * second}}
		c.SetStatus(source(victim), Status{Links: LinksOf([]controlapi.Link{own}, c.AtMS+offsets[victim])})
	}},
	{"errors", "", "", "", set(h.Values{h.Errors: 500})},
	{"proxy_client_limit", "", "", "", set(h.Values{}, event.New(event.ProxyRejected, 3, "10.0.0.9:6379"))},
	{"proxy_certificate", "", "", "", set(h.Values{}, event.New(event.ProxyCert, 3, "10.0.0.9:6379", victim, "x509: not for it"))},
	{"password_refused", victim, "", "", set(h.Values{h.LoginsFailed: 30}, event.New(event.ProxyPassword, 3, "10.0.0.9:6379", victim, "WRONGPASS"))},
	{"no_password", victim, "", "", func(c *cluster) {
		c.differ(Status{Login: LoginNeeded}, Status{Login: LoginOpen, StartedMS: c.AtMS + offsets[victim]})
	}},
	{"waiting", victim, "", "", func(c *cluster) {
		c.SetStatus(source(victim), Status{Waiting: Waiting{For: "10.0.0.9:7001", SinceMS: c.AtMS + offsets[victim]}})
	}},
	{"policy", victim, "panic", "", func(c *cluster) {
		c.SetStatus(source(victim), Status{OwnCode: OwnCode{PolicyPanicsSinceMS: c.AtMS + offsets[victim]}})
	}},
	{"placement", "", PlacementPanics, "", misplace(PlacementPanics)},
	{"placement", "", PlacementPanicsForReplicas, "", misplace(PlacementPanicsForReplicas)},
	{"placement", "", PlacementFilled, "", misplace(PlacementFilled)},
	{"too_few", "", "", "", func(c *cluster) {
		c.Expected = Expected{Members: 5, SinceMS: c.AtMS}
		c.run(70, nil)
	}},
	{"no_replica", victim, "", "", func(c *cluster) { c.lackReplica(70, 1) }},
	{"proxy_failed", "", "", "", set(h.Values{}, event.New(event.ProxyFailed, 97, "10.0.0.9:6379"))},
	{"stopped", victim, "", "", func(c *cluster) { c.leave("", 70) }},
	{"changing", victim, "", "", func(c *cluster) {
		c.SetStatus(source(victim), Status{Changes: []change{{Node: victim, BeganMS: c.AtMS + offsets[victim]}}})
		set(h.Values{h.MovedKeys: 100}, event.New(event.WeightBegan, 2, 1))(c)
	}},
	{"unusual", "", "", "", set(h.Values{h.Expired: 9000})},
	{"fading", "", "", "", func(c *cluster) {
		c.SetStatus(source(victim), Status{Fading: controlapi.Fading{Slots: 9, AgeingSlots: 2}})
	}},
	{"keys_lost", "", "no_room", "", set(h.Values{}, event.New(event.Dropped, 700, "no_room", ""))},
	{"keys_lost", "", "not_handed_over", "", set(h.Values{}, event.New(event.Loss, "left without handing over 50 keys: SHUTDOWN NOW"))},
	{"uncopied", victim, "", "", set(h.Values{h.CopiedKeys: 10, h.MeasuredKeys: 1000})},
	{"replicas", victim, "", "", func(c *cluster) { c.differ(Status{Replicas: new(1)}, Status{Replicas: new(0)}) }},
	{"replica_memory", victim, "", "", func(c *cluster) { c.differ(Status{ReplicaMemory: 0.5}, Status{ReplicaMemory: 0.25}) }},
	{"after_crash", victim, "", "", func(c *cluster) {
		c.choose("keep")
		c.SetStatus(source(victim), Status{AfterCrash: "fade"})
	}},
	{"spared_unread", victim, "spared_collections", "", set(h.Values{}, event.New(event.SparedUnread, 70, 40, 75))},
	{"spared_bound", victim, "spared_collections", "", func(c *cluster) {
		set(h.Values{h.Memory: 4 << 30})(c)
		c.SetStatus(source(victim), Status{SparedBound: 10})
	}},
	{"redirected", victim, "old_slot_table", "", set(h.Values{}, event.New(event.Redirected, "10.0.0.9:4711", "Lettuce"))},
	{"hot_unrelieved", victim, "no_consent", "", set(h.Values{}, event.New(event.HotKeyUnrelieved, 12, 35_000, "sku:*"))},
	{"unsupported", "", "", "", set(h.Values{}, event.New(event.Unsupported, "BRPOP", event.ReasonOmitted, "10.0.0.9:4711"))},
	{"unsupported_earlier", "", "", "", func(c *cluster) {
		c.record(event.New(event.Unsupported, "EXEC", event.ReasonCrossSlot, "10.0.0.9:4711"))
		c.AtMS += hour
		c.run(6, nil)
	}},
	{"keys_lost_earlier", "", "faded", "", func(c *cluster) {
		c.record(event.New(event.Dropped, 7, "faded", ""))
		c.run(70, nil)
	}},
	{"lost", victim, "", "", func(c *cluster) {
		c.kill(event.CauseRefused)
		c.AtMS += hour
		c.run(6, nil)
	}},
	{"full", victim, "", "", set(h.Values{h.Memory: 4 << 30})},
	{"capacity", "", "", "", func(c *cluster) { c.Add(source(victim), h.Decode(nil), nil, 1<<30) }},
	{"refusals", "", "", "", func(c *cluster) { c.run(1, func(v *h.Values) { v[h.Refused] = 214 }) }},
}

func TestEveryRule(t *testing.T) {
	untried := slices.Clone(rules)
	for i, sc := range scenarios {
		untried = slices.DeleteFunc(untried, func(r rule) bool { return r.name == sc.rule })
		c := newCluster(uint64(i))
		c.gauge = 1000
		c.run(120, nil)
		began := c.AtMS
		sc.happen(c)
		p := c.ClusterReport(c.State)
		f := p.TopFinding
		if f.Level == OK && len(p.Also) > 0 {
			f = p.Also[0]
		}
		t.Log(f.Title.EN, "|", f.Title.ZH)
		if f.Rule != sc.rule || f.Addr != sc.addr || f.Cause != sc.cause || p.First != sc.first {
			t.Errorf("want %+v, got %+v, first %q", sc, f, p.First)
		}
		if f.Incident() && (f.SinceMS < began-second || f.SinceMS > began+2*second || len(f.Steps) < 1 || len(f.Steps) > 3) {
			t.Errorf("%s: dated %d ms off, with %d steps", sc.rule, f.SinceMS-began, len(f.Steps))
		}
		if text, err := json.Marshal(p); err != nil || strings.Count(string(text), "null") != strings.Count(string(text), `"last_change":null`) {
			t.Errorf("%s: a list is null, or %v", sc.rule, err)
		}
	}
	for _, r := range untried {
		t.Errorf("rule %s has no scenario", r.name)
	}
}

func TestStoryOfAMachineThatRunsOutOfMemory(t *testing.T) {
	c, free := newCluster(1), int64(8<<30)
	c.gauge = 4800
	c.run(600, nil)
	c.run(200, func(v *h.Values) {
		free -= 40 << 20
		v[h.MachineFree] = free
	})
	set(h.Values{h.MachineFree: free, h.RTT: 62_000})(c)
	c.kill(event.CauseRefused)
	c.run(1, nil)
	for excess := 10_000.0; excess > 3800; excess *= 0.997 {
		c.gauge = 4800 + excess
		c.run(1, nil)
	}
	p := c.ClusterReport(c.State)
	story := fmt.Sprint(p.TopFinding, p.Timeline, p.Curves[0].Mark, p.Curves[0].Series)
	t.Log(story)
	for _, part := range []string{"is out, database load at 1.8×", "no more than usual", "All slots are served", "systemctl start", "as usual in about 7 minutes",
		"Free memory", "Round trip", "stops answering", "taken for dead", "db_qps", "Amachine_free"} {
		_, rest, found := strings.Cut(story, part)
		story = rest
		if !found {
			t.Fatalf("%q is missing, or out of order", part)
		}
	}
}

func TestASpikeAtTheStartHidSlowCommands(t *testing.T) {
	c := newCluster(1)
	c.run(6, nil)
	c.run(1, func(v *h.Values) { v[h.Slowest] = 2e5 })
	c.run(3, nil)
	set(h.Values{h.Slowest: 1e5})(c)
	if c.ClusterReport(c.State).TopFinding.Rule != "slow_commands" {
		t.Error(c.ClusterReport(c.State).TopFinding)
	}
}

func TestWhatIsNoIncident(t *testing.T) {
	for name, happen := range map[string]func(*cluster){
		"a load begins": func(c *cluster) {
			c.reads = 0
			c.run(100, nil)
			c.reads = 5000
		},
		"a lull ends": func(c *cluster) {
			c.run(900, nil)
			c.reads /= 10
			c.run(300, nil)
			c.reads *= 10
		},
		"a surge is over": func(c *cluster) {
			c.run(100, nil)
			c.reads *= 3
			c.run(20, nil)
			c.reads /= 3
		},
		"nodes are upgraded": func(c *cluster) {
			c.Members[2].Health, c.Members[3].Health = Silent, Silent
			c.run(100, nil)
			c.Members[2].Health, c.Members[3].Health = "alive", "alive"
		},
		"a node leaves": func(c *cluster) {
			c.run(100, nil)
			c.record(event.New(event.Left))
			c.Members, c.reads = slices.Delete(c.Members, 1, 2), c.reads*4/3
		},
	} {
		c := newCluster(1)
		happen(c)
		c.run(12, nil)
		if c.ClusterReport(c.State).TopFinding.Level != OK {
			t.Errorf("%s: %+v", name, c.ClusterReport(c.State).TopFinding)
		}
	}
}

func TestBothLanguagesUseEveryArgument(t *testing.T) {
	names, _ := filepath.Glob("*.go")
	texts := 0
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok && fmt.Sprint(call.Fun) == "say" {
				texts++
				for i := range 20 {
					if text := call.Args[i%2].(*ast.BasicLit).Value; text == `""` || strings.Contains(text, fmt.Sprint("{", i/2, "}")) != (i/2 < len(call.Args)-2) {
						t.Errorf("%s: argument %d of %s", name, i/2, text)
					}
				}
			}
		}
	}
	if texts < len(rules) {
		t.Errorf("only %d texts were found", texts)
	}
}
