package engine

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// curveLoad is an application that loads what it misses, from keys of unequal popularity.
type curveLoad struct {
	policy      string
	keys        int
	ttl         int64 // ms; a request takes one
	deleteEvery int
	seed        uint64 // decides which keys are sampled
}

func (l curveLoad) run(t *testing.T, limit int64, sampled bool) (*Engine, *clock) {
	e, c := newTest(t, Options{MaxBytes: limit, Shards: 4, Policy: l.policy, Curve: sampled, Seed: 1 + l.seed})
	random, value := rand.New(rand.NewPCG(1, 2)), make([]byte, 400)
	var key, dst []byte
	for i := range 60_000 {
		c.add(1)
		n := int(float64(l.keys) * math.Pow(random.Float64(), 3))
		key = fmt.Appendf(key[:0], "key:%d", n)
		slot, deadline := uint16(n%Slots), int64(0)
		if l.ttl != 0 {
			deadline = e.Now() + l.ttl
		}
		if l.ttl != 0 && i%100 == 0 {
			e.Sweep()
		}
		var err error
		if l.deleteEvery != 0 && i%l.deleteEvery == 0 {
			_, _ = e.Delete(slot, key)
		} else if dst, _, err = e.Get(slot, key, dst[:0]); err != nil {
			_ = e.Set(slot, key, value[:200+n%200], deadline) // noeviction refuses
		}
	}
	return e, c
}

func TestCurvePredictsHalfAndTwiceTheMemory(t *testing.T) {
	oneGoroutine(t)
	const limit = 2 << 20
	for name, load := range map[string]curveLoad{
		"plain":      {keys: 40_000},
		"lru":        {keys: 40_000, policy: "lru"},
		"noeviction": {keys: 40_000, policy: "noeviction"},
		"expiry":     {keys: 40_000, ttl: 15_000},
		"deletions":  {keys: 40_000, deleteEvery: 5},
		"all fits":   {keys: 1_500},
	} {
		t.Run(name, func(t *testing.T) {
			// Each seed samples other keys. A node has only one sample, so each has a limit, beside their mean.
			const samples = 10
			predicted := map[int][]float64{}
			for seed := range uint64(samples) {
				load.seed = seed
				e, _ := load.run(t, limit, true)
				checkSample(t, e)
				for i, ratio := range e.Curve().HitRatios {
					predicted[i] = append(predicted[i], ratio)
				}
			}
			for i, factor := range CurveFactors() {
				if factor != 0.5 && factor != 2 {
					continue
				}
				other, _ := load.run(t, int64(factor*limit), false)
				st := other.Stats()
				want := float64(st.Hits) / float64(st.Hits+st.Misses)
				var bias, worst float64
				for _, got := range predicted[i] {
					bias += (got - want) / samples
					worst = max(worst, math.Abs(got-want))
				}
				if math.Abs(bias) > 0.02 || worst > 0.04 {
					t.Errorf("for %g times the memory %.3f are predicted, and %.3f is true", factor, predicted[i], want)
				}
			}
		})
	}
}

// checkSample holds the sample to its bound.
func checkSample(t *testing.T, e *Engine) {
	t.Helper()
	s := e.curve.sample
	if s.Keys() > e.curve.mostKeys(e) {
		t.Errorf("%d keys are sampled", s.Keys())
	}
}

func TestCurveForgetsWhatNoLongerApplies(t *testing.T) {
	oneGoroutine(t)
	for name, change := range map[string]func(*Engine, *clock){
		"another limit":  func(e *Engine, _ *clock) { _ = e.SetMaxBytes(4 << 20) },
		"another policy": func(e *Engine, _ *clock) { _ = e.SetPolicy("lru") },
		"reset counters": func(e *Engine, _ *clock) { e.ResetStats() },
		"two periods": func(e *Engine, c *clock) {
			c.add(curvePeriod)
			e.tendCurve()
			c.add(curvePeriod)
		},
	} {
		e, c := curveLoad{keys: 40_000}.run(t, 2<<20, true)
		change(e, c)
		if curve := e.Curve(); curve.Reads != 0 || curve.HitRatios != [curveSizes]float64{} {
			t.Errorf("after %s: %+v", name, curve)
		}
	}
}

func TestFlushedKeysHitInNoModel(t *testing.T) {
	oneGoroutine(t)
	e, _ := curveLoad{keys: 40_000}.run(t, 2<<20, true)
	e.Flush()
	e.ResetStats()
	for n := range 5000 {
		_ = e.Set(0, fmt.Appendf(nil, "other:%d", n), make([]byte, 200), 0)
		_, _, _ = e.Get(uint16(n), fmt.Appendf(nil, "key:%d", n), nil)
	}
	if curve := e.Curve(); curve.HitRatios != [curveSizes]float64{} {
		t.Errorf("%+v", curve)
	}
}

func TestHotKeysLeaveTheSample(t *testing.T) {
	oneGoroutine(t)
	e, _ := curveLoad{keys: 1_500}.run(t, 2<<20, true)
	key := []byte("key:0")
	for n := 1; e.hash.sum(key) >= e.curve.readsBelow.Load(); n++ {
		key = fmt.Appendf(nil, "key:%d", n)
	}
	e.curve.credit = 0
	for range 20 * curveRate {
		_, _, _ = e.Get(0, key, nil)
	}
	if e.hash.sum(key) < e.curve.readsBelow.Load() {
		t.Error("a key that is read beyond the budget is still sampled")
	}
	checkSample(t, e)
}

// BenchmarkCurve is a full engine with and without the sample: reads, and a write after each miss.
func BenchmarkCurve(b *testing.B) {
	const keys = 1 << 21
	for _, sampled := range []bool{false, true, true, false} {
		e, c := newTest(b, Options{MaxBytes: 128 << 20, Curve: sampled})
		random, value := rand.New(rand.NewPCG(1, 2)), make([]byte, 100)
		key, dst := []byte("key:00000000"), make([]byte, 0, 100)
		next := func(i int) uint16 {
			if i%1024 == 0 {
				c.add(1)
			}
			u := random.Float64()
			n := uint32(keys * u * u * u)
			key[8], key[9], key[10] = byte(n), byte(n>>8), byte(n>>16)
			return uint16(n)
		}
		for i := range 2 * keys {
			_ = e.Set(next(i), key, value, 0)
		}
		b.Run(fmt.Sprint("get/sampled=", sampled), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				_, _, _ = e.Get(next(i), key, dst)
			}
		})
		b.Run(fmt.Sprint("set/sampled=", sampled), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				_ = e.Set(next(i), key, value, 0)
			}
		})
		_ = e.Close()
	}
}

func TestNearlyEmptyEngineDoesNotSampleEveryKey(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 1 << 30, Shards: 4, Curve: true})
	for i := range 20_000 {
		_ = e.Set(uint16(i%Slots), fmt.Appendf(nil, "key:%d", i), []byte("value"), 0)
	}

	checkSample(t, e)
	if keys := e.curve.sample.Keys(); keys < minSampled/2 || keys > minSampled {
		t.Errorf("%d keys are sampled, want nearly %d", keys, minSampled)
	}
}
