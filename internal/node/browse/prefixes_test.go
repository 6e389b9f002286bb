package browse

import (
	"strconv"
	"testing"
)

func TestPrefixOf(t *testing.T) {
	for _, tt := range []struct{ asked, key, want string }{
		{"", "user:42:name", "user:"},
		{"user:", "user:42:name", "user:42:"},
		{"user:", "user:42", ""},
		{"", "laravel_cache_:users", "laravel_cache_:"},
		{"", "sess_a81f", "sess_"},
		{"", "item4711", "item"},
		{"item", "item4711", ""},
		{"", "\xff\x00/x", "\xff\x00/"},
		{"greeting", "greeting", ""},
	} {
		if got := string(prefixOf([]byte(tt.key), len(tt.asked))); got != tt.want {
			t.Errorf("%q below %q: %q, want %q", tt.key, tt.asked, got, tt.want)
		}
	}
}

func TestAHeavyPrefixSurvivesAFloodOfLightOnes(t *testing.T) {
	all := newTally()
	for i := range 5 * maxTallied {
		all.of(strconv.Itoa(i)).add(sum{keys: 1, bytes: 10}, 1)
		if i%100 == 0 {
			all.of("heavy:").add(sum{keys: 1, bytes: 100}, 1)
		}
	}
	if top := all.report(1).Prefixes[0]; top.Prefix != "heavy:" || top.Usage.Keys != 205 || len(all.byPrefix) > maxTallied {
		t.Errorf("%+v of %d", top, len(all.byPrefix))
	}
}

func TestALongTextIsCutBetweenCharacters(t *testing.T) {
	if got := beginning([]byte("a键键"), 6); got != "a键" {
		t.Errorf("%q", got)
	}
}
