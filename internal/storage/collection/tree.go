package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
)

// A tree is a B+ tree in which each link knows how many entries lie below it. So an entry is found
// by its rank as fast as by its key, and the same tree serves all four kinds. This file reads it,
// tree_write.go changes it.
//
// Invariants:
//   - No page is empty, and a root that is no leaf has two links or more.
//   - The keys below link i lie between the key of link i and that of link i+1. Both ends are
//     included in an order by score; in one by hash only the lower. The key of link 0 means nothing.
//   - A leaf is sorted, except in an order by hash, where it has a directory (directory.go).

// ordering says what the key of an entry is.
type ordering uint8

const (
	byHash ordering = iota
	byScore
	byPosition // all keys are 0
)

const (
	// leafBytes is one of the sizes in which the engine stores pages without waste.
	leafBytes   = 1360
	leafEntries = 48  // bounds a linear search, and what a scan returns
	leafItems   = 192 // takes its place in a list, which is not searched
	innerBytes  = 2048
	// maxHeight cannot be reached: each level needs 64 times the insertions of the one below.
	maxHeight = 10
)

// An inner page is a row of links: key, count and page.
const (
	linkCount = 8
	linkPage  = 12
	linkBytes = 16
)

type links []byte

func (l links) len() int          { return len(l) / linkBytes }
func (l links) key(i int) uint64  { return binary.LittleEndian.Uint64(l[i*linkBytes:]) }
func (l links) count(i int) int   { return int(binary.LittleEndian.Uint32(l[i*linkBytes+linkCount:])) }
func (l links) page(i int) uint32 { return binary.LittleEndian.Uint32(l[i*linkBytes+linkPage:]) }

// sum counts the entries below the first n links.
func (l links) sum(n int) (sum int) {
	for i := range n {
		sum += l.count(i)
	}
	return sum
}

func appendLink(dst []byte, key uint64, count int, page uint32) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, key)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(count))
	return binary.LittleEndian.AppendUint32(dst, page)
}

// step is a page on the way from the root to a leaf.
type step struct {
	page  uint32
	count int // entries below it
	link  int // that was followed
}

type tree struct {
	c      *Collection
	by     ordering
	root   uint32 // 0 if the tree is empty
	count  int
	height int // 0 if the root is a leaf

	path   [maxHeight + 1]step // of the last seek; path[height] is the leaf
	sparse bool                // that leaf should be merged
	tag    byte                // of the name that seekName has sought
	index  int                 // of its entry in the leaf
}

func (t *tree) open(c *Collection, head []byte, by ordering) {
	t.c, t.by, t.sparse = c, by, false
	t.root, t.count, t.height = binary.LittleEndian.Uint32(head), countIn(head), int(head[8])
}

// countIn returns the count that a tree has saved.
func countIn(head []byte) int { return int(binary.LittleEndian.Uint32(head[4:])) }

func (t *tree) save(head []byte) {
	binary.LittleEndian.PutUint32(head, t.root)
	binary.LittleEndian.PutUint32(head[4:], uint32(t.count))
	head[8] = byte(t.height)
}

// top begins a seek, and returns the root.
func (t *tree) top() []byte {
	t.path[0] = step{page: t.root, count: t.count}
	if t.root == 0 {
		return nil
	}
	return t.c.pages.Page(t.root)
}

// follow continues a seek by link i of the page at level, and returns the page below.
func (t *tree) follow(level int, l links, i int) []byte {
	t.path[level].link = i
	t.path[level+1] = step{page: l.page(i), count: l.count(i)}
	return t.c.pages.Page(l.page(i))
}

// seekHash returns the leaf for a hash. Hashes are spread evenly, so on each level it guesses the
// link and is seldom more than a cache line off.
func (t *tree) seekHash(hash uint64) []byte {
	page, low, high := t.top(), uint64(0), uint64(1<<32+1)
	for level := range t.height {
		l := links(page)
		n := l.len()
		i := int((hash - low) * uint64(n) / (high - low))
		for i > 0 && l.key(i) > hash {
			i--
		}
		for i+1 < n && l.key(i+1) <= hash {
			i++
		}
		if i > 0 {
			low = l.key(i)
		}
		if i+1 < n {
			high = l.key(i + 1)
		}
		page = t.follow(level, l, i)
	}
	return page
}

// nextKey returns the lowest key of the leaf after the one that was sought, or 0 if there is none.
func (t *tree) nextKey() uint64 {
	for level := t.height - 1; level >= 0; level-- {
		s := &t.path[level]
		if l := links(t.c.pages.Page(s.page)); s.link+1 < l.len() {
			return l.key(s.link + 1)
		}
	}
	return 0
}

