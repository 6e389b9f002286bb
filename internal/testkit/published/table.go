package published

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Table is text in columns; the first is flush left, the others flush right.
type Table struct {
	// Name is that of the table in the manual, if it is shown there. Its cells must then be plain numbers, or empty.
	Name  string `json:"-"`
	Title string
	Head  []string
	Rows  [][]string
	// Missed are limits that a run did not keep. They stand below the title, so that no page shows the figures without them.
	Missed []string `json:",omitempty"`
}

// Add appends a row.
func (t *Table) Add(cells ...string) { t.Rows = append(t.Rows, cells) }

// Set fills a cell, and adds its row and column if they are new.
func (t *Table) Set(row, column, format string, a ...any) {
	if !slices.Contains(t.Head, column) {
		t.Head = append(t.Head, column)
	}
	i := slices.IndexFunc(t.Rows, func(r []string) bool { return r[0] == row })
	if i < 0 {
		i = len(t.Rows)
		t.Add(row)
	}
	t.Rows[i] = append(t.Rows[i], make([]string, len(t.Head)-len(t.Rows[i]))...)
	t.Rows[i][slices.Index(t.Head, column)] = fmt.Sprintf(format, a...)
}

// String returns the table as Markdown, which also reads well in a terminal.
func (t *Table) String() string {
	rows, widths := append([][]string{t.Head}, t.Rows...), make([]int, len(t.Head))
	for _, row := range rows {
		for i, c := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(c), 3)
		}
	}
	lines := make([]string, len(rows))
	for n, row := range rows {
		lines[n] = fmt.Sprintf("| %-*s |", widths[0], row[0])
		for i, c := range row[1:] {
			lines[n] += fmt.Sprintf(" %*s |", widths[i+1], c)
		}
	}
	rule := "|" + strings.Repeat("-", widths[0]+2) + "|"
	for _, w := range widths[1:] {
		rule += strings.Repeat("-", w+1) + ":|"
	}

	title := t.Title
	for _, limit := range t.Missed {
		title += "\nMissed limit: " + limit + "."
	}

	return title + "\n\n" + strings.Join(slices.Insert(lines, 1, rule), "\n") + "\n\n"
}
