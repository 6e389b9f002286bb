package rank

import (
	"bytes"
	"math/bits"
	"sync"
	"sync/atomic"
)

// Family is shared by entries that look alike, and so probably come from the same line of the
// application. It says nothing about their worth: that is measured, by Returns. Two families that get
// the same number are measured as one.
type Family uint8

const (
	families = 256
	// Later parts of a key are more often data than a name.
	familyBytes = 64
	familyWords = 6

	// These parts of the noted keys, as divisors, count as often. See Prefixes.
	namePart = 128
	stemPart = 4
	restPart = 32
	// Counts are halved when they cover notedKeys. Fewer than leastCount are chance.
	notedKeys  = 8192
	leastCount = 8
	tallyBits  = 10

	odd = 0x9e3779b97f4a7c15
)

// Prefixes learns which words of keys are names. One key cannot tell: "page:/red-warm-coat" is spelled like
// "app:user-session-x". But a name is seen often, and the words of a title are not.
//
// The zero value is ready. It is safe for concurrent use, and its lock is the last to be taken.
type Prefixes struct {
	mu    sync.Mutex
	noted int
	names tally // all words of a key
	stems tally // its first word, its first two, and so on
	rests tally // the longest frequent stem of a key that has no frequent name
}

// tally counts hashes. Only often may be read without the lock.
type tally struct {
	counts [1 << tallyBits]uint16
	often  [1 << tallyBits]atomic.Bool
}

func (t *tally) has(h uint64) bool { return t.often[h>>(64-tallyBits)].Load() }

func (t *tally) add(h uint64, enough int) {
	i := h >> (64 - tallyBits)
	t.counts[i]++

	if int(t.counts[i]) >= enough+leastCount && !t.often[i].Load() {
		t.often[i].Store(true)
	}
}

// review forgets a hash only well below what was enough, because keys that change family are measured anew.
func (t *tally) review(enough int, halves bool) {
	for i, count := range &t.counts {
		if int(count) < enough*2/3 && t.often[i].Load() {
			t.often[i].Store(false)
		}
		if halves {
			t.counts[i] /= 2
		}
	}
}

// spelling is a key without its IDs, which are the last part and those with a digit.
type spelling struct {
	prefixes [familyWords + 1]uint64 // hashes of the first so many words
	words    int
	idLength int
}

func (s *spelling) read(key []byte) {
	last, capitals := s.readWords(key[:min(len(key), familyBytes)])

	isToken := false
	if capitals && (key[last] == '-' || key[last] == '_') {
		if begin := bytes.LastIndexByte(key[:last], ':') + 1; isBase64(key[begin:]) {
			last, _ = s.readWords(key[:begin])
			isToken = true
		}
	}

	// A title that goes on beyond familyBytes would pass for an ID, and each length of it be a small family.
	if len(key) > familyBytes && !isToken {
		last = lastSeparator(key, last)
	}

	// A session's ID is much longer than a row's number, even where both have one prefix.
	s.idLength = min((len(key)-last)/12, 7)
}

// lastSeparator returns the place before a short last word behind familyBytes, or else known.
func lastSeparator(key []byte, known int) int {
	const longestWord = 24

	for i := len(key) - 1; i >= max(familyBytes, len(key)-longestWord); i-- {
		if c := key[i]; c-'0' >= 10 && (c|0x20)-'a' >= 26 {
			return i
		}
	}
	return known
}

// readWords returns the place of the last separator. Every eviction runs it, so it calls nothing.
func (s *spelling) readWords(key []byte) (last int, capitals bool) {
	var word uint64
	lower := byte(0x20)
	isID := false
	s.words = 0

	for i, c := range key {
		switch {
		case c-'0' < 10 || c-' ' > '~'-' ':
			isID = true
		case (c|0x20)-'a' < 26:
			word = word*31 + uint64(c)
			lower &= c
		default:
			// One UUID in 17 has a group without a digit.
			inUUID := c == '-' && i-last == 5 && key[last] == '-' && max(key[i-4], key[i-3], key[i-2], key[i-1])|0x20 <= 'f'
			if !isID && !inUUID && word != 0 && s.words < familyWords {
				s.prefixes[s.words+1] = (s.prefixes[s.words] + word) * odd
				s.words++
			}
			word = 0
			isID = false
			last = i
		}
	}

	return last, lower == 0
}

// isBase64 recognises a token, whose - and _ divide nothing. Its case changes far more often than that of words.
func isBase64(token []byte) bool {
	const shortest, longest, lettersPerChange = 20, 48, 4
	if len(token) < shortest || len(token) > longest {
		return false
	}

	changes := 0
	for i := 1; i < len(token); i++ {
		if (token[i]-'A' < 26) != (token[i-1]-'A' < 26) {
			changes++
		}
	}

	return changes*lettersPerChange > len(token)
}

func (p *Prefixes) stemOf(s *spelling) uint64 {
	words := 0
	for words < s.words && p.stems.has(s.prefixes[words+1]) {
		words++
	}

	return s.prefixes[words]
}

// Note counts a key of a sample.
func (p *Prefixes) Note(key []byte) {
	var s spelling
	s.read(key)

	p.mu.Lock()
	defer p.mu.Unlock()

	p.noted++
	p.names.add(s.prefixes[s.words], p.noted/namePart)
	for _, stem := range s.prefixes[1 : s.words+1] {
		p.stems.add(stem, p.noted/stemPart)
	}
	if !p.names.has(s.prefixes[s.words]) {
		p.rests.add(p.stemOf(&s), p.noted/restPart)
	}

	// The first samples are of a few keys, which all seem frequent. So reviews come at each doubling.
	halves := p.noted == notedKeys
	if bits.OnesCount(uint(p.noted)) == 1 {
		p.names.review(p.noted/namePart, halves)
		p.stems.review(p.noted/stemPart, halves)
		p.rests.review(p.noted/restPart, halves)
	}
	if halves {
		p.noted /= 2
	}
}

// FamilyOf goes by the prefix of a key, the length of its last part, and roughly the size of the value. form tells
// apart whatever else the caller knows. Families that differ only in size have the same kin.
func (p *Prefixes) FamilyOf(key []byte, size, form int) (family, kin Family) {
	var s spelling
	s.read(key)

	// A few keys with a seldom name are locks or the like. Where there are many such names, they are titles.
	name := s.prefixes[s.words]
	if !p.names.has(name) {
		if stem := p.stemOf(&s); p.rests.has(stem) {
			name = stem
		}
	}

	name += uint64(form<<7 | s.idLength)
	sizeClass := uint64(bits.Len(uint(size)>>6) / 2)

	return Family((name + sizeClass<<3) * odd >> 56), Family(name * odd >> 56)
}
