package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"
)

// This file makes the paged form of a run. It writes each page once, from the leaves upwards.

// builtEntries is how many entries a new leaf gets, so that the next few do not split it.
const builtEntries = leafEntries * 7 / 8

// builder has the buffers for that, which are too large for each Collection to keep.
type builder struct {
	c   *Collection
	run []byte // the entries, in any order; of two with one name the later counts

	places, sorted     []place
	buckets            []uint32
	leaf, starts, tags []byte
	links              []byte // to the pages of the level that is being written
	err                error
}

// place is an entry of the run.
type place struct {
	key  uint64 // its whole hash, or the key of its score
	at   uint32
	size uint32 // in a leaf; 0 if a later entry has its name
}

var builders = sync.Pool{New: func() any { return new(builder) }}

// newBuilder returns one whose run is that of the packed form.
func (c *Collection) newBuilder() *builder {
	b := builders.Get().(*builder)
	b.c = c
	b.err = nil
	b.run = append(b.run[:0], c.packed.run()...)

	return b
}

// spread turns the packed form into pages. The seed is random, so that no client can choose names that collide.
func (c *Collection) spread() error { return c.newBuilder().build(rand.Uint64()) }

// build gives the collection new pages, and ends the use of b.
func (b *builder) build(seed uint64) error {
	c := b.c
	c.pages = c.Home.CreatePages()
	c.grown = true
	c.changed = true
	c.head = [headBytes]byte{}
	binary.LittleEndian.PutUint64(c.head[:], seed)
	c.openTrees()

	if c.kind == List {
		b.writeItems()
	} else {
		b.writeNames()
		b.writeInner(&c.names)
		b.writeOrder()
	}
	b.writeInner(&c.order)

	err := b.err
	b.c = nil
	builders.Put(b)
	if err != nil {
		return err
	}

	// The head is small and comes last, so that it can fill room that the others have left.
	return c.pages.Put(0, c.head[:])
}

// measure returns where the entry at run[at:] ends, and its size in a leaf.
func (b *builder) measure(at int, e *entry) (end, size int) {
	end = b.c.shape.read(b.run, at, e)
	if len(e.value) <= maxInside {
		return end, end - at
	}

	return end, end - at - valueBytes(len(e.value)) + valueBytes(pageNumberBytes)
}

// copyEntry appends the entry at run[at:] to the leaf. A long value goes to a page of its own.
func (b *builder) copyEntry(at int) {
	var e entry
	end := b.c.shape.read(b.run, at, &e)
	if len(e.value) <= maxInside {
		b.leaf = append(b.leaf, b.run[at:end]...)
	} else if b.err == nil {
		b.err = b.c.placeValue(&e, &entry{})
		b.leaf = b.c.shape.encode(b.leaf, &e)
	}
}

// writePage stores a page with so many entries below it, and links it.
func (b *builder) writePage(content []byte, key uint64, count int) {
	if b.err != nil || count == 0 {
		return
	}

	var page uint32
	page, b.err = b.c.addPage(content)
	b.links = appendLink(b.links, key, count, page)
}

// endLeaf stores the leaf, with its directory if it has one.
func (b *builder) endLeaf(key uint64, count int) {
	b.leaf = append(append(b.leaf, b.starts...), b.tags...)
	b.writePage(b.leaf, key, count)

	b.leaf = b.leaf[:0]
	b.starts = b.starts[:0]
	b.tags = b.tags[:0]
}

// writeInner makes a tree of the leaves that were written.
func (b *builder) writeInner(t *tree) {
	for b.err == nil && len(b.links) > linkBytes {
		// The new links overwrite only those that have been stored.
		below := b.links
		b.links = b.links[:0]
		for page := range slices.Chunk(links(below), innerBytes) {
			b.writePage(page, page.key(0), page.sum(page.len()))
		}
		t.height++
	}

	if root := links(b.links); len(root) > 0 {
		t.root = root.page(0)
		t.count = root.count(0)
	}
	b.links = b.links[:0]
}

func (b *builder) writeItems() {
	var e entry
	count := 0

	for at := 0; at < len(b.run); count++ {
		end, size := b.measure(at, &e)
		if count == leafItems || len(b.leaf)+size > leafBytes {
			b.endLeaf(0, count)
			count = 0
		}
		b.copyEntry(at)
		at = end
	}

	b.endLeaf(0, count)
}

