package hotkey

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

var ruleTexts = map[string]string{
	"sku:* ask reads=1000 level=1":               "sku:* ask reads=1000 level=1",
	" \tA  AUTO Bytes=1.5MiB/s Level=1T # why\r": "A auto bytes=1536kb level=1t",
	`"a b"* never`:                    `"a b"* never`,
	"商品:1\u3000pin":                   "商品:1 pin",
	"* auto share=2.5% bytes=1234567": "* auto bytes=1234567 share=2.5%",
	"a":                               "must be followed by never, ask",
	"caf\xe9:* never":                 "not UTF-8",
	"\ufeff# c\r\npay:* never":        "pay:* never",
	"user:[0-9]* never":               "no other wildcards",
	"“pay”* never":                    "plain double quotes",
	"\u200bpay* never":                "special characters",
	"* auto\npay:* never":             "line 2: the rule for pay:* would never apply",
	"a*b auto":                        "neither a key nor a prefix",
	"'a*' auto":                       "double quotes",
	`"a*" auto`:                       "ambiguous",
	`"a auto`:                         "bad quotes",
	"a auto reads=0":                  "from 1 to",
	"a auto share=0.05":               "0.1% to 100%",
	"a auto share=nan%":               "0.1% to 100%",
	"a auto level=3":                  "0, 1, 1t or 2",
	"a auto rate=3":                   "the options are",
	"a auto reads=1 reads=2":          "twice",
	"a pin reads=5":                   "applies always",
	"# one\na pin\n\na ask":           "line 4: there is a rule for a already",
}

func TestParseRules(t *testing.T) {
	for text, want := range ruleTexts {
		if rules, err := ParseRules(text); err == nil && rules[0].String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %s", text, rules, err, want)
		}
	}
}

// roundTrip takes text as a rule, as a key and as a prefix.
func roundTrip(t *testing.T, text string) {
	rules, _ := ParseRules(text)
	key := text[:min(len(text), MaxKeyLen)]
	for _, r := range append(rules, NewRule(keypattern.Pattern{Key: key}, Pin), NewRule(keypattern.Pattern{Key: key, Prefix: true}, Ask)) {
		if back, err := ParseRules(r.String()); err != nil || len(back) != 1 || back[0] != r || keypattern.Unquote(keypattern.Quote(key)) != key {
			t.Fatalf("%#v is written as %s, which reads as %#v, %v", r, r, back, err)
		}
	}
}

func TestEveryKeyHasASpelling(t *testing.T) {
	const alphabet = "a ?[*#;'\"\\\n\x00\xff`="
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		key := make([]byte, random.IntN(5))
		for i := range key {
			key[i] = alphabet[random.IntN(len(alphabet))]
		}
		roundTrip(t, string(key))
	}
}

func FuzzRules(f *testing.F) {
	for text := range ruleTexts {
		f.Add(text)
	}
	f.Fuzz(roundTrip)
}
