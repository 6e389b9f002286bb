// Package collection owns the stored forms of hashes, sets, sorted sets and lists. A small one is
// packed into one value. A large one lies in numbered pages, as one or two counted B+ trees.
// DESIGN.md has the layouts.
//
// It never sees a key or a command, and reads no clock. A Collection belongs to one goroutine at
// a time, and allocates nothing once its buffers have grown.
package collection

import "math/rand/v2"

// Kind is the data type of a collection. The numbers are those of engine.Type.
type Kind uint8

// The kinds.
const (
	Hash Kind = iota + 1
	Set
	SortedSet
	List
)

// Element is a field of a hash, a member of a set or an item of a list. One that a Collection
// returns is borrowed until its next call.
type Element struct {
	Member   []byte
	Value    []byte  // of a hash's field
	Deadline int64   // of a hash's field: Unix ms up to MaxDeadline, 0 for none
	Score    float64 // in a sorted set; never NaN
	// Page, if not 0, is the page that has the value or the list's item, which was left out: see Lazy.
	Page uint32
}

// MaxDeadline is the latest deadline of a field, as in Redis.
const MaxDeadline = 1<<46 - 1

// Pages stores the pages of one collection. A write that fails has taken back all writes since the
// last Commit. One that makes no page longer never fails.
type Pages interface {
	// Page returns a page, borrowed until the next write. It is empty if there is none.
	Page(n uint32) []byte
	// Prefetch is a hint that any part of a page may be read next.
	Prefetch(page []byte)
	// Splice replaces del bytes at off by ins.
	Splice(n uint32, off, del int, ins []byte) error
	// Put replaces a page, or deletes it if data is empty.
	Put(n uint32, data []byte) error
	Commit() error
	// Size returns the bytes of all pages.
	Size() int
}

// Home is where a collection is stored.
type Home interface {
	// CreatePages returns empty pages, which replace the packed form at their Commit.
	CreatePages() Pages
	// StorePacked replaces the collection by its packed form.
	StorePacked(data []byte) error
	// EditPacked tries to change the packed form that was opened where it lies: head overwrites its first
	// bytes, and ins replaces the bytes [from, to).
	EditPacked(head []byte, from, to int, ins []byte) bool
	// EditsInPlace reports whether such a change is likely to cost only the bytes that it moves.
	EditsInPlace() bool
	// Now returns the time in Unix ms. It is asked only about a hash whose fields may have deadlines.
	Now() int64
}

// Collection reads and changes one stored collection. Open it, use it, and Save it if it has
// Changed. After a write has failed it is empty and ignores writes, and Save returns the error.
type Collection struct {
	// Home must be set before the collection is opened.
	Home Home
	// NamesOnly lets reads leave out the values of fields, which may be large.
	NamesOnly bool
	// Lazy lets reads name the page of a long value or item, which the caller can copy without a detour.
	Lazy bool
	// Prepared promises that each member that is Put is new, and in a sorted set the highest.
	Prepared bool
	// Expected is how many elements Load will get, if that is known.
	Expected int
	// Dice makes the choice of random elements repeatable. It may be nil.
	Dice *rand.Rand

	kind    Kind
	shape   shape
	now     int64 // 0 if no field had a deadline when it was opened
	shift   int64 // add it to now or a stored deadline to get the time of Home: redate.go
	expired int   // fields that are stored although their deadline has passed
	changed bool
	err     error

	packed  packed
	loading *builder // has the elements in its place until EndLoad, or is nil
	pages   Pages    // nil while it is packed
	seed    uint64
	names   tree // hashes, sets and sorted sets: the elements by the hash of their names
	order   tree // sorted sets by score, lists by position, and fields that expire by deadline
	head    [headBytes]byte

	grown    bool // this round has a write that may fail
	reshaped bool // it has added or freed a page: the head is out of date, even if the counts are not
	removals int  // of this round
	shrunk   bool // some round has had removals
	thinned  bool // the unused page numbers have reached a multiple of gapsPerTry

	element Element
	gotAt   int // where the last Get has found its entry in the packed run or the leaf, or notFound
	scratch scratch
}

