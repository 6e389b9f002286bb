package engine

import (
	"math/rand/v2"
	"testing"
)

// generatedTraces give the key of request i. They stand in for the public traces, which not everybody has.
// The ratios are those of the exact policies in bench/internal/sim, with room for 1,000 keys.
var generatedTraces = []struct {
	name string
	key  func(i uint64, popular *rand.Zipf) uint64
	best float64 // of LRU, SIEVE and S3-FIFO
	lru  float64
}{
	{"popular rows", func(_ uint64, popular *rand.Zipf) uint64 { return popular.Uint64() }, 51.45, 41.13},
	{"a loop over twice the memory", func(i uint64, _ *rand.Zipf) uint64 { return i % 1975 }, 31.49, 0},
	{"scans among popular rows", func(i uint64, popular *rand.Zipf) uint64 {
		if i%6000 >= 4000 {
			return 1<<32 + i
		}
		return popular.Uint64()
	}, 34.54, 25.34},
}

func TestHitRatioOnGeneratedTraces(t *testing.T) {
	if testing.Short() || raceEnabled {
		t.Skip("long")
	}

	for _, trace := range generatedTraces {
		popular := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 10, 50_000)
		keys := make([]uint64, 100_000)
		for i := range keys {
			keys[i] = trace.key(uint64(i), popular)
		}

		// Keys and engine are seeded. The default policy is 0.05 and 0.9 points behind, and 4.4 ahead on the loop.
		if got, _, _ := atCapacity(t, keys, 1000, DefaultPolicy); got < trace.best-1.2 {
			t.Errorf("%s: %.2f, the best of LRU, SIEVE and S3-FIFO is %.2f", trace.name, got, trace.best)
		}

		// Second chances favour popular rows, by up to 1.6 points over exact LRU.
		if got, _, _ := atCapacity(t, keys, 1000, "lru"); got < trace.lru-1 || got > trace.lru+2 {
			t.Errorf("%s: lru has %.2f, exact LRU %.2f", trace.name, got, trace.lru)
		}
	}
}
