package custom

import (
	"math"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/eviction"
)

// rules is a policy made of functions. A method whose function is nil panics.
type rules struct {
	class func(eviction.Write) int
	score func(eviction.Segment) int64
	judge func(eviction.Record) eviction.Verdict
}

func (r rules) Class(w eviction.Write) int               { return r.class(w) }
func (r rules) Score(g eviction.Segment) int64           { return r.score(g) }
func (r rules) Judge(e eviction.Record) eviction.Verdict { return r.judge(e) }

func TestPanicsAreCountedAndTheFirstIsKeptWithItsStack(t *testing.T) {
	p := Guard(rules{})

	score := p.Score(&eviction.Segment{})
	class := p.Class(&eviction.Write{})
	verdict := p.Judge(&eviction.Record{})
	if score != math.MinInt64 || class != 0 || verdict != eviction.Drop {
		t.Errorf("the answers are %d, %d and %d; want the lowest score, class 0 and Drop", score, class, verdict)
	}

	count, first := p.Panics()
	if count != 3 || first.Method != "Score" || !strings.Contains(first.Value, "nil pointer") || !strings.Contains(first.Stack, "rules.Score") {
		t.Errorf("%d panics, the first %+v; want 3, and that of Score with its own frame", count, first)
	}

	p.ResetPanics()
	p.Judge(&eviction.Record{})
	if count, first := p.Panics(); count != 1 || first.Method != "Judge" {
		t.Errorf("after a reset there are %d panics, the first in %s; want one in Judge", count, first.Method)
	}
}

func TestStandingOfAnEntryDoesNotDependOnAgeOrReads(t *testing.T) {
	byLetter := func(w eviction.Write) int { return int(w.Key[0] - 'a') }
	oneClass := func(eviction.Write) int { return 0 }
	byClass := func(g eviction.Segment) int64 { return int64(g.Class)<<48 - int64(g.Age) }
	byDeadline := func(g eviction.Segment) int64 { return g.Latest }
	keepsReadAndZ := func(r eviction.Record) eviction.Verdict {
		if r.Reads > 0 || r.Key[0] == 'z' {
			return eviction.Keep
		}
		return eviction.Drop
	}
	victim := eviction.Segment{Class: 1, Age: 1000, Entries: 9, Volatile: 9, Soonest: 500, Latest: 500}

	for name, c := range map[string]struct {
		policy rules
		entry  eviction.Record
		want   Standing
	}{
		"a lower class":       {rules{byLetter, byClass, keepsReadAndZ}, eviction.Record{Key: []byte("a")}, Lower},
		"the same class":      {rules{byLetter, byClass, keepsReadAndZ}, eviction.Record{Key: []byte("b"), Reads: 3}, Equal},
		"a higher class":      {rules{byLetter, byClass, keepsReadAndZ}, eviction.Record{Key: []byte("c")}, Protected},
		"kept by its key":     {rules{oneClass, byClass, keepsReadAndZ}, eviction.Record{Key: []byte("z")}, Protected},
		"a later deadline":    {rules{oneClass, byDeadline, keepsReadAndZ}, eviction.Record{Key: []byte("a"), Deadline: 501}, Protected},
		"an earlier deadline": {rules{oneClass, byDeadline, keepsReadAndZ}, eviction.Record{Key: []byte("a"), Deadline: 499}, Lower},
		"a broken policy":     {rules{}, eviction.Record{Key: []byte("a")}, Equal},
	} {
		if got := Guard(c.policy).StandingOfEntry(c.entry, victim); got != c.want {
			t.Errorf("%s: the standing is %d, want %d", name, got, c.want)
		}
	}
}

func TestAllowanceComesBackWithNewEntriesButNeverGrows(t *testing.T) {
	const memory = 1000 * allowedPart
	var a Allowance

	a.Repay(5000)
	a.Spend(999)
	if !a.Left(memory, false) {
		t.Error("nothing is left just below the bound")
	}

	if a.Left(memory, true) {
		t.Error("as much is allowed beside copies, which make room too")
	}

	a.Spend(1)
	if a.Left(memory, false) {
		t.Error("something is left at the bound, as if entries from before had counted")
	}

	a.Repay(1)
	if !a.Left(memory, false) {
		t.Error("a new entry has given nothing back")
	}
}
