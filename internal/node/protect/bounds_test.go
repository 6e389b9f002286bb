package protect

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestHoldoffEndedBeyondItsLimitOfDeletes(t *testing.T) {
	const now, deletes = 100_000, 300_000
	s := new(Service)
	s.taken.Store(new([ring.Slots]atomic.Int64))
	r := &Rule{holdoff: 500, effects: new(effects)}

	random := rand.New(rand.NewPCG(1, 1))
	for range deletes {
		s.deleted(r, place{id: keyID(random.Uint64())}, moment{at: now}, false)
	}

	random = rand.New(rand.NewPCG(1, 1))
	distrusted := func() (n int) {
		for range deletes {
			if s.distrustedUntil(r, place{id: keyID(random.Uint64())}, new(edit), now) == now+499 {
				n++
			}
		}
		return n
	}
	if n := distrusted(); n != deletes {
		t.Errorf("%d of %d deletes are remembered", n, deletes)
	}
	if n := distrusted(); n > deletes/100 {
		t.Errorf("%d of %d other keys are taken for deleted", n, deletes)
	}
}

func TestNoDeleteByPrefixIsForgotten(t *testing.T) {
	var b bulkDeletes
	for i := range 2 * maxPurges {
		b.addPurge(purge{Prefix: engine.Prefix{DB: engine.DB(i % 2), Text: fmt.Sprint("row:", i, ":")}, at: 1, until: 501})
	}

	for i := range 2 * maxPurges {
		if b.limit(0, engine.DB(i%2), fmt.Append(nil, "row:", i, ":x"), 500, 1) != 500 {
			t.Fatalf("prefix %d is forgotten", i)
		}
	}
	if len(b.purges) > maxPurges || b.limit(0, 0, []byte("other"), 500, 1) != 0 {
		t.Errorf("%d prefixes, the oldest %q", len(b.purges), b.purges[0].Text)
	}
}

func TestAFullCensusKeepsItsLocks(t *testing.T) {
	var c census
	lock := []byte("job:17")
	c.note(0, lock, usage{Adds: 1}, 1)
	for i := range 4 * maxShapes {
		name := strings.Map(func(digit rune) rune { return digit - '0' + 'g' }, fmt.Sprint(i))
		c.note(0, []byte(name+":x"), usage{}, 1)
	}

	if len(c.shapes) > maxShapes || len(c.siblings) > maxShapes || c.shapes[shapeID{0, "job:<id>"}] == nil {
		t.Errorf("%d shapes, %d parents, and the lock's: %v", len(c.shapes), len(c.siblings), c.shapes[shapeID{0, "job:<id>"}])
	}
	if n := testing.AllocsPerRun(10, func() { c.note(0, lock, usage{}, 1) }); n > 0 {
		t.Errorf("%v allocations for a known shape", n)
	}
}
