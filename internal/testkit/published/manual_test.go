package published

import (
	"cmp"
	"flag"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const folder = "../../../docs/performance/"

var update = flag.Bool("update", false, "write the saved tables into the manual")

// Each file results/PAGE/NAME.json, which scripts/results.sh makes, is the table NAME of PAGE.md.
func TestDocsCurrent(t *testing.T) {
	for _, page := range []string{"server", "sdk", "grace", "compression"} {
		files, _ := filepath.Glob(folder + "results/" + page + "/*.json")
		if len(files) == 0 {
			t.Errorf("no results are saved for %s.md", page)
		}

		for _, file := range files {
			r, err := load(file)
			if err != nil {
				t.Fatal(err)
			}

			name := strings.TrimSuffix(filepath.Base(file), ".json")
			if strings.HasSuffix(name, "-worst") {
				keepWorst(&r, 10)
			}
			for _, c := range r.Cells {
				if len(c.Values) != r.Runs {
					t.Errorf("%s: %s, %s has %d values for %d runs", name, c.Row, c.Column, len(c.Values), r.Runs)
				}
			}

			table := r.Table()
			table.Title += " Commit " + strings.Join(slices.Compact(r.Commits), ", ") + "."
			if err := Hold(folder+page+".md", name, table.String(), *update); err != nil {
				t.Error(err)
			}
		}
	}
}

// keepWorst leaves the rows with the highest median ratios. A run lists only its own worst, so a missing value counts as low.
func keepWorst(r *Result, rows int) {
	ratios := map[string]float64{}
	for _, c := range r.Cells {
		if strings.HasPrefix(c.Column, "ratio") {
			values := append(make([]float64, r.Runs-len(c.Values)), c.Values...)
			ratios[c.Row] = max(ratios[c.Row], Median(values))
		}
	}

	worstFirst := func(a, b string) int { return cmp.Or(cmp.Compare(ratios[b], ratios[a]), cmp.Compare(a, b)) }
	worst := slices.SortedFunc(maps.Keys(ratios), worstFirst)[:min(rows, len(ratios))]
	r.Cells = slices.DeleteFunc(r.Cells, func(c *Cell) bool { return !slices.Contains(worst, c.Row) })
	slices.SortStableFunc(r.Cells, func(a, b *Cell) int { return worstFirst(a.Row, b.Row) })
}
