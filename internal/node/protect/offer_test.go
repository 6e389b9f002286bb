package protect_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// offered returns the patterns with advice, and why others have none.
func (c cluster) offered() string {
	var list []string
	for _, row := range c.report().Prefixes {
		if row.Advice != "" {
			list = append(list, row.Keys)
		} else if row.Withheld != "" {
			list = append(list, row.Keys+"="+row.Withheld)
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

func (c cluster) findings() (list []string) {
	for _, f := range diagnose.OfProtection(new(c.report()), "") {
		list = append(list, f.Level+" "+f.Rule)
	}
	return list
}

func TestAdviceCoveredLocksCountersAndLogins(t *testing.T) {
	const token = "0123456789abcdef0123456789abcdef"
	for name, test := range map[string]struct{ loaded, other, want string }{
		"Django":            {":1:homepage :1:product_7 site:1:top", "PING", ":1:homepage :1:product_* site:1:top"},
		"Laravel":           {"a_database_a_cache:home a_database_a_cache:" + token, "PING", "a_database_a_cache:" + token + " a_database_a_cache:home"},
		"Laravel's logins":  {"shop:" + token + "XyZwVuTs", "PING", "shop:*=others"},
		"IDs":               {"user:1:cart user:2:cart", "SET user:3:cart warmed", "user:*"},
		"names":             {"p:a p:b p:c p:d p:e p:f p:g p:h", "PING", "p:*"},
		"a released lock":   {"user:1", "SET user:9:busy me NX; DEL user:9:busy", "user:1"},
		"a script's count":  {"user:1", "EVAL redis.call('incr',KEYS[1]) 1 user:9:n; DEL user:9:n", "user:1"},
		"another database":  {"user:1", "SELECT 2; SET user:" + token + " ann", "user:1"},
		"a counter itself":  {"n:1", "INCR n:2", "n:*=others"},
		"rewritten, logins": {"s:1 session:1", times("SET s:2 ann", 5), "s:*=others session:*=others"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, "", func(t *testing.T, c cluster) {
				for key := range strings.FieldsSeq(test.loaded) {
					c.crowd(4, key, 50*ms, 0)
				}
				c.dial().do(test.other)
				equal(t, c.offered(), test.want)
			})
		})
	}
}

func TestTrialListsWhatElseARuleCoversOnAllMembers(t *testing.T) {
	simulate(t, "app:exempt:* off", func(t *testing.T, c cluster) {
		c.crowd(4, "app:page:1", 50*ms, 0)
		c.Add("b", "a")
		slot := ring.SlotString("x")
		c.Do("a", "RING", "PIN", fmt.Sprint(slot), "b:7001")
		c.Settled(slot)
		c.dialAs("b", "").want("INCR app:{x}:7; SETNX app:{x}:job me; SET app:{x}:0123456789abcdef01 ann; INCR app:exempt:{x}", "1; 1; OK; 1")

		var trial controlapi.ProtectTrial
		equal(t, controlapi.Read(c.Do("a", "RING", "PROTECTION", "TRY", "app:* collapse=2s"), &trial), "<nil>")
		equal(t, fmt.Sprint(trial.TimeoutMS, trial.Others), "3000 [{app:{x}:<id> counter} {app:{x}:job lock} {app:{x}:<token> stored}]")
	})
}

func TestOneClientsHabitsWereTakenForRaces(t *testing.T) {
	simulate(t, "", func(t *testing.T, c cluster) {
		r := c.dial()
		for i := range 10 {
			id := strings.NewReplacer("#", fmt.Sprint(i))
			r.do(id.Replace("GET twice:#; GET twice:#; HVALS hash:#; HVALS hash:#; GET text:#; GET new:#"))
			pass(100 * ms)
			r.do(id.Replace("SET twice:# v; EXPIRE twice:# 60; DEL hash:#; HSET hash:# a 1; HSET hash:# b 2; DEL text:#; SET text:# v; DEL new:#"))
			pass(100 * ms)
			r.do(id.Replace("GET new:#; SET new:# v"))
		}
		equal(t, c.offered(), "")
		equal(t, c.findings(), "[]")

		c.apart(5, "GET both:1; GET both:1")
		pass(50 * ms)
		c.apart(5, "SET both:1 v")
		equal(t, c.offered(), "both:*=rereads")
	})
}

func TestARuleThatDoesHarmIsAFinding(t *testing.T) {
	for rule, want := range map[string]string{"h:* holdoff=2s": "loads", "u:* collapse=500ms": "waits", "h:* overtaken=2s collapse=1s": ""} {
		simulate(t, rule, func(t *testing.T, c cluster) {
			// One after the other, such waits would be paused before they are many.
			for i := range 10 {
				c.dial().send(times(fmt.Sprint("GET u:", 100+i), 2))
			}

			r := c.dial()
			for i := range 60 {
				if key := fmt.Sprint(" h:", i%5); r.do("HVALS"+key) == "[]" {
					r.do("DEL" + key + "; HSET" + key + " f v; EXPIRE" + key + " 3600")
				}
				key := fmt.Sprint(" u:", i)
				r.do("GET" + key)
				r.do("GET" + key)
				r.do("SET" + key + " v")
				pass(300 * ms)
			}
			equal(t, c.report().Rules[0].Harm, want)
			equal(t, slices.Contains(c.findings(), "warning protect-harm"), fmt.Sprint(want != ""))

			pass(2*time.Minute + 2*time.Second)
			equal(t, c.findings(), "[]")
		})
	}
}

func TestAFloodOfMissingRowsIsAFinding(t *testing.T) {
	for _, test := range []struct {
		prefix        string
		keys          int
		level, remedy string
	}{{"row:", 20, "warning", "store a marker"}, {"row:", 2000, "warning", "check IDs"}, {"banned:", 2000, "info", "check IDs"}} {
		simulate(t, "", func(t *testing.T, c cluster) {
			c.crowd(1, "row:9999", 50*ms, 0)
			pass(time.Minute)
			r := c.dial()
			for i := range 2000 {
				r.do(fmt.Sprint("GET ", test.prefix, i%test.keys))
				pass(10 * ms)
			}

			p := c.report()
			equal(t, c.findings(), "["+test.level+" missing-rows]")
			remedy := diagnose.OfProtection(&p, "")[0].Details[1].EN
			if reads := p.Prefixes[0].Flood.Reads; reads < 4000 || reads > 8000 || !strings.Contains(remedy, test.remedy) {
				t.Errorf("%d of 6000 reads a minute: %s", reads, remedy)
			}

			pass(75 * time.Second)
			equal(t, c.findings(), "[]")
		})
	}
}
