package published

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestRunsAddUpToMedianAndRange(t *testing.T) {
	dir := t.TempDir()
	save := func(title, figure string) error {
		return saveRun(filepath.Join(dir, "cpu.json"), "abc", &Table{Name: "cpu", Title: title, Head: []string{"load", "µs"}, Rows: [][]string{{"GET", figure}}})
	}

	for _, figure := range []string{"2.0", "9.5", "1.0"} {
		if err := save("CPU:", figure); err != nil {
			t.Fatal(err)
		}
	}
	if save("CPU with other settings", "3.0") == nil || save("CPU:", "3 µs") == nil {
		t.Error("a run that does not fit was accepted")
	}

	r, err := load(filepath.Join(dir, "cpu.json"))
	if got := r.Table().String(); err != nil || !strings.Contains(got, "CPU. Median and range of 3 runs.") || !strings.Contains(got, "2.0 (1.0–9.5)") {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestNewRowsBelongToTheSameRun(t *testing.T) {
	var r Result
	for _, row := range []string{"small", "large"} {
		if err := r.addRun(&Table{Title: "CPU", Head: []string{"size", "µs"}, Rows: [][]string{{row, "1"}}, Missed: []string{row}}); err != nil {
			t.Fatal(err)
		}
	}

	if got := r.Table(); len(got.Rows) != 2 || !strings.HasPrefix(got.String(), "CPU. One run.\nMissed limit: small.\nMissed limit: large.") {
		t.Error(got)
	}
}
