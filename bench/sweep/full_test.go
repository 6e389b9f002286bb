package main

import (
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"os"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/published"
)

var update = flag.Bool("update", false, "write the table of the saved results into the manual")

func TestDocsCurrent(t *testing.T) {
	const folder = "../../docs/performance/"

	table := "No results are saved."
	if text, err := os.ReadFile(folder + "results/full-nodes.json"); !errors.Is(err, fs.ErrNotExist) {
		var saved struct{ Results fullResults }
		if err := errors.Join(err, json.Unmarshal(text, &saved)); err != nil {
			t.Fatal(err)
		}
		table = saved.Results.table().String()
	}

	if err := published.Hold(folder+"server.md", "full-nodes", table, *update); err != nil {
		t.Error(err)
	}
}
