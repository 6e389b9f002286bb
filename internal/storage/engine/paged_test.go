package engine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/lib/invariant"
	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// hold runs fn in a hold of the slot.
func hold(e *Engine, slot uint16, fn func(tx *Txn)) {
	tx := e.LockAny(slot)
	defer tx.Unlock()
	fn(tx)
}

// putPages stores an entry of n pages of one size.
func putPages(e *Engine, slot uint16, key []byte, n, size int, deadline int64) (set pageSet, err error) {
	set = pageSet{}
	hold(e, slot, func(tx *Txn) {
		p := tx.Create(key, TypeHash, deadline)
		for i := uint32(0); int(i) < n && err == nil; i++ {
			set[i] = bytes.Repeat([]byte{byte(i), byte(i >> 8)}, size/2)
			err = p.Put(i, set[i])
		}
		if err == nil {
			err = p.Commit()
		}
	})
	return set, err
}

func mustPutPages(tb testing.TB, e *Engine, slot uint16, key []byte, n, size int, deadline int64) pageSet {
	tb.Helper()
	set, err := putPages(e, slot, key, n, size, deadline)
	if err != nil {
		tb.Fatal(err)
	}
	return set
}

// wholeOrAbsent reports whether key is there, and fails if it has other pages than the set.
func wholeOrAbsent(tb testing.TB, e *Engine, slot uint16, key []byte, set pageSet) (found bool) {
	tb.Helper()
	var err error
	hold(e, slot, func(tx *Txn) {
		it, p, ok := tx.OpenToWrite(key)
		found = ok
		if it.Paged {
			err = set.differs(p)
		} else if ok {
			err = errors.New("it has no pages")
		}
	})
	if err != nil {
		tb.Fatalf("%s: %v", key, err)
	}
	return found
}

func mustBeWhole(tb testing.TB, e *Engine, slot uint16, key []byte, set pageSet) {
	tb.Helper()
	if !wholeOrAbsent(tb, e, slot, key, set) {
		tb.Fatalf("%s is absent", key)
	}
}

// scribbleOn commits some random writes to a paged entry.
func scribbleOn(tb testing.TB, tx *Txn, r *rand.Rand, key []byte, set pageSet, writes int) {
	tb.Helper()
	_, p, _ := tx.OpenToWrite(key)
	for range writes {
		if _, err := set.scribble(r, p, 200, 6000); err != nil {
			tb.Fatal(err)
		}
	}
	if err := p.Commit(); err != nil {
		tb.Fatal(err)
	}
}

func TestLimitsOfACollectionLeaveItAsItWas(t *testing.T) {
	for _, tc := range []struct {
		name string
		o    Options
		want error
	}{
		{"max-collection", Options{MaxCollection: 200_000}, errs.ErrTooLarge},
		{"half of the memory", Options{MaxBytes: 1 << 20}, errs.ErrNoMemory},
		{"noeviction", Options{MaxBytes: 2 << 20, Policy: "noeviction"}, errs.ErrNoMemory},
	} {
		t.Run(tc.name, func(t *testing.T) {
			e, _ := newTest(t, tc.o)
			set := mustPutPages(t, e, 1, keyFor(-1), 100, 1000, 0)
			for i := 0; tc.o.Policy != "" && e.Set(2, keyFor(i), make([]byte, 100), 0) == nil; i++ {
			}
			hold(e, 1, func(tx *Txn) {
				_, p, _ := tx.OpenToWrite(keyFor(-1))
				err := p.Put(3, nil)
				for n := uint32(50); err == nil; n++ {
					err = p.Put(n, make([]byte, 3000))
				}
				if !errors.Is(err, tc.want) {
					t.Errorf("%v, want %v", err, tc.want)
				}
			})
			mustBeWhole(t, e, 1, keyFor(-1), set)
			hold(e, 1, func(tx *Txn) {
				_, p, _ := tx.OpenToWrite(keyFor(-1))
				for n := range p.Count() {
					set[n] = set[n][:min(len(set[n]), 7*int(n))]
					if err := errors.Join(p.Put(n, set[n]), p.Commit()); err != nil {
						t.Errorf("a shorter page: %v", err)
					}
				}
			})
			mustBeWhole(t, e, 1, keyFor(-1), set)
			verifyAll(t, e)
		})
	}
}

