package protect

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/node/rulestore"
)

func TestLaterOptionsLeaveEarlierReleasesTheRestOfARule(t *testing.T) {
	inForce := func(records []record) string {
		var rules []string
		for _, r := range records {
			if rule, ok := r.rule(records); ok {
				rules = append(rules, rule.String())
			}
		}
		return fmt.Sprint(rules)
	}

	const whole = "k* collapse=1s slow=5s overtaken=2s"
	stored := record{Base: rulestore.Base{Keys: "k*", Rule: whole, Stamp: 5, Writer: "a"}}.split(nil)
	const rest = `","stamp":5,"writer":"a","user":"","at_ms":0,"loads":0,"duplicates":0}`
	if got, _ := json.Marshal(stored); string(got) != `[{"keys":"k*","rule":"k* collapse=1s`+rest+`,{"keys":"k* +","rule":"`+whole+rest+"]" {
		t.Errorf("stored as %s", got)
	}

	for want, byEarlierRelease := range map[string][]record{
		"[" + whole + "]":  nil,
		"[k* collapse=1s]": {{Base: rulestore.Base{Keys: "k*", Rule: "k* collapse=1s", Stamp: 6, Writer: "b"}}},
		"[]":               {{Base: rulestore.Base{Keys: "k*", Stamp: 6, Writer: "b"}}},
	} {
		if got := inForce(ruleSchema().Merge(stored, byEarlierRelease)); got != want {
			t.Errorf("%s in force, want %s", got, want)
		}
	}
}

func TestYieldLeavesTheReleaseBeforeItsGrace(t *testing.T) {
	const known = "k* collapse=1s grace=10m"
	stored := record{Base: rulestore.Base{Keys: "k*", Rule: known + " yield=on"}}.split(nil)

	if len(stored) != 3 || stored[1].Keys != "k* + +" || stored[1].Rule != known {
		t.Errorf("stored as %+v", stored)
	}
	if rule, _ := stored[0].rule(stored); !rule.Yield {
		t.Errorf("read as %s", rule)
	}
}
