package keypattern

import (
	"strings"
	"unicode"
)

// maxShown bounds the bytes of a key that Redact keeps.
const maxShown = 32

// Redact returns what a log may show of a key: its first word with the separator behind it, and a star
// for the rest, as in "session:*". The rest may be a secret, since whoever knows the name of a session
// can often use it. Guess will not do for that: it takes an ID without digits for a part of the prefix.
//
// A key that does not begin with such a word is shown as "*".
func Redact(key string) string {
	head := key[:min(len(key), maxShown)]

	// Django's keys begin with ":1:", and those with a hash tag with a brace.
	begin := len(head) - len(strings.TrimLeft(head, Separators+digits+"{"))
	if begin > len(":99:") {
		return "*"
	}

	length := strings.IndexAny(head[begin:], Separators)
	if (length <= 0) || !isWord(head[begin:begin+length]) {
		return "*"
	}

	return key[:begin+length+1] + "*"
}

// isWord tells a name that a programmer has chosen, such as "user_v2", from most IDs and addresses.
func isWord(segment string) bool {
	isOdd := func(r rune) bool { return !unicode.IsLetter(r) && !strings.ContainsRune(joiners+".}", r) }
	stem := strings.TrimRight(segment, digits)

	return (len(segment)-len(stem) <= 2) && !strings.ContainsFunc(stem, isOdd)
}