// writeNames fills leaves with whole buckets, so the entries need no order within those.
func (b *builder) writeNames() {
	width := b.sortByHash()
	key := uint64(0)
	from := uint32(0)

	for i, to := range b.buckets {
		if from == to {
			continue
		}
		bucket := b.sorted[from:to]
		from = to

		count, size := b.dropRepeated(bucket)
		count += len(b.tags)
		if count > builtEntries || len(b.leaf)+size+count*directoryBytes > leafBytes {
			b.endLeaf(key, len(b.tags))
			key = uint64(i) << (32 - width)
		}

		for _, p := range bucket {
			if p.size > 0 {
				b.starts = binary.LittleEndian.AppendUint16(b.starts, uint16(len(b.leaf)))
				b.tags = append(b.tags, byte(p.key))
				b.copyEntry(int(p.at))
			}
		}
	}

	b.endLeaf(key, len(b.tags))
}

// sortByHash is a stable counting sort by the first bits of the hashes, whose number it returns.
// Afterwards buckets says where each ends in sorted.
func (b *builder) sortByHash() (width int) {
	var e entry
	b.places = slices.Grow(b.places[:0], b.c.packed.count)
	for at := 0; at < len(b.run); {
		end, size := b.measure(at, &e)
		key, tag := b.c.hash(e.name)
		b.places = append(b.places, place{key<<32 | uint64(tag), uint32(at), uint32(size)})
		at = end
	}

	// Long entries get more buckets, since few of them overfill a leaf.
	width = bits.Len(uint(max(len(b.places)/2, len(b.run)/32)))
	b.buckets = slices.Grow(b.buckets[:0], 1<<width)[:1<<width]
	clear(b.buckets)
	for _, p := range b.places {
		b.buckets[p.key>>(64-width)]++
	}

	sum := uint32(0)
	for i, n := range b.buckets {
		b.buckets[i] = sum
		sum += n
	}

	b.sorted = slices.Grow(b.sorted[:0], len(b.places))[:len(b.places)]
	for _, p := range b.places {
		next := &b.buckets[p.key>>(64-width)]
		b.sorted[*next] = p
		*next++
	}

	return width
}

// dropRepeated marks the entries of a bucket whose names come again, and measures the others.
func (b *builder) dropRepeated(bucket []place) (count, size int) {
	for i := range bucket {
		p := &bucket[i]
		for _, later := range bucket[i+1:] {
			if later.key == p.key && bytes.Equal(b.nameAt(later), b.nameAt(*p)) {
				p.size = 0
				break
			}
		}

		count += int(min(p.size, 1))
		size += int(p.size)
	}

	return count, size
}

func (b *builder) nameAt(p place) []byte {
	n, from := number(b.run, int(p.at))
	return b.run[from : from+n]
}

// writeOrder follows writeNames.
func (b *builder) writeOrder() {
	c := b.c
	if c.kind == Set {
		return
	}

	var e entry
	var score [scoreBytes]byte
	key := uint64(0)
	count := 0
	for _, p := range b.sortByScore() {
		c.shape.read(b.run, int(p.at), &e)
		if c.kind == Hash {
			e = entry{name: e.name, value: encodeScore(&score, float64(e.deadline))}
		}

		size := numberBytes(len(e.name)) + len(e.name) + valueBytes(len(e.value))
		if count == builtEntries || len(b.leaf)+size > leafBytes {
			b.endLeaf(key, count)
			key = p.key
			count = 0
		}
		b.leaf = c.shape.encode(b.leaf, &e)
		count++
	}

	b.endLeaf(key, count)
}

// sortByScore returns the entries that belong into the order tree.
func (b *builder) sortByScore() []place {
	// The run is often in order already, which sorts fastest. But only sorted knows of repeated names.
	all := b.places
	if b.c.names.count < len(all) {
		all = b.sorted
	}

	var e entry
	ordered := all[:0]
	for _, p := range all {
		b.c.shape.read(b.run, int(p.at), &e)
		if score, ok := b.c.scoreOf(&e); ok && p.size > 0 {
			p.key = keyOfScore(score)
			ordered = append(ordered, p)
		}
	}

	slices.SortFunc(ordered, func(x, y place) int {
		if x.key != y.key {
			return cmp.Compare(x.key, y.key)
		}
		return bytes.Compare(b.nameAt(x), b.nameAt(y))
	})
	return ordered
}
