package collection

// Scale knows what pages cost.
type Scale interface {
	// PageWeight returns the memory that a page of n bytes takes.
	PageWeight(n int) int
	// LeastWeight returns the least that pages take which have so many bytes together.
	LeastWeight(pages, bytes int) int
}

// Tally measures the paged form of elements before any of it is built. Kind and Scale must be set.
type Tally struct {
	Kind  Kind
	Scale Scale

	names, order leafTally
	size, weight int // of the values that have pages of their own

	scores   int // bytes of all scores
	longest  int // bytes of the longest score
	rescored int
}

// leafTally counts what the leaves of one tree hold.
type leafTally struct{ entries, bytes, longest int }

func (l *leafTally) add(bytes int) {
	l.entries++
	l.bytes += bytes
	l.longest = max(l.longest, bytes)
}

// Add counts an element.
func (t *Tally) Add(el *Element) {
	name := numberBytes(len(el.Member)) + len(el.Member)

	switch t.Kind {
	case Set:
		t.names.add(name + directoryBytes)
	case List:
		t.order.add(t.place(el.Member))
	case SortedSet:
		var room [scoreBytes]byte
		score := len(encodeScore(&room, el.Score))
		t.scores += score
		t.longest = max(t.longest, score)

		size := name + valueBytes(score)
		t.names.add(size + directoryBytes)
		t.order.add(size)
	case Hash:
		size := name + t.place(el.Value)
		if el.Deadline != 0 {
			size += deadlineBytes
			t.order.add(name + valueBytes(deadlineBytes))
		}
		t.names.add(size + directoryBytes)
	}
}

// place counts the page of a long value, and returns what the value takes in its leaf.
func (t *Tally) place(value []byte) int {
	if len(value) <= maxInside {
		return valueBytes(len(value))
	}

	t.size += len(value)
	t.weight += t.Scale.PageWeight(len(value))
	return valueBytes(pageNumberBytes)
}

// Len returns the number of elements.
func (t *Tally) Len() int { return max(t.names.entries, t.order.entries) }

// Rescore notes that a member which was counted gets another score, which may be shorter.
func (t *Tally) Rescore() { t.rescored++ }

// Least returns lower bounds for the bytes of all pages and for the memory that they take. How full
// the leaves get depends on chance, so both are those of full leaves.
func (t *Tally) Least() (size, weight int) {
	perLeaf := leafEntries
	if t.Kind == List {
		perLeaf = leafItems
	}

	for _, l := range [...]leafTally{t.names, t.order} {
		bytes := l.bytes - min(t.scores, t.rescored*t.longest)
		leaves := max(l.entries/perLeaf, bytes/max(leafBytes, l.longest))
		size += bytes + leaves*linkBytes
		weight += t.Scale.LeastWeight(leaves, bytes+leaves*linkBytes)
	}

	return t.size + size, t.weight + weight
}
