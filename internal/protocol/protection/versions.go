package protection

import (
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// shortestCommit is how many digits git abbreviates a hash to.
const shortestCommit = 7

// Versioned is the text of a pattern around its versions. A version is a whole part between two
// characters that are neither letters nor digits: a number, v and a number, or a commit's hash.
type Versioned []string

// CutVersions splits the text of a pattern at the versions within its first bytes. It returns nil if
// there is none. The last part is never a version: it is an ID, or incomplete.
func CutVersions(text string, within int) (v Versioned) {
	from := 0
	for at := 0; at < within; at++ {
		end, version := versionAt(text, at)
		if version && end < within {
			v = append(v, text[from:at])
			from = end
		}
		at = end
	}

	if v == nil {
		return nil
	}

	return append(v, text[from:])
}

// versionAt returns the end of the part that begins at a position, and whether it is a version.
func versionAt[T string | []byte](key T, at int) (end int, version bool) {
	var digits, hexLetters int

scan:
	for end = at; end < len(key); end++ {
		switch c := key[end]; {
		case '0' <= c && c <= '9':
			digits++
		case 'a' <= c && c <= 'f':
			hexLetters++
		case c < 0x80 && (c|0x20 < 'a' || c|0x20 > 'z'):
			break scan
		}
	}

	n := end - at
	number := digits > 0 && (digits == n || (digits == n-1 && key[at] == 'v'))
	return end, number || (n >= shortestCommit && digits+hexLetters == n)
}

// Match returns how many bytes at the beginning of a key fit, with any versions, or -1.
func (v Versioned) Match(key []byte) (n int) {
	for i, text := range v {
		if len(key)-n < len(text) || string(key[n:n+len(text)]) != text {
			return -1
		}

		n += len(text)
		if i == len(v)-1 {
			return n
		}

		end, version := versionAt(key, n)
		if !version {
			return -1
		}
		n = end
	}

	return -1
}

// Versions returns the rule's pattern around its versions, whether or not they may vary.
func (r Rule) Versions() Versioned { return CutVersions(r.Key, len(r.Key)) }

// Reach returns a pattern that covers all keys of the rule. Rights are checked against it.
func (r Rule) Reach() keypattern.Pattern {
	if !r.AnyVersion {
		return r.Pattern
	}

	return keypattern.Pattern{Key: r.Versions()[0], Prefix: true, Scope: r.Scope}
}

// SeemsVersioned reports whether the numbers in the pattern are more likely versions than the ID of one row.
func (r Rule) SeemsVersioned() bool {
	v := r.Versions()
	if v == nil || strings.Trim(v[len(v)-1], keypattern.Separators+"._-") == "" {
		return false
	}

	return r.Prefix || (len(v) == 2 && len(v[0]) <= 1)
}
