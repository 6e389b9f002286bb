package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/ringcache/ringcache/bench/internal/report"
	"github.com/ringcache/ringcache/internal/lab/published"
)

// result is what the runs of one part have measured.
type result struct {
	Machine string   `json:"machine"`
	Title   string   `json:"title"`
	Corner  string   `json:"corner"` // the head of the first column
	Runs    int      `json:"runs"`
	Cells   []*cell  `json:"cells"`
	Missed  []string `json:"missed,omitempty"`
}

type cell struct {
	Row      string    `json:"row"`
	Column   string    `json:"column"`
	Decimals int       `json:"decimals"`
	Values   []float64 `json:"values"` // one for each run
}

func (r *result) add(row, column string, decimals int, value float64) {
	value = math.Round(value*1e4) / 1e4 // more digits would only lengthen the file

	for _, c := range r.Cells {
		if c.Row == row && c.Column == column {
			c.Values = append(c.Values, value)
			return
		}
	}
	r.Cells = append(r.Cells, &cell{row, column, decimals, []float64{value}})
}

// table names the missed limits in its title, so that no page shows the figures without them.
func (r *result) table() *report.Table {
	t := &report.Table{Title: r.Title + ". One run.", Head: []string{r.Corner}}
	if r.Runs > 1 {
		t.Title = fmt.Sprintf("%s. Median and range of %d runs.", r.Title, r.Runs)
	}
	for _, limit := range r.Missed {
		t.Title += "\nMissed limit " + limit + "."
	}

	for _, c := range r.Cells {
		t.Set(c.Row, c.Column, "%s", published.Spread(c.Values, c.Decimals))
	}
	for i, row := range t.Rows {
		t.Rows[i] = append(row, make([]string, len(t.Head)-len(row))...)
	}
	return t
}

// load returns the saved results by part.
func load(path string) (map[string]*result, error) {
	results := map[string]*result{}
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &results)
	}
	return results, err
}

// save keeps the file's other parts, so that each can be measured by itself.
func save(path, part string, r *result) error {
	results, err := load(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s: %w", path, err)
	}

	results[part] = r
	data, err := json.Marshal(results)
	if err != nil {
		return err
	}

	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, append(data, '\n'), 0o644)
}
