package luavm

import (
	"math"
	"math/bits"
)

// Table is a Lua table: an array for the keys 1..n and a chained scatter table
// with Brent's variation for the rest. Sizes and placement follow Lua 5.1,
// because scripts can see them: in the order of pairs, and in the length of a
// table with holes.
type Table struct {
	array []Value
	nodes []entry // none, or a power of two
	Meta  *Table
	free  int32 // no node from here on is unused
	// ReadOnly makes every write an error.
	ReadOnly bool
}

// entry keeps its key when the value becomes nil, so that a traversal can go on.
type entry struct {
	key, value Value
	next       int32 // index + 1 of the next in the chain, or 0
}

const errReadOnly = "Attempt to modify a readonly table"

// NewTable returns a table with room for the keys 1..items and for fields others.
func (s *State) NewTable(items, fields int) *Table {
	s.Charge(tableSize + items*valueSize)
	t := &Table{}
	if items > 0 {
		t.array = make([]Value, items)
	}
	s.newNodes(t, fields)
	return t
}

// NewValues returns an array for Reset.
func (s *State) NewValues(n int) []Value {
	s.Charge(n * valueSize)
	return make([]Value, n)
}

// Reset makes t a new table whose array is items, for the host to use again in the next execution.
func (t *Table) Reset(items []Value) { *t = Table{array: items[:len(items):len(items)]} }

func (s *State) newNodes(t *Table, n int) {
	t.nodes, t.free = nil, 0
	if n > 0 {
		n = 1 << bits.Len(uint(n-1))
		s.Charge(n * entrySize)
		t.nodes, t.free = make([]entry, n), int32(n)
	}
}

// item returns the place of key in the array, or nil.
func (t *Table) item(key Value) *Value {
	if key.IsNumber() {
		f := key.Float()
		if i := int(f); float64(i) == f && uint(i-1) < uint(len(t.array)) {
			return &t.array[i-1]
		}
	}
	return nil
}

// home returns the node at which the chain of key starts.
func (t *Table) home(key Value) int {
	mask := uint32(len(t.nodes) - 1)
	switch key.Kind() {
	case KindString:
		return int(uint32(key.n>>32) & mask)
	case KindNumber:
		if key.Float() == 0 {
			return 0
		}
		return int((uint32(key.n) + uint32(key.n>>32)) % (mask | 1))
	case KindBool:
		if key.Truth() {
			return int(1 & mask)
		}
		return 0
	}
	return int(key.Identity() % (mask | 1))
}

// find returns the node of key, or -1.
func (t *Table) find(key Value) int {
	if len(t.nodes) == 0 {
		return -1
	}
	if key.IsString() {
		return t.findString(key.hashed())
	}
	i := t.home(key)
	for i >= 0 && !RawEqual(key, t.nodes[i].key) {
		i = int(t.nodes[i].next) - 1
	}
	return i
}

// findString is find for a hashed string.
func (t *Table) findString(key Value) int {
	for i := int(key.n>>32) & (len(t.nodes) - 1); uint(i) < uint(len(t.nodes)); {
		e := &t.nodes[i]
		if e.key.n == key.n && (e.key.p == key.p || e.key.IsString() && e.key.Str() == key.Str()) {
			return i
		}
		i = int(e.next) - 1
	}
	return -1
}

// Get returns t[key] without metamethods.
func (t *Table) Get(key Value) Value {
	if p := t.item(key); p != nil {
		return *p
	}
	if i := t.find(key); i >= 0 {
		return t.nodes[i].value
	}
	return Value{}
}

// At is Get for an integer.
func (t *Table) At(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	return t.Get(Int(i))
}

// Field is Get for a string.
func (t *Table) Field(name string) Value { return t.Get(String(name)) }

// Set does t[key] = v without metamethods.
func (s *State) Set(t *Table, key, v Value) { s.set(nil, t, key, v) }

// SetAt is Set for an integer.
func (s *State) SetAt(t *Table, i int, v Value) {
	if uint(i-1) < uint(len(t.array)) && !t.ReadOnly {
		t.array[i-1] = v
		return
	}
	s.set(nil, t, Int(i), v)
}

// SetField is Set for a string.
func (s *State) SetField(t *Table, name string, v Value) { s.set(nil, t, String(name), v) }

// SetMeta sets or, with nil, removes the metatable.
func (s *State) SetMeta(t, meta *Table) {
	if t.ReadOnly {
		s.fail(nil, errReadOnly)
	}
	t.Meta = meta
}

func (s *State) set(at *site, t *Table, key, v Value) {
	s.Poll()
	switch {
	case t.ReadOnly:
		s.fail(at, errReadOnly)
	case key.IsString():
		key = key.hashed()
	case key.IsNil():
		s.fail(at, "table index is nil")
	case key.IsNumber() && math.IsNaN(key.Float()):
		s.fail(at, "table index is NaN")
	}
	if p := t.item(key); p != nil {
		*p = v
	} else if i := t.find(key); i >= 0 {
		t.nodes[i].value = v
	} else if !t.insert(key, v) {
		s.rehash(t, key)
		t.insert(key, v)
	}
}

