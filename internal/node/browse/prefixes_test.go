package browse

import (
	"strconv"
	"testing"
)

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

func TestDjangoGotOneRow(t *testing.T) {
	for key, want := range map[string]string{":1:product:7": ":1:product:", ":1:home": ":1:", "user:7:name": "user:", "7:name:x": "7:", "plain": ""} {
		if got := string(groupOf([]byte(key), 0)); got != want {
			t.Errorf("%s is under %q, want %q", key, got, want)
		}
	}
}
