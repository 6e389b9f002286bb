package control

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Without a data directory, or with one that cannot be used, the weight is as
// configured again.
func TestWeightWithoutFile(t *testing.T) {
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, nil))
	w, start := OpenWeight("", 2, logger)
	check := func(weight float64, origin string, warns bool) {
		t.Helper()
		warned := strings.Contains(log.String(), "WARN") && strings.Contains(log.String(), weightFile)
		if start != weight || w.origin() != origin || warned != warns {
			t.Errorf("started with %v, origin %s, log %q", start, w.origin(), log.String())
		}
		log.Reset()
	}
	w.Keep(3)
	check(2, controlapi.WeightSet, false)
	w.Keep(2)
	check(2, controlapi.WeightConfigured, false)
	dir := t.TempDir()
	open := func(text string) {
		if err := os.WriteFile(filepath.Join(dir, weightFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		w, start = OpenWeight(dir, 2, logger)
	}
	for _, text := range []string{"", "{", `{"weight":"x"}`} {
		open(text)
		check(2, controlapi.WeightConfigured, true)
	}
	open(`{"weight":1e9,"configured":2}`)
	w.Keep(5)
	check(topology.MaxWeight, controlapi.WeightKept, false)
	w.path = filepath.Join(w.path, "below a file")
	w.Keep(4)
	check(topology.MaxWeight, controlapi.WeightSet, true)
}
