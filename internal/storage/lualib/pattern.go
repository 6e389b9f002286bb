package lualib

import (
	"strings"

	vm "github.com/ringcache/ringcache/internal/storage/luavm"
)

const (
	maxCaptures = 32
	// maxChoices bounds the recursion of the matcher, which takes one level for
	// each repetition or capture in the pattern, whatever the subject.
	maxChoices = 5000

	noMatch = -1

	// Ends of captures that are no substrings.
	stillOpen    = -1
	positionOnly = -2
)

// matcher matches a pattern of Lua by backtracking. That can take exponential
// time, so every step polls the budget.
type matcher struct {
	memo
	s                *vm.State
	subject, pattern string
	count            int // of captures
	captures         [maxCaptures]struct{ start, end int32 }
}

// classes has, for each byte, bit n set if it is in the class of the nth letter.
var classes = func() (table [256]uint32) {
	for letter, ranges := range map[byte]string{
		'a': "azAZ", 'c': "\x00\x1f\x7f\x7f", 'd': "09", 'l': "az", 'p': "!/:@[`{~",
		's': "\t\r  ", 'u': "AZ", 'w': "azAZ09", 'x': "afAF09", 'z': "\x00\x00",
	} {
		for ; ranges != ""; ranges = ranges[2:] {
			for c := ranges[0]; c <= ranges[1]; c++ {
				table[c] |= 1 << (letter - 'a')
			}
		}
	}
	return table
}()

// classLetters has the bits of all letters that name a class.
var classLetters = classes[0] | classes[' '] | classes['!'] | classes['0'] | classes['A'] | classes['a']

// inClass reports whether c matches a percent sign followed by class.
func inClass(c, class byte) bool {
	bit := uint32(1) << (class | 0x20 - 'a') & classLetters
	if bit == 0 {
		return c == class
	}
	return (classes[c]&bit != 0) == (class >= 'a')
}

// inSet reports whether c matches a set, which is given with its brackets.
func (m *matcher) inSet(c byte, set string) bool {
	m.s.Poll()
	i, end, inside := 1, len(set)-1, true
	if set[1] == '^' {
		i, inside = 2, false
	}
	for ; i < end; i++ {
		hit := set[i] == c
		if set[i] == '%' {
			i++
			hit = inClass(c, set[i])
		} else if i+2 < end && set[i+1] == '-' {
			hit = set[i] <= c && c <= set[i+2]
			i += 2
		}
		if hit {
			return inside
		}
	}
	return !inside
}

// accepts reports whether the subject has a byte at pos that matches the item.
func (m *matcher) accepts(item string, pos int) bool {
	if pos >= len(m.subject) {
		return false
	}
	c := m.subject[pos]
	switch item[0] {
	case '.':
		return true
	case '%':
		return inClass(c, item[1])
	case '[':
		return m.inSet(c, item)
	default:
		return c == item[0]
	}
}

// cutItem splits off the start of a pattern that stands for one byte.
func (m *matcher) cutItem(pattern string) (item, rest string) {
	n := 1
	switch pattern[0] {
	case '%':
		n++
		if len(pattern) < n {
			m.s.Errorf("malformed pattern (ends with '%%')")
		}
	case '[':
		if byteAt(pattern, n) == '^' {
			n++
		}
		for first := n; n == first || byteAt(pattern, n) != ']'; n++ {
			if n >= len(pattern) {
				m.s.Errorf("malformed pattern (missing ']')")
			}
			if pattern[n] == '%' {
				n++
			}
		}
		n++
	}
	return pattern[:n], pattern[n:]
}

// match returns the end of a match that starts at pos, or noMatch.
func (m *matcher) match(pos int, pattern string, depth int) int {
	if depth > 8 {
		m.s.Reserve(depth)
		if depth > maxChoices {
			m.s.Errorf("pattern too complex")
		}
	}
	for pattern != "" && pos != noMatch {
		m.s.Poll()
		switch c, next := pattern[0], byteAt(pattern, 1); {
		case c == '(':
			return m.open(pos, pattern[1:], depth+1)
		case c == ')':
			return m.close(pos, pattern[1:], depth+1)
		case pattern == "$" && pos == len(m.subject):
			return pos
		case pattern == "$":
			return noMatch
		case c == '%' && (next == 'b' || next == 'f' || isDigit(next)):
			pos, pattern = m.special(pos, next, pattern[2:])
			continue
		}
		item, rest := m.cutItem(pattern)
		switch how := byteAt(rest, 0); {
		case how == '*' || how == '+' || how == '-' || how == '?':
			return m.repeat(pos, item, how, rest[1:], depth+1)
		case !m.accepts(item, pos):
			return noMatch
		}
		pos, pattern = pos+1, rest
	}
	return pos
}

