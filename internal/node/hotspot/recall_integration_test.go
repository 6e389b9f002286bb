//go:build integration

package hotspot_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ringcache/ringcache/internal/lab/workload"
)

func readTrace(t *testing.T, path, format string) (ids []uint64) {
	for a, err := range workload.OpenTrace(path, format) {
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, a.Key)
	}
	return ids
}

// TestRecallOnTraces prints how many of each second's hottest keys are found.
func TestRecallOnTraces(t *testing.T) {
	dir := os.Getenv("RINGCACHE_TRACES")
	if dir == "" {
		t.Skip("set RINGCACHE_TRACES")
	}
	oltp, web := readTrace(t, filepath.Join(dir, "oltp.gz"), "arc"), readTrace(t, filepath.Join(dir, "web07.trace.xz"), "int32be")
	for _, r := range []recall{
		measureRecall(t, "oltp", oltp, 10_000, 1),
		measureRecall(t, "oltp", oltp, 50_000, 2),
		measureRecall(t, "oltp", oltp, 200_000, 3),
		measureRecall(t, "web07", web, 10_000, 10),
		measureRecall(t, "web07", web, 25_000, 10),
		measureRecall(t, "web07", web, 76_000, 10),
		measureRecall(t, "oltp, default rule", oltp, 50_000, 2),
		measureRecall(t, "web07, default rule", web, 25_000, 10),
		measureRecall(t, "zipf, default rule", zipfTrace(t, 1_000_000), 50_000, 1),
		measureRecall(t, "zipf", zipfTrace(t, 1_000_000), 50_000, 1),
		measureRecall(t, "zipf", zipfTrace(t, 4_000_000), 1_000_000, 10),
	} {
		if r.ruled && 100*r.hot < 95*r.wanted {
			t.Error("recall is below 95%")
		}
		if r.wrong > 0 {
			t.Error("a key below half of the threshold was called hot")
		}
	}
}
