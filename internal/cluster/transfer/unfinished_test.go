package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

func TestAnImportIsRememberedUntilItHasBroughtAllEntries(t *testing.T) {
	sourceDies := func(p *pair) { p.taker.Adopted(new(handoff.Targets)) }
	run := func(p *pair) {
		p.taker.SetPaused(false)
		time.Sleep(time.Second)
	}
	afterDeath := func(next func(p *pair)) func(*pair) {
		return func(p *pair) {
			sourceDies(p)
			next(p)
		}
	}

	for _, tc := range []struct {
		name       string
		then       func(p *pair)
		open, want bool
	}{
		{"it is under way", func(*pair) {}, true, true},
		{"it has ended", run, false, false},
		{"its source is taken for dead", sourceDies, false, true},
		{"its source refuses", func(p *pair) {
			p.giver.Export(p.slot, handoff.Export{})
			run(p)
		}, false, true},
		{"the slot is merged again", afterDeath(func(p *pair) { p.taker.NoteOrigin(p.slot, handoff.Origin{}) }), false, false},
		{"the slot is dropped", afterDeath(func(p *pair) { p.taker.DropSlot(p.slot, handoff.Redundant) }), false, false},
		{"keys are removed without a change", afterDeath(func(p *pair) {
			p.taker.Remove(p.slot, reconcile.Filter{Changed: map[uint32]bool{7: true}}, handoff.Redundant)
		}), false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t)
			defer p.close()

			p.taker.o.Replicated = true
			p.set("key", "value", 0)
			p.begin()
			time.Sleep(time.Second)
			tc.then(p)

			open := p.taker.Importing(p.slot)
			got := p.taker.Unfetched(p.slot, 1)
			if open != tc.open || (len(got) > 0) != tc.want {
				t.Errorf("%s: the window is open: %v, want %v; remembered: %+v, want that: %v", tc.name, open, tc.open, got, tc.want)
			}
		})
	}
}

// A taker that has got an agreement, and then takes its giver for dead, opens and ends the window in one step.
func TestAnImportThatEndsAtOnceIsRememberedWithTheChangesOfThatMillisecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		defer p.close()

		p.taker.o.Replicated = true
		p.set("key", "value", 0)
		p.begin()
		p.taker.Adopted(new(handoff.Targets))

		got := p.taker.Unfetched(p.slot, 1)
		if now := p.taker.eng.Now(); (len(got) != 1) || (got[0].Since != now) {
			t.Errorf("remembered: %+v, want one import since %d", got, now)
		}
	})
}

func TestAnImportFromAReserveIsRememberedUntilThatIsSettled(t *testing.T) {
	in := handoff.Import{From: export(peer(0, 1), 5), Reserve: true}
	id := new(sieve)
	finish := func(u *unfinishedImports) { u.finish(9, id) }
	settle := func(u *unfinishedImports) { u.settle(9, in.From.Peer) }

	for _, steps := range [][2]func(*unfinishedImports){{finish, settle}, {settle, finish}} {
		var u unfinishedImports
		u.begin(9, id, &in, 100)

		steps[0](&u)
		if u.describe(9, 1) == nil {
			t.Error("it is forgotten, want it kept until it is both fetched and settled")
		}

		steps[1](&u)
		if u.bySlot != nil {
			t.Errorf("%+v is left, want nothing", u.bySlot)
		}
	}
}

func TestAnUnfinishedImportNamesItsGiverAndItsBackup(t *testing.T) {
	in := handoff.Import{From: export(peer(0, 1), 5), Backup: export(peer(2, 1), 99), BackupAsk: 6}
	in.Filter.Changed = map[uint32]bool{7: true}

	var u unfinishedImports
	u.begin(9, new(sieve), &in, 100)

	got := u.describe(9, 1)
	if len(got) != 2 || got[0].Keeper != in.From.Peer.Process() || got[1].Keeper != in.Backup.Peer.Process() {
		t.Fatalf("got %+v, want the giver and the backup", got)
	}
	for i, keeper := range got {
		if want := (reconcile.Term{Process: 1, Ask: uint64(5 + i)}); keeper.Owner != want || len(keeper.Rejected) != 1 {
			t.Errorf("got %+v, want the term %v and one rejected key", keeper, want)
		}
	}

	in.Filter.Purged = []reconcile.Purged{{}}
	u.begin(10, new(sieve), &in, 100)
	if got := u.describe(10, 1); got != nil {
		t.Errorf("got %+v after a purge, want nothing: fingerprints cannot name its keys", got)
	}
}