// shortestFirst tries the rest of the pattern at pos, and behind each further byte up to most that the
// item accepts. It returns the end of the match or noMatch, and then also the last place of the run.
func (m *matcher) shortestFirst(pos, most int, item, rest string, depth int) (end, last int) {
	var next opening
	for least := pos; ; pos++ {
		if pos == least+openingAfter {
			next = m.openingOf(rest)
		}
		if !next.known || m.allows(&next, pos) {
			if end := m.match(pos, rest, depth); end != noMatch {
				return end, pos
			}
		}
		if pos == most || (item != "." && !m.accepts(item, pos)) {
			return noMatch, pos
		}
	}
}

// longestFirst is shortestFirst in the opposite order.
func (m *matcher) longestFirst(pos, most int, item, rest string, depth int) (end, last int) {
	least := pos
	switch item[0] { // the common runs without a call per byte
	case '.':
		pos = most
	case '%':
		for subject, class := m.subject[:most], item[1]; pos < most && inClass(subject[pos], class); {
			pos++
		}
	default:
		for pos < most && m.accepts(item, pos) {
			pos++
		}
	}
	var next opening
	for last = pos; pos >= least; pos-- {
		if pos == last-openingAfter {
			next = m.openingOf(rest)
		}
		if next.known && !m.allows(&next, pos) {
			continue
		}
		if end := m.match(pos, rest, depth); end != noMatch {
			return end, last
		}
	}
	return noMatch, last
}

// special matches %b, %f or a back reference.
func (m *matcher) special(pos int, kind byte, pattern string) (end int, rest string) {
	switch kind {
	case 'b':
		if len(pattern) < 2 {
			m.s.Errorf("unbalanced pattern")
		}
		return m.balanced(pos, pattern[0], pattern[1]), pattern[2:]
	case 'f':
		if byteAt(pattern, 0) != '[' {
			m.s.Errorf("missing '[' after '%%f' in pattern")
		}
		set, rest := m.cutItem(pattern)
		if m.inSet(byteAt(m.subject, pos-1), set) || !m.inSet(byteAt(m.subject, pos), set) {
			pos = noMatch
		}
		return pos, rest
	}
	m.references++
	i := int(kind) - '1'
	if i < 0 || i >= m.count || m.captures[i].end == stillOpen {
		m.s.Errorf("invalid capture index")
	}
	if c := m.captures[i]; c.end != positionOnly && strings.HasPrefix(m.subject[pos:], m.subject[c.start:c.end]) {
		return pos + int(c.end-c.start), pattern
	}
	return noMatch, ""
}

func (m *matcher) balanced(pos int, opening, closing byte) int {
	if byteAt(m.subject, pos) != opening {
		return noMatch
	}
	for open, i := 1, pos+1; i < len(m.subject); i++ {
		switch m.subject[i] {
		case closing:
			open--
			if open == 0 {
				return i + 1
			}
		case opening:
			open++
		}
	}
	return noMatch
}

func (m *matcher) open(pos int, rest string, depth int) int {
	if m.count == maxCaptures {
		m.s.Errorf("too many captures")
	}
	c := &m.captures[m.count]
	c.start, c.end = int32(pos), stillOpen
	if byteAt(rest, 0) == ')' {
		c.end, rest = positionOnly, rest[1:]
	}
	m.count++
	end := m.match(pos, rest, depth)
	if end == noMatch {
		m.count--
	}
	return end
}

func (m *matcher) close(pos int, rest string, depth int) int {
	for i := m.count - 1; i >= 0; i-- {
		if c := &m.captures[i]; c.end == stillOpen {
			c.end = int32(pos)
			end := m.match(pos, rest, depth)
			if end == noMatch {
				c.end = stillOpen
			}
			return end
		}
	}
	m.s.Errorf("invalid pattern capture")
	return noMatch
}
