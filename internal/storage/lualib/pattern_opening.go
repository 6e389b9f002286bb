package lualib

import "strings"

// openingAfter is after how many failures of the rest a repetition looks at how that begins.
const openingAfter = 3

// opening says with which bytes a match of some pattern can begin, so that a repetition need not try
// the pattern elsewhere. The zero value allows all.
type opening struct {
	known    bool
	optional string // an item that may be absent, or ""
	required string // the item behind it; "" for the end of the subject
}

// openingOf looks at the start of a pattern. It must have been tried, which reports any fault there.
func (m *matcher) openingOf(pattern string) opening {
	o := opening{known: true}
	for {
		pattern = strings.TrimLeft(pattern, "()")
		next := byteAt(pattern, 1)
		switch {
		case pattern == "$":
			return o
		case pattern == "", pattern[0] == '%' && (next == 'b' || next == 'f' || isDigit(next)):
			return opening{}
		}

		item, rest := m.cutItem(pattern)
		if how := byteAt(rest, 0); how != '*' && how != '-' && how != '?' {
			o.required = item
			return o
		}
		if o.optional != "" {
			return opening{}
		}
		o.optional = item
		pattern = rest[1:]
	}
}

// allows reports whether a match with a known opening may begin at pos.
func (m *matcher) allows(o *opening, pos int) bool {
	if o.optional != "" && m.accepts(o.optional, pos) {
		return true
	}
	if o.required == "" {
		return pos == len(m.subject)
	}
	return m.accepts(o.required, pos)
}
