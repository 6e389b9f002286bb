package engine

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/keylog"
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
	renewed []Stamp
}

// listedKey is the latest change of a key.
type listedKey struct {
	at          Stamp // 0 in a free place
	fingerprint uint32

	// age is one more than the whole ms from the beginning of the value to at; 0: the log does not know when that was.
	// The highest bit is not part of it, but says that the value was stored blindly.
	age uint32
}

const (
	blindBit = 1 << 31
	mostAge  = blindBit - 1

	// onlyRenewed is the at of a key that is listed for its renewal alone.
	onlyRenewed Stamp = -1
)

func millisIn(stamp Stamp) Stamp { return stamp / keylog.StampsPerMilli }

// begun returns the ms, as a stamp, in which the value was set or created; 0 if that is not known.
func (k listedKey) begun() Stamp {
	if k.age == 0 {
		return 0
	}
	return (millisIn(k.at) + 1 - Stamp(k.age&mostAge)) * keylog.StampsPerMilli
}

// begin notes that the value was set or created at a stamp, which is not above at.
func (k *listedKey) begin(stamp Stamp, blind bool) {
	age := millisIn(k.at) + 1 - min(millisIn(stamp), millisIn(k.at))
	switch {
	case (stamp <= 0) || (age > mostAge):
		k.age = 0
	case blind:
		k.age = uint32(age) | blindBit
	default:
		k.age = uint32(age)
	}
}

// change notes a change that leaves the beginning of the value as it is.
func (k *listedKey) change(stamp Stamp) {
	begun := k.begun()
	k.at = max(k.at, stamp)
	k.begin(begun, k.age&blindBit != 0)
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
		}
	}
}

func (c *changeSet) renewedAt(place int) Stamp {
	if c.renewed == nil {
		return 0
	}
	return c.renewed[place]
}

func (c *changeSet) setRenewed(place int, stamp Stamp) {
	if c.renewed == nil && stamp != 0 {
		c.renewed = make([]Stamp, len(c.places))
	}
	if c.renewed != nil {
		c.renewed[place] = stamp
	}
}

// records returns what the set says of each key: its beginning, its last change and its last renewal.
func (c *changeSet) records() []changes.Record {
	records := slices.Grow([]changes.Record(nil), c.n)
	for place, k := range c.places {
		key := uint64(k.fingerprint)
		if renewed := c.renewedAt(place); renewed != 0 {
			records = append(records, changes.Record{Key: key, Stamp: renewed, Kind: changes.Renewed})
		}
		if k.at <= 0 {
			continue
		}

		beginning := changes.Record{Key: key, Stamp: k.begun() + 1, Kind: changes.Created}
		if k.age&blindBit != 0 {
			beginning.Kind = changes.Set
		}
		last := changes.Record{Key: key, Stamp: k.at, Kind: changes.Changed}
		switch k.age & mostAge {
		case 0:
		case 1:
			last.Kind = beginning.Kind
		default:
			records = append(records, beginning)
		}
		records = append(records, last)
	}
	return records
}

// trim forgets the changes and renewals before a stamp, and returns the latest of them.
func (c *changeSet) trim(before Stamp) (floor Stamp) {
	left := 0
	for place := range c.places {
		if renewed := c.renewedAt(place); renewed < before {
			floor = max(floor, renewed)
			c.setRenewed(place, 0)
		}

		k := &c.places[place]
		if k.at >= before {
			left++
			continue
		}

		floor = max(floor, k.at)
		if c.renewedAt(place) == 0 {
			*k = listedKey{}
		} else {
			left++
			*k = listedKey{fingerprint: k.fingerprint, at: onlyRenewed}
		}
	}

	if left == 0 {
		*c = changeSet{}
	} else if left < c.n {
		c.rebuild(left)
	}
	return floor
}

// redate makes the changes up to a stamp so much later. Values that began before a doubt stay in it.
func (c *changeSet) redate(by, upTo, doubted Stamp) {
	for place := range c.places {
		k := &c.places[place]
		switch {
		case (k.at <= 0) || (k.at > upTo):
		case k.begun() < doubted:
			k.change(k.at + by)
		default:
			k.at += by
		}
	}
}
