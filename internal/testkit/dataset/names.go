package dataset

import (
	"fmt"
	"strconv"

	"github.com/ringcache/ringcache/internal/lab/workload"
)

// NameKinds are the ways in which applications name their rows. A cache that learns from names may treat them differently.
var NameKinds = []string{"numbers", "uuids", "words", "urls"}

// Name returns the part of a key that stands for row id, in one of NameKinds; any other kind gives numbers.
// IDs that are less than 2^36 apart have different names.
func Name(kind string, id int) string {
	random := workload.Mix(uint64(id) + 1)

	switch kind {
	case "uuids":
		digits := SessionID(id)
		return digits[:8] + "-" + digits[8:12] + "-" + digits[12:16] + "-" + digits[16:20] + "-" + digits[20:]
	case "words":
		return slug(id)
	case "urls":
		const sections = 12
		url := "https://example.com/" + word(workload.Mix(random%sections)) + "/" + slug(id)
		if page := (random >> 32) % 30; page < 10 {
			url += "?page=" + strconv.Itoa(int(page))
		}
		return url
	}

	return strconv.Itoa(id)
}

// SessionID returns 32 hexadecimal digits that look random, and that no other id has.
func SessionID(id int) string {
	first := workload.Mix(uint64(id) + 1)
	return fmt.Sprintf("%016x%016x", first, workload.Mix(first))
}

const wordBits = 12 // the vocabulary has 4,096 words

// slug joins three to five words. The first three spell the ID, times an odd number so that neighbours share none.
func slug(id int) string {
	bits := uint64(id) * 0x9e3779b97f4a7c15
	text := word(bits>>(2*wordBits)) + "-" + word(bits>>wordBits) + "-" + word(bits)

	for range workload.Mix(bits) % 3 {
		bits = workload.Mix(bits)
		text += "-" + word(bits)
	}

	return text
}

// word makes one up from the lowest bits: two syllables, and an ending that varies the length.
func word(bits uint64) string {
	const (
		consonants = "bcdfghklmnprstvw"
		vowels     = "aeio"
	)
	endings := [...]string{"", "n", "s", "ry", "ble", "tion", "ments"}

	n := bits % (1 << wordBits)
	syllables := []byte{consonants[n%16], vowels[n/16%4], consonants[n/64%16], vowels[n/1024]}

	return string(syllables) + endings[n%uint64(len(endings))]
}
