package transfer

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// withSecond runs a test of a pair whose taker can also fetch from the giver of another. That one's export stands by.
func withSecond(t *testing.T, fn func(t *testing.T, p, second *pair)) {
	within(t, func(t *testing.T, p *pair) {
		second := newPair(t)
		defer second.close()
		second.from = exportTo(peer(2, 1), 6)
		second.to.Ask = second.from.Ask

		p.taker.o.Send = func(ctx context.Context, to handoff.Peer, urgent bool, args [][]byte, space *resp.Space) (resp.Value, error) {
			if to == second.from.Peer {
				return second.send(ctx, to, urgent, args, space)
			}
			return p.send(ctx, to, urgent, args, space)
		}

		fn(t, p, second)
	})
}

// standBy exports the slot, and returns the giver as a source.
func (p *pair) standBy() handoff.Import {
	p.giver.SetServing(p.slot, false)
	p.giver.Export(p.slot, p.to, false, true)

	return p.source()
}

// finish lets the background import run to its end.
func (p *pair) finish() {
	p.tb.Helper()
	p.taker.SetPaused(false)
	pass(5 * time.Second)

	if p.taker.Open() {
		p.tb.Fatal("the import has not ended")
	}
}

func (p *pair) wantTold() {
	p.tb.Helper()
	if told := p.done(); !slices.Equal(told, []handoff.Range{{First: p.slot, Last: p.slot}}) {
		p.tb.Errorf("the holder was told that %v are done, want slot %d once", told, p.slot)
	}
}

func TestSeveralSourcesEachGiveTheirCurrentKeys(t *testing.T) {
	for _, asked := range []bool{true, false} {
		withSecond(t, func(t *testing.T, p, second *pair) {
			p.set("first", "1", 0)
			p.set("changed", "old", 0)
			p.set("gone", "old", 0)
			second.set("second", "2", 0)
			second.set("changed", "new", 0)
			second.set("deleted here", "old", 0)

			in := p.source()
			in.Judge = judgeOf(changes.Changed, "changed", "gone")
			p.beginWith(in, second.standBy())
			_, _ = p.taker.eng.Delete(p.slot, []byte("deleted here"))
			if !asked {
				p.finish()
			}

			for key, value := range map[string]string{"first": "1", "second": "2", "changed": "new", "gone": "", "deleted here": ""} {
				p.want(key, value)
			}

			p.finish()
			p.wantTold()
			second.wantTold()
		})
	}
}

func TestImportTurnsToABackupWhenItsSourceVanishes(t *testing.T) {
	withSecond(t, func(t *testing.T, p, backup *pair) {
		for _, key := range []string{"asked", "unasked", "written", "deleted"} {
			backup.set(key, "old", 0)
		}
		in := p.source()
		in.Backups = []handoff.Import{backup.standBy()}
		p.beginWith(in)
		_ = p.taker.eng.Set(p.slot, []byte("written"), []byte("new"), 0)
		_, _ = p.taker.eng.Delete(p.slot, []byte("deleted"))

		p.taker.Decline(p.slot, backup.from)
		pass(time.Second)
		if told := backup.done(); len(told) > 0 {
			t.Errorf("the backup was told that %v are done while the import relies on it", told)
		}

		p.taker.Adopted(&handoff.Targets{Members: []handoff.Peer{p.to.Peer, backup.from.Peer}})
		p.want("asked", "old")
		p.finish()

		for key, value := range map[string]string{"unasked": "old", "written": "new", "deleted": ""} {
			p.want(key, value)
		}
		backup.wantTold()
		if lost := p.taker.CutOff(p.slot); lost.Process != p.from.Peer.Process() {
			t.Errorf("the vanished source is said to be %+v, want the giver", lost)
		}
	})
}

func TestUnusedBackupIsReleasedByItsOwnAsk(t *testing.T) {
	withSecond(t, func(t *testing.T, p, backup *pair) {
		asks := make(chan uint64, 8)
		backup.giver.o.OnImported = func(by handoff.Export, _, _ []handoff.Range) { asks <- by.Ask }
		in := p.source()
		in.Backups = []handoff.Import{backup.standBy()}
		p.beginWith(in)
		p.finish()

		if (len(asks) != 1) || (<-asks != backup.from.Ask) || (backup.manies > 0) {
			t.Errorf("the backup was asked for %d batches, want none, and one word that names its Ask", backup.manies)
		}
	})
}

func TestLaterDeadlineStays(t *testing.T) {
	for name, c := range map[string]struct {
		first, second time.Duration
		firstIsHere   bool
	}{
		"renewed at the second source":     {time.Minute, time.Hour, false},
		"earlier at the second source":     {time.Hour, time.Minute, false},
		"renewed since the taker's copy":   {time.Minute, time.Hour, true},
		"earlier than in the taker's copy": {time.Hour, time.Minute, true},
	} {
		withSecond(t, func(t *testing.T, p, second *pair) {
			want := p.taker.eng.Now() + time.Hour.Milliseconds()
			second.set("session", "v", c.second)
			in := second.standBy()

			if c.firstIsHere {
				p.taker.SetServing(p.slot, true)
				_ = p.taker.eng.Set(p.slot, []byte("session"), []byte("v"), p.taker.eng.Now()+c.first.Milliseconds())
				in.Own = judgeOf(changes.Renewed, "session")
				p.beginWith(in)
			} else {
				p.set("session", "v", c.first)
				in.Renews = true
				p.beginWith(p.source(), in)
			}
			p.finish()

			if _, got, _ := p.taker.eng.Get(p.slot, []byte("session"), nil); (got > want) || (got < want-10) {
				t.Errorf("%s: the session lives until %d, want %d", name, got, want)
			}
		})
	}
}

// The batch that was under way is refused with the old window, although the giver's passes are beyond its keys.
func TestNewWindowRestartsTheGiversPasses(t *testing.T) {
	const keys = 300

	within(t, func(t *testing.T, p *pair) {
		for i := range keys {
			p.set(fmt.Sprint("k", i), "v", 0)
		}
		p.begin()
		p.slow(time.Millisecond, 100*time.Millisecond)
		p.taker.SetPaused(false)
		for p.giver.Figures().Given == 0 {
			pass(10 * time.Millisecond)
		}

		p.taker.Import(p.slot, p.taker.EndImports(p.slot))
		p.finish()

		if n := p.taker.Keys(p.slot); n != keys {
			t.Errorf("%d of %d keys have come", n, keys)
		}
	})
}

func TestAListNamesTheKeysOfAllSources(t *testing.T) {
	withSecond(t, func(t *testing.T, p, second *pair) {
		p.set("first", "1", 0)
		second.set("second", "2", 0)
		p.beginWith(p.source(), second.standBy())

		want := []string{"first", "second"}
		if got, err := p.taker.Coming(t.Context(), p.slot); (err != nil) || !slices.Equal(got, want) {
			t.Errorf("the keys %q are to come, with the error %v; want %q", got, err, want)
		}
		if got, err := p.taker.List(t.Context(), p.slot); (err != nil) || !slices.Equal(got, want) {
			t.Errorf("the keys %q are listed, with the error %v; want %q", got, err, want)
		}
	})
}
