package collection

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var errFull = errors.New("full")

// memory is a Home and its Pages in a map, with the rules of the engine's: a write that fails takes
// the round back, and a write spoils what was lent.
type memory struct {
	packed  []byte
	pages   map[uint32][]byte
	paged   bool
	before  map[uint32][]byte // the pages that this round has written, as they were
	now     int64
	failIn  int // the write, of those that make a page longer, that fails; 0: none
	written int // bytes of the pages that Commit has found changed
	writes  int
	former  map[uint32][]byte // the pages that new ones replace at their Commit
}

func (m *memory) Now() int64           { return m.now }
func (m *memory) Page(n uint32) []byte { return m.pages[n] }

func (m *memory) CreatePages() Pages {
	m.former = m.pages
	m.pages, m.before = map[uint32][]byte{}, map[uint32][]byte{}
	return m
}

func (m *memory) StorePacked(data []byte) error {
	m.packed = slices.Clone(data)
	m.paged = false
	return nil
}

// EditPacked finds room for two in three sizes.
func (m *memory) EditPacked(head []byte, from, to int, ins []byte) bool {
	edited := slices.Concat(m.packed[:from], ins, m.packed[to:])
	if len(edited)%3 == 0 {
		return false
	}

	copy(edited, head)
	clear(m.packed)
	m.packed = edited
	return true
}

func (m *memory) EditsInPlace() bool { return true }

func (m *memory) Size() (n int) {
	for _, page := range m.pages {
		n += len(page)
	}
	return n
}

func (m *memory) Prefetch([]byte) {}

func (m *memory) Splice(n uint32, off, del int, ins []byte) error {
	return m.Put(n, slices.Concat(m.pages[n][:off], ins, m.pages[n][off+del:]))
}

func (m *memory) Put(n uint32, data []byte) error {
	m.writes++
	old := m.pages[n]
	if _, saved := m.before[n]; !saved {
		m.before[n] = slices.Clone(old)
	}
	if len(data) > len(old) && m.failIn > 0 {
		m.failIn--
		if m.failIn == 0 {
			for n, page := range m.before {
				m.set(n, page)
			}
			clear(m.before)
			if m.former != nil {
				m.pages = m.former
				m.former = nil
			}
			return errFull
		}
	}
	m.set(n, slices.Clone(data))
	clear(old)
	return nil
}

func (m *memory) set(n uint32, page []byte) {
	m.pages[n] = page
	if len(page) == 0 {
		delete(m.pages, n)
	}
}

func (m *memory) Commit() error {
	for n := range m.before {
		m.written += len(m.pages[n])
	}
	m.former = nil
	m.before, m.paged = map[uint32][]byte{}, true
	return nil
}

func (m *memory) open(c *Collection, kind Kind) *Collection {
	c.Home = m
	if m.paged {
		c.OpenPaged(kind, m)
	} else {
		c.OpenPacked(kind, m.packed)
	}
	return c
}

// item is an Element that owns its bytes.
type item struct {
	member, value string
	deadline      int64
	score         float64
}

func itemOf(kind Kind, el *Element) item {
	switch kind {
	case Hash:
		return item{member: string(el.Member), value: string(el.Value), deadline: el.Deadline}
	case SortedSet:
		return item{member: string(el.Member), score: el.Score}
	}
	return item{member: string(el.Member)}
}

func (it item) element() *Element {
	return &Element{Member: []byte(it.member), Value: []byte(it.value), Deadline: it.deadline, Score: it.score}
}

func byScoreAndName(a, b item) int {
	return cmp.Or(cmp.Compare(a.score, b.score), strings.Compare(a.member, b.member))
}

// model runs random operations on a Collection and on a slice.
type model struct {
	*rand.Rand
	t     *testing.T
	kind  Kind
	home  memory
	c     Collection
	items []item // by score and name, except in a list
	names int    // how many different names are drawn
	wide  bool   // names are long, so that the tree gets high
	ties  bool   // all scores are equal
}