func TestRollbackRestoresPages(t *testing.T) {
	e, c := newTest(t, Options{MaxBytes: 16 << 20, Shards: 4})
	r := rand.New(rand.NewPCG(1, 2))
	slotOf := func(key []byte) uint16 { return uint16(key[len(key)-1] - '0') }
	sets := map[int]pageSet{}
	for round := range 150 {
		for i := range 3 {
			if sets[i] == nil {
				sets[i] = mustPutPages(t, e, uint16(i), keyFor(i), 30, 700, 0)
			}
		}
		span := e.NewSpan(slotOf)
		span.AddAll()
		tx, _, _ := span.Lock(func() bool { return true })
		u, now := e.NewUndo(tx, nil), map[int]pageSet{}
		for i, set := range sets {
			now[i] = maps.Clone(set)
		}
		for range 6 {
			a, b := r.IntN(5), r.IntN(5)
			err := errors.Join(u.Save(keyFor(a)), u.Save(keyFor(b)))
			_, p, found := tx.OpenToWrite(keyFor(a))
			switch op := r.IntN(8); {
			case !found || a == b:
			case op == 0:
				tx.Delete(keyFor(a))
				delete(now, a)
			case op == 1:
				err, now[b] = p.MoveTo(0, keyFor(b)), now[a]
				delete(now, a)
			case op == 2:
				err, now[b] = p.CopyTo(0, keyFor(b)), maps.Clone(now[a])
			case op == 3:
				tx.SetDeadline(keyFor(a), c.in(1000)*int64(round%2))
			default:
				scribbleOn(t, tx, r, keyFor(a), now[a], 10)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if round%3 == 0 {
			u.Commit()
			sets = now
		} else if !u.Rollback() {
			t.Fatal("the rollback is incomplete")
		}
		tx.Unlock()
		for i := range 5 {
			if wholeOrAbsent(t, e, uint16(i), keyFor(i), sets[i]) != (sets[i] != nil) {
				t.Fatalf("round %d: key %d is absent or back", round, i)
			}
		}
	}
	verifyAll(t, e)
}

func TestAReplicaGetsChangedPagesAndNeverShowsAMixture(t *testing.T) {
	owner, _ := newTest(t, Options{Shards: 1})
	replica, _ := newTest(t, Options{Shards: 1})
	replica.SetServing(0, false)
	replica.SetReplica(0, true)
	r, key := rand.New(rand.NewPCG(3, 4)), keyFor(0)
	set := mustPutPages(t, owner, 0, key, 2000, 1000, 0)
	var have Cursor
	send := func(most int) (part Part) {
		hold(owner, 0, func(tx *Txn) { part, _ = tx.Part(key, have, most) })
		var err error
		hold(replica, 0, func(tx *Txn) { err = tx.SetReplicaPart(key, TypeHash, part.Bytes, 0, nil) })
		if err != nil || wholeOrAbsent(t, replica, 0, key, set) != part.Last {
			t.Fatalf("last %v: %v", part.Last, err)
		}
		have = part.Next
		return part
	}
	for range 120 {
		hold(owner, 0, func(tx *Txn) { scribbleOn(t, tx, r, key, set, 1+r.IntN(12)) })
		send(1 + r.IntN(100_000))
	}
	for !send(PartBytes).Last {
	}
	hold(owner, 0, func(tx *Txn) {
		_, p, _ := tx.OpenToWrite(key)
		set[1500] = []byte("changed")
		_ = errors.Join(p.Put(1500, set[1500]), p.Commit())
	})
	if n := len(send(PartBytes).Bytes); n > 64 {
		t.Errorf("%d bytes are sent for a page of 7", n)
	}
	verifyAll(t, replica)

	hold(owner, 0, func(tx *Txn) { scribbleOn(t, tx, r, key, set, 1) })
	var lost, next Part
	hold(owner, 0, func(tx *Txn) {
		lost, _ = tx.Part(key, have, PartBytes)
		scribbleOn(t, tx, r, key, set, 5)
		next, _ = tx.Part(key, lost.Next, PartBytes)
	})
	hold(replica, 0, func(tx *Txn) {
		if err := tx.SetReplicaPart(key, TypeHash, next.Bytes, 0, nil); !errors.Is(err, ErrPartGap) || tx.Has(key) {
			t.Errorf("after a lost part: %v, present %v", err, tx.Has(key))
		}
	})
	if used := replica.used.Load(); used != 0 {
		t.Errorf("%d bytes are left", used)
	}
}

func TestAnArrivalIsStoredWithItsLastPart(t *testing.T) {
	from, _ := newTest(t, Options{Shards: 1})
	to, c := newTest(t, Options{MaxBytes: 4 << 20})
	key := keyFor(-1)
	set := mustPutPages(t, from, 0, key, 1200, 1000, 0)
	for i := range 30_000 {
		mustSet(t, to, slotFor(i), keyFor(i), make([]byte, 200), 0)
	}
	to.OpenWindow(0, 1<<16)
	bring := func(have Cursor) (result AddResult) {
		var part Part
		hold(from, 0, func(tx *Txn) { part, _ = tx.Part(key, have, PartBytes) })
		result, err := to.AddToWindow(0, 0, Arrival{Type: TypeHash, Key: key, Value: part.Bytes, Paged: true})
		if err != nil || wholeOrAbsent(t, to, 0, key, set) != (result == Added) {
			t.Fatalf("%v, %v", result, err)
		}
		return result
	}
	bring(Cursor{})
	verifyAll(t, to)
	c.add(assemblyTimeout + 1)
	to.Sweep()
	if to.assemblies.Load() != 0 {
		t.Fatal("what a lost source has sent stays")
	}
	for bring(to.Assembled(0, 0, key)) == Incomplete {
		bring(Cursor{}) // a second caller begins anew
	}
	mustBeWhole(t, to, 0, key, set)
	verifyAll(t, to)
}

func FuzzPart(f *testing.F) {
	e, _ := newTest(f, Options{MaxBytes: 1 << 20})
	mustPutPages(f, e, 1, keyFor(0), 5, 300, 0)
	hold(e, 1, func(tx *Txn) {
		part, _ := tx.Part(keyFor(0), Cursor{}, PartBytes)
		for n := range 40 {
			f.Add(part.Bytes[:len(part.Bytes)*n/39])
		}
	})
	e.SetServing(0, false)
	e.SetReplica(0, true)
	f.Fuzz(func(t *testing.T, part []byte) {
		hold(e, 0, func(tx *Txn) {
			if err := tx.SetReplicaPart(keyFor(0), TypeSet, part, 0, nil); err != nil && tx.Has(keyFor(0)) {
				t.Errorf("the key stays after %v", err)
			}
			if err := tx.s.verify(); err != nil {
				t.Error(err)
			}
		})
	})
}

func TestPagesSurviveAWarmRestart(t *testing.T) {
	for where, dir := range fileDirs(t) {
		t.Run(where, func(t *testing.T) {
			c, path, r := newClock(), filepath.Join(dir, "arena"), rand.New(rand.NewPCG(5, 6))
			e := reopen(t, path, Options{Now: c.now, MaxBytes: 16 << 20})
			sets := map[int]pageSet{}
			for i := range 8 {
				sets[i] = mustPutPages(t, e, slotFor(i), keyFor(i), 100*i, 900, c.in(5000)*int64(i%2))
				hold(e, slotFor(i), func(tx *Txn) { scribbleOn(t, tx, r, keyFor(i), sets[i], 100) })
			}
			for _, limit := range []int64{16 << 20, 64 << 20, 12 << 20, 2 << 20} {
				mustClose(t, e)
				e = reopen(t, path, Options{Now: c.now, MaxBytes: limit})
				found := 0
				for i, set := range sets {
					if wholeOrAbsent(t, e, slotFor(i), keyFor(i), set) {
						found++
					}
				}
				if a := e.Attachment(); found == 0 || found+int(a.NoRoom) != len(sets) || (a.NoRoom > 0) != (limit == 2<<20) {
					t.Fatalf("limit %d: %d are there, found %+v", limit, found, a)
				}
				verifyAll(t, e)
			}
		})
	}
}

func TestCollectionsWithoutADeadlineAreEvictedLast(t *testing.T) {
	slowUnderRace(t)
	for _, policy := range []string{"s3fifo", "lru", "lfu", "ttl"} {
		t.Run(policy, func(t *testing.T) {
			e, c := newTest(t, Options{MaxBytes: 8 << 20, Shards: 4, Policy: policy})
			putSmall := func(i int, deadline int64) {
				hold(e, slotFor(i), func(tx *Txn) {
					if err := tx.Put(keyFor(i), TypeSet, make([]byte, 500), deadline); err != nil {
						t.Fatal(err)
					}
				})
			}
			set := mustPutPages(t, e, 0, keyFor(-1), 1000, 1000, 0)
			mustPutPages(t, e, 1, keyFor(-2), 100, 1000, c.in(1000))
			for i := range 40_000 {
				if i%10 == 0 && i < 30_000 {
					putSmall(i, 0)
				} else {
					mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 500), 0)
				}
			}
			if err := e.SetMaxBytes(5 << 20); err != nil {
				t.Fatal(err)
			}
			mustBeWhole(t, e, 0, keyFor(-1), set)
			for i := 0; i < 30_000; i += 10 {
				if !has(e, slotFor(i), keyFor(i)) {
					t.Fatalf("set %d was evicted before the strings", i)
				}
			}
			if has(e, 1, keyFor(-2)) {
				t.Error("one with a deadline was spared too")
			}
			for i := range 20_000 { // now they are the cache itself
				putSmall(i, 0)
			}
			if err := errors.Join(e.SetMaxBytes(64<<10), e.SetMaxBytes(8<<20)); err != nil {
				t.Fatal(err)
			}
			verifyAll(t, e)
		})
	}
}

