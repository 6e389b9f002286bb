package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// bank has accounts in slot 0, whose sum is 0 after any whole number of transfers.
type bank struct {
	*streamTest
	accounts int
	padding  string
}

func accountKey(i int) []byte { return fmt.Append(nil, "account", i) }

// balanceIn returns false for an account that is absent.
func balanceIn(tx *engine.Txn, account int) (int, bool) {
	it, found := tx.Peek(accountKey(account))
	digits, _, _ := strings.Cut(string(it.Value), " ")
	balance, _ := strconv.Atoi(digits)

	return balance, found
}

func (b *bank) book(tx *engine.Txn, account, amount int) {
	balance, _ := balanceIn(tx, account)
	if err := tx.Set(accountKey(account), fmt.Append(nil, balance+amount, " ", b.padding), 0); err != nil {
		b.tb.Error(err)
	}
}

func (b *bank) open() {
	tx := b.from.LockAny(0)
	defer tx.Unlock()

	for account := range b.accounts {
		b.book(tx, account, 0)
	}
}

func (b *bank) transfer(r *rand.Rand, times int) {
	for range times {
		tx := b.from.LockAny(0)
		b.book(tx, r.IntN(b.accounts), -1)
		b.book(tx, r.IntN(b.accounts), 1)
		tx.Unlock()
	}
}

// audit returns the sum of the copies, and how many are absent.
func (b *bank) audit() (sum, absent int) {
	tx := b.to.LockAny(0)
	defer tx.Unlock()

	for account := range b.accounts {
		balance, found := balanceIn(tx, account)
		sum += balance
		if !found {
			absent++
		}
	}

	return sum, absent
}

// The owner may die between any two Batches.
func TestCopiesNeverHaveHalfOfATransaction(t *testing.T) {
	for name, c := range map[string]struct {
		accounts, padding int
		keptAside         bool
	}{
		"a few hot keys":                {accounts: 100},
		"more keys than a Batch takes":  {accounts: 12_000, keptAside: true},
		"more bytes than a Batch takes": {accounts: 200, padding: 3000, keptAside: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &bank{newStreamTest(t, StreamOptions{}), c.accounts, strings.Repeat("x", c.padding)}
				defer b.close()
				b.open()
				b.plan()
				b.wait(1)

				// Transfers go on while each Batch is on its way.
				var keptAside atomic.Bool
				meanwhile := rand.New(rand.NewPCG(2, 2))
				left := 20
				b.setFault(func(*Batch) (before, after error) {
					if sum, absent := b.audit(); (sum != 0) || (absent > 0) {
						t.Errorf("the copies add up to %d, and %d are absent; want 0 and none", sum, absent)
					}
					keptAside.CompareAndSwap(false, b.receiver.AsideBytes() > 0)
					left--
					if left > 0 {
						b.transfer(meanwhile, 10)
					}
					return nil, nil
				})

				r := rand.New(rand.NewPCG(1, 1))
				for range 3 {
					b.transfer(r, c.accounts)
					time.Sleep(200 * time.Millisecond)
				}
				b.wait(1)
				b.same()

				if (keptAside.Load() != c.keptAside) || (b.receiver.AsideBytes() != 0) {
					t.Errorf("kept aside: %v, want %v; %d bytes are left", keptAside.Load(), c.keptAside, b.receiver.AsideBytes())
				}
			})
		})
	}
}

func TestBacklogBeyondTheRoomForACutLosesNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &bank{newStreamTest(t, StreamOptions{}), 2000, strings.Repeat("x", 3000)}
		defer b.close()
		b.open()
		b.plan()
		b.wait(1)

		b.setFault(func(*Batch) (before, after error) {
			_, absent := b.audit()
			if kept := b.receiver.AsideBytes(); (absent > 0) || (kept > minAsideBytes) {
				t.Errorf("%d copies are absent, and %d bytes are kept aside; want none, and at most %d", absent, kept, minAsideBytes)
			}
			return nil, nil
		})
		b.transfer(rand.New(rand.NewPCG(1, 1)), 5000)
		b.wait(1)
		b.same()

		if f := b.streams.Figures(); (f.Lost != 0) || (f.Resyncs != 0) {
			t.Errorf("want no overflow and no refill: %+v", f)
		}
	})
}

