package protect

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A full node looks for keys that a class would help: those that are missed just after their eviction, and
// sessions without a replica. It only offers the class.

const (
	// soonAfter is up to how many ms after its eviction a miss counts.
	soonAfter = 60_000
	// leastWitnesses is how many different keys of a prefix must have suffered.
	leastWitnesses = 8
	// Every full cache misses rows that it has evicted. So a prefix that is not named like sessions must have
	// leastMissPart of such misses with mostBytePart of the bytes, which is what a class gets by default.
	leastMissPart = 0.3
	mostBytePart  = 0.15

	offerScanKeys = 4096
	maxExamples   = 64
	maxOffers     = 3
)

// holdingTopic asks how a member has some keys, by their names of package dbkey.
var holdingTopic = peer.Topic[[]string, []holding]{Name: "HOLDING"}

type holding struct {
	Served  bool `json:"served"`
	Replica bool `json:"replica"`
}

// missedKey is a miss that the sample has picked.
type missedKey struct {
	name string
	slot uint16
	at   int64
}

// classCandidate is a prefix that may need a class, as members exchange it.
type classCandidate struct {
	Keys     string   `json:"keys"`
	Evicted  int64    `json:"evicted"`  // different keys in the sample of misses
	Examples []string `json:"examples"` // stored sessions; they are secrets, and never shown
}

// candidates are those of the last search, which answers all questions for scanEvery ms.
type candidates struct {
	mu     sync.Mutex // taken before the sample's and the engine's locks
	found  []classCandidate
	at     int64
	cursor uint64
}

// traceMisses asks the engine why the new keys of the sample were missing. It soon forgets that.
func (s *Service) traceMisses() {
	// The sample is locked under the engine's locks, so the engine cannot be asked under the sample's.
	s.sample.mu.Lock()
	misses := s.sample.untraced
	s.sample.untraced = nil
	s.sample.mu.Unlock()

	if len(misses) == 0 || s.o.Engine == nil || !s.o.Engine.Full() {
		return
	}

	misses = slices.DeleteFunc(misses, func(m missedKey) bool {
		trace := s.o.Engine.Trace(m.slot, []byte(m.name))

		// The time is rounded down. In the second of the miss, the eviction may be that of the reloaded value.
		before := trace.Present || trace.At+1000 <= m.at
		return trace.Cause != engine.CauseEvicted || !before || m.at-trace.At > soonAfter
	})

	s.sample.mu.Lock()
	defer s.sample.mu.Unlock()

	all := append(s.sample.evicted, misses...)
	s.sample.evicted = all[max(len(all)-maxEpisodes, 0):]
}

// evictedByPrefix counts the different keys that were lately missed after their eviction.
func (s *Service) evictedByPrefix() (counts map[keypattern.Pattern]int64, all int) {
	s.sample.mu.Lock()
	misses := s.sample.evicted // it is only appended to
	s.sample.mu.Unlock()

	now := s.o.Now()
	seen := map[string]bool{}
	counts = map[keypattern.Pattern]int64{}
	for _, m := range misses {
		if seen[m.name] || now-m.at > keepEpisodes {
			continue
		}

		seen[m.name] = true
		if p, ok := classPrefix(m.name); ok && !s.o.Engine.HasClass(m.name) {
			counts[p]++
		}
	}

	return counts, len(seen)
}

func (s *Service) classCandidates() []classCandidate {
	if s.o.Engine == nil || !s.o.Engine.Full() || !s.o.Engine.Evicts() {
		return nil
	}

	c := &s.candidates
	c.mu.Lock()
	defer c.mu.Unlock()

	if now := s.o.Now(); now-c.at >= scanEvery {
		stored := map[string]int64{}
		c.cursor = s.o.Scan(c.cursor, offerScanKeys, func(name []byte, it engine.Item) {
			stored[string(name[:min(len(name), maxName)])] += it.Bytes
		})

		// The last part of a scan can be too small to go by.
		if c.cursor != 0 || len(stored) >= maxExamples {
			c.found = s.findCandidates(stored)
			c.at = now
		}
	}

	return c.found
}

// findCandidates gets the bytes of some stored keys.
func (s *Service) findCandidates(stored map[string]int64) []classCandidate {
	found := map[string]classCandidate{}

	counts, all := s.evictedByPrefix()
	for p, count := range counts {
		if namesSessions(p.Key) || (count >= leastWitnesses && float64(count) >= leastMissPart*float64(all) && partOf(p, stored) <= mostBytePart) {
			merge(found, classCandidate{Keys: p.String(), Evicted: count})
		}
	}

	if s.o.Replicas > 0 && s.o.Size() > 1 {
		for name := range stored {
			if p, ok := classPrefix(name); ok && namesSessions(p.Key) && !s.o.Engine.HasClass(name) {
				merge(found, classCandidate{Keys: p.String(), Examples: []string{name}})
			}
		}
	}

	return weightiest(found)
}

