package exec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"math"
	"sort"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/collection"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// bag holds copies of members, which outlast writes. All of it lies in one buffer, so that a large one
// can be in the room that the server has booked for the reply: records from the front, and a table of
// their places at the back. A record is the member as a bulk string, and its score if it has one.
type bag struct {
	room   []byte
	own    []byte  // the room that is kept from one command to the next
	sketch *sketch // that the room is or was, or nil
	used   int     // of the room, by records
	table  table   // by the hash of the member; after sort, in order
	seed   maphash.Seed

	scored, sorted bool
	borrowed       bool // the room is the end of the reply buffer
	// limit is the size above which members are only counted, or 0. The bag has overflowed then.
	limit      int
	overflowed bool
	aboveUnion bool // it has then counted more than a union may have

	first   int // where the records of the result begin; see forget
	n, size int // members of the result, and the bytes of their records
	indexed int // members that belong into the table

	tally collection.Tally // of the result, if it is to be stored
}

const (
	scoreBytes = 8
	// maxBagBytes keeps places within the 32 bits that the table has for them.
	maxBagBytes = 3 << 29
)

// table has the places of records plus one, or 0, in four bytes each.
type table []byte

const placeBytes = 4

func (t table) len() int         { return len(t) / placeBytes }
func (t table) at(i int) int     { return int(binary.LittleEndian.Uint32(t[i*placeBytes:])) - 1 }
func (t table) set(i, place int) { binary.LittleEndian.PutUint32(t[i*placeBytes:], uint32(place+1)) }

// tableBytes is the size of a table in which n members are found quickly.
func tableBytes(n int) int {
	if n == 0 {
		return 0
	}
	places := 16
	for n > places/8*5 {
		places *= 2
	}
	return places * placeBytes
}

// openBag empties the bag of the workspace. It gets the unused end of the reply buffer if that is large.
func (c *Call) openBag(scored bool) *bag {
	b, w := &c.workspace().bag, c.W
	*b = bag{room: b.own, own: b.own, scored: scored, seed: maphash.MakeSeed()}
	if cap(w.Buf)-len(w.Buf) > resp.LargeReply {
		b.room, b.borrowed = w.Buf[len(w.Buf)+headerBytes:cap(w.Buf)], true
	}
	if w.Deferrable {
		b.limit = resp.LargeReply
	}
	return b
}

// tallyFor says that the result is to be stored.
func (b *bag) tallyFor(eng *engine.Engine, typ engine.Type) {
	b.tally = collection.Tally{Kind: collection.Kind(typ), Scale: eng}
}

// close lets go of all but a small room.
func (b *bag) close() {
	if b.sketch != nil {
		sketches.Put(b.sketch)
	}
	*b = bag{own: b.own}
}

// need returns the room that the bag takes, or would if it had not overflowed.
func (b *bag) need(sorts bool) int {
	places := tableBytes(b.indexed)
	if sorts {
		places = max(places, b.n*placeBytes)
	}
	return 2*headerBytes + b.first + b.size + places
}

// fit makes the room hold so many bytes of records, and of a table whose content it may lose if that grows.
func (b *bag) fit(records, places int) {
	if records+places > len(b.room) {
		room := b.newRoom(records + places)
		copy(room, b.room[:b.used])
		copy(room[len(room)-len(b.table):], b.table)
		b.room, b.borrowed = room, false
	}
	b.table = b.room[len(b.room)-places:]
}

func (b *bag) newRoom(least int) []byte {
	switch {
	case 2*least <= keptBytes/2:
		b.own = make([]byte, max(2*least, 1<<10))
		return b.own
	case least <= len(sketch{}) && b.sketch == nil:
		b.sketch = sketches.Get().(*sketch)
		return b.sketch[:]
	}
	return make([]byte, 2*least)
}

// add appends a member that the bag does not have, and reports whether there may be more.
func (b *bag) add(e *collection.Element) bool {
	size := bulkBytes(len(e.Member))
	if b.scored {
		size += scoreBytes
	}
	if b.tally.Kind != 0 {
		b.tally.Add(e)
	}
	b.n, b.size = b.n+1, b.size+size
	b.overflowed = b.overflowed || b.limit > 0 && b.used+size+len(b.table) > b.limit
	if b.overflowed || b.tooLarge() {
		return !b.tooLarge()
	}
	b.fit(b.used+size+resp.BulkOverhead, len(b.table)) // with less to spare, Bulk would make its own buffer
	w := resp.Writer{Buf: b.room[:b.used]}
	w.Bulk(e.Member)
	b.used += size
	if b.scored {
		b.setScore(b.used, e.Score)
	}
	return true
}

