package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// Keys come and go between the calls, so that pages split and join under the cursor.
func TestScanByPagesReturnsEachLastingKeyOnce(t *testing.T) {
	slowUnderRace(t)
	for seed, shards := range []int{1, 4, 64, 1, 4, 64} {
		e, err := New(Options{MaxBytes: 64 << 20, Shards: shards, Seed: uint64(seed + 1), NoBackground: true, Now: func() int64 { return 1 }})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		const unserved = 7
		for slot := range uint16(Slots) {
			e.SetServing(slot, true)
		}
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		anySlot := func() uint16 { return uint16([]int{random.IntN(Slots), random.IntN(40), 5000}[random.IntN(3)]) }
		write := func(slot uint16, db DB, key string, present bool) {
			if tx, _ := e.Lock(slot); tx != nil {
				defer tx.Unlock()
				tx.Select(db)
				tx.Delete([]byte(key))
				if present && tx.Set([]byte(key), nil, 0) != nil {
					t.Fatal("no room for", key)
				}
			}
		}
		lasting, passing := map[string]int{}, make([]uint16, 20000)
		for i := range 6000 {
			slot, db, key := anySlot(), DB(i%2), fmt.Sprint("lasting", i)
			write(slot, db, key, true)
			if db == 1 && slot != unserved {
				lasting[key] = 0
			}
		}
		e.SetServing(unserved, false)
		for i := range passing {
			passing[i] = anySlot()
		}
		keys := e.Keyspace(nil).In(1)
		if keys.Len() != int64(len(lasting)) {
			t.Fatalf("%d shards: counted %d keys of %d", shards, keys.Len(), len(lasting))
		}
		scan := keys.ScanPages
		most := len(lasting) + len(passing)
		if seed >= 3 {
			scan = keys.ScanShards
			most = 50
		}
		for cursor, round := uint64(0), 0; round == 0 || cursor != 0; round++ {
			given := 0
			cursor = scan(cursor, 10, func(key []byte, _ Item) {
				given++
				if key[0] == 'l' {
					lasting[string(key)]++
				}
			})
			if given > most {
				t.Fatalf("%d shards: %d keys for a count of 10", shards, given)
			}
			if cursor >= 1e14 {
				t.Fatal("Lua would round the cursor", cursor)
			}
			for i := round % 4; round < 48 && i < len(passing); i += 4 {
				write(passing[i], 1, fmt.Sprint("passing", i), round/4%2 == 0)
			}
		}
		for key, times := range lasting {
			if times != 1 || (key[len(key)-1]-'0')%2 == 0 {
				t.Fatalf("%d shards: %s came %d times", shards, key, times)
			}
		}
	}
}
