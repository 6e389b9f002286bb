package protect_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func (c cluster) rulesAt(name string) (rules []string) {
	var p controlapi.Protection
	if err := controlapi.Read(c.Do(name, "RING", "PROTECTION"), &p); err != nil {
		c.t.Fatal(err)
	}
	for _, r := range p.Rules {
		rules = append(rules, r.Rule)
	}
	return rules
}

func TestRulesReachAllMembersAndOutliveThem(t *testing.T) {
	simulate(t, "* jitter=5%", func(t *testing.T, c cluster) {
		c.Add("b", "a")
		c.order("SET", "page:* collapse=1s")
		c.order("SET", "page:* early=on COLLAPSE=0.5s")
		c.order("SET", "gone:* off")
		c.order("REMOVE", "gone:*")
		const want = "[page:* collapse=500ms early=on * jitter=5%]"
		equal(t, c.rulesAt("b"), want)
		c.Kill("a")
		c.Kill("b")
		c.Add("b")
		equal(t, c.rulesAt("b"), want)
	})
}

func TestBadOrders(t *testing.T) {
	simulate(t, "", func(t *testing.T, c cluster) {
		for i := range 128 {
			c.order("SET", fmt.Sprintf("k%d:* off", i))
		}
		for order, want := range map[string]string{
			"PROTECT|SET|one:* off": "128 rules, the limit", "PROTECT|REMOVE|k*": "no rule was set for exactly k*", "PROTECT|FOO|x": "syntax error",
			"PROTECT|SET|k1:* collapse=5": "with its unit", "PROTECTION|TRY|k1:*": "has no options", "PROTECTION|TRY": "syntax error",
		} {
			if got := c.Do("a", strings.Split("RING|"+order, "|")...).Text(); !strings.Contains(got, want) {
				t.Errorf("%s: %s", order, got)
			}
		}
	})
}

func TestAdviceAndWhatItSaved(t *testing.T) {
	long(t)
	simulate(t, "", func(t *testing.T, c cluster) {
		c.crowd(20, "page:1", 50*ms, 12*time.Second)
		c.crowd(1, "calm:1", 50*ms, 0)
		r := c.dial()
		r.do("GET row:1")
		c.dial().do("DEL row:1")
		r.do("SET row:1 old")
		var rows []string
		for _, p := range c.report().Prefixes {
			rows = append(rows, fmt.Sprintf("{Keys:%s PerMinute:%+v Rule:%s Advice:%s}", p.Keys, p.PerMinute, p.Rule, p.Advice))
		}
		equal(t, rows, "[{Keys:page:* PerMinute:{Loads:1195 Duplicates:1135 Unfilled:0 AfterDelete:0 Raced:0 LoadMS:50} Rule: Advice:page:* collapse=500ms early=on} "+
			"{Keys:row:* PerMinute:{Loads:5 Duplicates:0 Unfilled:0 AfterDelete:5 Raced:5 LoadMS:0} Rule: Advice:row:* overtaken=2s} "+
			"{Keys:calm:* PerMinute:{Loads:5 Duplicates:0 Unfilled:0 AfterDelete:0 Raced:0 LoadMS:50} Rule: Advice:}]")
		for rule, saved := range map[string]string{"page:* collapse=500ms": "1135", "page:* collapse=20ms": "0", "page:2* collapse=1s": "0"} {
			var trial controlapi.ProtectTrial
			equal(t, controlapi.Read(c.Do("a", "RING", "PROTECTION", "TRY", rule), &trial), "<nil>")
			equal(t, trial.Saved, saved)
		}
		c.order("SET", collapse)
		c.crowd(20, "page:1", 50*ms, 12*time.Second)
		p := c.report()
		rule := p.Rules[0]
		if rule.Before.Loads != 1195 || rule.Now.Loads < 50 || rule.Now.Loads > 60 || rule.Now.Duplicates > 0 || rule.Counts.Saved != 19*rule.Counts.Misses {
			t.Errorf("%+v", rule)
		}
		if text := fmt.Sprint(p.Prefixes); strings.Count(text, collapse) != 1 {
			t.Errorf("the rule is not in force, or advised again: %s", text)
		}
	})
}

// Django's get_or_set stores so.
func TestEarlyIsNotAdvisedWhereStoresOnlyAdd(t *testing.T) {
	simulate(t, "", func(t *testing.T, c cluster) {
		r := c.dial()
		for range 3 {
			r.do("GET a:1; GET a:1; GET a:1; GET b:1; GET b:1")
			pass(10 * ms)
			r.do(times("SET a:1 v nx PX 50", 3) + ";" + times("SET b:1 NX PX 50", 2))
			pass(100 * ms)
		}
		p := c.report().Prefixes
		equal(t, p[0].Advice+", "+p[1].Advice, "a:* collapse=500ms, b:* collapse=500ms early=on")
	})
}

// Far more keys miss than the sample follows, and one of them stampedes.
func TestSampleEstimatesABusyNode(t *testing.T) {
	long(t)
	simulate(t, "", func(t *testing.T, c cluster) {
		r, began := c.dial(), time.Now()
		for round := range 300 {
			var batch strings.Builder
			for i := range 100 {
				fmt.Fprintf(&batch, "GET user:%d:%d; SET user:%[1]d:%[2]d v;", round, i)
			}
			if round%10 == 0 {
				batch.WriteString(strings.Repeat("GET page:home;", 300) + times("SET page:home v PX 500", 300))
			}
			r.do(batch.String())
			pass(100 * ms)
		}
		p := c.report().Prefixes
		near := func(perMinute int64, all float64) bool {
			got := float64(perMinute) * time.Since(began).Minutes()
			return got > 0.8*all && got < 1.2*all
		}
		if len(p) != 2 || !near(p[0].PerMinute.Duplicates, 30*299) || !near(p[1].PerMinute.Loads, 30_000) || p[1].PerMinute.Duplicates > 0 {
			t.Errorf("%+v", p)
		}
	})
}

func TestNamesObeyTheACL(t *testing.T) {
	users := func(o *node.Options) { o.Users = []string{"shop on >shop ~shop:* +@all"} }
	simulateWith(t, users, "secret:* jitter=1%", func(t *testing.T, c cluster) {
		c.crowd(3, "secret:1", ms, 0)
		c.crowd(3, "shop:1", ms, 0)
		shop := c.dialAs("a", "shop")
		if got := shop.do("RING PROTECTION"); strings.Contains(got, "secret") || !strings.Contains(got, "shop:* collapse") {
			t.Error(got)
		}
		shop.want("RING PROTECT REMOVE secret:*", "ERR this user has no permissions to access the keys secret:*")
	})
}
