package engine

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// listeners is everybody who hears of changes, on an engine with the keys 0 to 5, of which the even
// ones exist. Key i is in slot i.
type listeners struct {
	e        *Engine
	follower *keylog.Follower
	watch    Watch
	heard    map[string]bool // what does not depend on order or number
	order    []string        // operations and messages
}

const audienceKeys = 6

func keyOfListeners(i int) []byte { return []byte{'0' + byte(i)} }

func newListeners(t *testing.T) *listeners {
	e, c := newTest(t, Options{MaxBytes: 4 << 20, Shards: 4})
	a := &listeners{e: e, heard: map[string]bool{}}
	for i := 0; i < audienceKeys; i += 2 {
		mustSet(t, e, uint16(i), keyOfListeners(i), []byte(strings.Repeat("old", 1+i*1000)), int64(i/4)*c.in(5000))
	}
	tx := a.lock()
	for i := range audienceKeys {
		tx.Watch(&a.watch, keyOfListeners(i))
	}
	tx.Unlock()
	e.TrackChanges()
	e.ListChanges(true)
	e.OpenFence(1)
	for i := range audienceKeys {
		e.OpenWindow(uint16(i), 100)
	}
	a.follower = followAll(e)
	e.Observe(a)
	e.Listen(a)
	e.Audit(listenersAuditor{a})
	return a
}

func (a *listeners) lock() *Txn {
	span := a.e.NewSpan(func(key []byte) uint16 { return uint16(key[0] - '0') })
	span.AddAll()
	tx, _, _ := span.Lock(func() bool { return true })
	return tx
}

func (a *listeners) note(what string, key []byte) { a.heard[what+" "+string(key)] = true }

func (a *listeners) Changed(_ int, _ EventKind, _ uint16, _ DB, key []byte, _ uint64) {
	a.note("observer", key)
}
func (a *listeners) Settled(int)          {}
func (a *listeners) Lost(int, uint16)     {}
func (a *listeners) Flushed()             {}
func (a *listeners) Wants(Operation) bool { return true }
func (a *listeners) Read([]byte)          {}

func (a *listeners) Hear(op Operation, _ DB, key []byte) {
	a.order = append(a.order, string(op)+" "+string(key))
}

func (a *listeners) Publish(channel, message []byte, _ bool) { a.Hear(Operation(message), 0, channel) }

type listenersAuditor struct{ *listeners }

func (a listenersAuditor) Flushed(uint16)       {}
func (a listenersAuditor) FlushedDB(uint16, DB) {}

func (a listenersAuditor) Purged(uint16, Prefix) {}

func (a listenersAuditor) Edited(e *Edit) {
	a.note("auditor", e.Key)
	if e.Kind == EditDelete || e.Kind == EditLapse || e.Kind == EditWrite && e.Found && string(e.Old) != string(e.New) {
		a.note("outdated", e.Key)
	}
}

// gather adds those who have to be asked, and returns the entries.
func (a *listeners) gather() (entries []string) {
	drain(a.e, a.follower, func(r keylog.Record) { a.note("follower", r.Name) })
	for i := range audienceKeys {
		// Only the first counts: a renewal adds nothing to a change of the same hold.
		if kinds := kindsIn(a.e, uint16(i)); kinds != nil {
			a.note(fmt.Sprint("change log, kind ", kinds[0]), keyOfListeners(i))
		}
	}
	tx := a.lock()
	defer tx.Unlock()
	if tx.Changed(&a.watch) {
		a.note("watch", nil)
	}
	for i := range audienceKeys {
		key := keyOfListeners(i)
		it, found := tx.Peek(key)
		entries = append(entries, fmt.Sprint(found, it.Deadline, string(it.Value)))
		h := a.e.hash.sum(key)
		if tx.st.win.has(h) {
			a.note("window", key)
		}
		if tx.s.fences[nextFence].filters[a.e.place(tx.slot)].has(h) {
			a.note("fence", key)
		}
	}
	return entries
}

