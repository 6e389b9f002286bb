package collection

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// change opens a collection, edits it and saves it.
func (m *memory) change(t *testing.T, kind Kind, edit func(c *Collection)) {
	t.Helper()
	c := m.open(new(Collection), kind)
	edit(c)

	if err := c.Save(); err != nil {
		t.Fatal(err)
	}
}

func TestWalksThatGuessAgreeWithPlainOnes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	lengths := []int{0, 1, 2, 7, 31, 32, 64, 127, 128, 256, 4096}

	for round := range 400 {
		s := shapes[Hash+Kind(round%4)]
		var run []byte
		var starts []int
		var names [][]byte
		var e entry
		for i := range 60 {
			if i == 0 || r.IntN(1+round%30) == 0 {
				e.name = make([]byte, lengths[r.IntN(len(lengths))])
			}
			if r.IntN(1+round%30) == 0 {
				e.value = make([]byte, lengths[r.IntN(len(lengths))])
			}

			// Bytes that equal the length make a wrong guess look right.
			e.name = bytes.Repeat([]byte{byte(len(e.name))}, len(e.name))
			if len(e.name) > 0 {
				e.name[r.IntN(len(e.name))] = byte(i)
			}
			starts = append(starts, len(run))
			names = append(names, e.name)
			run = s.encode(run, &e)
		}

		for i, want := range append(starts, len(run)) {
			if got := s.skip(slices.Clip(run), 0, i); got != want {
				t.Fatalf("round %d: entry %d begins at %d, want %d", round, i, got, want)
			}
		}
		if !s.named {
			continue
		}

		var x index
		for _, name := range append(names, []byte("none")) {
			want, _ := s.find(run, name)
			if s.findInLong(slices.Clip(run), name) != want || (len(run) <= MaxPackedBytes && x.find(s, run, name) != want) {
				t.Fatalf("round %d: %q is not found at %d", round, name, want)
			}
		}
	}
}

func FuzzIntegersAreThoseOfStrconv(f *testing.F) {
	for _, text := range []string{"", "-", "0", "-0", "01", "+1", "1a", "-7", greatestInteger, leastInteger, "9223372036854775808", "-9223372036854775809"} {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		n, _ := strconv.ParseInt(text, 10, 64)
		if want := strconv.FormatInt(n, 10) == text; isInteger([]byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
	})
}

func TestIntegersAreAscendingAlsoAfterShrinking(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for _, size := range []int{packedFields, 2000} {
		var all, got []int64
		m := new(memory)
		m.change(t, Set, func(c *Collection) {
			for len(all) < size {
				n := int64(r.Uint64()) >> r.IntN(64)
				if c.Put(&Element{Member: strconv.AppendInt(nil, n, 10)}) == Added {
					all = append(all, n)
				}
			}
		})
		m.change(t, Set, func(c *Collection) {
			for _, n := range all[100:] {
				c.Remove(strconv.AppendInt(nil, n, 10))
			}
		})

		c := m.open(new(Collection), Set)
		c.Each(func(el *Element) bool {
			n, _ := strconv.ParseInt(string(el.Member), 10, 64)
			got = append(got, n)
			return true
		})
		slices.Sort(all[:100])
		if c.Encoding() != "intset" || !slices.Equal(got, all[:100]) {
			t.Errorf("from %d members: a %s of %v", size, c.Encoding(), got)
		}
	}
}

func TestTrimmingASortedSetCostWritesForEachMember(t *testing.T) {
	const size = 20_000
	m := filled(t, SortedSet, size)
	m.writes = 0
	m.change(t, SortedSet, func(c *Collection) { c.RemoveRange(0, size-50) })

	if m.writes > size {
		t.Errorf("%d writes for %d members", m.writes, size)
	}
}

func TestAScanGoesOnAfterTheCollectionWasWrittenAnew(t *testing.T) {
	const size, left = 10_000, 200
	m := filled(t, Set, size)
	seen := map[string]bool{}
	note := func(el *Element) bool {
		seen[string(el.Member)] = true
		return true
	}

	cursor := m.open(new(Collection), Set).Scan(0, size/2, note)
	m.change(t, Set, func(c *Collection) {
		for i := left; i < size; i++ {
			c.Remove(member(i).Member)
		}
	})
	m.open(new(Collection), Set).Scan(cursor, size, note)

	for n := range m.pages {
		if int(n) >= len(m.pages) {
			t.Fatalf("%d pages have numbers up to %d", len(m.pages), n)
		}
	}
	for i := range left {
		if !seen[string(member(i).Member)] {
			t.Fatalf("member %d was never returned", i)
		}
	}
}

func TestAListThatIsSlowToWalkGetsPages(t *testing.T) {
	for lengths, want := range map[int]bool{1: false, 3: true} {
		m := new(memory)
		for i := range 600 {
			m.change(t, List, func(c *Collection) { c.Insert(0, make([]byte, 5+i%lengths)) })
		}

		if m.paged != want {
			t.Errorf("items of %d lengths: paged is %v", lengths, m.paged)
		}
	}
}

func TestBulksOfEveryLength(t *testing.T) {
	want := "before"
	c := new(memory).open(new(Collection), Hash)
	for _, n := range []int{0, 9, 10, 32, 33, 99, 100, 1000, 10_000, 1} {
		part := strings.Repeat(fmt.Sprint(n%7), n)
		c.Put(&Element{Member: []byte(part), Value: []byte(part)})
		want += strings.Repeat(fmt.Sprintf("$%d\r\n%s\r\n", n, part), 2)
	}

	if got, _ := c.AppendBulks([]byte("before"), 0, c.Len(), true, true, MaxPackedBytes); string(got) != want {
		t.Errorf("got %.300q", got)
	}
}

func TestIntegersAreFoundInAnyOrderOfSearches(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	c := new(memory).open(new(Collection), Set)
	for n := -1500; n < 1500; n += 6 {
		c.Put(&Element{Member: fmt.Append(nil, n)})
	}

	n := 0
	for range 20_000 {
		n = (n+1600+[]int{1, 6, 18, 3199, r.IntN(3200)}[r.IntN(5)])%3200 - 1600
		suffix := []string{"", "", "", "x"}[r.IntN(4)]
		want := n%6 == 0 && n >= -1500 && n < 1500 && suffix == ""
		if found := c.Get(fmt.Append(nil, n, suffix)) != nil; found != want {
			t.Fatalf("%d%s: found is %v", n, suffix, found)
		}
	}
}
