package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestFindingsAroundAnOutage(t *testing.T) {
	const rule = "shop:page:* collapse=1s grace=10m when=outage"

	slow := []controlapi.LoadedPrefix{{Keys: "shop:*", Slowdown: controlapi.Slowdown{NowMS: 900, Offer: rule}}}
	failing := []controlapi.LoadedPrefix{{Keys: "shop:*", Flood: controlapi.Flood{Reads: 900, Loaded: true}}}
	waiting := []controlapi.ProtectRule{{Rule: rule}}
	rejected := []controlapi.ProtectRule{{Rule: rule, Keys: "shop:page:*", Grace: controlapi.Grace{SinceMS: 1, Rejected: true}}}
	declared := []controlapi.Outage{{Keys: "*", User: "ann", UntilMS: 30_000, Rules: []string{"shop:page:*"}}}
	elsewhere := []controlapi.Outage{{Keys: "blog:*", User: "ann"}}

	for _, test := range []struct {
		report      controlapi.Protection
		rules, says string
	}{
		{controlapi.Protection{Prefixes: slow}, "slow-loads", "rule try '" + rule},
		{controlapi.Protection{Prefixes: slow, Rules: waiting}, "slow-loads", "If the database is in trouble, declare"},
		{controlapi.Protection{Prefixes: slow, Outages: declared}, "outage", "ann has declared a database outage for * until 1970-01-01 00:00:30 UTC"},
		{controlapi.Protection{Prefixes: slow, Outages: elsewhere}, "outage slow-loads", "does nothing"},
		{controlapi.Protection{Prefixes: failing, Rules: rejected, Outages: declared}, "outage", "gain nothing"},
	} {
		found := OfProtectionTrouble(&test.report, "")

		var rules []string
		for _, f := range found {
			rules = append(rules, f.Rule)
		}
		if strings.Join(rules, " ") != test.rules || !strings.Contains(fmt.Sprint(found), test.says) {
			t.Errorf("got %+v, want %s with %q", found, test.rules, test.says)
		}
	}
}
