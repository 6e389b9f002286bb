package engine

import "encoding/binary"

// One item of a Bloom filter sets a dozen bits in as many pages. Its replica should not be sent a
// dozen pages. So a paged string that has a replica remembers which bytes its latest versions have
// changed, and a receiver whose copy is that recent gets a part with patches in place of pages:
//
//	patch: offset in the string | length | bytes
//
// A patch lies within one page, and may lengthen it. Its bytes are the present ones, so after all
// patches the copy equals the string.

const (
	// lineBytes is the unit in which changes are remembered.
	lineBytes    = 16
	linesPerPage = stringPage / lineBytes
	// A string remembers so many changes for each page, and leastRecent more. pageRefBytes and
	// bodyBytes have room for that.
	recentPerPage = 2
	leastRecent   = 32
)

// lineRange is some lines of one page: the number of the first in the string, and how many follow.
type lineRange uint32

func linesOf(from, to int) lineRange {
	first := from / lineBytes
	return lineRange(first*linesPerPage + (to-1)/lineBytes - first)
}

func (l lineRange) bytes() (from, to int) {
	from = int(l/linesPerPage) * lineBytes
	return from, from + int(l%linesPerPage+1)*lineBytes
}

// recentChanges has what each of the versions (since, until] of a string has changed.
type recentChanges struct {
	ring         []lineRange // by version
	since, until uint64
}

// note adds the latest version, which has changed the bytes [from, to) of one page.
func (c *recentChanges) note(version uint64, from, to int) {
	if version != c.until+1 { // a rollback has made versions that were not noted
		c.since = version - 1
	}
	if version-c.since > uint64(len(c.ring)) {
		c.since++
	}

	c.until = version
	c.ring[version%uint64(len(c.ring))] = linesOf(from, to)
}

// take returns the bytes that a version has changed, joined with those of the next versions as long
// as they go on in the same place. next is the first version that is left.
func (c *recentChanges) take(version uint64) (from, to int, next uint64) {
	from, to = c.ring[version%uint64(len(c.ring))].bytes()
	for next = version + 1; next <= c.until; next++ {
		begin, end := c.ring[next%uint64(len(c.ring))].bytes()
		if begin < from || begin > to || begin/stringPage != from/stringPage {
			break
		}
		to = max(to, end)
	}

	return from, to, next
}

// spliceString is Splice at an offset of a paged string. ins is not empty, and ends in the same page.
func (p *Pages) spliceString(off, del int, ins []byte) error {
	err := p.Splice(uint32(off/stringPage), off%stringPage, del, ins)
	if err == nil && p.b.recent != nil {
		p.b.recent.note(p.b.version, off, off+len(ins))
	}

	return err
}

// Update is Part for a receiver that has had the last part of the entry, or none. Of a string it
// returns only the bytes that have changed since, if it still knows them.
func (t *Txn) Update(key []byte, have Cursor, most int) (Part, bool) {
	l, r := t.live(key)
	if l == 0 || !r.pagedString() {
		return t.Part(key, have, most)
	}

	b := t.s.bodyOf(r)
	part, ok := t.s.e.arena.patchesAfter(b, have, min(most, b.size))
	if b.recent == nil || len(b.recent.ring) < len(b.refs) || b.recent.until != b.version {
		ring := make([]lineRange, leastRecent+recentPerPage*len(b.refs))
		b.recent = &recentChanges{ring: ring, since: b.version, until: b.version}
	}
	if !ok {
		return t.Part(key, have, most)
	}

	return part, true
}

// patchesAfter reports false if the changes are not known, or take more than most bytes.
func (a *memory) patchesAfter(b *body, have Cursor, most int) (Part, bool) {
	c := b.recent
	if c == nil || have.ID != b.id || have.Version < c.since || have.Version > c.until || c.until != b.version {
		return Part{}, false
	}

	after := Cursor{ID: b.id, Version: b.version, Page: uint64(b.newest - 1)}
	h := partHead{before: have.Version, after: after, size: uint64(b.size), last: true, patches: true}
	part := h.append(make([]byte, 0, (2+b.version-have.Version)*(lineBytes+binary.MaxVarintLen32)))

	for version := have.Version + 1; version <= b.version && len(part) <= most; {
		from, to, next := c.take(version)
		a.eachPage(b, from, min(to, b.size), func(piece []byte) bool {
			part = appendPartPage(part, uint32(from), piece)
			return false
		})
		version = next
	}

	return Part{Bytes: part, Next: after, Last: true}, len(part) <= most
}

// applyPatches writes those of a part. A fault of their form is left in the reader.
func (w *pageWriter) applyPatches(patches *metaReader) error {
	w.b.leastRoom = stringPage
	for len(patches.b) > 0 {
		off := int(patches.num(uint64(w.b.size)))
		data := patches.text(stringPage - off%stringPage)
		del := min(len(data), w.b.size-off)
		if err := w.splice(uint32(off/stringPage), off%stringPage, del, data); err != nil {
			return err
		}
	}

	return nil
}
