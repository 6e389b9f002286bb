package notify

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestKeyTableAgainstAList(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var table keyTable
	var want []string // the oldest first

	for step := range 40_000 {
		n := r.IntN(300)
		key := strings.Repeat(fmt.Sprint(n, ":"), n%40)
		at := table.find(7, []byte(key))
		listed := slices.Index(want, key)
		if (at >= 0) != (listed >= 0) {
			t.Fatalf("step %d: %q is at %d, and listed at %d", step, key, at, listed)
		}

		draining := step/4000%2 == 1
		if at >= 0 {
			table.remove(at)
			table.shrink()
			want = slices.Delete(want, listed, listed+1)
		} else if !draining {
			table.add(7, []byte(key), &tracker{})
			want = append(want, key)
		}

		if table.live != len(want) || (len(want) > 0 && string(table.key(table.oldest)) != want[0]) {
			t.Fatalf("step %d: %d keys for %d, or the wrong one is oldest", step, table.live, len(want))
		}
	}

	if cap(table.entries) > leastEntries || cap(table.text) > leastText {
		t.Errorf("%d keys keep room for %d, and %d bytes", table.live, cap(table.entries), cap(table.text))
	}
}

func TestPurgeKeepsTheLaterReadersOfAKey(t *testing.T) {
	f := open(t)
	clients := []*client{{id: 3}, {id: 4}, {id: 1}, {id: 2}}
	for _, c := range clients {
		f.Track(c, nil)
		tx := f.eng.LockAny(0)
		f.Read(c.id, 0, []byte("k"))
		f.Read(c.id, 0, []byte("k"))
		tx.Unlock()
	}
	for _, c := range clients[:2] {
		f.Untrack(c.id)
		f.Closed(c.id)
	}

	f.Purge()
	_, _, items, _ := f.Figures()
	f.write(t, 0, "k")

	if items != 2 || len(clients[2].told) != 1 || len(clients[3].told) != 1 || f.Bytes() != 0 {
		t.Errorf("%d items; told %v and %v; %d bytes are left", items, clients[2].told, clients[3].told, f.Bytes())
	}
}