// checkPosition holds the copies to their positions: all that differs from the owner's entries must be unseen.
func (s *streamTest) checkPosition() (unseenKeys int) {
	s.tb.Helper()
	unseen := s.streams.Unseen(handoff.Peer{ID: nodeID(0), Boot: 1}, s.run.Copies().Position)

	entries := content(s.from)
	for key, copied := range content(s.to) {
		number, name, _ := strings.Cut(key, "/")
		slot, _ := strconv.Atoi(number)
		if unseen.Named.Has(uint16(slot)) && !unseen.Keys[name] && (entries[key].value != copied.value) {
			s.tb.Fatalf("the copy of %q is %.20q and its entry %.20q, but the position has all of its changes", key, copied.value, entries[key].value)
		}
	}

	return len(unseen.Keys)
}

func TestCopiesAreWhatTheirPositionsSay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)

		faults := rand.New(rand.NewPCG(2, 2))
		s.setFault(func(b *Batch) (before, after error) {
			if b.Mode != Posted {
				time.Sleep(time.Duration(faults.IntN(3)) * time.Millisecond)
			}
			if faults.IntN(10) == 0 {
				return away(b)
			}
			return nil, nil
		})

		r := rand.New(rand.NewPCG(1, 1))
		behind := 0
		for round := range 60 {
			for range r.IntN(300) {
				i := r.IntN(600)
				if err := s.from.Set(uint16(i%3), accountKey(i), bytes.Repeat([]byte{byte(round)}, 4000), 0); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Duration(r.IntN(4000)) * time.Microsecond)
			synctest.Wait()
			behind += s.checkPosition()
		}

		s.wait(1)
		time.Sleep(2 * time.Second)
		if unseen := s.checkPosition(); (behind == 0) || (unseen > 0) {
			t.Errorf("%d keys were unseen on the way and %d at the end; want some, and then none", behind, unseen)
		}
	})
}

// replacePages makes the collection of writePages a new one in one step, as RENAME does.
func (s *streamTest) replacePages(n uint32, fill byte) {
	tx := s.from.LockAny(0)
	defer tx.Unlock()

	p := tx.Create(largeKey, engine.TypeHash, 0)
	for i := range n {
		if err := p.Put(i, bytes.Repeat([]byte{fill}, 1000)); err != nil {
			s.tb.Error(err)
		}
	}
	if err := p.Commit(); err != nil {
		s.tb.Error(err)
	}
	if err := tx.Set([]byte("version"), []byte{fill}, 0); err != nil {
		s.tb.Error(err)
	}
}

func TestLargeValueStaysUntilItsSuccessorIsComplete(t *testing.T) {
	const pages = 8000 // much more than may be kept aside

	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.replacePages(pages, 'a')
		s.plan()
		s.samePages()

		overtaken := false
		s.setFault(func(*Batch) (before, after error) {
			got := fills(s.to)
			version := strings.TrimPrefix(content(s.to)["0/version"].value, fmt.Sprint(engine.TypeString, "/"))
			if bytes.Count(got, []byte(version)) != pages {
				t.Errorf("beside version %q the copy has the %d pages %.20q; want %d of that version", version, len(got), got, pages)
			}

			overtaken = overtaken || ((version == "a") && hasKey(s.to, 1, "other"))
			return nil, nil
		})
		s.replacePages(pages, 'b')
		if err := s.from.Set(1, []byte("other"), nil, 0); err != nil {
			t.Fatal(err)
		}
		s.samePages()

		if !overtaken {
			t.Error("a key of another shard has waited for the large value")
		}
	})
}

