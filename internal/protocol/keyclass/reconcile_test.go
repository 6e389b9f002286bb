package keyclass

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestReconciledClassesAreAValidSetting(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		var wanted []Class
		for i := range 1 + r.IntN(2*MaxClasses) {
			c, err := Parse(fmt.Sprintf("c%d high a%d:* b%d:* quota=%g%%", i, r.IntN(9), r.IntN(9), MaxPercent*r.Float64()))
			if err != nil {
				t.Fatal(err)
			}
			wanted = append(wanted, c)
		}

		var lines []string
		for _, c := range Reconcile(wanted) {
			lines = append(lines, c.String())
		}
		if got, err := ParseAll(lines); err != nil || got[0].Name != "c0" || len(got[0].Patterns) != 2 {
			t.Fatalf("%q became %q: %v", wanted, lines, err)
		}
	}
}
