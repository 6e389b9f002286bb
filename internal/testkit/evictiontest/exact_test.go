package evictiontest

import "testing"

type exactPolicy int

const (
	exactLRU exactPolicy = iota
	exactLFU             // counts the uses since a key was stored; of equals, the least recent goes
)

// play returns what a cache of capacity bytes loses. A request is one use, however many commands it has.
func (p exactPolicy) play(l *load, capacity int64, charges []int64) tally {
	c := exactCache{entries: make([]entry, len(charges))}
	free := capacity
	var lost tally

	for i, r := range l.requests {
		e := c.entries[r.id]
		l.answered(i, e.present, &lost)

		switch {
		case e.present && r.removes:
			c.entries[r.id] = entry{}
			free += charges[r.id]
		case e.present && p == exactLFU:
			c.enqueue(r.id, e.rank+1)
		case e.present:
			c.enqueue(r.id, 0)
		case r.ifMissing != nil:
			for free < charges[r.id] {
				free += charges[c.evict()]
			}

			c.enqueue(r.id, 0)
			free -= charges[r.id]
		}
	}
	return lost
}

// exactCache has a queue of uses for each rank. Only the last use of a key is valid; evict skips the others.
type exactCache struct {
	entries []entry // by ID
	queues  [][]use
	clock   int32
}

type entry struct {
	present bool
	rank    int32
	lastUse int32
}

type use struct{ id, at int32 }

func (c *exactCache) enqueue(id, rank int32) {
	if int(rank) == len(c.queues) {
		c.queues = append(c.queues, nil)
	}

	c.clock++
	c.entries[id] = entry{present: true, rank: rank, lastUse: c.clock}
	c.queues[rank] = append(c.queues[rank], use{id, c.clock})
}

// evict removes the least recent key of the lowest rank.
func (c *exactCache) evict() (id int32) {
	for rank := 0; ; rank++ {
		for len(c.queues[rank]) > 0 {
			oldest := c.queues[rank][0]
			c.queues[rank] = c.queues[rank][1:]

			if c.entries[oldest.id].lastUse == oldest.at {
				c.entries[oldest.id] = entry{}
				return oldest.id
			}
		}
	}
}

func TestExactPoliciesChooseTheirVictims(t *testing.T) {
	charges := []int64{'a': 1, 'b': 1, 'c': 1, 'D': 2}
	for keys, misses := range map[string][2]int{
		"aabca":   {exactLRU: 4, exactLFU: 3},
		"aabcbcb": {exactLRU: 3, exactLFU: 6},
		"abbaca":  {exactLRU: 3, exactLFU: 3},
		"abDab":   {exactLRU: 5, exactLFU: 5},
	} {
		var l load
		for _, key := range keys {
			l.requests = append(l.requests, request{form: rowHabits[0].use(miss), id: key})
		}

		for p, want := range misses {
			if got := exactPolicy(p).play(&l, 2, charges)[miss]; got != want {
				t.Errorf("policy %d misses %d of %s, want %d", p, got, keys, want)
			}
		}
	}
}
