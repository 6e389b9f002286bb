package engine

import (
	"errors"
	"fmt"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

func opWindow(m *model, t *tape) error {
	slot := t.slot(m)
	if t.below(3) == 0 {
		m.e.CloseWindow(slot)
		m.windows[slot] = &modelWindow{}
		return nil
	}
	n := 1 + t.below(40)
	m.e.OpenWindow(slot, n)
	m.windows[slot] = &modelWindow{max: n, touched: map[string]bool{}}
	return nil
}

func opAdd(m *model, t *tape) error {
	slot := t.slot(m)
	key, value, deadline := t.key(m, slot), t.value(m), t.deadline(m)
	if len(value) > m.e.MaxValue() {
		return nil
	}
	if err := m.meet(slot, key); err != nil {
		return err
	}
	w, want := m.windows[slot], Added
	switch {
	case w.touched == nil && w.full:
		want = WindowFull
	case w.touched == nil:
		want = WindowClosed
	case m.live(slot, key) != nil || w.refuses(key):
		want = Touched
	case deadline != 0 && m.clock > deadline:
		want = Expired
	}
	m.writing = key
	db, plain := dbkey.Split([]byte(key))
	typ := typeFor(value)
	got, err := m.e.AddToWindow(slot, 0, Arrival{DB: db, Key: plain, Type: typ, Value: value, Deadline: deadline, Heat: Heat(len(value)%rank.Levels) << timeBits, Urgent: true})
	if err != nil && errors.Is(err, errs.ErrNoMemory) && want == Added {
		return m.refused(slot, key, typ, len(value), deadline, err)
	}
	if err == nil && got == WindowFull && want == Added { // the keys that it displaced may have filled the filter
		if err := m.enforceLimit(); err != nil || w.full {
			return err
		}
	}
	if err != nil || got != want {
		return fmt.Errorf("%v %v, want %v", got, err, want)
	}
	if got == Added {
		if err := m.stored(slot, key, typ, len(value), deadline); err != nil {
			return err
		}
		m.want(EventWrite, slot, key)
		if err := m.enforceLimit(); err != nil {
			return err
		}
		m.windows[slot] = &modelWindow{} // an import touches nothing
		m.put(slot, key, typ, value, deadline)
		m.windows[slot] = w
		m.count.added++
	}
	return nil
}

// meet lets the engine remove what it would at the next look at a key: the key
// itself if it is expired, and more when the shard's era ends.
func (m *model) meet(slot uint16, key string) error {
	tx := m.e.LockAny(slot)
	tx.s.writeTime(tx.Now())
	tx.Has(selected(tx, key))
	tx.Unlock()
	return m.enforceLimit()
}
