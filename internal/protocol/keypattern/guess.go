package keypattern

import (
	"bytes"
	"cmp"
	"strings"
)

const (
	// Separators end a segment of a key wherever they stand. A dot often does, and joiners only in
	// keys that have nothing else.
	Separators = ":/|#"
	joiners    = "_-"
	digits     = "0123456789"

	maxSegments = 4  // of a prefix that Guess returns
	maxPart     = 64 // bytes that NextPart adds
)

// Guess returns the part of a key that others of its kind share: its segments up to the first that
// looks like an ID, and never the last one.
func Guess(key string) Pattern {
	var end, words int
	for segments := 0; segments < maxSegments; segments++ {
		n := strings.IndexAny(key[end:], Separators+".")
		if n < 0 {
			break
		}
		segment := key[end : end+n]
		version := len(segment) > 1 && segment[0] == 'v' && strings.Trim(segment[1:], digits) == ""
		// Django's keys begin with ":1:".
		if strings.ContainsAny(segment, digits+"@") && !version && (words > 0 || len(segment) > 2) {
			break
		}
		end += n + 1
		if strings.Trim(segment, digits) != "" {
			words++
		}
	}

	if words == 0 { // user_17 and user17
		id := end + strings.IndexAny(key[end:], digits)
		if id < end || id == 0 {
			return Pattern{Key: key}
		}
		end = cmp.Or(strings.LastIndexAny(key[:id], joiners)+1, id)
	}
	return Pattern{Key: key[:end], Prefix: true}
}

// NextPart returns a key up to the end of its first part after so many bytes; nil if that part is its
// last. Parts end at the strongest separator that is there, or else where a number begins.
func NextPart(key []byte, after int) []byte {
	rest := key[after:min(len(key), after+maxPart)]
	for _, separators := range [...]string{Separators, joiners + "."} {
		if i := bytes.IndexAny(rest, separators); i >= 0 {
			return key[:after+i+1]
		}
	}
	if i := bytes.IndexAny(rest, digits); i > 0 {
		return key[:after+i]
	}
	return nil
}
