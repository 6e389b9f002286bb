package reconcile

import "testing"

func TestSuspectedStandInHidesNothingOnceTheHeirOfTheLoanIsBack(t *testing.T) {
	const (
		lent  = 10_000
		alone = 50_000
		now   = 60_000
	)
	loan := Term{Process: 1, Ask: 5}
	heirs := Term{Process: 2, Ask: 9}

	for name, c := range map[string]struct {
		terms    []Term
		gaps     []Gap
		live     bool
		withheld bool
	}{
		"an heir that has lost the suspect": {terms: []Term{loan, heirs}, gaps: Copies(Term{Process: 3, Ask: 7}, alone+2000).Gaps, live: true, withheld: true},
		"the heir":                          {terms: []Term{loan, heirs}, live: true},
		"an heir that has stopped":          {terms: []Term{loan, heirs}, withheld: true},
		"a branch of another start":         {terms: []Term{heirs}, live: true, withheld: true},
	} {
		file := Branch{Entries: 2, Live: true}
		file.Born = 1000
		file.Terms = []Term{loan, {Process: 4, Ask: 1}}
		file.Given = []Given{{Term: loan, At: lent}}
		file.Gaps = []Gap{{Holder: Final(3), At: alone, Due: alone + FadeFor.Milliseconds(), Withheld: true}}

		other := Branch{Entries: 2, Live: c.live}
		other.Born = 1000
		other.Terms = c.terms
		other.Gaps = c.gaps
		other.Handovers = []Handover{{Term: loan, At: lent, Kept: true}}

		branches := []Branch{file, other}
		AcquitStandIns(branches)
		merged, _ := Merge(now, branches, nil)
		if got := merged.Withheld(now) != 0; got != c.withheld {
			t.Errorf("%s: withholding is %v, want %v", name, got, c.withheld)
		}
	}
}

func TestCopiesGiveWayOnlyToTheLastTurnOfTheirOwner(t *testing.T) {
	const now = 60_000
	last := Term{Process: 2, Ask: 180}

	for held, givesWay := range map[uint64]bool{102: false, 181: true} {
		copies := Branch{History: Copies(Term{Process: last.Process}, now), Entries: 1}
		other := Branch{Entries: 1}
		other.Born = 1000
		other.Terms = []Term{{Process: last.Process, Ask: held}}

		branches := []Branch{copies, other}
		DateCopies(branches, []Term{last})
		if _, results := Merge(now, branches, []Term{last}); results[0].Drop != givesWay {
			t.Errorf("beside a branch that their owner held at Ask %d, the copies go: %v; want %v", held, results[0].Drop, givesWay)
		}
	}
}

func TestCopiesOfANodeThatNeverServedNameItAsTheirHolder(t *testing.T) {
	holder := Term{Process: 2, Ask: 1}
	sent := &Inventory{Now: 60_000, Roster: new(Roster)}
	sent.Add(Part{Branch: Branch{History: Copies(Term{Process: 1, Ask: 3}, 60_000).HeldBy(holder), Entries: 1}})

	got, err := Decode(sent.Encode())
	if err != nil {
		t.Fatal(err)
	}

	taken := got.Parts[0].WithOnlySuccessor().HeldBy(Term{Process: 3, Ask: 5})
	if successor := taken.Gaps[0].Successor; successor != holder.Process {
		t.Errorf("the copies were first held by process %d, want %d", successor, holder.Process)
	}
}

func TestLossFromBeforeItsTurnPutsNoReturningOwnerInDoubt(t *testing.T) {
	const (
		crash    = 10_000
		takeover = 58_000
		now      = 60_000
	)
	crashed := Term{Process: 1, Ask: 5}
	frozen := Term{Process: 2, Ask: 9}

	for name, c := range map[string]struct {
		onRecord bool
		namedAt  int64
		doubted  bool
	}{
		"the owner has the loss on record": {onRecord: true, namedAt: takeover},
		"the owner has never heard of it":  {namedAt: takeover, doubted: true},
		"it was lost on another occasion":  {onRecord: true, namedAt: takeover - 20_000, doubted: true},
	} {
		owner := Branch{Entries: 5}
		owner.Born = crash
		owner.Terms = []Term{frozen}
		if c.onRecord {
			owner.Gaps = []Gap{{Holder: crashed, At: crash, Copied: true}}
		}

		copies := Branch{Entries: 5, Live: true}
		copies.Born = takeover
		copies.Terms = []Term{{Process: 3, Ask: 1}}
		copies.Gaps = []Gap{{Holder: frozen, At: takeover, Copied: true}, {Holder: crashed, At: c.namedAt}}

		branches := []Branch{owner, copies}
		DropEarlierLosses(branches)
		if _, results := Merge(now, branches, nil); results[0].Unsure != c.doubted {
			t.Errorf("%s: its entries are in doubt: %v; want %v", name, results[0].Unsure, c.doubted)
		}
	}
}

