package engine

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// withholding makes an engine whose slot 0 withholds the keys "old0" to "old9".
func withholding(t *testing.T) *Engine {
	now := int64(1000)
	e, err := New(Options{Now: func() int64 { return now }, NoBackground: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })
	e.TrackChanges()
	e.SetServing(0, true)
	for i := range 10 {
		if err := e.Set(0, fmt.Append(nil, "old", i), []byte("saved"), 5000); err != nil {
			t.Fatal(err)
		}
	}
	now++
	e.Withhold(0, stampAt(now))
	return e
}

func valueIn(e *Engine, key string) string {
	value, _, err := e.Get(0, []byte(key), nil)
	if errors.Is(err, errs.ErrNotFound) {
		return "absent"
	}
	return string(value)
}

func TestWithheldEntriesAreAbsentUntilTheyAreCleared(t *testing.T) {
	e := withholding(t)
	tx := e.LockAny(0)
	_, read := tx.Get([]byte("old0"))
	deleted, prolonged := tx.Delete([]byte("old1")), tx.SetDeadline([]byte("old2"), 0)
	err := tx.Set([]byte("old3"), []byte("new"), 0)
	tx.Unlock()
	if read || deleted || prolonged || err != nil {
		t.Errorf("read %v, deleted %v, prolonged %v; set: %v", read, deleted, prolonged, err)
	}
	var listed []string
	e.Scan(0, 100, func(key []byte, _ Item) { listed = append(listed, string(key)) })
	if got := fmt.Sprint(listed, " ", valueIn(e, "old0"), " ", valueIn(e, "old3")); got != "[old3] absent new" {
		t.Errorf("while they are withheld: %s", got)
	}

	e.SetServing(0, false) // as for an export
	tx = e.LockAny(0)
	if !tx.Has([]byte("old0")) {
		t.Error("the next owner cannot fetch a withheld entry")
	}
	tx.Unlock()
	e.SetServing(0, true)

	e.Withhold(0, 0)
	for key, want := range map[string]string{"old0": "saved", "old1": "absent", "old2": "absent", "old3": "new"} {
		if got := valueIn(e, key); got != want {
			t.Errorf("afterwards %s is %s, want %s", key, got, want)
		}
	}
}

func TestRandomKeyNeverReturnedAmongWithheldEntries(t *testing.T) {
	e := withholding(t)
	if key, found := e.Keyspace(nil).RandomKey(nil); found {
		t.Errorf("got %s", key)
	}
	if err := e.Set(0, []byte("new"), []byte("v"), 0); err != nil {
		t.Fatal(err)
	}
	if key, _ := e.Keyspace(nil).RandomKey(nil); string(key) != "new" {
		t.Errorf("got %q, want the only key that is served", key)
	}
}

// TestWriteIsServedWhenTheListIsFull: a write that cannot be listed must not pass for a withheld entry.
func TestWriteIsServedWhenTheListIsFull(t *testing.T) {
	e := withholding(t)
	e.logs.keys.Store(e.listCapacity())
	if err := e.Set(0, []byte("lock"), []byte("mine"), 0); err != nil {
		t.Fatal(err)
	}
	if got := valueIn(e, "lock"); got != "mine" || e.SlotStats(0).Keys != 1 {
		t.Errorf("the new key is %s, beside %d others", got, e.SlotStats(0).Keys-1)
	}
}

func TestScriptMissedItsOwnWriteInAWithholdingSlot(t *testing.T) {
	e := withholding(t)
	key := []byte("old0")
	tx := e.LockAny(0)
	undo := e.NewUndo(tx, nil)
	if err := errors.Join(undo.Save(key), tx.Set(key, []byte("new"), 0)); err != nil {
		t.Fatal(err)
	}

	read := tx.Has(key)
	other := tx.Has([]byte("old1"))
	tx.Outdate(key)
	renewed := tx.SetDeadline(key, 9000)
	undo.Commit()
	tx.Unlock()

	if got := valueIn(e, "old0"); !read || other || !renewed || got != "new" {
		t.Errorf("found its write: %v, another key: %v; set its TTL: %v; afterwards the key is %s", read, other, renewed, got)
	}
}

func TestWithheldKeysLeaveOutWhatWasWrittenSince(t *testing.T) {
	e := withholding(t)
	for _, key := range []string{"old0", "old1", "new"} {
		if err := e.Set(0, []byte(key), []byte("written since"), 0); err != nil {
			t.Fatal(err)
		}
	}

	if got := e.WithheldKeys(slices.Values([]uint16{0, 1})); got != 8 {
		t.Errorf("%d keys count as withheld, want 8", got)
	}
}
