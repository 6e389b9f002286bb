//go:build integration

package workload

import (
	"container/list"
	"math"
	"os"
	"path/filepath"
	"testing"
)

// traceDir is where the public traces lie beside a checkout.
func traceDir(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("RINGCACHE_TRACES")
	if dir == "" {
		dir = filepath.Join("..", "..", "..", "..", "shared", "data", "traces")
	}
	if _, err := os.Stat(dir); err != nil {
		t.Skipf("no trace files at %s; set RINGCACHE_TRACES to the folder that holds oltp.gz and others", dir)
	}
	return dir
}

// lruHits is a textbook LRU over the trace, the reference for published ratios.
func lruHits(t *testing.T, path string, capacity int) (hits, total int) {
	t.Helper()
	all, err := readAll(t, path, "auto")
	if err != nil {
		t.Fatal(err)
	}
	order, at := list.New(), map[uint64]*list.Element{}
	for _, a := range all {
		if e, ok := at[a.Key]; ok {
			hits++
			order.MoveToFront(e)
			continue
		}
		if order.Len() >= capacity {
			last := order.Back()
			delete(at, last.Value.(uint64))
			order.Remove(last)
		}
		at[a.Key] = order.PushFront(a.Key)
	}
	return hits, len(all)
}

// The readers are right when a plain LRU over them gives the hit ratios that
// were published for these traces.
func TestTracesGivePublishedLRURatios(t *testing.T) {
	if testing.Short() {
		t.Skip("reads millions of requests")
	}
	dir := traceDir(t)
	for _, c := range []struct {
		file     string
		capacity int
		want     float64
	}{
		{"oltp.gz", 1000, 32.83},
		{"gli.gz", 1000, 11.21},
		{"corda_vaultservice.gz", 1000, 33.33},
		{"web07.trace.xz", 1000, 50.41},
	} {
		hits, total := lruHits(t, filepath.Join(dir, c.file), c.capacity)
		if got := 100 * float64(hits) / float64(total); math.Abs(got-c.want) > 0.02 {
			t.Errorf("%s@%d: %d of %d hits = %.2f %%, want %.2f %%", c.file, c.capacity, hits, total, got, c.want)
		}
	}
	requests, objects, err := CountTrace(OpenTrace(filepath.Join(dir, "cloudPhysicsIO.oracleGeneral.bin"), "auto"))
	if err != nil || requests != 113872 || objects != 48974 {
		t.Errorf("cloudPhysicsIO: %d requests, %d objects, %v; want 113872 and 48974", requests, objects, err)
	}
}