func TestOnlyCopiesOfTheLenderStandInForIt(t *testing.T) {
	const takeover = 58_000

	loan := Term{Process: 1, Ask: 6}
	copied := Term{Process: 1, Ask: 4}
	taker := Term{Process: 2, Ask: 9}
	earlier := Term{Process: 5, Ask: 1}

	for name, c := range map[string]struct {
		gaps     []Gap
		standsIn bool
	}{
		"copies of the lender":          {[]Gap{{Holder: copied, At: takeover, Copied: true}}, true},
		"with a loss that it knows":     {[]Gap{{Holder: copied, At: takeover, Copied: true}, {Holder: earlier, At: takeover}}, true},
		"with a taker that has gone":    {[]Gap{{Holder: copied, At: takeover, Copied: true}, {Holder: taker, At: takeover}}, false},
		"copies of the taker":           {[]Gap{{Holder: taker, At: takeover, Copied: true}}, false},
		"copies of a later turn of its": {[]Gap{{Holder: Term{Process: 1, Ask: 8}, At: takeover, Copied: true}}, false},
	} {
		file := Branch{Entries: 5, Stored: true}
		file.Terms = []Term{loan}
		file.Gaps = []Gap{{Holder: earlier, At: 1000}}

		copies := Branch{Entries: 5, Live: true}
		copies.Gaps = c.gaps

		if got := copies.StandsInFor(&file, loan); got != c.standsIn {
			t.Errorf("%s: they stand in for it: %v; want %v", name, got, c.standsIn)
		}
	}
}

func TestSlowSaveOfAStandInHidesNoCopies(t *testing.T) {
	const (
		tookOver = 30_000
		lent     = 39_000
		now      = 45_000
		early    = clearlyLater + 50 // by which CorrectTimes has moved the file's times
	)
	owner := Term{Process: 1, Ask: 1}
	loan := Term{Process: 2, Ask: 5}
	takeover := Gap{Holder: owner, At: tookOver, Due: tookOver + FadeFor.Milliseconds(), Copied: true, Successor: loan.Process, Heard: 70}

	for name, c := range map[string]struct {
		change   func(g *Gap)
		withheld bool
	}{
		"the same takeover":              {func(*Gap) {}, false},
		"copies of another holder":       {func(g *Gap) { g.Successor = 9 }, true},
		"copies that have heard more":    {func(g *Gap) { g.Heard++ }, true},
		"a gap that has met a later one": {func(g *Gap) { g.Mixed = true }, true},
	} {
		file := Branch{Entries: 2, Stored: true}
		file.Born = tookOver - early
		file.Terms = []Term{loan, {Process: 4, Ask: 1}}
		file.Given = []Given{{Term: loan, At: lent - early}}
		file.Gaps = []Gap{takeover}
		file.Gaps[0].At -= early

		heir := Branch{Entries: 2, Live: true}
		heir.Born = tookOver
		heir.Terms = []Term{loan, {Process: 3, Ask: 9}}
		heir.Handovers = []Handover{{Term: loan, At: lent, Kept: true}}
		heir.Gaps = []Gap{takeover}
		c.change(&heir.Gaps[0])

		branches := []Branch{heir, file}
		MatchTakeovers(branches)
		merged, _ := Merge(now, branches, nil)

		if got := merged.Withheld(now) != 0; got != c.withheld {
			t.Errorf("%s: withholding is %v, want %v", name, got, c.withheld)
		}
	}
}

func TestEmptyCopiesPutNoReserveInDoubt(t *testing.T) {
	owner := Term{1, 7}
	keptSince := func(at int64, holder uint64) History {
		return History{Born: at, Gaps: []Gap{{Holder: owner, At: at, Copied: true}}}.HeldBy(Term{holder, 1})
	}

	for name, c := range map[string]struct {
		later   Branch
		doubted bool
	}{
		"empty":        {Branch{}, false},
		"with entries": {Branch{Entries: 1}, true},
		"served":       {Branch{Live: true}, true},
	} {
		c.later.History = keptSince(9000, 3)
		branches := []Branch{{History: keptSince(5000, 2), Entries: 9}, c.later}

		BackdateEmptyCopies(branches)
		_, results := Merge(9000, branches, []Term{owner})

		if results[0].Unsure != c.doubted {
			t.Errorf("%s: the reserve is in doubt: %v, want %v", name, results[0].Unsure, c.doubted)
		}
	}
}
