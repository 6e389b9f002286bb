package lualib

// Backtracking tries the rest of a pattern at the same places again and again: "(.-)=" takes
// quadratic time for a text without "=". But unless the rest has a back reference, whether it matches
// depends on the place alone. So each repetition remembers the last run of bytes at all of whose
// places the rest has failed, and does not try them again.

const (
	// memoAfter is how many places are tried in vain before remembering is worth its memory.
	memoAfter = 256
	// memoDepth is how many repetitions and captures may precede a repetition that remembers.
	memoDepth = 32
)

// failedRun says that a repeated item accepts the bytes from start to end and not the one at end, and
// that the repetition fails wherever it begins from start to end. It says nothing if end is 0.
type failedRun struct{ start, end int32 }

// memo is the part of a matcher for this file.
type memo struct {
	runs       *[memoDepth]failedRun // by depth, which is different for each repetition of a pattern
	wasted     int                   // places tried in vain while runs was nil
	references int                   // back references that were compared
}

// repeat matches an item with the quantifier how, and then the rest of the pattern.
func (m *matcher) repeat(pos int, item string, how byte, rest string, depth int) int {
	if how == '?' {
		end, _ := m.longestFirst(pos, min(pos+1, len(m.subject)), item, rest, depth)
		return end
	}
	if how == '+' {
		if !m.accepts(item, pos) {
			return noMatch
		}
		pos++
	}

	most := len(m.subject)
	known := m.failedFrom(pos, depth)
	if known.end > 0 {
		most = int(known.start) - 1
		if pos > most {
			return noMatch
		}
	}

	references := m.references
	var end, last int
	if how == '-' {
		end, last = m.shortestFirst(pos, most, item, rest, depth)
	} else {
		end, last = m.longestFirst(pos, most, item, rest, depth)
	}
	if end != noMatch || m.references != references {
		return end
	}

	if known.end > 0 && last == most && m.accepts(item, last) { // the two runs are one
		last = int(known.end)
	}
	m.remember(pos, last, depth)
	return noMatch
}

// failedFrom returns the run that a repetition remembers, unless that ends before pos.
func (m *matcher) failedFrom(pos, depth int) failedRun {
	if m.runs == nil || depth >= memoDepth || int(m.runs[depth].end) < pos {
		return failedRun{}
	}
	return m.runs[depth]
}

func (m *matcher) remember(start, end, depth int) {
	if m.runs == nil {
		m.wasted += end - start
		if m.wasted < memoAfter {
			return
		}
		m.runs = new([memoDepth]failedRun) // not charged: a loop of searches must not run out of memory
	}

	if depth < memoDepth {
		m.runs[depth] = failedRun{int32(start), int32(end)}
	}
}
