package nearcache

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// maxHot bounds the hot keys of all nodes together, and the keys with absorbed reads.
const maxHot = 16 * hotkey.MaxKeys

// scope is the slots for which a source of notices speaks.
type scope func(slot uint16) bool

func (c *Cache) announce(n hotkey.Notice, in scope) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setLevel(n, in, c.now())
}

// announceAll takes the full list of a scope's hot keys, which was asked for at the given time.
// Notices that have come since then prevail.
func (c *Cache) announceAll(notices []hotkey.Notice, in scope, asked instant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range notices {
		c.setLevel(n, in, asked)
	}
	for _, k := range c.hot {
		switch {
		case k.told >= asked || !in(k.slot):
		case c.o.All:
			k.level.Store(uint32(hotkey.None))
			delete(c.hot, k.name)
			k.place = c.cold.PushBack(k)
		default:
			c.remove(k)
		}
	}
}

// setLevel needs c.mu.
func (c *Cache) setLevel(n hotkey.Notice, in scope, at instant) {
	if !in(ring.SlotString(n.Key)) {
		return
	}
	k := c.hot[n.Key]
	if k == nil && n.Level != hotkey.None && len(c.hot) < maxHot {
		k = c.add(n.Key)
		if k != nil {
			c.unlist(k)
			c.hot[k.name] = k
			k.saved.Store(0)
		}
	}
	if k == nil || k.told > at {
		return
	}
	before := k.treatment()
	k.told = at
	k.level.Store(uint32(n.Level))
	k.spread.Store(int32(n.Spread))
	k.ruled.Store(n.Ruled)
	shorter := n.Age < k.age.load()
	k.age.store(n.Age)
	if k.treatment() != before || shorter {
		c.kill(k)
	}
}

// Absorbed follows a read that another cache of this process has answered. The owner is told, or
// it would never find the key hot.
func (c *Cache) Absorbed(name string) {
	if c == nil || !sampled() {
		return
	}
	if k := c.key(name); k != nil && k.Keeps() {
		return // it counts its own hits
	}
	c.sample(name, 0)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.absorbed) >= maxHot {
		clear(c.absorbed)
	}
	c.absorbed[strings.Clone(name)] += sampleEvery
}

// unseen takes the reads that a node was spared during span, as rates and the highest first.
func (c *Cache) unseen(in scope, span time.Duration) (counts []hotkey.Count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	take := func(name string, reads int64, size int) {
		rate := int64(float64(reads+c.absorbed[name])/span.Seconds() + 0.5)
		delete(c.absorbed, name)
		counts = append(counts, hotkey.Count{Key: name, Rates: hotkey.Rates{Reads: rate, Bytes: min(rate*int64(size), 1<<40)}})
	}
	for name, k := range c.hot {
		if in(k.slot) && (k.fetched || k.saved.Load() > 0) {
			k.fetched = false
			take(name, k.saved.Swap(0), k.size)
		}
	}
	for name := range c.absorbed {
		if in(ring.SlotString(name)) {
			take(name, 0, 0)
		}
	}
	slices.SortFunc(counts, func(a, b hotkey.Count) int { return cmp.Compare(b.Reads, a.Reads) })
	return counts
}
