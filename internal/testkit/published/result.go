package published

import (
	"fmt"
	"math"
)

// Result is what the runs of one benchmark have measured.
type Result struct {
	Commits []string `json:"commits,omitempty"` // of each run
	Title   string   `json:"title"`
	Corner  string   `json:"corner"` // the head of the first column
	Runs    int      `json:"runs"`
	Cells   []*Cell  `json:"cells"`
	Missed  []string `json:"missed,omitempty"`
}

// Cell is one figure of a Result.
type Cell struct {
	Row      string    `json:"row"`
	Column   string    `json:"column"`
	Decimals int       `json:"decimals"`
	Values   []float64 `json:"values"` // one for each run
}

// Add notes the value of a cell in the next run.
func (r *Result) Add(row, column string, decimals int, value float64) {
	value = math.Round(value*1e4) / 1e4 // more digits would only lengthen the file

	for _, c := range r.Cells {
		if c.Row == row && c.Column == column {
			c.Values = append(c.Values, value)
			return
		}
	}
	r.Cells = append(r.Cells, &Cell{row, column, decimals, []float64{value}})
}

// Table has the median and range of each cell.
func (r *Result) Table() *Table {
	t := &Table{Title: r.Title + ". One run.", Head: []string{r.Corner}, Missed: r.Missed}
	if r.Runs > 1 {
		t.Title = fmt.Sprintf("%s. Median and range of %d runs.", r.Title, r.Runs)
	}

	for _, c := range r.Cells {
		t.Set(c.Row, c.Column, "%s", Spread(c.Values, c.Decimals))
	}
	for i, row := range t.Rows {
		t.Rows[i] = append(row, make([]string, len(t.Head)-len(row))...)
	}
	return t
}