func (b *bag) tooLarge() bool { return b.first+b.size > maxBagBytes }

// record returns the member at a place, and where its record ends.
func (b *bag) record(place int) (member []byte, end int) {
	member, end = bulkAt(b.room, place)
	if b.scored {
		end += scoreBytes
	}
	return member, end
}

// bulkAt returns the content of the bulk string at b[at:], and where that ends.
func bulkAt(b []byte, at int) (content []byte, end int) {
	n := 0
	for at++; b[at] != '\r'; at++ {
		n = n*10 + int(b[at]-'0')
	}
	return b[at+2 : at+2+n], at + n + 4
}

// score returns that of the record which ends at end.
func (b *bag) score(end int) float64 {
	return math.Float64frombits(binary.LittleEndian.Uint64(b.room[end-scoreBytes:]))
}

func (b *bag) setScore(end int, score float64) {
	binary.LittleEndian.PutUint64(b.room[end-scoreBytes:], math.Float64bits(score))
}

// find returns where the record of a member that was included ends. If there is none, that is 0,
// and i is its index in the table.
func (b *bag) find(member []byte) (end, i int) {
	mask := b.table.len() - 1
	if mask < 0 {
		return 0, 0
	}
	for i = int(maphash.Bytes(b.seed, member)) & mask; b.table.at(i) >= 0; i = (i + 1) & mask {
		if other, end := b.record(b.table.at(i)); bytes.Equal(other, member) {
			return end, i
		}
	}
	return 0, i
}

// include is add for a member that find has missed at index i, and will find from now on.
func (b *bag) include(e *collection.Element, i int) {
	place := b.used
	b.indexed++
	switch {
	case !b.add(e) || b.overflowed:
	case b.indexed <= b.table.len()/8*5:
		b.table.set(i, place)
	default:
		b.reindex()
	}
}

// reindex makes a larger table.
func (b *bag) reindex() {
	b.fit(b.used, tableBytes(b.indexed))
	clear(b.table)
	mask := b.table.len() - 1
	for place := 0; place < b.used; {
		member, end := b.record(place)
		i := int(maphash.Bytes(b.seed, member)) & mask
		for b.table.at(i) >= 0 {
			i = (i + 1) & mask
		}
		b.table.set(i, place)
		place = end
	}
}

// forget takes all members out of the result. They are still found.
func (b *bag) forget() {
	b.first, b.n, b.size = b.first+b.size, 0, 0
	b.tally = collection.Tally{Kind: b.tally.Kind, Scale: b.tally.Scale}
}

// sort orders the members by score and name. None is found afterwards.
func (b *bag) sort() {
	b.fit(b.used, b.n*placeBytes)
	for i, place := 0, b.first; i < b.n; i++ {
		b.table.set(i, place)
		_, place = b.record(place)
	}
	sort.Sort((*byScoreAndName)(b))
	b.sorted = true
}

type byScoreAndName bag

func (s *byScoreAndName) Len() int { return s.n }

func (s *byScoreAndName) Less(i, j int) bool {
	b := (*bag)(s)
	x, xEnd := b.record(b.table.at(i))
	y, yEnd := b.record(b.table.at(j))
	if order := cmp.Compare(b.score(xEnd), b.score(yEnd)); order != 0 {
		return order < 0
	}
	return bytes.Compare(x, y) < 0
}

func (s *byScoreAndName) Swap(i, j int) {
	place := s.table.at(i)
	s.table.set(i, s.table.at(j))
	s.table.set(j, place)
}

// vacate moves the bag out of the way of a reply whose elements take n bytes.
func (b *bag) vacate(n int) {
	if !b.borrowed {
		return
	}
	b.fit(n+b.used, len(b.table))
	copy(b.room[n:], b.room[:b.used])
	b.room = b.room[n:]
}

// bulks returns the members of a bag without scores as the elements of a reply.
func (b *bag) bulks() []byte { return b.room[b.first:b.used] }

func (b *bag) all(yield func(*collection.Element) bool) {
	var e collection.Element
	for i, place := 0, b.first; i < b.n; i++ {
		if b.sorted {
			place = b.table.at(i)
		}
		e.Member, place = b.record(place)
		if b.scored {
			e.Score = b.score(place)
		}
		if !yield(&e) {
			return
		}
	}
}
