package curve

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

func TestLargerModelsHitMoreAndKeepTheirSums(t *testing.T) {
	for name, policy := range map[string]Policy{
		"default":    {Evicts: true, Probes: true},
		"lru":        {Evicts: true, Verdict: rank.SecondChance},
		"noeviction": {Verdict: rank.NoChance},
	} {
		s := New(0)
		s.Policy = policy
		for i := range Sizes {
			s.SetRoom(i, int64(i+1)*50_000)
		}

		var hits [Sizes]int
		random := rand.New(rand.NewPCG(1, 2))
		for now := range int64(60_000) {
			h := random.Uint64N(5000) * 0x9e3779b97f4a7c15
			entry := Entry{Bytes: 50 + random.Uint32N(100), TTL: int64(h%2) * 20_000}

			switch random.IntN(20) {
			case 0:
				s.Remove(h)
			case 1:
				s.Write(h, entry, now%2 == 0, now)
			default:
				had, _ := s.Read(h, entry, now)
				for i := range had {
					if had[i] {
						hits[i]++
					}
				}
			}
		}

		if !slices.IsSorted(hits[:]) || hits[0] == 0 || hits[Sizes-1] < 4*hits[0] {
			t.Errorf("%s: the hits by size are %v", name, hits)
		}
		checkSums(t, s)

		s.KeepBelow(1 << 62)
		checkSums(t, s)
	}
}

// checkSums compares the sums of the models with their queues.
func checkSums(t *testing.T, s *Sample) {
	t.Helper()
	inSome := map[uint16]bool{}
	for i := range s.models {
		for queue, q := range s.models[i].queues {
			keys, bytes := 0, int64(0)
			for id := q.oldest; id != 0; id = s.keys[id].places[i].newer {
				keys++
				bytes += int64(s.keys[id].bytes)
				inSome[id] = true
				if k := &s.keys[id]; k.states[i].queue() != queue || s.find(k.hash) != id {
					t.Fatalf("model %d, queue %d has %+v", i, queue, *k)
				}
			}
			if keys != q.keys || bytes != q.bytes {
				t.Errorf("model %d, queue %d has %d keys and %d bytes, but counts %+v", i, queue, keys, bytes, q)
			}
		}
	}
	if len(inSome) != s.count {
		t.Errorf("the models have %d keys, the sample counts %d", len(inSome), s.count)
	}
}
