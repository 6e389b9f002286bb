package compression

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// adviceLife is how long advice is reused, because an open console asks for it all the time.
	adviceLife = 5 * time.Minute
	maxAdvice  = 3
	// Keys are worth a rule if they take minShare of the memory.
	minShare = 0.1

	// The prefixes are those of scannedKeys keys, found in maxScans steps at most.
	scannedKeys = 4096
	maxScans    = 1024
)

var adviceTopic = peer.Topic[peer.None, []controlapi.CompressAdvice]{Name: "COMPRESS-ADVICE", Wait: trialWait}

type adviceCache struct {
	mu     sync.Mutex
	advice []controlapi.CompressAdvice
	under  *rules
	at     time.Time
}

// adviceOf asks one member. Hashing gives all the same mix of keys, so the others are spared the training.
func (s *Service) adviceOf(member *topology.Member, user keypattern.Reader) []controlapi.CompressAdvice {
	advice, _ := adviceTopic.Ask(s.o.Members, member, peer.None{}) // a member that is late has it ready the next time

	return slices.DeleteFunc(advice, func(a controlapi.CompressAdvice) bool {
		p, err := keypattern.Parse(a.Keys)
		return err != nil || !p.ReadableBy(user)
	})
}

func (s *Service) ownAdvice() []controlapi.CompressAdvice {
	cache := &s.advice
	cache.mu.Lock()
	defer cache.mu.Unlock()

	if now := s.rules.Load(); now != cache.under || time.Since(cache.at) > adviceLife {
		cache.advice = s.advise(*now)
		cache.under = now
		cache.at = time.Now()
	}
	return cache.advice
}

// advise tries the largest prefixes that have no rule.
func (s *Service) advise(inForce rules) (advice []controlapi.CompressAdvice) {
	used := float64(max(s.o.Engine.Stats().Bytes, 1))

	for _, p := range s.largestPrefixes(inForce) {
		t, err := s.trial(func(db dbkey.DB, key []byte) bool { return keypattern.Fits(&p, db, key) && inForce.match(db, key) < 0 })
		share := min(1, float64(t.MemoryNow)/used)
		if err == nil && t.Worthwhile() && share >= minShare {
			advice = append(advice, controlapi.CompressAdvice{Keys: p.String(), Share: share, Gain: t.Gain(), ReadNS: t.ReadNS})
		}
	}
	return advice
}

// largestPrefixes returns the pattern of all keys if no prefix stands out.
func (s *Service) largestPrefixes(inForce rules) []keypattern.Pattern {
	sizes := map[keypattern.Pattern]float64{}
	total := 0.0
	scanned := 0
	count := func(name []byte, it engine.Item) {
		scanned++
		if db, key := dbkey.Split(string(name)); inForce.match(db, []byte(key)) < 0 {
			sizes[keypattern.Guess(key)] += float64(it.Bytes)
			total += float64(it.Bytes)
		}
	}

	var cursor uint64
	for range maxScans {
		cursor = s.o.Engine.Scan(cursor, 256, count)
		if cursor == 0 || scanned >= scannedKeys {
			break
		}
	}

	maps.DeleteFunc(sizes, func(p keypattern.Pattern, size float64) bool { return !p.Prefix || size < minShare*total })
	if len(sizes) == 0 && total > 0 {
		return []keypattern.Pattern{keypattern.All()}
	}

	largest := slices.SortedFunc(maps.Keys(sizes), func(a, b keypattern.Pattern) int { return cmp.Compare(sizes[b], sizes[a]) })
	return largest[:min(len(largest), maxAdvice)]
}
