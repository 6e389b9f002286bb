package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
)

// A backup is named by a hash of its giver, which as an Ask would be later than any export.
func TestWordAboutABackupNamesTheAskThatOfferedIt(t *testing.T) {
	const offeredTo = 6
	vanished := export(peer(2, 1), 5)

	for name, end := range map[string]func(p *pair, backup handoff.Export){
		"declined": func(p *pair, backup handoff.Export) { p.taker.DeclineBackup(p.slot, backup, offeredTo) },
		"fetched from": func(p *pair, backup handoff.Export) {
			p.taker.Import(p.slot, handoff.Import{From: vanished, Backup: backup, BackupAsk: offeredTo})
			p.taker.Adopted(&handoff.Targets{Members: []handoff.Peer{backup.Peer}})
			p.taker.CloseAll()
		},
	} {
		within(t, func(t *testing.T, p *pair) {
			asks := make(chan uint64, 8)
			p.giver.o.OnImported = func(by handoff.Export, _, _ []handoff.Range) { asks <- by.Ask }

			end(p, export(p.from.Peer, vanished.Peer.Process()))
			time.Sleep(time.Second)

			var told []uint64
			for len(asks) > 0 {
				told = append(told, <-asks)
			}
			if !slices.Equal(told, []uint64{offeredTo}) {
				t.Errorf("%s: the holder was told of the Asks %v, want only %d", name, told, offeredTo)
			}
		})
	}
}

func TestDeferredDeclineWaitsForTheEndOfTheImport(t *testing.T) {
	const later = 77

	within(t, func(t *testing.T, p *pair) {
		asks := make(chan uint64, 8)
		wasTold := func() (told bool) {
			time.Sleep(time.Second)
			for len(asks) > 0 {
				told = (<-asks == later) || told
			}
			return told
		}

		p.giver.o.OnImported = func(by handoff.Export, _, _ []handoff.Range) { asks <- by.Ask }
		p.set("k", "v", 0)
		p.taker.paused.Store(true)
		p.begin()

		p.taker.DeclineAfterImport(p.slot, export(p.from.Peer, later))
		if wasTold() {
			t.Error("the export was ended while entries were still to come")
		}

		p.taker.CloseAll()
		if !wasTold() {
			t.Error("the export has outlasted the import")
		}

		p.taker.DeclineAfterImport(p.slot, export(p.from.Peer, later))
		if !wasTold() {
			t.Error("the export of a slot without an import was not ended")
		}
	})
}
