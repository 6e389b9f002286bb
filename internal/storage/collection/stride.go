package collection

import "encoding/binary"

// A walk along a run cannot load an entry before it has the length of the one before. But IDs, UUIDs
// and timestamps all have one length. So these walks guess that the next entries are as long as the
// last, and only check the guess, which a processor does for many entries at once.

// wrongGuesses is after how many changes of length a search stops guessing.
const wrongGuesses = 6

// skipSingles is skip for a set or a list, whose entries have one part. It also returns all lengths
// as they are stored, joined by OR, which for a list has the flags of its items.
func (s shape) skipSingles(run []byte, at, count int) (end, flags int) {
	for count > 0 {
		n, from := number(run, at)
		flags |= n
		if s.valued {
			n >>= valueShift
		}

		// The mask selects the bytes of the length from the first two of an entry.
		mask := uint16(1<<(8*(from-at)) - 1)
		guessable := from-at <= 2
		stride := from + n - at
		first := at
		at += stride
		count--

		for guessable && count >= 4 && at+3*stride+2 <= len(run) {
			length := pairAt(run, first)
			differences := (pairAt(run, at) ^ length) | (pairAt(run, at+stride) ^ length) |
				(pairAt(run, at+2*stride) ^ length) | (pairAt(run, at+3*stride) ^ length)
			if differences&mask != 0 {
				break
			}
			at += 4 * stride
			count -= 4
		}
	}

	return at, flags
}

func pairAt(run []byte, at int) uint16 { return binary.LittleEndian.Uint16(run[at : at+2]) }

// findInLong is find for a run of many entries.
func (s shape) findInLong(run, name []byte) int {
	at := 0
	for wrong := 0; wrong < wrongGuesses && len(name) >= 2 && at < len(run); {
		n, from := number(run, at)
		end := from + n
		if string(run[from:end]) == string(name) {
			return at
		}

		next := end
		value := end
		if s.valued {
			_, value = number(run, end)
			next = skipValue(run, end)
		}

		alike := false
		if n > 0 && n < 0x80 && value-end <= 2 && end+2 <= len(run) {
			next, alike = passAlike(run, at, next-at, uint16(1<<(8*(value-end))-1), pairAt(name, len(name)-2))
		}
		if !alike {
			wrong++
		}
		at = next
	}

	if found, _ := s.find(run[at:], name); found >= 0 {
		return at + found
	}
	return -1
}

// passAlike passes the entry at first, and those behind it that have its lengths and whose names do
// not end with suffix. It reports whether the suffix has stopped it. The mask selects the length of the
// value from the two bytes behind a name.
func passAlike(run []byte, first, stride int, mask, suffix uint16) (at int, alike bool) {
	n := int(run[first])
	length := pairAt(run, first+1+n)

	for at = first + stride; at+n+3 <= len(run) && int(run[at]) == n; at += stride {
		word := binary.LittleEndian.Uint32(run[at+n-1 : at+n+3])
		if (uint16(word>>16)^length)&mask != 0 {
			break
		}
		if uint16(word) == suffix {
			return at, true
		}
	}

	return at, false
}
