package handoff

import (
	"bytes"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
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

// Withholding hides every entry that may be older than the gap, and a slow answer blurs both times by its round trip.
func TestStrandedLoanHidesNoWriteThatFollowedTheTakeover(t *testing.T) {
	const takeover = 5000
	lender := reconcile.Term{Process: 1, Ask: 1}

	for written, want := range map[int64]int64{takeover - 200: 0, takeover + 200: 9} {
		file := reconcile.Branch{Entries: 9, Stored: true}
		file.Terms = []reconcile.Term{lender}
		file.Given = []reconcile.Given{{Term: lender}}

		successor := reconcile.Branch{Entries: 1, Live: true}
		successor.Gaps = []reconcile.Gap{{Holder: reconcile.Term{Process: 2}, At: takeover}}
		successor.Changes.Keys = []engine.Change{{Fingerprint: 7, At: written + 400, Written: written, Blind: true}}

		parts := []reported{{Part: reconcile.Part{Branch: file}}, {Part: reconcile.Part{Branch: successor}}}
		new(Barrier).dropStrandedLoan(0, parts, -1)
		if got := parts[0].Entries; got != want {
			t.Errorf("beside a write at %d, the file keeps %d entries, want %d", written, got, want)
		}
	}
}
