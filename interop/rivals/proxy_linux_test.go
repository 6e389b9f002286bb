package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/testkit/binarytest"
)

func TestApplicationBehindTheProxyIsServedAndCostsItCPU(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := strings.Fields("-seed 1 -behind-proxy -events none -skip-after -memory 32 -rows 2000 -row-size 1000 -logins 200 -locks 50 -warm 1000 -rate 1000 -peace 2s -timeout 30s")
	runProgram(t, append(args, "-only", production, "-ringcache", binarytest.Path(t), "-dir", dir), t.Output())

	folders, _ := filepath.Glob(filepath.Join(dir, "*"))
	results, err := loadResults(folders[0])
	must(t, err)

	peace := results[0].Periods[1]
	if (peace.Counts[served] == 0) || (peace.Counts[failedRequests] > 0) {
		t.Errorf("want every request served, got %v: %q", peace.Counts, peace.Examples)
	}
	if peace.ProxyCPU <= 0 {
		t.Errorf("want the proxy's CPU measured, got %v", peace.ProxyCPU)
	}
}
