package reconcile

import (
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestUpgradeBringsDeletedKeysBack(t *testing.T) {
	const handedOver = 100_000
	const justAfter = handedOver - 30 // as an earlier release dates it
	const key = 7
	giver := Term{Process: 1, Ask: 1}
	taker := Term{Process: 2, Ask: 1}
	deleted := func(at int64) engine.Changes {
		return engine.Changes{Keys: []engine.Change{{Fingerprint: key, At: at}}}
	}

	for name, c := range map[string]struct {
		changes engine.Changes
		goes    bool
	}{
		"the taker's first delete":     {deleted(justAfter), true},
		"its flush":                    {engine.Changes{Flushed: justAfter}, true},
		"its flush of a database":      {engine.Changes{FlushedDBs: []engine.DBFlush{{At: justAfter}}}, true},
		"an older change of the giver": {deleted(handedOver - 2*handoverSkew), false},
		"the giver's unlisted changes": {engine.Changes{Unlisted: justAfter}, false},
	} {
		given := History{Born: 1}.HeldBy(giver).HandedOver(Handover{Term: giver, At: handedOver, Kept: true})
		file := Branch{History: given.LeftOver(handedOver), Entries: 10, Stored: true}
		served := Branch{History: given.HeldBy(taker), Changes: c.changes, Entries: 10, Live: true}
		report := Inventory{Parts: []Part{{Branch: served}}}
		goes := func() bool {
			_, results := Merge(handedOver+10_000, []Branch{file, report.Parts[0].Branch}, nil)
			return results[0].Drop || results[0].Rejects(0, key)
		}

		if goes() {
			t.Errorf("%s counts even without the correction", name)
		}
		report.AllowForLateHandovers()
		if goes() != c.goes {
			t.Errorf("%s: the saved key goes: %v, want %v", name, !c.goes, c.goes)
		}
	}
}
