package published

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSpread(t *testing.T) {
	for want, values := range map[string][]float64{
		"":                     nil,
		"2.0":                  {2.01, 1.99},
		"1.5 (1.0–2.0)":        {2, 1},
		"3.0 (-100.0–1,234.6)": {1234.56, -100, 3},
	} {
		if got := Spread(values, 1); got != want {
			t.Errorf("%v: got %q, want %q", values, got, want)
		}
	}
}

func TestEditedTableIsFoundAndRewritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte("a\n<!-- table x -->\n\n| 1 |\n\n<!-- end -->\nb\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	if err := Hold(path, "x", "| 1 |", false); err != nil {
		t.Error(err)
	}
	if Hold(path, "x", "| 2 |", false) == nil || Hold(path, "y", "| 1 |", true) == nil {
		t.Error("another figure or a missing table passed")
	}

	err := Hold(path, "x", "| 2 |", true)
	page, _ := os.ReadFile(path)
	if err != nil || string(page) != "a\n<!-- table x -->\n\n| 2 |\n\n<!-- end -->\nb\n" {
		t.Errorf("%v: %q", err, page)
	}
}
