package notify

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"math/bits"
	"slices"
)

// The least sizes of a keyTable's arrays.
const (
	leastEntries = 16
	leastText    = 512
)

// keyTable has the keys of one shard that clients have read, the oldest first.
//
// It is three arrays and no map, because a full node leaves the collector little room: with objects
// for each key, a table at its limit keeps it running all the time. A removed key leaves a gap, which
// add and shrink close when there are enough. Those two move entries, always to lower positions.
type keyTable struct {
	entries []entry
	text    []byte  // the keys of entries, one after the other
	buckets []int32 // by hash, the position plus one of a chain's first entry; a power of two
	seed    maphash.Seed

	live     int // entries that are no gaps
	liveText int // bytes of their keys
	oldest   int // all entries before it are gaps
}

// entry is a key and the sessions that have read it.
type entry struct {
	first  *tracker    // nil in a gap
	others *[]*tracker // sorted by ID, or nil
	hash   uint32
	next   int32  // in its chain, plus one
	keyEnd uint32 // in text
	slot   uint16
}

// readers calls yield for each session.
func (e *entry) readers(yield func(*tracker) bool) {
	if yield(e.first) && e.others != nil {
		slices.Values(*e.others)(yield)
	}
}

// place returns where a session belongs in others, and whether it is a reader.
func (e *entry) place(id uint64) (at int, has bool) {
	if e.first.id == id || e.others == nil {
		return 0, e.first.id == id
	}
	return slices.BinarySearchFunc(*e.others, id, func(f *tracker, id uint64) int { return cmp.Compare(f.id, id) })
}

func (e *entry) has(id uint64) bool {
	_, has := e.place(id)
	return has
}

// addReader adds a session that is no reader yet.
func (e *entry) addReader(f *tracker) {
	if e.others == nil {
		e.others = new([]*tracker)
	}
	at, _ := e.place(f.id)
	*e.others = slices.Insert(*e.others, at, f)
}

// key is valid until the next add or shrink.
func (t *keyTable) key(at int) []byte {
	var start uint32
	if at > 0 {
		start = t.entries[at-1].keyEnd
	}
	return t.text[start:t.entries[at].keyEnd]
}

func (t *keyTable) bucket(hash uint32) *int32 { return &t.buckets[hash&uint32(len(t.buckets)-1)] }

// find returns the position of a key, or -1.
func (t *keyTable) find(slot uint16, key []byte) int {
	if t.live == 0 {
		return -1
	}

	hash := uint32(maphash.Bytes(t.seed, key))
	for at := int(*t.bucket(hash)) - 1; at >= 0; at = int(t.entries[at].next) - 1 {
		if e := &t.entries[at]; e.hash == hash && e.slot == slot && bytes.Equal(t.key(at), key) {
			return at
		}
	}
	return -1
}

// add appends a key that the table lacks.
func (t *keyTable) add(slot uint16, key []byte, reader *tracker) {
	if t.buckets == nil {
		t.seed = maphash.MakeSeed()
	}
	if len(t.entries) == cap(t.entries) || len(t.text)+len(key) > cap(t.text) {
		t.compact(t.live+1, t.liveText+len(key))
	}

	t.link(entry{first: reader, hash: uint32(maphash.Bytes(t.seed, key)), slot: slot}, key)
	t.live++
	t.liveText += len(key)
}

// link appends an entry for which there is room.
func (t *keyTable) link(e entry, key []byte) {
	t.text = append(t.text, key...)
	e.keyEnd = uint32(len(t.text))

	bucket := t.bucket(e.hash)
	e.next = *bucket
	t.entries = append(t.entries, e)
	*bucket = int32(len(t.entries))
}

// remove turns an entry into a gap.
func (t *keyTable) remove(at int) {
	e := &t.entries[at]
	link := t.bucket(e.hash)
	for int(*link) != at+1 {
		link = &t.entries[*link-1].next
	}
	*link = e.next

	*e = entry{keyEnd: e.keyEnd}
	t.live--
	t.liveText -= len(t.key(at))
	for t.oldest < len(t.entries) && t.entries[t.oldest].first == nil {
		t.oldest++
	}
}

// shrink returns memory if most of it is unused.
func (t *keyTable) shrink() {
	if oversized(cap(t.entries), t.live, leastEntries) || oversized(cap(t.text), t.liveText, leastText) {
		t.compact(t.live, t.liveText)
	}
}

// compact closes the gaps, and leaves room for so many entries and bytes of keys in all.
func (t *keyTable) compact(entries, text int) {
	old := *t
	t.entries = withRoom(old.entries, entries, leastEntries)
	t.text = withRoom(old.text, text, leastText)
	t.oldest = 0

	if size := 1 << bits.Len(uint(cap(t.entries)/2)); size != len(t.buckets) {
		t.buckets = make([]int32, size)
	}
	clear(t.buckets)

	var start uint32
	for _, e := range old.entries {
		if e.first != nil {
			t.link(e, old.text[start:e.keyEnd])
		}
		start = e.keyEnd
	}
	clear(t.entries[len(t.entries):cap(t.entries)])
}

func oversized(size, need, least int) bool { return size > max(3*need, least) }

// withRoom returns an empty array for need elements and some more. It is the old one if that suits.
func withRoom[T any](old []T, need, least int) []T {
	if cap(old) > need+need/8 && !oversized(cap(old), need, least) {
		return old[:0]
	}
	return make([]T, 0, max(need+need/2, least))
}
