package handoff

import (
	"bytes"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
)

func FuzzParseNews(f *testing.F) {
	f.Add("1", "2", []byte("abcdefgh"))
	f.Add("16384", "2", []byte("abcd"))
	f.Add("1", "-2", []byte("abc"))

	f.Fuzz(func(t *testing.T, slot, number string, list []byte) {
		news, err := ParseNews([][]byte{nil, []byte(slot), []byte(number), []byte(number), list})
		if err != nil {
			return
		}

		again := bytes.TrimSuffix(news.Command(), []byte("\r\n"))
		if news.Slot >= MaxSlots || len(news.Changed)*fingerprintBytes != len(list) || !bytes.HasSuffix(again, list) {
			t.Errorf("%q became %+v", list, news)
		}
	})
}

func TestLenderHearsOnlyOfItsLoan(t *testing.T) {
	n := newLeftOverNode(t, false, true)
	own := News{Term: n.leftOver[0].history.Term(), Changed: []uint32{0}}
	other := own
	other.Term.Ask++

	if n.Hear(other) || !n.Hear(own) {
		t.Error("it must hear of the term in which it lent the slot, and of no other")
	}

	n.Keep(true)
	n.Retire()
	if n.Hear(own) {
		t.Error("it has heard while its entries may be on their way into the file")
	}
}

func TestWarmFileWasDroppedForALoanThatWasNotStranded(t *testing.T) {
	lender := reconcile.Term{Process: 1, Ask: 1}
	part := func(stored bool, h reconcile.History) reported {
		return reported{Part: reconcile.Part{Branch: reconcile.Branch{History: h, Entries: 9, Stored: stored, Live: !stored}}}
	}
	file := func(terms ...reconcile.Term) reported {
		return part(true, reconcile.History{Terms: terms, Given: []reconcile.Given{{Term: lender}}})
	}
	copies := part(false, reconcile.History{Gaps: []reconcile.Gap{{Copied: true}}})
	takersFile := part(true, reconcile.History{Terms: []reconcile.Term{lender, reconcile.Final(2)}})

	for name, parts := range map[string][]reported{
		"stranded":             {file(lender), copies},
		"served since":         {file(lender, reconcile.Final(3)), copies},
		"the taker is late":    {file(lender), part(false, reconcile.History{})},
		"the taker has a file": {file(lender), copies, takersFile},
	} {
		new(Barrier).dropStrandedLoan(0, parts, -1)
		if dropped := parts[0].Entries == 0; dropped != (name == "stranded") {
			t.Errorf("%s: dropped is %v", name, dropped)
		}
	}
}