func (m *model) draw() item {
	it := item{member: fmt.Sprint(m.IntN(m.names) - 20)}
	switch {
	case m.kind == List && m.IntN(20) == 0:
		it.member += strings.Repeat("n", maxInside)
	case m.wide && strings.HasSuffix(it.member, "777"):
		it.member += strings.Repeat("n", maxDirected)
	case m.wide:
		it.member += strings.Repeat("n", maxInside-10)
	}
	switch {
	case m.kind == Hash:
		it.value = strings.Repeat(fmt.Sprint(m.IntN(10)), []int{0, 5, 5, 5, 40, 40, maxInside + 1, 3000}[m.IntN(8)])
		if m.IntN(3) == 0 {
			it.deadline = m.home.now + m.Int64N(200)
		}
	case m.kind == SortedSet && !m.ties:
		it.score = []float64{float64(m.IntN(9) - 4), m.NormFloat64(), float64(m.Int64N(1 << 60)), math.Inf(m.IntN(2) - 1)}[m.IntN(4)]
	}
	return it
}

func (m *model) index(member string) int {
	return slices.IndexFunc(m.items, func(it item) bool { return it.member == member })
}

func (m *model) expect(what string, got, want any) {
	m.t.Helper()
	if got != want && m.c.Err() == nil {
		m.t.Fatalf("%s: got %.60v, want %.60v", what, got, want)
	}
}

// push adds some items at one end of a list.
func (m *model) push(atTail bool) {
	var items [][]byte
	for range 1 + m.IntN(12) {
		it := m.draw()
		items = append(items, []byte(it.member))
		if atTail {
			m.items = append(m.items, it)
		} else {
			m.items = slices.Insert(m.items, 0, it)
		}
	}

	m.c.Push(items, atTail)
}

// load begins the collection anew with n elements, of which some have the same name.
func (m *model) load(n int) {
	m.home = memory{now: m.home.now}
	c := m.home.open(&m.c, m.kind)
	latest := map[string]item{}
	m.items = nil
	for range n {
		it := m.draw()
		c.Load(it.element())
		latest[it.member] = it
		m.items = append(m.items, it)
	}
	c.EndLoad()

	if m.kind != List {
		m.items = slices.SortedFunc(maps.Values(latest), byScoreAndName)
	}
	if err := c.Save(); err != nil {
		m.t.Fatal(err)
	}
}

// trim removes most elements by one command, now and then without enough memory.
func (m *model) trim() {
	c := m.home.open(&m.c, m.kind)
	m.home.failIn = m.IntN(4)
	n := len(m.items) - len(m.items)/(2+m.IntN(30))
	from := m.IntN(len(m.items) - n + 1)

	if m.kind == List || m.kind == SortedSet {
		c.RemoveRange(from, n)
	} else {
		for _, it := range m.items[from : from+n] {
			c.Remove([]byte(it.member))
		}
	}
	m.items = slices.Delete(m.items, from, from+n)

	if err := c.Save(); err != nil {
		m.t.Fatal("a removal has failed:", err)
	}
	m.expect("Len", c.Len(), len(m.items))
}

