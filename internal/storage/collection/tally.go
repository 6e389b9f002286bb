package collection

// Scale knows what pages cost.
type Scale interface {
	// PageWeight returns the memory that a page of n bytes takes.
	PageWeight(n int) int
}

// Tally estimates the paged form of elements before any of it is built. Kind and Scale must be set.
type Tally struct {
	Kind  Kind
	Scale Scale

	names, order leafTally
	size, weight int // of the values that have pages of their own
}

// leafTally counts what the leaves of one tree hold.
type leafTally struct{ entries, bytes int }

func (l *leafTally) add(bytes int) {
	l.entries++
	l.bytes += bytes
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
		size := name + valueBytes(len(encodeScore(&room, el.Score)))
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

// Estimate returns the bytes of all pages and the memory that they take. How full the leaves get
// depends on chance, so both are those of a bad case.
func (t *Tally) Estimate() (size, weight int) {
	size = t.size + headBytes
	weight = t.weight

	for _, l := range [...]leafTally{t.names, t.order} {
		if l.entries == 0 {
			continue
		}

		// A list fills its leaves. Others are between half full and full.
		each := (l.bytes + l.entries - 1) / l.entries
		most := max(min(leafBytes/each, leafEntries), 1)
		least := (most + 1) / 2
		if t.Kind == List {
			most = max(min(leafBytes/each, leafItems), 1)
			least = most
		}

		sum := 0
		for n := least; n <= most; n++ {
			sum += (l.entries/n + 1) * (t.Scale.PageWeight(n*each) + 2*linkBytes)
		}
		mean := sum / (most - least + 1)

		size += l.bytes + (l.entries/least+1)*(linkBytes+1)
		weight += mean + mean/8
	}

	return size, weight
}