func TestEvictionTakesOneLargeCollectionAtATime(t *testing.T) {
	e, c := newTest(t, Options{MaxBytes: 8 << 20, Shards: 1})
	for i := range 30 {
		mustPutPages(t, e, 0, keyFor(i), 500, 1000, c.in(1000))
	}
	if n := e.Stats().Keys; n < 13 {
		t.Errorf("%d collections of 0.5 MB are left in 8 MB", n)
	}
}

// Each writer keeps its own collection from eviction, and together they want more than there is.
func TestWritersOfCollectionsDoNotWaitForEachOtherForEver(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 2 << 20, Shards: 4})
	var wg sync.WaitGroup
	for slot := range uint16(4) {
		wg.Go(func() {
			for range 20 {
				if _, err := putPages(e, slot, keyFor(0), 900, 1000, 0); err != nil && !errors.Is(err, errs.ErrNoMemory) {
					t.Error(err)
				}
				if err := e.Set(slot, keyFor(1), make([]byte, 50_000), 0); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	verifyAll(t, e)
}

// A blind write outweighs the other side's change when a split is merged. But a set that was begun
// anew lacks the members that were added there.
func TestNoWriteOfACollectionIsBlind(t *testing.T) {
	e, _ := newTest(t, Options{})
	e.TrackChanges()
	e.ListChanges(true)
	mustPutPages(t, e, 0, keyFor(0), 10, 1000, 0)
	hold(e, 0, func(tx *Txn) { _ = tx.Put(keyFor(1), TypeSet, []byte("packed"), 0) })
	mustSet(t, e, 0, keyFor(2), nil, 0)

	now := e.stamp()
	want := []changes.Record{recordOf(keyFor(0), now, changes.Created), recordOf(keyFor(1), now, changes.Created), recordOf(keyFor(2), now, changes.Set)}
	if got := e.Changes(0, false).Records; !slices.Equal(sortRecords(got), sortRecords(want)) {
		t.Errorf("the log has %+v, want %+v", got, want)
	}
}

// changeOnePage is what adding a member does, and then removing it.
func changeOnePage(e *Engine, key, member []byte, n uint32) {
	tx, _ := e.Lock(0)
	_, p, _ := tx.OpenToWrite(key)
	if len(p.Page(n)) > 1000 {
		_ = p.Splice(n, 500, len(member), nil)
	} else {
		_ = p.Splice(n, 500, 0, member)
	}
	_ = p.Splice(0, 0, 8, member[:8])
	_ = p.Commit()
	tx.Unlock()
}

func TestAChangeOfAPageAllocatesNothing(t *testing.T) {
	e, _ := newTest(t, Options{Shards: 1})
	key, member := keyFor(0), make([]byte, 40)
	mustPutPages(t, e, 0, key, 100, 1000, 0)
	if n := testing.AllocsPerRun(200, func() { changeOnePage(e, key, member, 7) }); n > 0 && !raceEnabled && !invariant.Enabled {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkPages shows that a change costs the same in a small and a large entry, and for how long
// the removal of one holds its shard.
func BenchmarkPages(b *testing.B) {
	key, member := keyFor(0), make([]byte, 40)
	for _, pages := range []int{40, 60_000} {
		b.Run(fmt.Sprint("change/", pages), func(b *testing.B) {
			e, _ := newTest(b, Options{Shards: 1})
			mustPutPages(b, e, 0, key, pages, 1000, 0)
			for i := 0; b.Loop(); i++ {
				changeOnePage(e, key, member, uint32(i*7919%pages))
			}
		})
	}
	b.Run("delete/60000", func(b *testing.B) {
		e, _ := newTest(b, Options{Shards: 1})
		for b.Loop() {
			b.StopTimer()
			mustPutPages(b, e, 0, key, 60_000, 1000, 0)
			b.StartTimer()
			_, _ = e.Delete(0, key)
		}
	})
}
