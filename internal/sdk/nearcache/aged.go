package nearcache

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

// A key that is invalidated faster than it can be loaded is never in the cluster, so no entry can help
// its readers. If somebody allows it an age, the last answer of this process serves for that long instead.

// aged is such an answer. Only its reader knows what the value means.
type aged struct {
	value    any
	size     int
	asOf     instant // it reflects every write that was acknowledged before
	renewing atomic.Bool
}

// AllowedAge returns how old the key's answers may be: as the program wishes, or else as the rule says.
// It is 0 unless the owner lets clients keep the key.
func (k *Key) AllowedAge(wish time.Duration) time.Duration {
	if k.announced() <= hotkey.Shared {
		return 0
	}
	return cmp.Or(wish, k.age.load())
}

// Recall returns the value of Keep if it is younger than age, or else nil. In the last quarter of that time
// one caller gets nil and renews it, so that the others never all miss at once.
func (k *Key) Recall(age time.Duration) any {
	a := k.aged.Load()
	if a == nil || a.asOf <= k.stripe().wrote.load() {
		return nil
	}

	old := k.c.now() - a.asOf
	if old >= age || (old >= age-age/4 && !a.renewing.Swap(true)) {
		return nil
	}

	k.saved.Add(1)
	k.c.hits.Add(1)
	k.c.Saw(k.name, a.size)

	return a.value
}

// Keep offers the answer to a read that began at the given time, unless this process has changed the key since.
func (k *Key) Keep(value any, size int, began time.Time) {
	c := k.c
	c.mu.Lock()
	defer c.mu.Unlock()

	asOf := c.instant(began)
	last := k.aged.Load()
	if k.removed || asOf <= k.changed || (last != nil && asOf < last.asOf) {
		return
	}

	var next *aged
	if c.reserve(size, k) {
		next = &aged{value: value, size: size, asOf: asOf}
	}
	c.setAged(k, next)
}

// setAged needs c.mu.
func (c *Cache) setAged(k *Key, next *aged) {
	if old := k.aged.Swap(next); old != nil {
		c.stats.Bytes -= old.size
	}
}
