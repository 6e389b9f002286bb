package protect

import (
	"fmt"
	"testing"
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
	stored := record{Keys: "k*", Rule: whole, Stamp: 5, Writer: "a"}.split(nil)
	if got := fmt.Sprint(stored); got != "[{k* k* collapse=1s 5 a  0 0 0} {k* + "+whole+" 5 a  0 0 0}]" {
		t.Errorf("stored as %s", got)
	}

	for want, byEarlierRelease := range map[string][]record{
		"[" + whole + "]":  nil,
		"[k* collapse=1s]": {{Keys: "k*", Rule: "k* collapse=1s", Stamp: 6, Writer: "b"}},
		"[]":               {{Keys: "k*", Stamp: 6, Writer: "b"}},
	} {
		if got := inForce(ruleSchema().Merge(stored, byEarlierRelease)); got != want {
			t.Errorf("%s in force, want %s", got, want)
		}
	}
}
