package controlapi

import (
	"strings"
	"testing"
)

func TestRestartLostKeysInSilence(t *testing.T) {
	member := func(id string, keys int64, r Removals) Node {
		return Node{ID: id, Figures: Figures{Keys: keys, Removals: r}}
	}
	old := Removals{Ended: 500, Evicted: 500, Dropped: 500}
	before := []Node{member("restarted", 100, old), member("other", 100, old)}

	for name, c := range map[string]struct {
		keys    int64
		removed Removals
		want    string
	}{
		"all kept":                  {100, Removals{}, ""},
		"expired":                   {90, Removals{Ended: 10}, ""},
		"evicted for new keys":      {100, Removals{Evicted: 30}, ""},
		"evicted for nothing":       {90, Removals{Ended: 50, Evicted: 30}, "about 10 of its 200"},
		"a full cache wavers":       {99, Removals{Evicted: 30}, ""},
		"one per cent evicted":      {98, Removals{Evicted: 30}, "about 2 of"},
		"few dropped while full":    {99, Removals{Evicted: 30, Dropped: 1}, "about 1 of"},
		"few lost with free memory": {99, Removals{}, "about 1 of"},
		"hidden by new keys":        {120, Removals{Dropped: 7}, "about 7 of"},
		"a release without counts":  {60, Removals{}, "about 40 of"},
	} {
		after := []Node{before[1], member("restarted", c.keys, c.removed)}
		got := RestartLoss(before, after, "restarted")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
