package engine

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestALongJournalStaysSmallAndRestoresThePages(t *testing.T) {
	e, err := New(Options{MaxBytes: 32 << 20, NoBackground: true, Now: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	r, key, kept := rand.New(rand.NewPCG(1, 2)), []byte("k"), pageSet{}
	for round := range 60 {
		tx := e.LockAny(0)
		it, p, _ := tx.OpenToWrite(key)
		if !it.Paged {
			p = tx.Create(key, TypeSet, 0)
		}
		set := maps.Clone(kept)
		for range 300 {
			if _, err := set.scribble(r, p, 10+round/3, 3*e.arena.BlockBytes/2); err != nil {
				t.Fatal(err)
			}
		}
		if n, most := len(p.b.journal.removed), 3*max(kept.size(), set.size())+16*e.arena.BlockBytes; n > most {
			t.Errorf("round %d: the journal has %d bytes, want at most %d", round, n, most)
		}
		if round%3 > 0 {
			p.Abort()
		} else {
			kept, err = set, p.Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := kept.differs(p); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		tx.Unlock()
	}
}