func (m *model) grow() {
	it := m.draw()
	if m.kind == List && m.IntN(8) == 0 {
		m.push(m.IntN(2) == 0)
		return
	}
	if m.kind == List && len(m.items) > 0 && m.IntN(4) == 0 {
		rank := m.IntN(len(m.items))
		m.c.Replace(rank, []byte(it.member))
		m.items[rank] = it
		return
	}
	if m.kind == List {
		rank := []int{0, len(m.items), m.IntN(len(m.items) + 1)}[m.IntN(3)]
		m.c.Insert(rank, []byte(it.member))
		m.items = slices.Insert(m.items, rank, it)
		return
	}
	if m.kind == SortedSet && !m.ties && len(m.items) > 0 && m.IntN(4) == 0 { // a step that may stay within a leaf
		i := m.IntN(len(m.items))
		near := m.items[min(max(i+m.IntN(9)-4, 0), len(m.items)-1)]
		it = item{member: m.items[i].member, score: near.score + float64(m.IntN(3)-1)/1024}
	}
	want := Added
	if i := m.index(it.member); i >= 0 {
		want = Updated
		if m.kind != Hash && m.items[i] == it {
			want = Same
		}
		if m.kind == Hash && m.IntN(2) == 0 {
			m.c.SetDeadline([]byte(it.member), it.deadline)
			m.items[i].deadline = it.deadline
			return
		}
		m.items = slices.Delete(m.items, i, i+1)
	}
	if m.IntN(2) == 0 {
		m.expect("Put", m.c.Put(it.element()), want)
	} else {
		m.c.Get([]byte(it.member))
		m.expect("PutBack", m.c.PutBack(it.element()), want)
	}
	i, _ := slices.BinarySearchFunc(m.items, it, byScoreAndName)
	m.items = slices.Insert(m.items, i, it)
}

func (m *model) shrink() {
	if len(m.items) == 0 {
		return
	}
	i, n := m.IntN(len(m.items)), 1
	if m.kind == List || m.kind == SortedSet && m.IntN(2) == 0 {
		n = min(len(m.items)-i, []int{1, 1, 1, 2, 1 + m.IntN(60)}[m.IntN(5)])
		m.c.RemoveRange(i, n)
	} else {
		m.expect("Remove", m.c.Remove([]byte(m.items[i].member)), true)
	}
	m.items = slices.Delete(m.items, i, i+n)
}

// command is a few changes that are saved together, now and then without enough memory.
func (m *model) command(growth int) {
	m.home.now += m.Int64N(2)
	m.items = slices.DeleteFunc(m.items, func(it item) bool { return it.deadline != 0 && it.deadline < m.home.now })
	c := m.home.open(&m.c, m.kind)
	m.read()
	grows := m.IntN(100) < growth
	var before []item
	m.home.failIn = 0
	if m.IntN(10) == 0 {
		m.home.failIn, before = 1+m.IntN(4), slices.Clone(m.items)
	}
	c.Purge(m.IntN(2))
	for range 1 + m.IntN(8) {
		if grows {
			c.grown = true // as after a first write that grows, so that all or nothing is kept
			m.grow()
		} else {
			m.shrink()
		}
	}
	if err := c.Save(); err != nil {
		if !grows {
			m.t.Fatal("a removal has failed:", err)
		}
		m.items = before
	}
}

func (m *model) read() {
	c, it := &m.c, m.draw()
	m.expect("Len", c.Len(), len(m.items))
	if m.kind != List {
		i := m.index(it.member)
		el := c.Get([]byte(it.member))
		m.expect("Get", el != nil, i >= 0)
		if el != nil {
			m.expect("Get", itemOf(m.kind, el), m.items[i])
		}
		if m.kind == SortedSet {
			rank, _ := c.Rank([]byte(it.member))
			m.expect("Rank", rank, i)
		}
	}
	if m.kind == SortedSet {
		m.expect("BelowScore", c.BelowScore(it.score, false), m.count(func(o item) bool { return o.score < it.score }))
		m.expect("BelowScore or equal", c.BelowScore(it.score, true), m.count(func(o item) bool { return o.score <= it.score }))
	}
	if m.ties {
		m.expect("BelowName", c.BelowName([]byte(it.member), false), m.count(func(o item) bool { return o.member < it.member }))
		m.expect("BelowName or equal", c.BelowName([]byte(it.member), true), m.count(func(o item) bool { return o.member <= it.member }))
	}
	if m.kind == SortedSet || m.kind == List {
		from := m.IntN(len(m.items) + 1)
		want, backwards := slices.Clone(m.items[from:min(from+m.IntN(70), len(m.items))]), m.IntN(2) == 0
		if backwards {
			slices.Reverse(want)
		}
		var got []item
		c.Range(from, len(want), backwards, m.collect(&got))
		m.expect("Range", slices.Equal(got, want), true)
	}
}