func TestValueThatIsReplacedFasterThanItTravelsHoldsNoOtherKeyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.replacePages(6000, 0)
		s.plan()
		s.samePages()

		s.setFault(func(*Batch) (before, after error) {
			time.Sleep(10 * time.Millisecond)
			return nil, nil
		})
		for fill := range byte(10) {
			s.replacePages(6000, 1+fill)
			time.Sleep(5 * time.Millisecond)
		}
		synctest.Wait()

		version := content(s.to)["0/version"].value
		if got := fills(s.to); (version[len(version)-1] == 0) || ((got != nil) && (got[0] != version[len(version)-1])) {
			t.Errorf("the copies have version %q and the pages %.5q; want a later version, and its pages or none", version, got)
		}
		s.samePages()
	})
}

func TestRecordsOfASlotThatBeginsAnewAreNotAppliedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()

		number := uint64(0)
		take := func(fill func(b *Batch)) {
			number++
			b := &Batch{Stream: 1, Number: number}
			fill(b)
			if _, err := s.receiver.Receive(s.owner, b); err != nil {
				t.Fatal(err)
			}
		}

		take(func(b *Batch) {
			b.add(recordBegin, 5, rankFirst, s.beginning(5))
			b.add(recordBegin, 6, rankFirst, s.beginning(6))
		})
		take(func(b *Batch) {
			b.add(recordPut, 5, 0, []byte("k"), []byte("old"))
			b.add(recordPut, 6, 0, []byte("k"), []byte("current"))
			b.add(recordOpen, 0, 0)
		})
		if hasKey(s.to, 6, "k") {
			t.Error("a record was applied before its cut")
		}

		take(func(b *Batch) { b.add(recordBegin, 5, rankFirst, s.beginning(5)) })
		take(func(b *Batch) { b.add(recordCut, 0, 0) })
		if hasKey(s.to, 5, "k") || !hasKey(s.to, 6, "k") {
			t.Errorf("the copies are %v; want only that of slot 6", content(s.to))
		}

		// The sender dies before its next cut.
		take(func(b *Batch) {
			b.add(recordPut, 6, 0, []byte("l"), []byte("v"))
			b.add(recordOpen, 0, 0)
		})
		s.run.Adopt(targets([]int{0}, make([]int, handoff.MaxSlots)), false, func() {})
		s.receiver.ForgetEndedCuts()
		if hasKey(s.to, 6, "l") || !hasKey(s.to, 6, "k") || (s.receiver.AsideBytes() != 0) {
			t.Errorf("after the takeover the keys are %v, and %d bytes are kept; want k alone", content(s.to), s.receiver.AsideBytes())
		}
	})
}

func TestBulkJobCostsNoCopyOfAKeyWithAClass(t *testing.T) {
	const job = 2 * keylog.MaxWaiting

	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.5)
		defer s.close()

		classes, err := keyclass.ParseSetting([]string{"logins high session* quota=10%"})
		if err != nil {
			t.Fatal(err)
		}
		s.from.SetKeyClasses(classes)
		s.to.SetKeyClasses(classes)

		s.store("row", job, "1")
		s.store("session", 2000, "1")
		s.plan()
		s.wait(1)

		// Without memory for fingerprints, the bitmaps hit every key.
		s.streams.outdatedBytes.Add(minOutdatedBytes)
		s.setFault(away)
		s.store("row", job, "2")
		s.store("session", 1000, "2")

		s.setFault(func(*Batch) (before, after error) {
			if n := s.copied("session", 2000); n != 2000 {
				t.Errorf("%d of 2000 sessions have a copy", n)
			}
			return nil, nil
		})
		s.streams.CaughtUp(t.Context())
		s.setFault(nil)
		if rows := s.copied("row", job); (s.streams.Figures().Lost == 0) || (rows == job) {
			t.Errorf("the log has not overflowed: %d rows have a copy", rows)
		}

		s.wait(1)
		s.same()
	})
}
