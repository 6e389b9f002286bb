package engine

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

// In a full engine records change their form in place, and push their neighbours about.
func TestEntriesOfAFullEngineStayWholeWhileTheirDeadlinesChange(t *testing.T) {
	class, err := keyclass.Parse("sessions high key-000001*")
	if err != nil {
		t.Fatal(err)
	}

	for name, o := range map[string]Options{"plain": {MaxBytes: 1 << 20}, "compressed": compressing(1 << 20)} {
		t.Run(name, func(t *testing.T) {
			o.Policy = "noeviction"
			o.Shards = 2
			o.KeyClasses = []keyclass.Class{class}
			e, c := newTest(t, o)
			random := rand.New(rand.NewPCG(1, 2))

			var entries []Item // by the number of their key; an absent one has no value
			hold := func(i int) *Txn {
				tx := e.LockAny(slotFor(i))
				tx.Select(DB(i % 2))
				return tx
			}
			put := func(i int) (stored bool) {
				it := Item{Type: []Type{TypeString, TypeHash, TypeString}[i%3], Value: rowOf('r', i, []int{20, 60, 500, 500, 3000}[random.IntN(5)])}
				tx := hold(i)
				defer tx.Unlock()

				stored = tx.Put(keyFor(i), it.Type, it.Value, 0) == nil
				if stored {
					entries[i] = it
				}
				return stored
			}

			for stored := true; stored; {
				entries = append(entries, Item{})
				stored = put(len(entries) - 1)
				if len(entries)%500 == 0 && o.Codec != nil {
					compressAll(e)
				}
			}

			for step := range 30_000 {
				i := random.IntN(len(entries))
				deadline := []int64{0, c.in(minute + int64(step)), c.in(ninetyDays)}[random.IntN(3)]

				if step%50 == 0 {
					put(i)
					continue
				}

				tx := hold(i)
				if step%101 == 0 && tx.Delete(keyFor(i)) {
					entries[i] = Item{}
				} else if tx.SetDeadline(keyFor(i), deadline) {
					entries[i].Deadline = deadline
				}
				tx.Unlock()

				if step%3000 == 1 {
					verifyAll(t, e)
				}
			}

			for i, want := range entries {
				tx := hold(i)
				if got, _ := tx.Peek(keyFor(i)); got.Type != want.Type || got.Deadline != want.Deadline || !bytes.Equal(got.Value, want.Value) {
					t.Errorf("key %d is %.20q until %d, want %.20q until %d", i, got.Value, got.Deadline, want.Value, want.Deadline)
				}
				tx.Unlock()
			}
			verifyAll(t, e)

			if o.Codec != nil && compressedEntries(e) == 0 {
				t.Error("no entry is compressed, want some")
			}
		})
	}
}
