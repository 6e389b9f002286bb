package keypattern

import (
	"strings"
	"testing"
)

func TestASemicolonInQuotesSplitARule(t *testing.T) {
	// A bar stands for a semicolon that separates.
	for _, want := range []string{``, `|`, `a*| b*|`, `c high "a;b"* db1:"; "|d high "\";"`, `"a\\"|"b"`, `a"b*|c"d*`, `"open|b*`, "\xff|é"} {
		if got := strings.Join(SplitRules(strings.ReplaceAll(want, "|", ";")), "|"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
