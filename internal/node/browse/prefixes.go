package browse

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	sampleKeys     = 25_000 // of one member, chosen by number, and as many again by size
	maxTallied     = 4096   // prefixes that a member adds up at a time
	memberPrefixes = 100    // that it reports
	shownPrefixes  = 25
)

// prefixes answers BROWSE PREFIXES.
func (s *Service) prefixes(q query) (any, error) {
	parts, silent := prefixesTopic.Gather(s.o.Members, q.question())
	t := newTally()
	for _, part := range parts {
		t.total.add(sumOf(part.Total), 1)
		t.estimated = t.estimated || part.Estimated
		for _, p := range part.Prefixes {
			t.of(p.Prefix).add(sumOf(p.Usage), 1)
		}
		for _, db := range part.Databases {
			t.databases[db] = true
		}
	}
	all := t.report(shownPrefixes)
	all.Silent = silent
	return all, nil
}

// ownPrefixes samples every slot, because a hash tag puts keys of one kind into few of them. A slot
// gets more of the sample the more keys and bytes it has, so that a single huge key is found too.
func (s *Service) ownPrefixes(q query) (controlapi.Prefixes, error) {
	eng, t := s.o.Engine, newTally()
	t.estimated = s.o.Imports.Open() // keys at previous owners are not counted

	var all engine.SlotStats
	slots := make([]engine.SlotStats, ring.Slots)
	for slot := range uint16(ring.Slots) {
		if eng.Serving(slot) {
			slots[slot] = eng.SlotStats(slot)
			all.Keys, all.Bytes = all.Keys+slots[slot].Keys, all.Bytes+slots[slot].Bytes
		}
	}
	for slot, st := range slots {
		if st.Keys == 0 {
			continue
		}
		share := max(float64(st.Keys)/float64(all.Keys), float64(st.Bytes)/float64(max(all.Bytes, 1)))
		s.sample(t, &q, slot, st.Keys, min(st.Keys, int64(math.Ceil(share*sampleKeys))))
	}
	return t.report(memberPrefixes), nil
}

// sample adds about count of a slot's keys to a tally, each standing for its part of them all.
func (s *Service) sample(t *tally, q *query, slot int, keys, count int64) {
	type found struct {
		prefix string
		sum
	}
	var wanted []found
	var seen int64
	next := s.o.Engine.Scan(startOf(slot), int(count), func(name []byte, it engine.Item) {
		db, key := dbkey.Split(name)
		if int(s.o.Engine.Sharding.Slot(key)) != slot { // keys have gone since they were counted
			return
		}
		seen++
		if !q.rules.Reads(name) {
			return
		}
		t.databases[int(db)] = true
		if q.wants(db, key) {
			f := found{string(groupOf(key, len(q.prefix))), sum{keys: 1, bytes: float64(it.Bytes)}}
			if it.Deadline == 0 {
				f.lasting = 1
			}
			wanted = append(wanted, f)
		}
	})
	weight := 1.0
	if count < keys && seen > 0 && seen < keys && next != 0 && slotOf(next) == uint64(slot) {
		weight, t.estimated = float64(keys)/float64(seen), true
	}
	for _, f := range wanted {
		t.total.add(f.sum, weight)
		if f.prefix != "" {
			t.of(f.prefix).add(f.sum, weight)
		}
	}
}

// groupOf is keypattern.NextPart, but goes past the ":1:" with which Django begins every key.
func groupOf(key []byte, after int) []byte {
	part := keypattern.NextPart(key, after)
	for len(part) > 0 && part[0] == ':' && len(bytes.Trim(part, ":0123456789")) == 0 {
		longer := keypattern.NextPart(key, len(part))
		if len(longer) == 0 {
			break
		}
		part = longer
	}

	return part
}

// sum is a controlapi.Usage while fractions are added to it.
type sum struct{ keys, bytes, lasting float64 }

func sumOf(u controlapi.Usage) sum { return sum{float64(u.Keys), float64(u.Bytes), float64(u.Lasting)} }

func (s *sum) add(other sum, weight float64) {
	s.keys += weight * other.keys
	s.bytes += weight * other.bytes
	s.lasting += weight * other.lasting
}

func (s *sum) usage() controlapi.Usage {
	return controlapi.Usage{Keys: int64(math.Round(s.keys)), Bytes: int64(math.Round(s.bytes)), Lasting: int64(math.Round(s.lasting))}
}

// tally adds keys up by prefix, in bounded memory.
type tally struct {
	total     sum
	byPrefix  map[string]*sum
	databases map[int]bool
	estimated bool
}

func newTally() *tally { return &tally{byPrefix: map[string]*sum{}, databases: map[int]bool{}} }

// of returns the sum of a prefix. To make room it forgets the lighter half, which stays in the total.
func (t *tally) of(prefix string) *sum {
	if known := t.byPrefix[prefix]; known != nil {
		return known
	}
	if len(t.byPrefix) >= maxTallied {
		for _, light := range t.heaviestFirst()[maxTallied/2:] {
			delete(t.byPrefix, light)
		}
	}
	fresh := new(sum)
	t.byPrefix[prefix] = fresh
	return fresh
}

func (t *tally) heaviestFirst() []string {
	return slices.SortedFunc(maps.Keys(t.byPrefix), func(a, b string) int {
		return cmp.Or(cmp.Compare(t.byPrefix[b].bytes, t.byPrefix[a].bytes), cmp.Compare(a, b))
	})
}

func (t *tally) report(most int) controlapi.Prefixes {
	out := controlapi.Prefixes{Total: t.total.usage(), Databases: slices.Sorted(maps.Keys(t.databases)), Estimated: t.estimated}
	for _, prefix := range t.heaviestFirst()[:min(most, len(t.byPrefix))] {
		out.Prefixes = append(out.Prefixes, controlapi.PrefixUsage{Prefix: prefix, Usage: t.byPrefix[prefix].usage()})
	}
	return out
}