// insert adds a key that has no node. It reports false if the table is full.
func (t *Table) insert(key, v Value) bool {
	if p := t.item(key); p != nil {
		*p = v
		return true
	}
	if len(t.nodes) == 0 {
		return false
	}
	home := t.home(key)
	e := &t.nodes[home]
	if e.value.IsNil() {
		e.key, e.value = key, v
		return true
	}
	for t.free > 0 && !t.nodes[t.free-1].key.IsNil() {
		t.free--
	}
	if t.free == 0 {
		return false
	}
	spare := &t.nodes[t.free-1]
	before := t.home(e.key)
	if before == home {
		*spare, e.next = entry{key, v, e.next}, t.free
		return true
	}
	// The occupant belongs to another chain and moves out.
	for int(t.nodes[before].next)-1 != home {
		before = int(t.nodes[before].next) - 1
	}
	t.nodes[before].next = t.free
	*spare, *e = *e, entry{key, v, 0}
	return true
}

// rehash makes room for one more key. The array gets the largest power of two
// that it would fill by more than half.
func (s *State) rehash(t *Table, extra Value) {
	const arrayBits = 26
	var upTo [arrayBits + 1]int // integer keys by their logarithm, rounded up
	total := 0
	count := func(key Value) {
		total++
		if f := key.Float(); key.IsNumber() && f >= 1 && f <= 1<<arrayBits && f == math.Trunc(f) {
			upTo[bits.Len(uint(f)-1)]++
		}
	}
	count(extra)
	for i, v := range t.array {
		if !v.IsNil() {
			total++
			upTo[bits.Len(uint(i))]++
		}
	}
	for i := range t.nodes {
		if !t.nodes[i].value.IsNil() {
			count(t.nodes[i].key)
		}
	}
	items, inArray, sum := 0, 0, 0
	for b := 0; b <= arrayBits && 1<<b/2 < total; b++ {
		sum += upTo[b]
		if sum > 1<<b/2 {
			items, inArray = 1<<b, sum
		}
	}
	s.resize(t, items, total-inArray)
}

func (s *State) resize(t *Table, items, fields int) {
	array, nodes := t.array, t.nodes
	if items > cap(array) {
		room := max(items, 4)
		s.Charge((room - cap(array)) * valueSize)
		s.Expect(room * valueSize)
		t.array = make([]Value, room)
		copy(t.array, array)
	}
	t.array = t.array[:items]
	s.newNodes(t, fields)
	move := func(key, v Value) {
		if !v.IsNil() {
			s.Poll()
			t.insert(key, v)
		}
	}
	for i := items; i < len(array); i++ {
		move(Int(i+1), array[i])
		array[i] = Value{}
	}
	for i := len(nodes) - 1; i >= 0; i-- {
		move(nodes[i].key, nodes[i].value)
	}
	s.Charge(-len(nodes) * entrySize)
}

// Len is #t: an index whose value is not nil while that of the next is.
func (s *State) Len(t *Table) int {
	low, high := 0, len(t.array)
	if high > 0 && t.array[high-1].IsNil() {
		for high-low > 1 {
			if mid := (low + high) >> 1; t.array[mid-1].IsNil() {
				high = mid
			} else {
				low = mid
			}
		}
		return low
	}
	if len(t.nodes) == 0 {
		return high
	}
	has := func(i int) bool {
		s.Poll()
		return !t.At(i).IsNil()
	}
	for low, high = high, high+1; has(high); low, high = high, 2*high {
		if high > math.MaxInt32/2 { // made to defeat the doubling
			for low = 0; has(low + 1); {
				low++
			}
			return low
		}
	}
	for high-low > 1 {
		if mid := low + (high-low)/2; has(mid) {
			low = mid
		} else {
			high = mid
		}
	}
	return low
}

// Scan returns the first pair at or after a position, and the position after it.
// A traversal starts at 0 and ends with a nil key.
func (t *Table) Scan(pos int) (key, v Value, next int) {
	for ; pos < len(t.array); pos++ {
		if v := t.array[pos]; !v.IsNil() {
			return Int(pos + 1), v, pos + 1
		}
	}
	for ; pos-len(t.array) < len(t.nodes); pos++ {
		if e := &t.nodes[pos-len(t.array)]; !e.value.IsNil() {
			return e.key, e.value, pos + 1
		}
	}
	return Value{}, Value{}, pos
}

// All iterates over the pairs in the order of Lua's next.
func (t *Table) All(yield func(key, v Value) bool) {
	key, v, pos := t.Scan(0)
	for !key.IsNil() && yield(key, v) {
		key, v, pos = t.Scan(pos)
	}
}

// Next is Lua's next.
func (s *State) Next(t *Table, after Value) (key, v Value) {
	pos := 0
	if t.item(after) != nil {
		pos = int(after.Float())
	} else {
		i := t.find(after)
		if !after.IsNil() {
			if i < 0 {
				s.fail(nil, "invalid key to 'next'")
			}
			pos = len(t.array) + i + 1
		}
	}
	key, v, _ = t.Scan(pos)
	return key, v
}
