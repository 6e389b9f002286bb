package hotspot

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node/rulestore"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// Whatever is set, moved or removed, the records give the same list back, in any order of merging.
func TestRecordsKeepTheOrderOfRules(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var records []record
	for stamp := range uint64(400) {
		old, rules := live(records)
		rule := hotkey.NewRule(keypattern.Pattern{Key: strconv.Itoa(random.IntN(20)), Prefix: random.IntN(2) == 0}, hotkey.Ask)
		want, _ := insertRule(rules, rule, random.IntN(4)*random.IntN(9))
		if stamp%5 == 4 {
			want = want[1:]
		}
		news := difference(old, want, record{Stamp: stamp})
		other := ruleSchema().Merge(news, records)
		records, _ = ruleSchema().Codec.Decode(ruleSchema().Codec.Append(nil, ruleSchema().Merge(records, news)))
		if _, got := live(records); !slices.Equal(got, want) || !slices.Equal(records, other) {
			t.Fatalf("step %d: %v, want %v", stamp, got, want)
		}
	}
}

func TestFormat1Opens(t *testing.T) {
	records, err := ruleSchema().Codec.Decode([]byte(`{"format":1,"rules":[{"keys":"a","rule":"","stamp":2},
		{"keys":"pay:*","rule":"pay:* never","order":5,"stamp":1,"writer":"aa","user":"li","at_ms":7,"later":true}]}`))
	if kept, _ := live(records); err != nil || !slices.Equal(kept, []record{{"pay:*", "pay:* never", 5, 1, "aa", "li", 7}}) {
		t.Fatal(records, err)
	}
}

func TestJournalForgetsAfterADay(t *testing.T) {
	var j journal
	now := time.Unix(1e9, 0)
	for i := range 2 * 24 * 60 * 3 {
		now = now.Add(20 * time.Second)
		j.observe(now, "", []hotkey.Status{{Notice: hotkey.Notice{Key: strconv.Itoa(i)}, Load: hotkey.Load{Wanted: hotkey.Rates{Reads: 9}}}})
	}
	if periods := len(j.peaks(time.Time{}, now)) / periodKeys; periods != int(journalSpan/periodLength)+1 {
		t.Fatalf("the peaks of %d periods are kept", periods)
	}
}

func TestARuleForAWholeDatabaseUndidAConfiguredNever(t *testing.T) {
	configured, _ := hotkey.ParseRules("pay:* never")
	shared, _ := hotkey.ParseRules(`db0:""* ask`)
	s := Service{o: Options{Rules: rulestore.Setting[hotkey.Rule]{Rules: configured, Keys: func(r hotkey.Rule) string { return r.Pattern.String() }}}}
	if r, _ := hotkey.Match(s.withConfigured(shared), "pay:1"); r.Mode != hotkey.Never {
		t.Errorf("the key follows %s", r)
	}
}
