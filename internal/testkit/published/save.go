package published

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// resultsEnv names the directory of saved tables. It is no flag, since tests make some of them.
const resultsEnv = "BENCH_RESULTS"

// SaveRun adds each named table as one more run to its file in $BENCH_RESULTS, if that is set.
func SaveRun(tables ...*Table) error {
	dir := os.Getenv(resultsEnv)
	for _, t := range tables {
		if dir == "" || t.Name == "" {
			continue
		}

		commit, err := Commit()
		if err != nil {
			return err
		}

		path := filepath.Join(dir, t.Name+".json")
		if err := saveRun(path, commit, t); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}

	return nil
}

func saveRun(path, commit string, t *Table) error {
	r, err := load(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := r.addRun(t); err != nil {
		return err
	}

	r.Commits = append(r.Commits, commit)

	data, err := json.Marshal(r)
	if err != nil {
		return err
	}

	return os.WriteFile(path, append(data, '\n'), 0o644)
}

func load(path string) (r Result, err error) {
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &r)
	}

	return r, err
}

// addRun takes the figures as they were printed. A title names its settings, so runs with others are refused.
func (r *Result) addRun(t *Table) error {
	title := strings.TrimSuffix(t.Title, ":")
	if r.Runs > 0 && r.Title != title {
		return fmt.Errorf("it has runs of %q, not of %q; use an empty directory", r.Title, title)
	}
	r.Title = title
	r.Corner = t.Head[0]
	r.Missed = append(r.Missed, t.Missed...)

	for _, row := range t.Rows {
		for i, text := range row {
			if i == 0 || text == "" {
				continue
			}

			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return fmt.Errorf("row %q, column %q: %q is no number", row[0], t.Head[i], text)
			}
			_, fraction, _ := strings.Cut(text, ".")
			r.Add(row[0], t.Head[i], len(fraction), value)
		}
	}

	// A table that has only new rows belongs to the same run, which can so be made of several commands.
	for _, c := range r.Cells {
		r.Runs = max(r.Runs, len(c.Values))
	}

	return nil
}
