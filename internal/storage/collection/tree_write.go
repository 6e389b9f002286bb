package collection

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// splice replaces the bytes [from, to) of the leaf that was sought by ins, which changes the
// number of entries by delta. ins must not be borrowed from a page.
func (t *tree) splice(from, to int, ins []byte, delta int) (err error) {
	pages := t.c.pages
	t.count += delta
	if t.root == 0 {
		if t.by == byHash {
			ins = append(append(t.c.scratch.page[:0], ins...), 0, 0, t.tag)
		}
		t.root, err = t.c.addPage(ins)
		return err
	}
	if err := t.recount(delta); err != nil {
		return err
	}
	s := &t.path[t.height]
	if s.count == 0 {
		return t.unlink(t.height)
	}
	if to-from == len(ins) {
		return pages.Splice(s.page, from, len(ins), ins)
	}
	leaf := pages.Page(s.page)
	size := len(leaf) - (to - from) + len(ins)
	if t.by == byHash {
		size += delta * directoryBytes
	}
	if size > len(leaf) && s.count > 1 && (size > leafBytes || s.count > t.mostEntries()) {
		return t.splitLeaf(t.leafRun(leaf, s.count-delta), from, to, ins)
	}
	t.sparse = delta < 0 && t.isSparse(size)
	if t.by == byHash {
		return t.spliceNamed(leaf, s.count-delta, from, to, ins)
	}
	return pages.Splice(s.page, from, to-from, ins)
}

// mostEntries returns how many entries a leaf may have.
func (t *tree) mostEntries() int {
	if t.by == byPosition {
		return leafItems
	}
	return leafEntries
}

// isSparse reports whether the leaf that was sought should be merged, if it has size bytes.
func (t *tree) isSparse(size int) bool {
	return t.height > 0 && size <= leafBytes/4 && t.path[t.height].count <= t.mostEntries()/4
}

// recount adds delta to all counts on the path.
func (t *tree) recount(delta int) error {
	t.path[0].count += delta
	room := t.c.scratch.links[:4]
	for level := 0; level < t.height && delta != 0; level++ {
		t.path[level+1].count += delta
		binary.LittleEndian.PutUint32(room, uint32(t.path[level+1].count))
		if err := t.c.pages.Splice(t.path[level].page, t.path[level].link*linkBytes+linkCount, len(room), room); err != nil {
			return err
		}
	}
	return nil
}

// cut is where a page is divided.
type cut struct {
	at    int    // bytes that stay
	count int    // entries that stay
	key   uint64 // of the new page
}

// splitLeaf is splice for a leaf that gets too long.
func (t *tree) splitLeaf(leaf []byte, from, to int, ins []byte) error {
	s := &t.c.scratch
	s.page = append(append(append(s.page[:0], leaf[:from]...), ins...), leaf[to:]...)
	switch {
	case t.by == byHash:
		return t.splitByHash(s.page)
	case from == len(leaf): // more is likely to follow at this end, so the old entries stay together
		return t.split(t.height, s.page, t.cutFrom(s.page, from))
	case to == 0:
		return t.split(t.height, s.page, t.cutFrom(s.page, 1))
	}
	return t.split(t.height, s.page, t.cutFrom(s.page, len(s.page)/2))
}

// cutFrom returns the first cut between two entries that leaves least bytes, or else the last.
func (t *tree) cutFrom(run []byte, least int) (c cut) {
	var e entry
	for {
		end := t.c.shape.read(run, c.at, &e)
		if c.at >= least || end == len(run) {
			break
		}
		c.at, c.count = end, c.count+1
	}
	if t.by == byScore {
		c.key = keyOfScore(decodeScore(e.value))
	}
	return c
}

type hashedEntry struct {
	hash     uint64
	from, to int
}

// splitByHash divides a leaf in the middle of its hashes. Equal ones stay together.
func (t *tree) splitByHash(run []byte) error {
	s := &t.c.scratch
	s.hashed, s.halves = s.hashed[:0], s.halves[:0]
	var e entry
	for at := 0; at < len(run); {
		end := t.c.shape.read(run, at, &e)
		hash, _ := t.c.hash(e.name)
		s.hashed = append(s.hashed, hashedEntry{hash, at, end})
		at = end
	}
	slices.SortFunc(s.hashed, func(a, b hashedEntry) int { return cmp.Compare(a.hash, b.hash) })
	var c cut
	for i, h := range s.hashed {
		if i > 0 && c.at < len(run)*7/16 && h.hash != s.hashed[i-1].hash {
			c = cut{len(s.halves), i, h.hash}
		}
		s.halves = append(s.halves, run[h.from:h.to]...)
	}
	if c.at == 0 {
		return t.c.pages.Put(t.path[t.height].page, t.appendDirectory(run, 0))
	}
	s.page = t.appendDirectory(append(s.page[:0], s.halves[:c.at]...), 0)
	second := s.halves[c.at:]
	c.at = len(s.page)
	s.page = t.appendDirectory(append(s.page, second...), c.at)
	return t.split(t.height, s.page, c)
}

