package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const trickleLimit = 1 << 20

// trickle is a cache of rows, in which every 20th write leaves a protected key behind that nobody reads.
type trickle struct {
	name    string
	options Options
	write   func(tx *Txn, key, value []byte, deadline int64) error
	shrink  int     // by how much its values are smaller than rows
	least   float64 // part of the entries' bytes that the protected keys have in the end
	most    float64 // and at any time
}

func putLasting(tx *Txn, key, value []byte, _ int64) error { return tx.Put(key, TypeHash, value, 0) }

func putTagSet(tx *Txn, key, value []byte, deadline int64) error {
	return tx.Put(key, TypeSet, value, deadline)
}

func TestProtectedKeysSiltedTheMemoryUp(t *testing.T) {
	slowUnderRace(t)

	// Beyond its bound a key is an ordinary one, and so stays for a while. Hence the margins.
	for _, tc := range []trickle{
		{"hashes", Options{}, putLasting, 1, 0.6, 0.82},
		{"small hashes", Options{}, putLasting, 4, 0.6, 0.82},
		{"hashes under lru", Options{Policy: "lru"}, putLasting, 1, 0.6, 0.86},
		{"hashes under lfu", Options{Policy: "lfu"}, putLasting, 1, 0.6, 0.86},
		{"hashes in a tenth", Options{LastingShare: 0.1}, putLasting, 1, 0.06, 0.25},
		{"hashes in nine tenths", Options{LastingShare: 0.9}, putLasting, 1, 0.7, 0.96},
		{"locks", Options{}, (*Txn).Acquire, 1, 0.01, 0.25},
		{"tag sets", Options{}, putTagSet, 1, 0.01, 0.25},
		{"a class", Options{KeyClasses: classesOf(t, "c high left:* quota=25%")}, (*Txn).Set, 1, 0.25, 0.6},
		{"a class under ttl", Options{KeyClasses: classesOf(t, "c high left:*"), Policy: "ttl"}, (*Txn).Set, 1, 0.15, 0.35},
		{"minor keys", Options{}, (*Txn).Set, 1, 0.05, 0.25},
		{"logins", Options{}, (*Txn).Set, 16, 0.01, 0.25},
	} {
		t.Run(tc.name, tc.run)
	}
}

func (tc trickle) run(t *testing.T) {
	const turnovers, meanValue = 100, 3250
	const writes = trickleLimit / meanValue

	tc.options.MaxBytes = trickleLimit
	tc.options.Shards = 2
	tc.options.Seed = 1
	e, c := newTest(t, tc.options)
	random := rand.New(rand.NewPCG(1, 2))
	values := make([]byte, 6000)

	var share, mostShare float64
	var work [turnovers / 10]float64 // segments for a write
	for turnover := range turnovers {
		births := e.births.Load()

		for i := turnover * writes; i < (turnover+1)*writes; i++ {
			c.add(10)
			mustSet(t, e, slotFor(i), keyFor(i), values[:500+random.IntN(5500)], c.in(1e8))
			if i%4 == 0 {
				_, _, _ = e.Get(slotFor(i), keyFor(i), values[:0])
			}
			if i%20 != 0 {
				continue
			}

			tx := e.LockAny(slotFor(i / 20))
			err := tc.write(tx, fmt.Appendf(nil, "left:%d", i), values[:(500+random.IntN(5500))/tc.shrink], c.in(1e8))
			tx.Unlock()
			if err != nil {
				t.Fatal(err)
			}
		}

		// Each segment that is begun, emptied with survivors or passed over is a birth.
		work[turnover/10] += float64(e.births.Load()-births) / writes / 10
		share = float64(bytesWithPrefix(e, "left:")) / float64(bytesWithPrefix(e, ""))
		mostShare = max(mostShare, share)
	}

	t.Logf("%.2f of the bytes in the end, %.2f at most; segments for a write: %.1f", share, mostShare, work)
	if share < tc.least || mostShare > tc.most {
		t.Errorf("want %.2f to %.2f of the bytes", tc.least, tc.most)
	}
	// A shard has about 100 segments. With nine tenths spared, ten are passed for each that is judged.
	// Minor keys outlast a whole turnover of the last tenth, so about three are judged for a write.
	if slices.Max(work[:]) > 36 || work[9] > 1.5*max(work[7], work[8]) {
		t.Error("the work for a write does not stay level")
	}
	verifyAll(t, e)
}

func bytesWithPrefix(e *Engine, prefix string) (bytes int64) {
	for s := range e.eachShard {
		for id := range s.segs {
			s.eachRecord(&s.segs[id], 0, func(_ loc, r record) bool {
				if strings.HasPrefix(string(s.key(r)), prefix) {
					bytes += s.chargeOf(r)
				}
				return true
			})
		}
	}

	return bytes
}

func TestCostOfSparingWasMeasuredOnlyUnderTheDefaultPolicy(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu", "allkeys-random"} {
		e, _ := newTest(t, Options{MaxBytes: trickleLimit, Shards: 1, Policy: policy})
		value := make([]byte, 1000)

		tx := e.LockAny(0)
		for i := range 500 {
			if err := putLasting(tx, keyFor(i), value, 0); err != nil {
				t.Fatal(err)
			}
		}
		tx.Unlock()

		for i := range 4000 {
			mustSet(t, e, 1, keyFor(i%800), value, 0)
		}
		if returned := e.Stats().Returned; returned < 1000 {
			t.Errorf("%s: %d evicted keys are known to have come back", policy, returned)
		}
	}
}
