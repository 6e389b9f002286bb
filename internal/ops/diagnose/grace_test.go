package diagnose

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func TestStoppedDatabaseWasReportedAsMissingRows(t *testing.T) {
	const rule = "product:* collapse=1s grace=10m"

	for since, want := range map[int64]string{0: "missing-rows", 1000: "grace"} {
		found := OfProtectionTrouble(&controlapi.Protection{
			Rules:    []controlapi.ProtectRule{{Rule: rule, Keys: "product:*", Grace: controlapi.Grace{SinceMS: since}}},
			Prefixes: []controlapi.LoadedPrefix{{Rule: rule, Keys: "product:*", Flood: controlapi.Flood{Reads: 900, Loaded: true}}},
		}, "")

		if len(found) != 1 || found[0].Rule != want {
			t.Errorf("got %+v, want only %s", found, want)
		}
	}
}
