package engine

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
)

// changeSet holds the listed keys of one slot in about ChangeBytes each, half of what a map takes.
// It is a table with open addressing and linear probing, of any length.
type changeSet struct {
	places []listedKey
	n      int
	// mix scatters the fingerprints, which are the same everywhere. Each set draws its own odd number:
	// keys that came in the order of another set's places would pile up at the start of this one as it grows.
	mix uint64
	// renewed has for each place the stamp of the key's last renewal, or 0. It is nil until the first,
	// so it costs nothing where clients renew no TTL.
	renewed []uint32
	// lasts has the deadline of that renewal, in seconds, or 0. Only a slot that is too large for a walk has any.
	lasts []uint32
}

// listedKey is the latest change of a key. Its times are stamps; at is 0 in a free place.
type listedKey struct {
	fingerprint uint32
	at          uint32 // the highest bit is not part of it, but says that the change was blind
	written     uint32
}

const (
	blindBit = 1 << 31
	// onlyRenewed is the at of a key that is listed for its renewal alone. It has no stamp.
	onlyRenewed = blindBit
)

// A stamp is the lowest 31 bits of a time in ms, and never 0 for a time. That is enough for
// twelve days in each direction; times older than maxStampAge are not kept.
const (
	stampMask   = blindBit - 1
	maxStampAge = 1 << 29
)

func stampOf(ms int64) uint32 {
	if ms == 0 {
		return 0
	}
	return max(uint32(ms)&stampMask, 1)
}

func timeOf(stamp uint32, now int64) int64 {
	if stamp == 0 {
		return 0
	}
	return now + int64(int32((stamp-uint32(now))<<1)>>1)
}

// isChanged tells whether the place has a change, and not only a renewal.
func (k listedKey) isChanged() bool { return k.at&stampMask != 0 }

func (k listedKey) change(now int64) Change {
	if !k.isChanged() {
		return Change{}
	}
	return Change{Fingerprint: k.fingerprint, Blind: k.at&blindBit != 0, At: timeOf(k.at, now), Written: timeOf(k.written, now)}
}

// place returns where a fingerprint is, or the free place where it belongs. The set must have places.
func (c *changeSet) place(fingerprint uint32) int {
	i := int(uint64(fingerprint) * c.mix >> 32 * uint64(len(c.places)) >> 32)
	for c.places[i].at != 0 && c.places[i].fingerprint != fingerprint {
		i++
		if i == len(c.places) {
			i = 0
		}
	}
	return i
}

// get returns the change of a key; that of one which is not listed is zero.
func (c *changeSet) get(fingerprint uint32) listedKey {
	if c.n == 0 {
		return listedKey{}
	}
	return c.places[c.place(fingerprint)]
}

// add lists a key that is not listed yet, and returns its place. A sixth of the places stays free.
func (c *changeSet) add(k listedKey) int {
	if (c.n+1)*6 > len(c.places)*5 {
		c.rebuild(c.n)
	}

	i := c.place(k.fingerprint)
	c.places[i] = k
	c.n++

	return i
}

// rebuild moves the n keys into a table that they fill to two thirds.
func (c *changeSet) rebuild(n int) {
	old := *c
	*c = changeSet{places: slices.Grow([]listedKey(nil), n+n/2+4), n: n, mix: cmp.Or(old.mix, rand.Uint64()|1)}
	c.places = c.places[:cap(c.places)] // the allocator has rounded up
	for from, k := range old.places {
		if k.at != 0 {
			to := c.place(k.fingerprint)
			c.places[to] = k
			c.setRenewed(to, old.renewedAt(from))
			c.setDeadline(to, old.deadlineAt(from))
		}
	}
}

func (c *changeSet) renewedAt(place int) (stamp uint32) {
	if c.renewed == nil {
		return 0
	}

	return c.renewed[place]
}

func (c *changeSet) setRenewed(place int, stamp uint32) {
	if c.renewed == nil && stamp != 0 {
		c.renewed = make([]uint32, len(c.places))
	}
	if c.renewed != nil {
		c.renewed[place] = stamp
	}
}

// deadlineAt is Renewal.Deadline of a place, rounded up to a second; 0 if it was not kept.
func (c *changeSet) deadlineAt(place int) int64 {
	switch {
	case c.lasts == nil:
		return 0
	case c.lasts[place] == math.MaxUint32:
		return NoDeadline
	}

	return int64(c.lasts[place]) * 1000
}

func (c *changeSet) setDeadline(place int, deadline int64) {
	if (c.lasts == nil) && (deadline != 0) {
		c.lasts = make([]uint32, len(c.places))
	}
	if c.lasts != nil {
		c.lasts[place] = uint32(min((deadline+999)/1000, math.MaxUint32))
	}
}

// count returns how many keys have a change, and how many a renewal. A key may have both.
func (c *changeSet) count() (changes, renewals int) {
	if c.renewed == nil {
		return c.n, 0
	}

	for i, k := range c.places {
		if k.isChanged() {
			changes++
		}
		if c.renewed[i] != 0 {
			renewals++
		}
	}

	return changes, renewals
}
