package replica

import (
	"encoding/binary"
	"slices"
)

// outdatedKeys names keys of one slot by their engine.Fingerprint. It is a list as long as there is memory
// for one. Then it becomes coarse: the same words serve as a bitmap, in which other keys share the bits.
// So it may name too many keys, but never too few.
type outdatedKeys struct {
	words  []uint32
	coarse bool
}

// minOutdated is the least number of words.
const minOutdated = 8

// add names one more key, and returns by how many bytes that has grown the set.
func (o *outdatedKeys) add(fingerprint uint32, mayGrow bool) (grown int) {
	before := cap(o.words)
	if !o.coarse && len(o.words) == before {
		o.makeRoom(mayGrow)
	}

	if o.coarse {
		word, bit := o.place(fingerprint)
		*word |= bit
	} else {
		o.words = append(o.words, fingerprint)
	}

	return (cap(o.words) - before) * fingerprintBytes
}

// makeRoom deals with a list that is full.
func (o *outdatedKeys) makeRoom(mayGrow bool) {
	o.sort()
	list := o.words
	size := cap(list)

	switch {
	case len(list) < size-size/4: // the same keys have changed again and again
	case size == 0 || (mayGrow && size < maxFingerprints):
		o.words = append(make([]uint32, 0, max(2*size, minOutdated)), list...)
	default:
		*o = outdatedKeys{words: make([]uint32, size), coarse: true}
		for _, fingerprint := range list {
			o.add(fingerprint, false)
		}
	}
}

// place returns where a bitmap has a key.
func (o *outdatedKeys) place(fingerprint uint32) (word *uint32, bit uint32) {
	return &o.words[fingerprint/32%uint32(len(o.words))], 1 << (fingerprint % 32)
}

// sort has to come between add and has.
func (o *outdatedKeys) sort() {
	if !o.coarse {
		slices.Sort(o.words)
		o.words = slices.Compact(o.words)
	}
}

func (o *outdatedKeys) has(fingerprint uint32) bool {
	if o.coarse {
		word, bit := o.place(fingerprint)
		return *word&bit != 0
	}

	_, found := slices.BinarySearch(o.words, fingerprint)

	return found
}

func appendFingerprints(data []byte, fingerprints []uint32) []byte {
	for _, fingerprint := range fingerprints {
		data = binary.BigEndian.AppendUint32(data, fingerprint)
	}

	return data
}

// parseOutdated reads a recordOutdated.
func parseOutdated(r *record) outdatedKeys {
	o := outdatedKeys{words: make([]uint32, 0, len(r.key)/fingerprintBytes)}
	for word := range slices.Chunk(r.key, fingerprintBytes) {
		o.words = append(o.words, binary.BigEndian.Uint32(word))
	}

	o.coarse = r.ttl == outdatedBitmap && len(o.words) > 0
	o.sort()

	return o
}
