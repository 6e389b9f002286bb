package loader

import (
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
)

// minSecret is the length from which a key is looked for in a text without its cache's name. A shorter
// one is no secret, and would match parts of words and addresses.
const minSecret = 8

// ForLog returns the text of an error with only the prefixes of the keys in it, since a key may be the ID
// of a session. name is the stored key that the error is about, or "".
//
// Our own errors quote their keys, and those may be others than name: a part, a tag, or what a loader has read
// from another cache. All of them have a colon. A server or a loader may also give the key without quotes.
func ForLog(err error, name string) string {
	if err == nil {
		return ""
	}

	text := redactQuoted(err.Error())
	if name != "" {
		text = strings.ReplaceAll(text, name, keypattern.Redact(name))
	}
	if _, key, _ := strings.Cut(name, ":"); len(key) >= minSecret {
		text = strings.ReplaceAll(text, key, "*")
	}

	return text
}

// redactQuoted shortens the quoted strings of a text that have a colon.
func redactQuoted(text string) string {
	var b strings.Builder
	for {
		at := strings.IndexByte(text, '"')
		if at < 0 {
			return b.String() + text
		}
		b.WriteString(text[:at])
		text = text[at:]

		literal, err := strconv.QuotedPrefix(text)
		if err != nil {
			literal = `"`
		}
		text = text[len(literal):]

		if strings.Contains(literal, ":") {
			literal = strconv.Quote(keypattern.Redact(literal[1:]))
		}
		b.WriteString(literal)
	}
}
