package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// pageSet is a paged value as the tests know it. Its pages are never changed in place.
type pageSet map[uint32][]byte

func (set pageSet) size() (n int) {
	for _, page := range set {
		n += len(page)
	}
	return n
}

// differs returns how the pages of an entry differ from the set.
func (set pageSet) differs(p Pages) error {
	for n := range p.Count() + 1 {
		if !bytes.Equal(p.Page(n), set[n]) {
			return fmt.Errorf("page %d has %d bytes %.20q, want %d bytes %.20q", n, len(p.Page(n)), p.Page(n), len(set[n]), set[n])
		}
	}
	if p.Size() != set.size() {
		return fmt.Errorf("the pages have %d bytes, want %d", p.Size(), set.size())
	}
	return nil
}

// scribble makes one random write to both, with page numbers and lengths below the given ones. It
// reports whether the page grew.
func (set pageSet) scribble(r *rand.Rand, p Pages, pages, longest int) (grew bool, err error) {
	n := uint32(r.IntN(pages))
	old := set[n]
	off := r.IntN(len(old) + 1)
	del, ins := r.IntN(len(old)-off+1), make([]byte, r.IntN(1+longest>>r.IntN(6)))
	for i := range ins {
		ins[i] = byte(i>>3) + byte(off+del+len(ins))
	}
	switch r.IntN(8) {
	case 0:
		off, del, ins = 0, len(old), nil
	case 1:
		del = min(del, len(ins))
		ins = ins[:del]
	case 2:
		ins = p.Page(uint32(r.IntN(pages))) // borrowed
		ins = ins[:min(len(ins), longest)]
	}
	set[n] = slices.Concat(old[:off], ins, old[off+del:])
	return len(ins) > del, p.Splice(n, off, del, ins)
}

// opPages writes some pages of an entry, which it makes if the key has none, and commits or not.
func opPages(m *model, t *tape) error {
	slot := t.slot(m)
	key, deadline := m.pagedKey(t, slot), t.deadline(m)
	r := rand.New(rand.NewPCG(uint64(t.below(1<<16)), uint64(t.below(1<<16))))
	if err := m.meet(slot, key); err != nil || deadline != 0 && m.clock > deadline {
		return err
	}
	k, set, typ := m.live(slot, key), pageSet{}, Type(1+r.IntN(typeCompressed-1))
	tx := m.e.LockAny(slot)
	it, p, _ := tx.OpenToWrite(selected(tx, key))
	if it.Paged {
		set, typ, deadline = maps.Clone(k.pages), k.typ, k.deadline
	} else {
		p = tx.Create(selected(tx, key), typ, deadline)
	}
	grew, err := false, error(nil)
	for n := 1 + r.IntN(6); n > 0 && err == nil; n-- {
		grew, err = set.scribble(r, p, 8, 3*m.e.arena.BlockBytes/2)
	}
	commit := err == nil && r.IntN(6) > 0
	if commit {
		grew, err = !it.Paged, p.Commit()
	}
	tx.Unlock()
	switch {
	case err != nil && (!grew || !errors.Is(err, errs.ErrNoMemory)):
		return err
	case err != nil && policyNamed(m.policy).evicts && (m.limit == 0 || m.limit > int64(8*set.size()+40*m.e.arena.BlockBytes)):
		return fmt.Errorf("%d bytes were refused, limit %d: %w", set.size(), m.limit, err)
	case err == nil && commit:
		m.count.sets++
		m.want(EventWrite, slot, key)
	}
	m.writing, m.transient = key, true
	if err := m.enforceLimit(); err != nil {
		return err
	}
	if err == nil && commit {
		m.put(slot, key, typ, nil, deadline)
		m.keys[slot][key].pages = set
		if it.Paged {
			m.keys[slot][key].form = k.form
		}
	}
	return m.checkPages(slot, key)
}

// pagedKey prefers the few keys that are likely to have pages.
func (m *model) pagedKey(t *tape, slot uint16) string {
	few := *m
	few.space = min(m.space, 6)
	return t.key(&few, slot)
}

// opMovePages renames or copies a paged entry.
func opMovePages(m *model, t *tape) error {
	slot := t.slot(m)
	from, to, copies := m.pagedKey(t, slot), m.pagedKey(t, slot), t.below(2) == 0
	err := errors.Join(m.meet(slot, from), m.meet(slot, to))
	k := m.live(slot, from)
	if err != nil || k == nil || k.pages == nil || from == to {
		return err
	}
	tx := m.e.LockAny(slot)
	_, p, _ := tx.OpenToWrite(selected(tx, from))
	deleted := tx.s.removed[EventDelete]
	if copies {
		err = p.CopyTo(dbkey.Split([]byte(to)))
	} else {
		err = p.MoveTo(dbkey.Split([]byte(to)))
	}
	deleted = tx.s.removed[EventDelete] - deleted // none if it was evicted for the new record
	tx.Unlock()
	if err != nil && !errors.Is(err, errs.ErrNoMemory) {
		return err
	}
	if err == nil {
		m.count.sets++
		m.want(EventWrite, slot, to)
	}
	if deleted > 0 {
		m.count.deleted++
		m.want(EventDelete, slot, from)
	}
	m.transient = true
	if err := m.enforceLimit(); err != nil {
		return err
	}
	if err == nil {
		m.put(slot, to, k.typ, nil, k.deadline)
		m.keys[slot][to].pages = k.pages
	}
	if err == nil && !copies {
		m.touch(slot, from)
		m.forget(slot, from)
	}
	return errors.Join(m.checkPages(slot, from), m.checkPages(slot, to))
}

// checkPages compares all pages of a key, and learns what they weigh.
func (m *model) checkPages(slot uint16, key string) error {
	k := m.live(slot, key)
	if k == nil || k.pages == nil {
		return nil
	}
	tx := m.e.LockAny(slot)
	defer tx.Unlock()
	it, p, _ := tx.OpenToWrite(selected(tx, key))
	if !it.Paged {
		return fmt.Errorf("%q has no pages", key)
	}
	k.weight = m.e.arena.weight(p.b)
	return k.pages.differs(p)
}

// tables returns what the bodies of the shard take outside of the arena.
func (s *shard) tables() (n int64) {
	for _, bound := range s.bindings {
		if bound.body != nil {
			n += tableBytes(len(bound.body.refs))
		}
	}
	return n
}
