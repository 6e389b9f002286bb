package diagnose

import (
	"errors"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestStatusSaidAllIsWellDuringAStampede(t *testing.T) {
	seen := map[string]bool{}
	for rule, level := range map[string]string{"ok": OK, "changing": Info, "hot": Warning, "out": Critical} {
		for _, state := range []string{controlapi.StateOK, controlapi.StateChanging, controlapi.StateDegraded} {
			for _, duplicates := range []int64{1, 400} {
				p := controlapi.Protection{Prefixes: []controlapi.LoadedPrefix{{Keys: "page:*", Advice: "page:* collapse=500ms"}}}
				p.Prefixes[0].PerMinute.Duplicates = duplicates
				report := ClusterReport{TopFinding: Finding{Rule: rule, Level: level, Title: say("history", "history")}}
				status := controlapi.Status{State: state}
				report.Summarize(&status)
				want, _ := Agree(report.TopFinding, nil, slices.Concat(OfStatus(&status, ""), OfProtection(&p, "")))
				got := Headline(&status, func() (controlapi.Protection, error) { return p, nil })
				if got != want.Brief() {
					t.Errorf("%s, %s, %d duplicates: %+v, want %+v", rule, state, duplicates, got, want.Brief())
				}
				seen[got.Rule] = true
			}
		}
	}
	if !seen["protect"] || !seen["status"] {
		t.Errorf("the headlines were only %v", seen)
	}
	well := controlapi.Status{Finding: controlapi.Finding{Rule: "ok", Level: OK}}
	if got := Headline(&well, func() (p controlapi.Protection, err error) { return p, errors.New("NOPERM") }); got != well.Finding {
		t.Errorf("without advice: %+v", got)
	}
}
