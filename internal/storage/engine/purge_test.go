package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func newPurger(e *Engine, o PurgeOptions) *Purger {
	if o.Pause == nil {
		o.Pause = func(int) bool { return true }
	}
	return e.NewPurger(o)
}

func TestPurgeRemovesExactlyItsPrefix(t *testing.T) {
	e, _ := newTest(t, Options{MaxBytes: 32 << 20, Shards: 4})
	e.TrackChanges()
	e.ListChanges(true)
	const slots, keys = 5, 6000
	name := func(i int) []byte {
		return fmt.Appendf(nil, "%s%d", []string{"page:", "page", "pag", "user:page:"}[i%4], i)
	}
	size := func(i int) int { return []int{10, 100 << 10}[min(1, 1/(i%500+1))] } // some lie in chains
	for i := range 2 * keys {
		tx := e.LockAny(uint16(i % keys % slots))
		tx.Select(DB(i / keys))
		if err := tx.Set(name(i%keys), make([]byte, size(i)), 0); err != nil {
			t.Fatal(err)
		}
		tx.Unlock()
	}
	listed, _, _ := e.Listed()
	for _, dryRun := range []bool{true, false} {
		longest := 0
		p := newPurger(e, PurgeOptions{Prefix: Prefix{1, "page:"}, DryRun: dryRun, Pause: func(work int) bool {
			longest = max(longest, work)
			return true
		}})
		for slot := range uint16(Slots) {
			if !p.Slot(slot) {
				t.Fatalf("slot %d is not done", slot)
			}
		}
		if p.Keys != keys/4 || longest > 256 {
			t.Errorf("dry run %v: %d keys, and %d looks in one hold", dryRun, p.Keys, longest)
		}
		if noted := len(e.Changes(77, false).Removals) == 1; noted == dryRun {
			t.Errorf("dry run %v: an empty slot has the log %+v", dryRun, e.Changes(77, false))
		}
	}
	for i := range 2 * keys {
		_, _, err := e.GetIn(DB(i/keys), uint16(i%keys%slots), name(i%keys), nil)
		if gone := i >= keys && i%4 == 0; gone != (err != nil) {
			t.Fatalf("%s in database %d: %v", name(i%keys), i/keys, err)
		}
	}
	if now, _, _ := e.Listed(); now != listed {
		t.Errorf("the change log has grown from %d to %d keys", listed, now)
	}
	verifyAll(t, e)
}

func TestPurgeOfASlotThatWasAwayDoesNotCount(t *testing.T) {
	e, _ := newTest(t, Options{})
	e.SetServing(1, false)
	p := newPurger(e, PurgeOptions{Prefix: Prefix{Text: "a"}})
	e.SetServing(1, true)
	e.SetServing(2, false)
	e.SetServing(2, true)
	if p.Slot(1) || p.Slot(2) || !p.Slot(3) {
		t.Error("only slot 3 was served all the while")
	}
}

func TestPurgedKeysComeFromNoPreviousOwnerOrOldCache(t *testing.T) {
	e, _ := newTest(t, Options{})
	e.OpenFence(9)
	e.AdoptFence(9)
	gen := e.OpenWindow(0, 10)
	newPurger(e, PurgeOptions{Prefix: Prefix{Text: "a"}}).Slot(0)
	for key, want := range map[string]AddResult{"a": Touched, "b": Added} {
		if got, err := e.AddToWindow(0, gen, Arrival{Key: []byte(key + "1")}); got != want || err != nil {
			t.Errorf("%s1 arrives: %v, %v", key, got, err)
		}
		tx := e.LockAny(0)
		if got, err := tx.Offer(9, []byte(key+"2"), TypeString, nil, 0); got != want || err != nil {
			t.Errorf("%s2 is offered: %v, %v", key, got, err)
		}
		tx.Unlock()
	}
}

func TestAFullListOfPurgesForgetsNone(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var all, list []Purge
	for at := range Stamp(2 * MaxPurges) {
		p := Purge{Prefix{DB(random.IntN(3)), fmt.Sprint("tenant:", random.IntN(5000), ":")}, 1 + at}
		all, list = append(all, p), JoinPurges(list, []Purge{p})
	}
	if len(list) != MaxPurges || list[len(list)-1] != all[len(all)-1] {
		t.Errorf("%d purges, the last %+v", len(list), list[len(list)-1])
	}
	for _, p := range all {
		if !slices.ContainsFunc(list, func(q Purge) bool { return q.DB == p.DB && q.At >= p.At && strings.HasPrefix(p.Text, q.Text) }) {
			t.Fatalf("%+v is forgotten", p)
		}
	}
	if purged(list, 0, []byte("user:1")) {
		t.Error("it covers a key that has nothing in common with any prefix")
	}
}

func TestTrimmedPurgesBecomeAFloorOnceAllAreOld(t *testing.T) {
	e, c := logged(t)
	e.OpenWindow(2, 10)
	p := newPurger(e, PurgeOptions{Prefix: Prefix{Text: "a"}})
	p.Slot(1)
	c.add(5000)
	e.Keyspace(nil).In(3).FlushDB()
	last := e.stamp()
	c.add(60_000)

	e.TrimChanges(last + removalsFor)
	if log := e.Changes(1, false); (len(log.Removals) != 2) || (log.Floor != 0) {
		t.Errorf("while one purge is recent, the log is %+v", log)
	}

	e.TrimChanges(last + removalsFor + 1)
	if log := e.Changes(1, false); (len(log.Removals) != 0) || (log.Floor != last) {
		t.Errorf("the log is %+v, want only a floor at %d", log, last)
	}
	if log := e.Changes(2, false); (len(log.Removals) != 1) || (log.Floor != 0) {
		t.Errorf("a slot that imports has the log %+v, want its flush", log)
	}
}
