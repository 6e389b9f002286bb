package engine

import (
	"errors"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

func TestRedisPoliciesKeepTheirMeaning(t *testing.T) {
	slowUnderRace(t)
	const lasting, hot, cold = 2000, 500, 30_000
	value := make([]byte, 300)
	for name, want := range map[string]struct{ sparesLasting, sparesHot bool }{
		"volatile-lru": {true, true}, "volatile-lfu": {true, true}, "volatile-random": {true, false}, "volatile-ttl": {true, false},
		"allkeys-lru": {false, true}, "allkeys-lfu": {false, true}, "allkeys-random": {false, false},
	} {
		t.Run(name, func(t *testing.T) {
			e, c := newTest(t, Options{MaxBytes: 2 << 20, Policy: name, Shards: 2, Seed: 1})
			present := func(from, to int) (n int) {
				for i := from; i < to; i++ {
					if _, _, err := e.Get(slotFor(i), keyFor(i), nil); err == nil {
						n++
					}
				}
				return n
			}
			for i := range lasting + hot + cold {
				deadline := c.in(int64(1e6 + i))
				if i < lasting {
					deadline = 0
				}
				mustSet(t, e, slotFor(i), keyFor(i), value, deadline)
				if i%500 == 0 {
					present(lasting, lasting+hot)
				}
			}
			if n := present(0, lasting); want.sparesLasting && n != lasting || !want.sparesLasting && n > lasting/2 {
				t.Errorf("%d of %d keys without a deadline are left", n, lasting)
			}
			if n := present(lasting, lasting+hot); want.sparesHot != (n > hot*9/10) {
				t.Errorf("%d of %d keys that are read are left", n, hot)
			}
			var err error
			for i := 0; err == nil && i < cold; i++ {
				err = e.Set(slotFor(i), keyFor(1e6+i), value, 0)
			}
			if errors.Is(err, errs.ErrNoMemory) != want.sparesLasting || want.sparesLasting && e.Stats().Volatile > 0 {
				t.Errorf("filled with keys without a deadline: %v, and %d with one are left", err, e.Stats().Volatile)
			}
		})
	}
}
