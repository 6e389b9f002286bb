package collection

import (
	"math"

	"github.com/zeebo/xxh3"
)

// A command that seeks many names in a packed form would take quadratic time. So after some searches
// the run gets a hash table, which lasts until the command ends or moves an entry.

const (
	// shortRun is the number of entries up to which a plain walk is the fastest search.
	shortRun = 16
	// searchesPerIndex is how many searches cost about as much as making the table.
	searchesPerIndex = 20
	indexPlaces      = 4 * packedFields
)

type index struct {
	places   *[indexPlaces]uint16 // where entries begin, plus one
	covered  int                  // bytes of the run whose entries are in the table
	searches int
	next     int // where the last search of an integer has ended
}

// abandon is called when entries have moved. More are likely to, so no new table is made.
func (x *index) abandon() { x.searches = math.MinInt }

// findPacked returns where the entry of a name begins in the packed run, or -1.
func (c *Collection) findPacked(run, name []byte) int {
	p := &c.packed
	if p.count <= shortRun {
		at, _ := c.shape.find(run, name)
		return at
	}

	p.index.searches++
	switch {
	case p.index.searches > 0 && p.flags&packedIntegers != 0 && len(name) > 0:
		return p.index.findInteger(run, name)
	case p.index.searches > searchesPerIndex && p.count <= packedFields && len(run) < math.MaxUint16:
		return p.index.find(c.shape, run, name)
	case p.flags&packedIntegers == 0:
		return c.shape.findInLong(run, name)
	case !isInteger(name):
		return -1
	}

	if at, found := searchInteger(run, name); found {
		return at
	}
	return -1
}

// findInteger needs no table. Names that come in ascending order, as those of another such set do,
// are met by going on from the last one.
func (x *index) findInteger(run, name []byte) int {
	const nearby = 4

	// What is no integer has a place in that order too, and is not found there.
	at := x.next
	for step := 0; step < nearby && at < len(run); step++ {
		end := at + 1 + int(run[at])
		if string(run[at+1:end]) == string(name) {
			x.next = end
			return at
		}

		order := compareIntegers(run[at+1:end], name)
		if order > 0 && (step > 0 || at == 0) {
			return -1
		}
		if order > 0 {
			break
		}
		x.next = at
		at = end
	}

	at, found := searchInteger(run, name)
	x.next = at
	if !found {
		return -1
	}
	return at
}

func (x *index) find(s shape, run, name []byte) int {
	if x.covered < len(run) {
		x.cover(s, run)
	}

	for i := xxh3.Hash(name) % indexPlaces; x.places[i] != 0; i = (i + 1) % indexPlaces {
		at := int(x.places[i]) - 1
		if n, from := number(run, at); string(run[from:from+n]) == string(name) {
			return at
		}
	}

	return -1
}

// cover enters the entries that the table lacks.
func (x *index) cover(s shape, run []byte) {
	if x.places == nil {
		x.places = new([indexPlaces]uint16)
	} else if x.covered == 0 {
		clear(x.places[:])
	}

	for at := x.covered; at < len(run); {
		n, from := number(run, at)
		i := xxh3.Hash(run[from:from+n]) % indexPlaces
		for x.places[i] != 0 {
			i = (i + 1) % indexPlaces
		}
		x.places[i] = uint16(at + 1)

		at = from + n
		if s.valued {
			at = skipValue(run, at)
		}
	}

	x.covered = len(run)
}
