package rank

import "math/bits"

// Family is shared by entries that look alike, and so probably come from the same line of the
// application. It says nothing about their worth: that is measured, by Returns. Two families that get
// the same number are measured as one.
type Family uint8

const (
	families = 256
	// Later parts of a key are more often data than a name.
	familyBytes = 64
	familyWords = 6
)

// FamilyOf goes by the words of a key, the length of its last part, and roughly the size of the value.
// Parts with a digit and the last part are taken to be IDs. form tells apart whatever else the caller knows.
func FamilyOf(key []byte, size, form int) Family {
	const odd = 0x9e3779b97f4a7c15
	var name, word uint64
	var words, last int
	isID := false

	for i, c := range key[:min(len(key), familyBytes)] {
		switch {
		case (c|0x20)-'a' < 26:
			word = word*31 + uint64(c)
		case c-'0' < 10 || c-' ' > '~'-' ':
			isID = true
		default:
			if !isID && word != 0 && words < familyWords {
				name = (name + word) * odd
				words++
			}
			word = 0
			isID = false
			last = i
		}
	}

	// A session's ID is much longer than a row's number, even where both have one prefix.
	idLength := min((len(key)-last)/12, 7)
	sizeClass := bits.Len(uint(size)>>6) / 2

	return Family((name + uint64(form<<7|sizeClass<<3|idLength)) * odd >> 56)
}