func (m *model) count(is func(item) bool) int {
	n, _ := slices.BinarySearchFunc(m.items, 0, func(it item, _ int) int {
		if is(it) {
			return -1
		}
		return 1
	})
	return n
}

func (m *model) collect(into *[]item) func(*Element) bool {
	return func(el *Element) bool {
		*into = append(*into, itemOf(m.kind, el))
		return true
	}
}

// verify compares all elements, and checks that each page has one owner.
func (m *model) verify() {
	c := m.home.open(&m.c, m.kind)
	var got []item
	c.Each(m.collect(&got))
	if m.kind == Hash || m.kind == Set {
		slices.SortFunc(got, byScoreAndName)
	}
	m.expect("Each", slices.Equal(got, m.items), true)
	for i := 0; i < len(got) && m.kind != List; i += 1 + len(got)/100 {
		m.expect("Get of what Each has", c.Get([]byte(got[i].member)) != nil, true)
	}
	if !c.Paged() {
		return
	}
	unseen := maps.Clone(m.home.pages)
	delete(unseen, 0)
	for _, t := range []*tree{&c.names, &c.order} {
		if t.root != 0 {
			m.expect("count", m.walk(t, t.root, 0, t.count, unseen), t.count)
		}
	}
	m.expect("pages without an owner", len(unseen), 0)
	numbers := binary.LittleEndian.Uint32(c.head[highestAt:]) - binary.LittleEndian.Uint32(c.head[unusedAt:])
	m.expect("numbers in use", int(numbers), len(m.home.pages)-1)
}

func (m *model) walk(t *tree, page uint32, level, entries int, unseen map[uint32][]byte) (count int) {
	content := unseen[page]
	m.expect("a page is there", len(content) > 0, true)
	delete(unseen, page)
	if level < t.height {
		l := links(content)
		for i := range l.len() {
			m.expect("count of a link", m.walk(t, l.page(i), level+1, l.count(i), unseen), l.count(i))
		}
		return l.sum(l.len())
	}
	run := t.leafRun(content, entries)
	if t.by == byHash {
		m.expect("directory", string(t.appendDirectory(slices.Clone(run), 0)), string(content))
	}
	for at := 0; at < len(run); count++ {
		var e entry
		at = m.c.shape.read(content, at, &e)
		if e.outside {
			delete(unseen, e.page())
		}
	}
	return count
}

func runModel(t *testing.T, kind Kind, seed uint64, commands int) (height int) {
	m := model{Rand: rand.New(rand.NewPCG(seed, uint64(kind))), t: t, kind: kind, home: memory{now: 1000}}
	m.names, m.wide, m.ties = []int{30, 5000, 5000}[seed%3], seed%3 == 2, kind == SortedSet && seed%4 == 1
	for _, growth := range []int{95, 50, 25} {
		for i := range commands {
			m.command(growth)
			height = max(height, m.c.names.height, m.c.order.height)
			if i%50 == 0 || i == commands-1 {
				m.verify()
			}
		}
	}
	for _, n := range []int{commands / 4, 6 * commands} {
		m.load(n)
		m.verify()
		for range commands / 8 {
			m.command(50)
		}
	}
	for len(m.items) > 0 {
		m.trim()
		m.verify()
	}
	return height
}

func TestCollectionsBehaveLikeSlices(t *testing.T) {
	for kind := Hash; kind <= List; kind++ {
		t.Run(fmt.Sprint("kind ", kind), func(t *testing.T) {
			height := 0
			for seed := range uint64(4) {
				height = max(height, runModel(t, kind, seed, 400))
			}
			if height < 2 {
				t.Errorf("no tree got higher than %d, so inner pages were never split", height)
			}
		})
	}
}

func FuzzCollectionsBehaveLikeSlices(f *testing.F) {
	f.Add(uint8(0), uint64(7))
	f.Fuzz(func(t *testing.T, kind uint8, seed uint64) { runModel(t, Hash+Kind(kind%4), seed, 100) })
}
