package collection

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"testing"
)

func member(i int) *Element {
	return &Element{Member: fmt.Appendf(nil, "member:%033d", i), Score: float64(i * 7919 % 1000)}
}

func filled(t *testing.T, kind Kind, n int) *memory {
	t.Helper()
	m := new(memory)
	c := m.open(new(Collection), kind)
	for i := range n {
		c.Put(member(i))
	}
	if err := c.Save(); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestScanReturnsWhatStaysWhileTheRestChanges(t *testing.T) {
	const stay = 300
	for _, start := range []int{stay, 6000} {
		c := filled(t, Set, start).open(new(Collection), Set)
		seen, size := map[string]bool{}, start
		for cursor, calls := uint64(0), 0; calls == 0 || cursor != 0; calls++ {
			cursor = c.Scan(cursor, 10, func(el *Element) bool {
				seen[string(el.Member)] = true
				return true
			})
			for range 200 {
				if start == stay && size < 6000 {
					c.Put(member(size))
					size++
				} else if start > stay && size > stay {
					size--
					c.Remove(member(size).Member)
				}
			}
		}
		for i := range stay {
			if !seen[string(member(i).Member)] {
				t.Fatalf("from %d members to %d: member %d was never returned", start, size, i)
			}
		}
	}
}

func TestAChangeWritesFewPagesWhateverTheSize(t *testing.T) {
	for kind := Hash; kind <= List; kind++ {
		const size, changes = 20_000, 200
		m := filled(t, kind, size)
		m.written = 0
		for i := range changes {
			c := m.open(new(Collection), kind)
			c.Put(member(size + i))
			if err := c.Save(); err != nil {
				t.Fatal(err)
			}
		}
		if each := m.written / changes; each > 2*(leafBytes+2*innerBytes) {
			t.Errorf("kind %d: a new element changes pages of %d bytes", kind, each)
		}
	}
}

func TestASmallStepInARankingWritesOnlyTwoLeaves(t *testing.T) {
	m := new(memory)
	ranked := func(i int, step float64) *Element {
		return &Element{Member: member(i).Member, Score: float64(i) + step}
	}
	m.change(t, SortedSet, func(c *Collection) {
		for i := range 3000 {
			c.Put(ranked(i, 0.25))
		}
	})

	for i := range 100 {
		m.written = 0
		m.change(t, SortedSet, func(c *Collection) { c.Put(ranked(i, 0.5)) })
		if m.written > 2*leafBytes {
			t.Fatalf("member %d: pages of %d bytes have changed", i, m.written)
		}
	}
}

func TestRemovalsGivePagesBack(t *testing.T) {
	const size, left = 10_000, 500
	m := filled(t, SortedSet, size)
	c := m.open(new(Collection), SortedSet)
	for _, i := range rand.Perm(size)[left:] {
		c.Remove(member(i).Member)
	}
	if len(m.pages) > 2*left/5 {
		t.Errorf("%d members lie in %d pages", left, len(m.pages))
	}
}

func TestSamplesAreEven(t *testing.T) {
	const size, each = 400, 100
	c := filled(t, Set, size).open(new(Collection), Set)
	for _, n := range []int{4, 200} {
		counts := map[string]int{}
		for range each * size / n {
			sample := map[string]bool{}
			c.Sample(n, func(el *Element) bool {
				sample[string(el.Member)] = true
				counts[string(el.Member)]++
				return true
			})
			if len(sample) != n {
				t.Fatalf("%d different members, want %d", len(sample), n)
			}
		}
		for i := range size {
			if got := counts[string(member(i).Member)]; got < each/4 || got > 2*each {
				t.Errorf("samples of %d: member %d was drawn %d times, want about %d", n, i, got, each)
			}
		}
	}
}

// These bytes lie in warm files and pass between releases.
func TestStoredFormsDoNotChange(t *testing.T) {
	for kind, want := range map[Kind]string{
		Hash:      "010200" + "0137047601" + "32010504030201" + "00",
		Set:       "020200" + "0132" + "0137",
		SortedSet: "000200" + "01370405" + "013220000000000000e03f",
		List:      "000200" + "0437" + "0432",
	} {
		m := new(memory)
		c := m.open(new(Collection), kind)
		c.Put(&Element{Member: []byte("7"), Value: []byte("v"), Score: -3})
		c.Put(&Element{Member: []byte("2"), Score: 0.5, Deadline: 0x0102030405})
		if err := c.Save(); err != nil || hex.EncodeToString(m.packed) != want {
			t.Errorf("kind %d: %x, %v; want %s", kind, m.packed, err, want)
		}
	}
	if got, _ := (&Collection{seed: 1}).hash([]byte("name")); got != 0x19027db {
		t.Errorf("the hash of a name has changed to %#x", got)
	}
}
