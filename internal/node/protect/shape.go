package protect

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// The shape of a key is the key without its IDs, as user:<id>:cart. Keys of one shape are taken to have one use.

const (
	shortID = "<id>"
	longID  = "<token>" // a hash or a secret
	anyRest = "<any>"   // the rest of keys that have too many shapes

	longIDBytes = 16
	// longestWord is beyond how many letters a part is an ID although it has no digit.
	longestWord = 24

	// djangoPages is in both keys that Django's cache_page stores after it has missed one. They are one shape.
	djangoPages = "views.decorators.cache."
)

func isDigit(c byte) bool  { return '0' <= c && c <= '9' }
func isLetter(c byte) bool { return ('a' <= c|0x20 && c|0x20 <= 'z') || c >= 0x80 }

// partEnd returns where the letters and digits from a position on end.
func partEnd(key []byte, from int) int {
	for from < len(key) && (isDigit(key[from]) || isLetter(key[from])) {
		from++
	}
	return from
}

func isHex(part []byte) bool {
	for _, c := range part {
		if !isDigit(c) && (c|0x20 < 'a' || c|0x20 > 'f') {
			return false
		}
	}
	return true
}

// idIn returns where the ID in a part begins, or -1 if the part is a word.
func idIn(part []byte) int {
	digit := slices.IndexFunc(part, isDigit)
	switch {
	case digit < 0 && len(part) <= longestWord:
		return -1
	case digit < 0, slices.ContainsFunc(part[digit:], isLetter):
		return 0
	case digit == 1 && part[0] == 'v' && len(part) <= len("v99"):
		return -1
	case digit < longIDBytes && !isHex(part): // user17
		return digit
	}
	return 0
}

// nextID returns the bounds of the first ID from a position on. Both are len(key) if there is none.
func nextID(key []byte, from int) (begin, end int) {
	for ; from < len(key); from = end + 1 {
		if bytes.HasSuffix(key[:from], []byte(djangoPages)) {
			return from, len(key)
		}

		end = partEnd(key, from)
		offset := idIn(key[from:end])
		djangoVersion := from == 1 && end == 2 && key[0] == ':'
		if offset < 0 || djangoVersion {
			continue
		}

		// A UUID, a date or an address is one ID.
		for end < len(key) && (key[end] == '-' || key[end] == '.') {
			next := partEnd(key, end+1)
			if next == end+1 || !isHex(key[end+1:next]) {
				break
			}
			end = next
		}
		return from + offset, end
	}
	return len(key), len(key)
}

// appendShape appends the shape of the first maxName bytes of a key.
func appendShape(dst, key []byte) []byte {
	key = key[:min(len(key), maxName)]
	for from := 0; from < len(key); {
		begin, end := nextID(key, from)
		dst = append(dst, key[from:begin]...)
		switch {
		case end-begin >= longIDBytes:
			dst = append(dst, longID...)
		case end > begin:
			dst = append(dst, shortID...)
		}
		from = end
	}
	return dst
}

func shapeOf(key string) string { return string(appendShape(nil, []byte(key))) }

// onlyKey returns the narrowest pattern for a key that may have been cut off.
func onlyKey(key string) keypattern.Pattern {
	return keypattern.Pattern{Key: key, Prefix: len(key) >= maxName}
}

// patternOf returns the pattern for some keys of one shape, which share so many bytes with an example.
// It ends before the first ID that differs or ends the key. An ID that never differs may be a version,
// behind which an application has keys of every use.
func patternOf(example string, shared int) keypattern.Pattern {
	key := []byte(example)
	for from := 0; from < len(key); {
		begin, end := nextID(key, from)
		if begin < end && end >= shared {
			return keypattern.Pattern{Key: example[:begin], Prefix: true}
		}
		from = end
	}
	return onlyKey(example)
}

// wordsOf returns the words of a key or shape, in lower case.
func wordsOf(text string) []string {
	text = strings.NewReplacer(shortID, " ", longID, " ", anyRest, " ").Replace(text)
	return strings.FieldsFunc(strings.ToLower(text), func(c rune) bool { return c < 0x80 && !isLetter(byte(c)) })
}

// endsInCache reports whether a prefix is named like that of a whole cache.
func endsInCache(prefix string) bool {
	words := wordsOf(prefix)
	return len(words) > 0 && words[len(words)-1] == "cache"
}

// coversApplication reports whether a pattern is what Django or Laravel put before every key. That
// includes the lock which is taken once a night, and which no sample has seen.
func coversApplication(p keypattern.Pattern) bool {
	if !p.Prefix {
		return false
	}

	words := wordsOf(p.Key)
	n := len(p.Key)
	django := n >= 3 && p.Key[n-3] == ':' && isDigit(p.Key[n-2]) && p.Key[n-1] == ':'
	laravel := endsInCache(p.Key) && (slices.Contains(words, "database") || slices.Contains(words, "laravel"))
	return len(words) == 0 || django || laravel
}
