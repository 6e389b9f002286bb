package machines

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestMigrationsReachEqualSharesAfterAnyJoinOrDrain(t *testing.T) {
	owners := slices.Repeat([]string{"a"}, ring.Slots)

	for _, members := range []string{"abc", "abcd", "bcd", "bcde", "bde", "be"} {
		primaries := strings.Split(members, "")
		for range 20 {
			g, needed := nextMigration(owners, primaries)
			for slot := g.first; needed && slot <= g.last; slot++ {
				if owners[slot] != g.from {
					t.Fatalf("%+v takes slot %d of %s", g, slot, owners[slot])
				}
				owners[slot] = g.to
			}
		}

		for i, primary := range primaries {
			_, want := share(i, len(primaries))
			if got := strings.Count(strings.Join(owners, ""), primary); got != want {
				t.Fatalf("among %s, %s has %d slots, want %d", members, primary, got, want)
			}
		}
	}
}
