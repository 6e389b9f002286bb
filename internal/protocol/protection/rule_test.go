package protection

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

var rules = map[string]string{
	"page:* collapse=500ms early=on":         "page:* collapse=500ms early=on",
	" *\tJitter=2.5% holdoff=120s early=off": "* holdoff=2m jitter=2.5%",
	`"a \"b"* collapse=1.5s`:                 `"a \"b"* collapse=1500ms`,
	"k collapse=0":                           "k off",
	"k OFF":                                  "k off",
	"":                                       "the rule is empty",
	"page:*":                                 "has no options",
	"a*b early=on":                           "no other wildcards",
	`"a early=on`:                            "bad quotes",
	"k collapse=500":                         "with its unit, from 1ms to 30s",
	"k collapse=-1s":                         "with its unit",
	"k collapse=10us":                        "whole milliseconds",
	"k holdoff=2h":                           "to 1h",
	"k jitter=10":                            "with the sign %",
	"k jitter=NaN%":                          "up to 90%",
	"k jitter=100%":                          "up to 90%",
	"k overtaken=2s slow=5s collapse=1s":     "k collapse=1s slow=5s overtaken=2s",
	"k slow=5s":                              "needs a shorter collapse",
	"k overtaken=2m":                         "to 1m",
	"k yield=on":                             "needs collapse",
	"k yield":                                "yield=on or yield=off",
	"k early":                                "early=on or early=off",
	"k early=on early=on":                    "given twice",
	"k off early=on":                         "no such option",
}

func TestParseRule(t *testing.T) {
	for text, want := range rules {
		if r, err := ParseRule(text); err == nil && r.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %s", text, r, err, want)
		}
	}
}

func TestEveryRuleIsReadAsWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for range 5000 {
		key := make([]byte, random.IntN(6))
		for i := range key {
			key[i] = "a:* \"\\\n\xff;=%"[random.IntN(11)]
		}
		r := Rule{keypattern.Pattern{Key: string(key), Prefix: random.IntN(2) == 0}, time.Duration(random.IntN(3)*random.IntN(15_000)) * time.Millisecond,
			random.IntN(2) == 0, time.Duration(random.IntN(3)*random.IntN(1800)) * time.Second, float64(random.IntN(2)) * random.Float64() * MaxJitter,
			0, time.Duration(random.IntN(3)) * time.Second, false, 0, false, false}
		if r.Collapse > 0 && random.IntN(2) == 0 {
			r.Slow = MaxCollapse
			r.Yield = random.IntN(2) == 0
			r.Grace = time.Minute
			r.WhenOutage = random.IntN(2) == 0
		}
		if got, err := ParseRule(r.String()); got != r || err != nil {
			t.Fatalf("%s: %v, %v", r, got, err)
		}
	}
}

func FuzzParseRule(f *testing.F) {
	for text := range rules {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ParseWait([]byte(waitReply + text))
		if r, err := ParseRule(text); err == nil {
			if again, err := ParseRule(r.String()); again != r || err != nil {
				t.Errorf("%q became %s, and then %v, %v", text, r, again, err)
			}
		}
	})
}

func TestTheNarrowestRuleComesFirst(t *testing.T) {
	var all []Rule
	for _, keys := range []string{"*", "ab*", "a*", "ab", "a"} {
		r, _ := ParseRule(keys + " off")
		all = append(all, r)
	}
	Sort(all)
	if got := fmt.Sprint(all); got != "[ab off ab* off a off a* off * off]" {
		t.Error(got)
	}
}
