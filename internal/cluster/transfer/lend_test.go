package transfer

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

const (
	lentHot  = 50
	lentCold = 500
)

// lendHotAndCold runs a whole loan to a taker that has so many keys of its own. It returns how many entries
// were sent, and how many of the hot ones are stored.
func (p *pair) lendHotAndCold(own int, in handoff.Import) (sent, hot int) {
	value := strings.Repeat("v", 4000)
	for i := range own {
		p.taker.SetServing(1, true)
		if err := p.taker.eng.Set(1, fmt.Append(nil, "own", i), []byte(value), 0); err != nil {
			p.tb.Fatal(err)
		}
	}

	for i := range lentCold {
		p.set(fmt.Sprint("cold", i), value, 0)
	}
	for i := range lentHot {
		p.set(fmt.Sprint("hot", i), value, 0)
		for range 3 {
			_, _, _ = p.giver.eng.Get(p.slot, fmt.Append(nil, "hot", i), nil)
		}
	}

	p.lend = true
	in.From = p.from
	in.Copy.Marks |= reconcile.Lent
	p.beginWith(in)
	p.taker.SetPaused(false)
	pass(5 * time.Second)

	for i := range lentHot {
		if _, _, err := p.taker.eng.Get(p.slot, fmt.Append(nil, "hot", i), nil); err == nil {
			hot++
		}
	}

	return int(p.taker.Figures().Moved), hot
}

func TestLentEntriesWereSentOnlyToBeRefused(t *testing.T) {
	const full, all = 6000, lentHot + lentCold

	for name, c := range map[string]struct {
		own  int
		in   handoff.Import
		sent int
	}{
		"a full taker":                   {full, handoff.Import{Judge: judgeOf(0)}, lentHot},
		"a taker with room":              {100, handoff.Import{Judge: judgeOf(0)}, all},
		"a link has to hear of old ones": {full, handoff.Import{Judge: judgeOf(changes.Changed, "other"), Copy: reconcile.Copy{Marks: reconcile.Live}}, all},
	} {
		within(t, func(t *testing.T, p *pair) {
			var refused []handoff.Range
			p.taker.o.Linked = func() bool { return true }
			p.giver.o.OnImported = func(_ handoff.Export, _, noRoom []handoff.Range) { refused = noRoom }

			sent, hot := p.lendHotAndCold(c.own, c.in)
			if sent != c.sent || hot != lentHot || p.taker.Open() {
				t.Errorf("%s: %d entries were sent, want %d; %d hot ones are stored", name, sent, c.sent, hot)
			}

			// Otherwise the giver would drop them, and not save them.
			if (len(refused) > 0) != (c.own == full) || p.giver.Keys(p.slot) != all {
				t.Errorf("%s: the giver has %d keys, and was told to keep %v", name, p.giver.Keys(p.slot), refused)
			}
		})
	}
}

func TestImportYieldsButNoFetchThatARequestWaitsFor(t *testing.T) {
	within(t, func(t *testing.T, p *pair) {
		var opening atomic.Bool
		opening.Store(true)
		p.taker.o.Yields = opening.Load
		p.set("asked", "v", 0)
		p.set("other", "v", 0)
		p.begin()
		p.taker.SetPaused(false)

		pass(time.Second)
		p.want("asked", "v")
		if moved := p.taker.Figures().Moved; moved > 0 {
			t.Errorf("%d keys were imported while slots were being opened", moved)
		}

		opening.Store(false)
		pass(time.Second)
		if p.taker.Open() || p.taker.Keys(p.slot) != 2 {
			t.Errorf("afterwards the taker has %d keys", p.taker.Keys(p.slot))
		}
	})
}
