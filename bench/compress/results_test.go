package main

import (
	"flag"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/published"
)

var update = flag.Bool("update", false, "write the page's tables from the saved results")

func TestDocsCurrent(t *testing.T) {
	results, err := load("../../docs/performance/results/compression.json")
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range partNames {
		if results[name] == nil {
			t.Errorf("no result is saved for -parts %s", name)
			continue
		}

		if err := published.Hold("../../docs/performance/compression.md", name, results[name].Table().String(), *update); err != nil {
			t.Error(err)
		}
	}
}
