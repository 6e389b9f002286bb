package replica

import (
	"os"
	"regexp"
	"testing"
)

func TestDesignHasTheSendersTransitions(t *testing.T) {
	page, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}

	names := [len(comesFrom)]string{"none", "passing", "refused", "waits", "opening", "fills", "mends", "full"}
	for state, from := range comesFrom {
		want := names[from.first]
		if from.last != from.first {
			want += " to " + names[from.last]
		}

		if !regexp.MustCompile(`(?m)^\| ` + names[state] + ` \|.*\| ` + want + ` \|$`).Match(page) {
			t.Errorf("DESIGN.md does not say that %q comes from %q", names[state], want)
		}
	}
}
