// Package keyset owns the Set, which names keys of one slot by their fingerprints, in bounded memory.
// It never takes a lock, so a Set is not safe for concurrent use.
package keyset

import (
	"math"
	"slices"
)

// Set names keys of one slot by their engine.Fingerprint. It is a list as long as there is memory
// for one. Then it becomes coarse: the same words serve as a bitmap, in which other keys share the bits.
// So it may name too many keys, but never too few.
type Set struct {
	Words  []uint32
	Coarse bool
}

const (
	// MinWords is the least number of words of a set that has a key, and MaxWords the most.
	MinWords = 8
	MaxWords = 1 << 20

	wordBytes = 4
)

// Bytes is the memory of the set.
func (s *Set) Bytes() int { return cap(s.Words) * wordBytes }

// Add names one more key.
func (s *Set) Add(fingerprint uint32, mayGrow bool) {
	if !s.Coarse && len(s.Words) == cap(s.Words) {
		s.makeRoom(mayGrow)
	}

	if s.Coarse {
		word, bit := s.place(fingerprint)
		*word |= bit
	} else {
		s.Words = append(s.Words, fingerprint)
	}
}

// AddAll names the keys of another set too, with which it shares nothing afterwards.
func (s *Set) AddAll(other Set, mayGrow bool) {
	switch {
	case other.Coarse && s.Coarse: // their bits need not mean the same
		*s = Set{Words: []uint32{math.MaxUint32}, Coarse: true}
		return
	case other.Coarse:
		list := *s
		*s = other.Clone()
		other = list
	}

	for _, fingerprint := range other.Words {
		s.Add(fingerprint, mayGrow)
	}
}

// Clone returns a set that is sorted, and shares nothing with s.
func (s *Set) Clone() Set {
	clone := Set{Words: slices.Clone(s.Words), Coarse: s.Coarse}
	clone.Sort()

	return clone
}

// makeRoom deals with a list that is full.
func (s *Set) makeRoom(mayGrow bool) {
	s.Sort()
	list := s.Words
	size := cap(list)

	switch {
	case len(list) < size-size/4: // the same keys have changed again and again
	case size == 0 || (mayGrow && 2*size <= MaxWords):
		s.Words = append(make([]uint32, 0, max(2*size, MinWords)), list...)
	default:
		*s = Set{Words: make([]uint32, size), Coarse: true}
		for _, fingerprint := range list {
			s.Add(fingerprint, false)
		}
	}
}

// place returns where a bitmap has a key.
func (s *Set) place(fingerprint uint32) (word *uint32, bit uint32) {
	return &s.Words[fingerprint/32%uint32(len(s.Words))], 1 << (fingerprint % 32)
}

// Sort has to come between Add and Has.
func (s *Set) Sort() {
	if !s.Coarse {
		slices.Sort(s.Words)
		s.Words = slices.Compact(s.Words)
	}
}

// Has tells whether a key may be one of those that were added.
func (s *Set) Has(fingerprint uint32) bool {
	if s.Coarse {
		word, bit := s.place(fingerprint)
		return *word&bit != 0
	}

	_, found := slices.BinarySearch(s.Words, fingerprint)

	return found
}
