package acl

import (
	"strings"
	"testing"
)

func TestADenialOfARedisCommandCoversOursUnlessARuleNamesThem(t *testing.T) {
	for _, c := range []struct{ rules, denied, allowed string }{
		{"+@all", "", "delprefix a; ring browse keys; ring stop keep"},
		{"+@all -flushall", "delprefix a; ring stop discard", "ring browse keys; ring restart now; del a"},
		{"+@all -flushdb", "delprefix a", "ring stop keep"},
		{"+@all -del", "delprefix a; ring meta k md x; ring meta k MD x", "ring meta k mg x"},
		{"+@all -get -set", "hotkeys copy k; ring meta k mg x; ring meta k ms x; ring offer 1 k 0 v", "ring meta k md x"},
		{"+@all -keys", "ring browse keys; ring hotkeys; ring hot; ring bigkeys; ring protection", "hotkeys report s; ring status"},
		{"+@all -scan", "ring browse prefixes; hotkeys report s", "delprefix a"},
		{"+@all -shutdown", "ring stop keep; ring restart now; ring drain n", "ring nodes"},
		{"+@all -config", "ring maxvalue 1mb; ring class remove a; ring rules; ring link remove a", "ring link status"},
		{"+@all -config|set", "ring protect remove a", "ring rules"},
		{"+@all -slowlog", "ring inspect logs n", "ring inspect view"},
		{"+@all -cluster", "ring pin 1 n; ring forget n; ring weight n 2", "ring status"},
		{"+@all -@dangerous", "delprefix a; ring browse keys", "hotkeys report s; hotkeys copy k"},
		{"+@read +@connection", "", "hotkeys report s; hotkeys copy k"},
		{"+@admin", "ring browse keys", "ring status; ring restart now; ring maxvalue 1mb"},

		{"+@all -flushall +delprefix", "ring stop discard", "delprefix a"},
		{"+@all +delprefix -flushall", "", "delprefix a"},
		{"+@all -keys +ring|browse", "ring bigkeys", "ring browse keys"},
		{"+@all -keys -shutdown +ring -ring|stop", "ring stop keep", "ring browse keys; ring restart now"},
		{"+@all -get +hotkeys", "hotkeys copy k", ""},
		{"+delprefix +@all -flushall", "delprefix a", ""},
		{"+@all -flushall +delprefix -delprefix +@keyspace -flushdb", "delprefix a", ""},
		{"+@all -flushall (~a* +delprefix)", "delprefix b", "delprefix a"},
	} {
		given := rulesOf(t, "~* "+c.rules)

		saved := New()
		if _, err := saved.Load("file", given.Line("x")); err != nil {
			t.Fatal(err)
		}

		for form, rules := range map[string]*Rules{"as given": given, "saved and loaded": saved.Get("x").Rules()} {
			for lines, want := range map[string]bool{c.denied: false, c.allowed: true} {
				for line := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == ';' }) {
					if got := rules.Check(lookup(t, line)).Reason == Allowed; got != want {
						t.Errorf("%q, %s: %q is allowed: %v, want %v", c.rules, form, line, got, want)
					}
				}
			}
		}
	}
}

func TestWhoeverMayListOrCountKeysMayAskForSlotsButNotScan(t *testing.T) {
	for rules, want := range map[string]bool{"+keys": true, "+dbsize": true, "+@all -scan": true, "+@all -scan -keys -dbsize": false} {
		user := rulesOf(t, "~* "+rules)

		if got := user.Check(lookup(t, "scan 0 slotsonly")).Reason == Allowed; got != want {
			t.Errorf("%q may ask for slots: %v, want %v", rules, got, want)
		}

		for _, line := range []string{"scan 0", "scan 0 withslots", "scan 0 match slotsonly", "scan 0 slotsonly withslots"} {
			if user.Check(lookup(t, line)).Reason == Allowed {
				t.Errorf("%q allows %q", rules, line)
			}
		}
	}
}

func TestNamingOneOfOurCommandsOutlastsALaterDenial(t *testing.T) {
	users := New()
	if err := users.Set("x", strings.Fields("~* &* +@all +delprefix")); err != nil {
		t.Fatal(err)
	}
	if !users.Get("x").Rules().Unrestricted {
		t.Error("a user who is denied nothing is restricted")
	}

	if err := users.Set("x", []string{"-flushall"}); err != nil {
		t.Fatal(err)
	}
	if got, want := users.Get("x").Rules().Selectors()[0].Commands, "+@all +delprefix -flushall"; got != want {
		t.Errorf("the rules are %q, want %q", got, want)
	}
}