func partOf(p keypattern.Pattern, stored map[string]int64) float64 {
	var own, all int64
	for name, bytes := range stored {
		all += bytes
		if p.Matches(name) {
			own += bytes
		}
	}

	return float64(own+1) / float64(all+1)
}

func merge(into map[string]classCandidate, c classCandidate) {
	sum := into[c.Keys]
	sum.Keys = c.Keys
	sum.Evicted += c.Evicted
	sum.Examples = append(sum.Examples, c.Examples[:min(len(c.Examples), maxExamples-len(sum.Examples))]...)
	into[c.Keys] = sum
}

func weightiest(found map[string]classCandidate) []classCandidate {
	all := slices.SortedFunc(maps.Values(found), func(a, b classCandidate) int {
		return cmp.Or(cmp.Compare(b.Evicted, a.Evicted), cmp.Compare(len(b.Examples), len(a.Examples)), cmp.Compare(a.Keys, b.Keys))
	})

	return all[:min(len(all), maxOffers)]
}

// offerClasses judges the members' candidates, as far as the user may read their keys.
func (s *Service) offerClasses(members []figures, complete bool, user keypattern.Reader) (offers []controlapi.ClassOffer) {
	found := map[string]classCandidate{}
	for _, f := range members {
		for _, c := range f.Candidates {
			if p, err := keypattern.Parse(c.Keys); err == nil && p.ReadableBy(user) {
				merge(found, c)
			}
		}
	}

	for _, c := range weightiest(found) {
		offer := controlapi.ClassOffer{Keys: c.Keys, Class: classFor(c.Keys)}
		if c.Evicted >= leastWitnesses {
			offer.Evicted = c.Evicted
		}
		if complete && len(c.Examples) >= leastWitnesses {
			offer.Uncopied = s.uncopied(c.Examples)
		}

		if offer.Evicted > 0 || offer.Uncopied > 0 {
			offers = append(offers, offer)
		}
	}

	return offers
}

// uncopied returns the part of some keys that has no replica; 0 if it is small or unknown.
func (s *Service) uncopied(names []string) float64 {
	members, silent := holdingTopic.Gather(s.o.Members, names)

	var served, lacking int
	for i := range names {
		if !slices.ContainsFunc(members, func(m []holding) bool { return i < len(m) && m[i].Served }) {
			continue
		}

		served++
		if !slices.ContainsFunc(members, func(m []holding) bool { return i < len(m) && m[i].Replica }) {
			lacking++
		}
	}

	if len(silent) > 0 || lacking < leastWitnesses {
		return 0
	}
	return float64(lacking) / float64(served)
}

func (s *Service) answerHolding(names []string) (all []holding, _ error) {
	for _, name := range names[:min(len(names), maxExamples)] {
		tx := s.o.Engine.LockAny(s.o.Engine.Sharding.SlotString(dbkey.Key(name)))
		has := tx.Has(tx.SelectName([]byte(name)))
		all = append(all, holding{Served: has && tx.Serving(), Replica: has && tx.IsReplica()})
		tx.Unlock()
	}

	return all, nil
}

// classFor returns the line for a pattern. Its name must be new, or the line would replace another class.
func classFor(keys string) string {
	id := uint16(crc32.ChecksumIEEE([]byte(keys)))
	if namesSessions(keys) {
		return fmt.Sprintf("logins-%04x high %s", id, keys)
	}

	// Without a quota it would take half of the sessions'. By default, the replicas of this much fit beside theirs.
	return fmt.Sprintf("keep-%04x high %s quota=5%%", id, keys)
}

func namesSessions(prefix string) bool { return useByName(prefix) == controlapi.UseLogin }

// classPrefix returns the pattern that is offered for a key. It is printed, so it ends before any part that could be
// a secret, and right after a word such as "session": an ID can be spelled like words.
func classPrefix(name string) (p keypattern.Pattern, ok bool) {
	const longestLabel = 4 // such as v2 or app1

	db, key := dbkey.Split(name)
	p.Prefix = true
	if db != 0 {
		p.Scope = keypattern.Only(db)
	}

	text := []byte(key)
	plain := 0
	for end := partEnd(text, 0); end < len(key); end = partEnd(text, plain) {
		part := key[plain:end]
		if len(part) >= longIDBytes || (len(part) > longestLabel && strings.ContainsAny(part, "0123456789")) {
			break
		}

		plain = end + 1
		if namesSessions(part) {
			p.Key = key[:plain]
			return p, true
		}
	}

	// Tokens in base64 have - and _ inside, so only a whole segment is known to be free of them.
	guess := keypattern.Guess(key)
	p.Key = key[:min(plain, len(guess.Key))]
	if end := strings.LastIndexAny(p.Key, keypattern.Separators); end >= 0 && p.Key != guess.Key {
		p.Key = p.Key[:end+1]
	}

	return p, guess.Prefix && len(wordsOf(p.Key)) > 0
}
