package protect

import (
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/node/rulestore"
)

func TestStoredExtensionsHoldUntilTheirRuleChanges(t *testing.T) {
	const whole = "k* collapse=1s grace=10m yield=on"

	recordOf := func(keys, rule string, stamp uint64) record {
		return record{Base: rulestore.Base{Keys: keys, Rule: rule, Stamp: stamp, Writer: "a"}}
	}
	stored := []record{recordOf("k*", "k* collapse=1s", 5), recordOf("k* + +", "k* collapse=1s grace=10m", 5), recordOf("k* + + +", whole, 5)}

	for name, c := range map[string]struct {
		change []record
		want   []string
		texts  int // records that are not removals
	}{
		"as 0.3.0 has stored it": {nil, []string{whole}, 3},
		"changed":                {recordOf("k*", "k* collapse=2s slow=5s", 6).split(stored), []string{"k* collapse=2s slow=5s"}, 1},
		"removed":                {recordOf("k*", "", 6).split(stored), nil, 0},
	} {
		records := ruleSchema().Merge(stored, c.change)

		var inForce []string
		texts := 0
		for _, r := range records {
			if rule, ok := r.rule(records); ok {
				inForce = append(inForce, rule.String())
			}
			if r.Rule != "" {
				texts++
			}
		}

		if !slices.Equal(inForce, c.want) || (texts != c.texts) {
			t.Errorf("%s: %q are in force, from %d records; want %q from %d", name, inForce, texts, c.want, c.texts)
		}
	}
}
