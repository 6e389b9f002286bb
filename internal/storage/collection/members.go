package collection

// This file reaches the elements of hashes, sets and sorted sets by their names.

// Outcome is what Put has done.
type Outcome uint8

// The outcomes. Writing a field is never Same.
const (
	Same Outcome = iota
	Added
	Updated
)

// notFound stands for the place of an entry that is missing, or has not been sought.
const notFound = -1

// locate reads the entry of a name, expired or not, and returns its bytes [from, to) in the packed
// run or in the leaf of names. from is -1 if there is none.
func (c *Collection) locate(name []byte, e *entry) (from, to int) {
	run, from := c.seek(name)
	if from < 0 {
		return -1, 0
	}
	return from, c.shape.read(run, from, e)
}

// seek returns the run that has or would have a name, and where its entry begins there, or -1.
func (c *Collection) seek(name []byte) (run []byte, at int) {
	if c.pages != nil {
		return c.names.seekName(name)
	}

	run = c.packed.run()
	return run, c.findPacked(run, name)
}

// Has reports whether a set or sorted set has a member.
func (c *Collection) Has(name []byte) bool {
	_, at := c.seek(name)
	return at >= 0
}

// Get returns the element of a name, or nil.
func (c *Collection) Get(name []byte) *Element {
	var e entry
	c.gotAt, _ = c.locate(name, &e)
	if c.gotAt == notFound || c.lapsed(e.deadline) {
		return nil
	}
	return c.lend(&e)
}

// Put adds an element or replaces that of its name. A list gets it at its end. The element must
// not be borrowed from a Collection, and its deadline must not have passed.
func (c *Collection) Put(el *Element) Outcome {
	if c.kind == List {
		c.Insert(c.Len(), el.Member)
		return Added
	}

	var e entry
	c.entryOf(el, &e)
	return c.put(&e, notFound)
}

// PutBack is Put without a second search. The last call on c must have been a Get of the same name.
func (c *Collection) PutBack(el *Element) Outcome {
	var e entry
	c.entryOf(el, &e)
	return c.put(&e, c.gotAt)
}

// entryOf fills a zero entry with an element.
func (c *Collection) entryOf(el *Element, e *entry) {
	switch c.kind {
	case Hash:
		e.value, e.deadline = el.Value, shifted(el.Deadline, -c.shift)
	case SortedSet:
		e.value = encodeScore(&c.scratch.score, el.Score)
	case List:
		e.value = el.Member
		return
	}
	e.name = el.Member
}

// put writes an entry. from is where the last search has found its name, or notFound.
func (c *Collection) put(e *entry, from int) Outcome {
	if c.err != nil {
		return Same
	}
	if c.pages == nil {
		if outcome, fits := c.putPacked(e, from); fits {
			return outcome
		}
		c.check(c.spread())
		return c.put(e, notFound)
	}
	outcome, err := c.putPaged(*e, from)
	c.check(err)
	return outcome
}

// outcomeOf says what it means to write e in place of old.
func (c *Collection) outcomeOf(old, e *entry) Outcome {
	switch {
	case c.lapsed(old.deadline):
		return Added
	case c.kind != Hash && string(old.value) == string(e.value):
		return Same
	}
	return Updated
}

// replaces notes that e is written in place of old, which is zero if there is none.
func (c *Collection) replaces(old, e *entry) {
	c.changed = true
	if c.lapsed(old.deadline) {
		c.expired--
	}
	if c.lapsed(e.deadline) {
		c.expired++
	}
}

func (c *Collection) encode(e *entry) []byte {
	c.scratch.entry = c.shape.encode(c.scratch.entry[:0], e)
	return c.scratch.entry
}

// Remove removes the element of a name, and reports whether there was one. The name must not be
// borrowed from a Collection. Unless something has grown since the collection was opened, removals
// cannot fail, and may be stored before Save.
func (c *Collection) Remove(name []byte) bool {
	var e entry
	from, to := c.locate(name, &e)
	if from < 0 || c.lapsed(e.deadline) {
		return false
	}
	c.remove(name, &e, from, to)
	return true
}

// remove follows locate.
func (c *Collection) remove(name []byte, e *entry, from, to int) {
	c.replaces(e, &entry{})
	if c.pages == nil {
		c.packed.splice(from, to, nil, -1)
	} else {
		c.check(c.removePaged(name, e, from, to))
	}
}

// removeBorrowed removes an element that is stored, expired or not.
func (c *Collection) removeBorrowed(name []byte) {
	c.scratch.name = append(c.scratch.name[:0], name...)
	var e entry
	from, to := c.locate(c.scratch.name, &e)
	c.remove(c.scratch.name, &e, from, to)
}

// Scan visits about count elements from a cursor on, and returns the next cursor, or 0 at the end.
// An element that is there from cursor 0 to the end is visited at least once, whatever changes.
func (c *Collection) Scan(cursor uint64, count int, visit func(*Element) bool) uint64 {
	if c.pages == nil {
		c.Each(visit)
		return 0
	}
	for cursor = min(cursor, 1<<32); ; {
		leaf := c.names.seekHash(cursor)
		n := c.names.path[c.names.height].count
		c.visitRun(leaf, 0, n, visit)
		cursor, count = c.names.nextKey(), count-n
		if cursor == 0 || count <= 0 {
			return cursor
		}
	}
}