// play makes random writes, under an undo log if there is an end for it.
func (a *listeners) play(t *testing.T, seed uint64, end func(*Undo)) {
	r, tx := rand.New(rand.NewPCG(seed, 3)), a.lock()
	defer tx.Unlock()
	var u *Undo
	if end != nil {
		u = a.e.NewUndo(tx, a)
		defer end(u)
	}
	for step := range 1 + r.IntN(10) {
		key := keyOfListeners(r.IntN(audienceKeys))
		if u != nil && u.Save(key) != nil {
			t.Fatal("no memory")
		}
		deadline := []int64{0, 0, tx.Now() + 100, 1}[r.IntN(4)]
		switch r.IntN(5) {
		case 0:
			tx.Delete(key)
		case 1:
			tx.SetDeadline(key, deadline)
		case 2:
			if u != nil {
				u.HoldMessage(key, []byte("message"), false, 1)
			} else {
				a.Publish(key, []byte("message"), false)
			}
		default:
			if err := tx.Set(key, []byte(strings.Repeat(fmt.Sprint(step), 1+r.IntN(9000))), deadline); err != nil {
				t.Fatal(err)
			}
			tx.Announce(OpSet, key)
		}
	}
}

func TestNobodyHearsOfWritesThatAreUndone(t *testing.T) {
	a := newListeners(t)
	before := a.gather()
	for seed := range uint64(300) {
		a.play(t, seed, func(u *Undo) {
			if !u.Rollback() {
				t.Errorf("seed %d: not all was undone", seed)
			}
		})
		if !slices.Equal(a.gather(), before) || len(a.heard)+len(a.order) > 0 {
			t.Fatalf("seed %d: entries have changed, or this was heard: %v, %q", seed, a.heard, a.order)
		}
	}
	verifyAll(t, a.e)
}

func TestCommitTellsAllThatPlainWritesTell(t *testing.T) {
	slowUnderRace(t)
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			plain, logged := newListeners(t), newListeners(t)
			plain.play(t, seed, nil)
			logged.play(t, seed, (*Undo).Commit)
			if !slices.Equal(plain.gather(), logged.gather()) || !slices.Equal(plain.order, logged.order) {
				t.Errorf("the entries differ, or operations %q are not %q", logged.order, plain.order)
			}
			// A log may report a key too many to followers, and as outdated. Neither makes a value wrong.
			maps.DeleteFunc(logged.heard, func(what string, _ bool) bool {
				return !plain.heard[what] && (strings.HasPrefix(what, "follower") || strings.HasPrefix(what, "outdated"))
			})
			if !maps.Equal(plain.heard, logged.heard) {
				t.Errorf("heard %v, want %v", logged.heard, plain.heard)
			}
		})
	}
}

func TestLoopOfWritesTakesNoMemoryOfTheLog(t *testing.T) {
	a := newListeners(t)
	a.e.Listen(nil)
	tx, key := a.lock(), keyOfListeners(0)
	defer tx.Unlock()
	u := a.e.NewUndo(tx, a)
	for range 10_000 {
		if u.Save(key) != nil || tx.Set(key, key, 0) != nil || !tx.Delete(key) {
			t.Fatal("a write has failed")
		}
	}
	if size := u.size; !u.Rollback() || size > 200 {
		t.Errorf("not undone, or the log has %d bytes", size)
	}
}

func TestLogBeyondItsBoundTellsEverythingAndFails(t *testing.T) {
	a := newListeners(t)
	tx, key := a.lock(), keyOfListeners(1)
	u := a.e.NewUndo(tx, a)
	if u.Save(key) != nil || tx.Set(key, key, 0) != nil {
		t.Fatal("a write has failed")
	}
	u.HoldMessage(key, []byte("message"), false, maxUndo/noteBytes)
	complete := u.Rollback()
	tx.Unlock()
	a.gather()
	if complete || !a.heard["follower 1"] || !slices.Equal(a.order, []string{"new 1", "message 1"}) || a.e.undoBytes.Load() != 0 {
		t.Errorf("complete: %v; heard %v, %q; %d bytes stay counted", complete, a.heard, a.order, a.e.undoBytes.Load())
	}
}
