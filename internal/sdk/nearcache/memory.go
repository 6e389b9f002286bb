package nearcache

import (
	"cmp"
	"container/list"
	"strings"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/hotkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// keyCost is about what a Key and its Entry take beside name and value, in bytes.
const keyCost = 704

// Key is a hot key or, with Options.All, any key that has been read.
type Key struct {
	c       *Cache
	name    string
	slot    uint16
	level   atomic.Uint32 // hotkey.Level, as announced
	spread  atomic.Int32
	ruled   atomic.Bool           // see hotkey.Notice
	age     atomicInstant         // likewise
	aged    atomic.Pointer[aged]  // changed under Cache.mu
	kept    atomic.Pointer[Entry] // changed under Cache.mu
	saved   atomic.Int64          // reads since the last report that the owner did not see
	took    atomicInstant         // how long the last answer did
	visited atomic.Bool           // hit since eviction last passed

	// Guarded by Cache.mu.
	flight    *Entry        // the latest fetch, until it ends
	shared    *Entry        // the same for plain reads that must not lag
	gathering *Entry        // and for those of a key that is being loaded
	place     *list.Element // in Cache.cold; nil for a hot key
	removed   bool
	fetched   bool    // since the last report
	size      int     // of the last value
	wrote     instant // no write of this process has ended later
	changed   instant // the same without leases and fills
	told      instant // when the level was announced
}

func (k *Key) announced() hotkey.Level { return hotkey.Level(k.level.Load()) }

func (k *Key) treatment() hotkey.Level {
	if k.c.o.All {
		return max(k.announced(), hotkey.Tracked)
	}
	return k.announced()
}

// Keeps reports whether the key's value is kept, rather than only its reads shared.
func (k *Key) Keeps() bool { return k.treatment() > hotkey.Shared }

// Silent reports whether the key's owner has stopped answering.
func (k *Key) Silent() bool { return k.c.o.Router.Silent(k.slot) }

// Slot returns the key's slot.
func (k *Key) Slot() uint16 { return k.slot }

// admit returns the Key of a name that need not be hot, or nil if there is no room.
func (c *Cache) admit(name string) *Key {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.add(name)
}

// The functions below need c.mu.

func (c *Cache) add(name string) *Key {
	if k := c.key(name); k != nil {
		return k
	}
	if c.ctx.Err() != nil || !c.reserve(keyCost+len(name), nil) {
		return nil
	}
	k := &Key{c: c, name: strings.Clone(name), slot: ring.SlotString(name)}
	k.place = c.cold.PushBack(k)
	c.count.Add(1)
	c.keys.Store(k.name, k)
	k.wrote = c.now() // from here on, writes find it
	k.changed = k.wrote
	return k
}

func (c *Cache) remove(k *Key) {
	c.kill(k)
	c.setAged(k, nil)
	c.unlist(k)
	k.removed = true
	delete(c.hot, k.name)
	c.keys.Delete(k.name)
	c.count.Add(-1)
	c.stats.Bytes -= keyCost + len(k.name)
}

// unlist takes a key out of the reach of eviction.
func (c *Cache) unlist(k *Key) {
	if k.place == nil {
		return
	}
	if c.hand == k.place {
		c.hand = k.place.Next()
	}
	c.cold.Remove(k.place)
	k.place = nil
}

// kill drops a key's value, and its placeholder if the request may have been sent.
func (c *Cache) kill(k *Key) {
	if e := k.kept.Swap(nil); e != nil {
		c.stats.Entries--
		c.stats.Bytes -= e.cost()
	}
	if k.flight != nil && k.flight.sent != 0 {
		k.flight.dead = true
	}
}

// reserve books memory. It evicts by SIEVE, under which a scan displaces mostly its own keys, and
// never evicts a hot key or the spared one.
func (c *Cache) reserve(size int, spared *Key) bool {
	if size > c.o.Bytes/2 {
		return false
	}
	for steps := 2 * c.cold.Len(); c.stats.Bytes+size > c.o.Bytes; steps-- {
		at := cmp.Or(c.hand, c.cold.Front())
		if at == nil || steps == 0 {
			return false
		}
		c.hand = at.Next()
		if k := at.Value.(*Key); !k.visited.Swap(false) && k != spared {
			c.remove(k)
			c.stats.Evictions++
		}
	}
	c.stats.Bytes += size
	return true
}