// split stores content, which is in a scratch buffer, as the page at a level and a new one after it.
func (t *tree) split(level int, content []byte, c cut) error {
	pages, s, left := t.c.pages, &t.c.scratch, t.path[level]
	if err := pages.Put(left.page, content[:c.at]); err != nil {
		return err
	}
	right, err := t.c.addPage(content[c.at:])
	if err != nil {
		return err
	}
	both := appendLink(appendLink(s.links[:0], 0, c.count, left.page), c.key, left.count-c.count, right)
	if level == 0 {
		t.height++
		t.root, err = t.c.addPage(both)
		return err
	}
	parent := t.path[level-1]
	l := pages.Page(parent.page)
	from, to := parent.link*linkBytes+linkCount, (parent.link+1)*linkBytes // the left one keeps its key
	if len(l)+linkBytes <= innerBytes {
		return pages.Splice(parent.page, from, to-from, both[linkCount:])
	}
	s.page = append(append(append(s.page[:0], l[:from]...), both[linkCount:]...), l[to:]...)
	all := links(s.page)
	half := all.len() / 2
	return t.split(level-1, all, cut{half * linkBytes, all.sum(half), all.key(half)})
}

// unlink deletes the page at a level of the path, below which nothing is left.
func (t *tree) unlink(level int) error {
	pages := t.c.pages
	t.sparse = false
	if err := t.c.freePage(t.path[level].page); err != nil {
		return err
	}
	if level == 0 {
		t.root, t.height = 0, 0
		return nil
	}
	parent := t.path[level-1]
	if parent.count == 0 {
		return t.unlink(level - 1)
	}
	if err := pages.Splice(parent.page, parent.link*linkBytes, linkBytes, nil); err != nil {
		return err
	}
	return t.lower()
}

// lower removes roots that have only one link.
func (t *tree) lower() error {
	for t.height > 0 {
		l := links(t.c.pages.Page(t.root))
		if l.len() > 1 {
			break
		}
		old := t.root
		t.root, t.height = l.page(0), t.height-1
		if err := t.c.freePage(old); err != nil {
			return err
		}
	}
	return nil
}

// merge joins a sparse leaf with a neighbour, and so on upwards while pages are sparse.
func (t *tree) merge() error {
	if !t.sparse {
		return nil
	}
	t.sparse = false
	for level := t.height; level > 0; level-- {
		parent := t.path[level-1]
		l := links(t.c.pages.Page(parent.page))
		few := len(l) <= innerBytes/4
		var err error
		switch {
		case t.joinable(level, l, parent.link):
			err = t.join(level, l, parent.link)
		case t.joinable(level, l, parent.link-1):
			err = t.join(level, l, parent.link-1)
		}
		if err != nil {
			return err
		}
		if !few {
			break
		}
	}
	return t.lower()
}

// joinable reports whether the pages of links i and i+1, which are at level, fit into one with room to spare.
func (t *tree) joinable(level int, l links, i int) bool {
	if i < 0 || i+1 >= l.len() {
		return false
	}
	size := len(t.c.pages.Page(l.page(i))) + len(t.c.pages.Page(l.page(i+1)))
	if level < t.height {
		return size <= innerBytes*7/8
	}
	return size <= leafBytes*7/8 && l.count(i)+l.count(i+1) <= t.mostEntries()*7/8
}

func (t *tree) join(level int, l links, i int) error {
	pages, s := t.c.pages, &t.c.scratch
	left, right := l.page(i), l.page(i+1)
	joined := appendLink(s.links[:0], l.key(i), l.count(i)+l.count(i+1), left)
	first, second := pages.Page(left), pages.Page(right)
	if level == t.height {
		first, second = t.leafRun(first, l.count(i)), t.leafRun(second, l.count(i+1))
	}
	s.page = append(append(s.page[:0], first...), second...)
	if level < t.height {
		binary.LittleEndian.PutUint64(s.page[len(first):], l.key(i+1)) // it begins to mean something
	} else if t.by == byHash {
		s.page = t.appendDirectory(s.page, 0)
	}
	if err := t.c.freePage(right); err != nil {
		return err
	}
	if err := pages.Put(left, s.page); err != nil {
		return err
	}
	return pages.Splice(t.path[level-1].page, i*linkBytes, 2*linkBytes, joined)
}
