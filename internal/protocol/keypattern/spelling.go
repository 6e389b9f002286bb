package keypattern

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// MaxLen bounds the key or prefix that Parse accepts, in bytes.
const MaxLen = 1024

// needQuotes are characters that a user more likely means as a glob or as quotes than as part of a key.
const needQuotes = "*?[“”‘’"

// String spells a pattern so that it is one word of a rule, and harmless on a terminal. Stored
// rules are identified by this spelling, so it must not change.
func (p Pattern) String() string {
	if p == All() {
		return "*"
	}

	return p.spell(p.OneDB)
}

// Explicit is String for lists in which a bare word is taken for an option or a slip. It also quotes
// a single key, and whatever looks like an option.
func (p Pattern) Explicit() string {
	if !p.Prefix || strings.Contains(p.Key, "=") {
		return p.spell(true)
	}

	return p.String()
}

// IsExplicit reports whether a word that Parse accepts is a prefix, or a key in quotes.
func IsExplicit(word string) bool {
	return strings.HasSuffix(word, "*") || strings.HasSuffix(word, `"`)
}

func (p Pattern) spell(quoted bool) string {
	word := quote(p.Key, quoted)
	if p.OneDB {
		word = "db" + p.DB.String() + ":" + word
	}
	if p.Prefix {
		word += "*"
	}
	return word
}

// Listed is String for keys that were found in a database. Lists leave database 0 out.
func (p Pattern) Listed() string {
	if p.DB == 0 {
		p.OneDB = false
	}
	return p.String()
}

// Quote spells a key for a list. The key is given by its name of package dbkey.
func Quote(name string) string {
	db, key := dbkey.Split(name)
	return Pattern{Key: key, Scope: Only(db)}.Listed()
}

func quote(key string, always bool) string {
	quoted := strconv.Quote(key)
	if always || key == "" || len(quoted) != len(key)+2 || strings.ContainsAny(key, " #;'"+needQuotes) {
		// A semicolon separates rules in the configuration, and a final star looks like a prefix.
		return strings.ReplaceAll(strings.Replace(quoted, `*"`, `\x2a"`, 1), ";", `\x3b`)
	}
	return key
}

// Unquote is the inverse of Quote. It returns anything else as it is.
func Unquote(word string) string {
	scope, rest, err := cutDatabase(word)
	if key, ok := unquote(rest); ok && err == nil {
		return dbkey.NameString(scope.DB, key)
	}
	return word
}

func unquote(word string) (key string, ok bool) {
	key, err := strconv.Unquote(word)
	return key, err == nil && word[0] == '"'
}

// cutDatabase takes the db3: off a word. It counts only before a quote, because db3:user is a usual key.
func cutDatabase(word string) (s Scope, rest string, err error) {
	head, _, found := strings.Cut(word, `:"`)
	number, marked := strings.CutPrefix(strings.ToLower(head), "db")
	if !found || !marked || number == "" || strings.Trim(number, digits) != "" {
		return s, word, nil
	}

	rest = word[len(head)+1:]
	n, err := strconv.Atoi(number)
	if err != nil || n >= dbkey.MaxDatabases {
		return s, rest, fmt.Errorf("%.32s names no database; there are db0 to db%d at most", head, dbkey.MaxDatabases-1)
	}
	return Only(dbkey.DB(n)), rest, nil
}

// Parse reads a key, or a prefix with *. Either may be in double quotes, and then follow a database.
func Parse(word string) (p Pattern, err error) {
	if p.Scope, word, err = cutDatabase(word); err != nil {
		return p, err
	}

	p.Key, p.Prefix = strings.CutSuffix(word, "*")
	switch {
	case !utf8.ValidString(word) && word[0] == '"':
		return p, fmt.Errorf("%.64q is not UTF-8; write the key with these escapes", word)
	case strings.HasPrefix(word, `"`):
		if p.Key, err = strconv.Unquote(p.Key); err != nil {
			return p, fmt.Errorf(`%.64q has bad quotes or escapes; write "a key" or "a prefix"*`, word)
		}
		if !p.Prefix && strings.HasSuffix(word, `*"`) {
			return p, fmt.Errorf(`%.64s is ambiguous: put the * of a prefix after the quotes, and write \x2a for a key that ends in one`, word)
		}
	case word == "" || word[0] == '\'' || strings.ContainsAny(p.Key, needQuotes) || strings.ContainsFunc(word, invisible):
		return p, fmt.Errorf("%.64q is neither a key nor a prefix followed by *; there are no other wildcards, and special characters go in plain double quotes", word)
	}

	if len(p.Key) > MaxLen {
		return p, fmt.Errorf("the key has %d bytes, limit %d; use a prefix", len(p.Key), MaxLen)
	}
	return p, nil
}

func invisible(r rune) bool { return !strconv.IsPrint(r) }

// Cut splits a rule behind its first word, which has spaces only between double quotes. It leaves
// all faults for Parse to report.
func Cut(rule string) (word, rest string) {
	rule = strings.TrimSpace(rule)
	end := wordEnd(rule, unicode.IsSpace)
	return rule[:end], rule[end:]
}

// SplitRules splits a list at the semicolons that are not in a quoted pattern.
func SplitRules(list string) (rules []string) {
	start := 0
	for at := 0; at < len(list); {
		at += wordEnd(list[at:], func(r rune) bool { return r == ';' || unicode.IsSpace(r) })

		separator, size := utf8.DecodeRuneInString(list[at:])
		if separator == ';' {
			rules = append(rules, list[start:at])
			start = at + size
		}
		at += size
	}

	return append(rules, list[start:])
}

// wordEnd returns the length of the word that a text begins with. A quote in the middle of a word is
// a part of a key, and opens nothing.
func wordEnd(text string, ends func(rune) bool) int {
	skip := 0
	if _, after, _ := cutDatabase(text); strings.HasPrefix(after, `"`) {
		quoted, _ := strconv.QuotedPrefix(after)
		skip = len(text) - len(after) + len(quoted)
	}

	if i := strings.IndexFunc(text[skip:], ends); i >= 0 {
		return skip + i
	}
	return len(text)
}

// Typed reads a key or plain prefix that a person has typed, or copied from a list. A star is part
// of the key here. So are quotes that the key would not need, as JSON serializers write them.
func Typed(word string) (Pattern, error) {
	scope, rest, err := cutDatabase(word)
	key, quoted := unquote(rest)

	switch {
	case err != nil:
		return Pattern{}, err
	case scope.OneDB && !quoted:
		return Pattern{}, fmt.Errorf(`%.64q is not like db3:"text"; close the quotes, and put nothing behind them`, word)
	case quoted && (scope.OneDB || quote(key, false) != key || strings.Contains(word, `\`)):
		return Pattern{Key: key, Scope: scope}, nil
	}
	return Pattern{Key: word}, nil
}
