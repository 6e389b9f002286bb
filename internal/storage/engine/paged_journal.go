package engine

import (
	"fmt"
	"math"
	"sync"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// A command changes several pages, and any of them may find no memory. So a journal notes what each
// change has replaced. While it exists the body gives no block back: going back through the journal
// passes the same states as going forth did, and therefore needs no memory.

const (
	// collectionShare is the part of the memory, as a divisor, that one paged entry may take.
	collectionShare = 2
	// journalKeep is up to how many bytes an idle journal keeps, and stepJournalBytes what a step takes.
	journalKeep, stepJournalBytes = 256 << 10, 48
	// txnJournalKeep is journalKeep for the one that each shard has.
	txnJournalKeep = 4 << 10
	// imagesBeyond is the least size of a journal that goes on with images of pages.
	imagesBeyond = 4 << 10
)

type journal struct {
	steps     []journalStep
	removed   []byte // of all steps, one after another
	inserted  []byte // a copy of what the running step inserts
	committed int    // steps that only a rollback of the body's keeper takes back
	// imagesFrom, if not 0, is the first version of a page that needs no image: see asImage.
	imagesFrom uint64
}

// wholePage as the ins of a step stands for whatever the page has when the step is taken back.
const wholePage = math.MaxUint32

func (j *journal) bytes() int { return len(j.steps)*stepJournalBytes + len(j.removed) }

func (j *journal) capacity() int {
	return cap(j.steps)*stepJournalBytes + cap(j.removed) + cap(j.inserted)
}

// turnsToImages reports whether the journal of one command has become so long that it goes on with images.
func (j *journal) turnsToImages(b *body) bool {
	if j.committed > 0 || j.bytes() <= imagesBeyond+b.size/4 {
		return false
	}
	j.imagesFrom = b.version + 1
	return true
}

// asImage turns a step into one that restores the whole page, if it is the first on that page. Of
// later ones only the moves matter. So a command with many elements needs no more journal than about
// the pages that were there. It reports whether the step is needed.
func (j *journal) asImage(step *journalStep, p *pageRef) bool {
	step.off, step.del, step.ins = 0, 0, wholePage
	if p.version >= j.imagesFrom {
		return step.moved
	}
	step.del = p.size
	return true
}

// journalStep is one splice.
type journalStep struct {
	page, off, del, ins uint32
	moved               bool
	from                storage
}

var journals = sync.Pool{New: func() any { return new(journal) }}

// pageWriter changes the pages of a body in a hold.
type pageWriter struct {
	s    *shard
	b    *body
	kind writeKind
	// The record of this key is spared while memory is made.
	slot uint16
	db   DB
	key  []byte
}

// spliceInCell is the common case of pageWriter.splice: a page keeps its cell, and the journal is short.
// It reports false, and does nothing, in any other.
func (e *Engine) spliceInCell(b *body, n uint32, off, del int, ins []byte) bool {
	if int(n) >= len(b.refs) {
		return false
	}
	p, j := &b.refs[n], b.journal
	size, more := int(p.size), len(ins)-del
	switch {
	case p.isChain(), size == 0, off < 0, del < 0, off+del > size, len(ins)+del == 0, j.committed == 0 && j.bytes() > imagesBeyond:
		return false
	case more > 0 && (size+more > int(p.room) || b.size+more > e.MaxCollection()):
		return false
	case more < 0 && e.arena.storageIn(b, p, size+more).room != p.room:
		return false
	}
	cell := e.arena.cell(b, p.storage)
	if !b.draft {
		j.removed = append(j.removed, cell[off:off+del]...)
		// In place: the copy of a step that was just written would wait for all earlier stores.
		j.steps = append(j.steps, journalStep{})
		step := &j.steps[len(j.steps)-1]
		step.page, step.off, step.del, step.ins = n, uint32(off), uint32(del), uint32(len(ins))
	}
	if more != 0 && off+del < size {
		j.inserted = append(j.inserted[:0], ins...) // it may lie in what is shifted
		ins = j.inserted
		copy(cell[off+len(ins):], cell[off+del:size])
	}
	copy(cell[off:], ins)
	p.size, b.size = uint32(size+more), b.size+more
	b.changed(n)
	return true
}

// splice replaces del bytes at off of page n by ins. After an error the page is as it was.
func (w *pageWriter) splice(n uint32, off, del int, ins []byte) error {
	a, b := &w.s.e.arena, w.b
	var p pageRef
	if int(n) < len(b.refs) {
		p = b.refs[n]
	}
	if n >= maxPages || off < 0 || del < 0 || off+del > int(p.size) {
		return fmt.Errorf("engine: %d bytes at %d are outside of page %d, which has %d", del, off, n, p.size)
	}
	if del == 0 && len(ins) == 0 {
		return nil
	}
	if b.journal == nil {
		b.journal = journals.Get().(*journal)
	}
	j := b.journal
	j.inserted = append(j.inserted[:0], ins...) // making room moves records, and a splice moves cells
	size := int(p.size) - del + len(ins)
	moves, to := false, p.storage
	if size != int(p.size) {
		to = a.storageIn(b, &p, size)
		if size > 0 && size < b.leastRoom {
			to = a.storageFor(b.leastRoom)
		}
		moves = to.room != p.room
	}
	if moves {
		var err error
		if moves, err = w.provide(n, &to, size > int(p.room)); err != nil {
			return err
		}
	}
	step := journalStep{n, uint32(off), uint32(del), uint32(len(ins)), moves, p.storage}
	if !b.draft && (j.imagesFrom == 0 && !j.turnsToImages(b) || j.asImage(&step, &p)) {
		j.removed = append(j.removed, a.pageOf(b, n)[step.off:step.off+step.del]...)
		j.steps = append(j.steps, step)
	}
	a.splice(b, n, off, del, j.inserted, moves, to)
	if b.draft && moves && p.isChain() {
		w.s.e.shed(b, a.putChain(p.at))
	}
	return nil
}

// provide gets the memory for new storage of page n. Unless it is needed, nothing is evicted for it,
// and a lack is no error.
func (w *pageWriter) provide(n uint32, to *storage, needed bool) (ok bool, err error) {
	e, a, b := w.s.e, &w.s.e.arena, w.b
	blocks, pages := a.lacks(b, *to), max(len(b.refs), int(n)+1)
	bytes := int64(blocks)<<a.BlockShift + tableBytes(pages) - tableBytes(len(b.refs))
	switch {
	case bytes == 0:
		return true, nil
	case needed:
		if err := w.reserve(bytes); err != nil {
			return false, err
		}
	case !e.tryReserve(bytes):
		return false, nil
	}
	b.refs = append(b.refs, make([]pageRef, pages-len(b.refs))...)
	if to.isChain() {
		to.at = a.takeChain(blocks)
	} else if blocks > 0 {
		block, _ := a.TakeRun(1, a.BlockBytes)
		b.spare = append(b.spare, block)
	}
	b.blocks += blocks
	b.home.reweigh(bytes)
	return true, nil
}

func (w *pageWriter) reserve(bytes int64) error {
	s := w.s
	if s.e.closed.Load() {
		return errs.ErrClosed
	}
	if err := s.e.checkWeight(s.e.arena.weight(w.b) + bytes); err != nil {
		return err
	}
	tag := s.e.swaps.Load().tagOf(w.db)
	s.replaced, _ = s.find(w.slot, tag, s.e.hash.sum(w.key)^salt(tag), w.key)
	s.growing = w.b
	err := s.draw(w.kind, bytes, bytes, false)
	if err != nil && s.claimed >= bytes {
		err = s.draw(w.kind, bytes, bytes, true)
	}
	s.replaced, s.growing = 0, nil
	return err
}

// checkWeight refuses a paged entry that would leave too little room for all others.
func (e *Engine) checkWeight(bytes int64) error { return checkShare(bytes, e.allowed()) }

func checkShare(bytes, allowed int64) error {
	if most := allowed / collectionShare; bytes > most {
		return fmt.Errorf("collection needs %d bytes, limit %d (half of the memory for entries); split it or raise max-memory: %w",
			bytes, most, errs.ErrNoMemory)
	}
	return nil
}

// revert takes back the steps of a body's journal but the first ones.
func (e *Engine) revert(b *body, keep int) {
	a, j := &e.arena, b.journal
	for j != nil && len(j.steps) > keep {
		step := j.steps[len(j.steps)-1]
		at, left := len(j.removed)-int(step.del), b.refs[step.page].storage
		if step.ins == wholePage {
			step.ins = b.refs[step.page].size
		}
		j.imagesFrom = 0
		a.splice(b, step.page, int(step.off), int(step.ins), j.removed[at:], step.moved, step.from)
		if step.moved && left.isChain() {
			e.shed(b, a.putChain(left.at))
		}
		j.steps, j.removed = j.steps[:len(j.steps)-1], j.removed[:at]
	}
}

// settle ends a body's journal, and gives back the blocks that were kept for it.
func (e *Engine) settle(b *body) {
	if b.journal != nil {
		putJournal(e.endJournal(b))
	}
}

// endJournal is settle for a body that has a journal, which it returns empty.
func (e *Engine) endJournal(b *body) *journal {
	a, j := &e.arena, b.journal
	blocks := len(b.spare)
	if blocks > 0 {
		a.PutBlocks(b.spare)
	}
	for i := range j.steps {
		if step := &j.steps[i]; step.moved && step.from.isChain() {
			blocks += a.putChain(step.from.at)
		}
	}
	e.shed(b, blocks)
	b.journal, b.spare = nil, b.spare[:0]
	j.steps, j.removed, j.committed, j.imagesFrom = j.steps[:0], j.removed[:0], 0, 0
	return j
}

func putJournal(j *journal) {
	if j.capacity() <= journalKeep {
		journals.Put(j)
	}
}

func (t *Txn) takeJournal() *journal {
	j := t.journal
	if j == nil {
		return journals.Get().(*journal)
	}
	t.journal = nil
	return j
}

// keepJournal spares the next command of the shard the pool.
func (t *Txn) keepJournal(j *journal) {
	if t.journal == nil && j.capacity() <= txnJournalKeep {
		t.journal = j
	} else {
		putJournal(j)
	}
}

// shed counts blocks that a body has given back.
func (e *Engine) shed(b *body, blocks int) {
	if bytes := int64(blocks) << e.arena.BlockShift; bytes > 0 {
		b.blocks -= blocks
		b.home.reweigh(-bytes)
		e.used.Add(-bytes)
	}
}

// closeJournal ends a command's writes. The journal goes on if an undo log may need it.
func (e *Engine) closeJournal(b *body) {
	j := b.journal
	if j == nil || b.keeper == nil {
		e.settle(b)
		return
	}
	for _, step := range j.steps[j.committed:] {
		b.keeper.charge(stepJournalBytes + int(step.del))
	}
	j.committed, j.imagesFrom = len(j.steps), 0
}