// seekRank returns the leaf with the entry of a rank, and its index there. The rank may be count.
func (t *tree) seekRank(rank int) (leaf []byte, index int) {
	page := t.top()
	for level := range t.height {
		l, i := links(page), 0
		if below := t.path[level].count; rank > below/2 {
			for i = l.len() - 1; below-l.count(i) > rank; i-- {
				below -= l.count(i)
			}
			rank -= below - l.count(i)
		} else {
			for ; rank >= l.count(i); i++ {
				rank -= l.count(i)
			}
		}
		page = t.follow(level, l, i)
	}
	return page, rank
}

// probe is a place in an order by score and name.
type probe struct {
	score float64
	name  []byte
	bound bound
}

type bound uint8

const (
	atElement   bound = iota // that with the score and the name
	beforeScore              // before all elements with the score
	afterScore
	beforeName // in a set whose scores are all equal
	afterName
)

// keyOfScore maps scores to integers of the same order.
func keyOfScore(score float64) uint64 {
	bits := math.Float64bits(score)
	if score < 0 { // minus zero is zero
		return ^bits
	}
	return bits | 1<<63
}

// compare is negative if the entry at run[at:] lies before the place, and 0 if it is the element there. It
// also returns where the entry ends. A score has no deadline, and one byte for its length.
func (p *probe) compare(run []byte, at int) (order, end int) {
	n, from := number(run, at)
	value := from + n + 1
	size := int(run[value-1] >> valueShift)
	end = value + size

	switch p.bound {
	case beforeName:
		return cmp.Or(bytes.Compare(run[from:from+n], p.name), 1), end
	case afterName:
		return cmp.Or(bytes.Compare(run[from:from+n], p.name), -1), end
	}

	var score float64
	if value+scoreBytes <= len(run) {
		score = scoreOfWord(binary.LittleEndian.Uint64(run[value:value+scoreBytes]), size)
	} else {
		score = decodeScore(run[value:end])
	}

	switch {
	case score < p.score:
		return -1, end
	case score > p.score, p.bound == beforeScore:
		return 1, end
	case p.bound == afterScore:
		return -1, end
	}
	return bytes.Compare(run[from:from+n], p.name), end
}

// search returns the place in a sorted run, and how many entries lie before it. Passing an entry costs a
// fraction of comparing it, so it hops until it has gone too far, and then halves the hop.
func (p *probe) search(run []byte) (at, index int) {
	longest := 8
	if p.bound >= beforeName { // names are in no order if the scores differ, and the first match counts
		longest = 1
	}

	for hop := longest; hop > 0 && at < len(run); {
		last := at
		for i := 1; i < hop && last < len(run); i++ {
			n, from := number(run, last)
			last = from + n + 1 + int(run[from+n]>>valueShift)
		}

		if last < len(run) {
			if order, end := p.compare(run, last); order < 0 {
				at = end
				index += hop
				if hop == longest {
					continue
				}
			}
		}
		hop /= 2
	}

	return at, index
}

// searchBeside is search for the new place of the entry run[from:to]. It looks only at one side of that.
func (p *probe) searchBeside(run []byte, from, to int) int {
	if order, _ := p.compare(run, from); order > 0 {
		at, _ := p.search(run[:from])
		return at
	}

	at, _ := p.search(run[to:])
	return to + at
}

// seek returns the leaf that has a place.
func (t *tree) seek(p *probe) []byte {
	page, key := t.top(), keyOfScore(p.score)
	for level := range t.height {
		l, low := links(page), 0
		for high := l.len(); high-low > 1; {
			mid := (low + high) / 2
			reached := l.key(mid) < key
			switch {
			case p.bound >= beforeName, p.bound == atElement && l.key(mid) == key:
				reached = t.beginsBefore(level+1, l.page(mid), p)
			case p.bound == afterScore:
				reached = l.key(mid) <= key
			}
			if reached {
				low = mid
			} else {
				high = mid
			}
		}
		page = t.follow(level, l, low)
		t.c.pages.Prefetch(page)
	}
	return page
}

// beginsBefore reports whether the first entry below a page is not after the place. Links have no
// names, which keeps them small and of one size, so equal scores are told apart here.
func (t *tree) beginsBefore(level int, page uint32, p *probe) bool {
	for ; level < t.height; level++ {
		page = links(t.c.pages.Page(page)).page(0)
	}
	order, _ := p.compare(t.c.pages.Page(page), 0)
	return order <= 0
}

// rankOf counts the entries before a place.
func (t *tree) rankOf(p *probe) int {
	_, rank := p.search(t.seek(p))
	for _, s := range t.path[:t.height] {
		rank += links(t.c.pages.Page(s.page)).sum(s.link)
	}
	return rank
}
