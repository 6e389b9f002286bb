package client

import (
	"strings"
	"testing"
)

func TestPolicyFileFaults(t *testing.T) {
	for text, want := range map[string]string{
		"fail-fast": "key prefix and a policy", "* rate-limited": "100/s", "* rate-limited 5/m": "100/s", "* serve-stale 10": "10m",
		"* fail-fast, query-origin": "ends a policy", "a*b fail-fast": "only at its end", "a fail-fast\na* fail-fast": "line 2",
		"default fail-fast": "all keys", "'user:' fail-fast": "without quotes", "# comment\r* nonsense\r": "line 2",
	} {
		if _, err := parseRules(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// What is logged of a policy is a policy with the same meaning.
func FuzzPolicyFile(f *testing.F) {
	f.Add("user:* serve-stale 10m, rate-limited 100/s\n* QueryOrigin # rest")
	f.Add("a RateLimited(5, ServeStale(1.5s, use_stale))")
	f.Fuzz(func(t *testing.T, text string) {
		rules, _ := parseRules(text)
		for _, p := range rules {
			if again, err := parseRules("* " + describe(p)); err != nil || describe(again[""]) != describe(p) {
				t.Errorf("%v became %v, %v", p, again, err)
			}
		}
	})
}