// scratch are the buffers that a Collection keeps from one use to the next.
type scratch struct {
	entry  []byte // the entry that is being written
	name   []byte // a part of an element that must outlast a write
	page   []byte
	halves []byte
	starts []int
	hashed []hashedEntry

	// These would escape to the heap if they were local.
	score  [8]byte
	number [4]byte
	links  [2 * linkBytes]byte
}

// maxScratch is the size above which Close lets go of a buffer.
const maxScratch = 2 * MaxPackedBytes

func (c *Collection) reset(kind Kind) {
	c.kind, c.shape, c.now = kind, shapes[kind], 0
	c.expired, c.changed, c.grown, c.NamesOnly, c.Lazy = 0, false, false, false, false
	c.err, c.pages, c.reshaped, c.removals = nil, nil, false, 0
	c.shift = 0
	c.shrunk = false
	c.thinned = false
	c.Prepared = false
	c.Expected = 0
	c.Dice = nil
}

// Close lets go of what c has borrowed, and of large buffers.
func (c *Collection) Close() {
	c.packed.data, c.pages = nil, nil
	c.loading = nil
	c.element.Member, c.element.Value = nil, nil
	s := &c.scratch
	if cap(s.entry)+cap(s.name)+cap(s.page)+cap(s.halves) > maxScratch {
		*s = scratch{}
	}
	if cap(c.packed.buffer) > maxScratch {
		c.packed.buffer = nil
	}
}

// Kind returns the data type.
func (c *Collection) Kind() Kind { return c.kind }

// Paged reports whether the collection has the large form.
func (c *Collection) Paged() bool { return c.pages != nil }

// Changed reports whether there was a write, even one that failed.
func (c *Collection) Changed() bool { return c.changed }

// Err returns why a write has failed, or nil.
func (c *Collection) Err() error { return c.err }

// Len returns the number of elements, without fields that have expired.
func (c *Collection) Len() int { return c.stored() - c.expired }

func (c *Collection) stored() int {
	switch {
	case c.pages == nil:
		return c.packed.count
	case c.kind == List:
		return c.order.count
	}
	return c.names.count
}

// Encoding returns the name that Redis has for the nearest of its forms.
func (c *Collection) Encoding() string {
	switch {
	case c.pages != nil:
		return [...]string{Hash: "hashtable", Set: "hashtable", SortedSet: "skiplist", List: "quicklist"}[c.kind]
	case c.packed.flags&packedIntegers != 0:
		return "intset"
	case c.packed.flags&packedTimed != 0:
		return "listpackex"
	}
	return "listpack"
}

// Save stores the changes. The caller deletes a collection whose Len is 0 instead. Elements can be
// read again only after the next opening.
func (c *Collection) Save() error {
	switch {
	case c.err != nil:
		return c.err
	case c.pages == nil:
		return c.packed.save(c.Home)
	}

	err := c.commit()
	if err == nil && c.shrunk {
		c.shrink()
	}
	return err
}

// check ends all work on the collection if a write has failed.
func (c *Collection) check(err error) {
	if err != nil {
		c.err, c.pages, c.expired = err, nil, 0
		c.packed.open(c.kind, nil)
	}
}

// lapsed reports whether a field with this deadline is gone.
func (c *Collection) lapsed(deadline int64) bool { return deadline != 0 && deadline < c.now }

// lend turns an entry into an element.
func (c *Collection) lend(e *entry) *Element {
	el := &c.element
	el.Member, el.Deadline, el.Page = e.name, shifted(e.deadline, c.shift), 0
	switch c.kind {
	case Hash:
		el.Value = nil
		if !c.NamesOnly {
			el.Value = c.valueOf(e)
		}
	case SortedSet:
		el.Score = decodeScore(e.value)
	case List:
		el.Member = c.valueOf(e)
	}
	return el
}

func (c *Collection) valueOf(e *entry) []byte {
	switch {
	case !e.outside:
		return e.value
	case c.Lazy:
		c.element.Page = e.page()
		return nil
	}
	return c.pages.Page(e.page())
}
