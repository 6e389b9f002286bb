package replica

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

var holderOfTest = handoff.Peer{ID: nodeID(0), Boot: 1}.Process()

// bothWaysToAsk are the merge at the owner, and the lags for a merge elsewhere.
var bothWaysToAsk = map[string]func(s *streamTest) func(slot uint16) *reconcile.Missed{
	"Missed": func(s *streamTest) func(uint16) *reconcile.Missed {
		return func(slot uint16) *reconcile.Missed { return s.streams.Missed(holderOfTest, slot).By(reconcile.Gap{}) }
	},
	"Lags": func(s *streamTest) func(uint16) *reconcile.Missed {
		lags := s.streams.Lags(new(handoff.SetOf([]handoff.Range{{First: 0, Last: jobSlots}})))
		return func(slot uint16) *reconcile.Missed { return lags[slot][0].By(reconcile.Gap{}) }
	},
}

// missed counts how many of the keys of store the copies are said to lack.
func missed(of func(slot uint16) *reconcile.Missed, prefix string, keys int) (n int) {
	for i := range keys {
		if of(uint16(i % jobSlots)).Keys.Has(engine.Fingerprint(fmt.Append(nil, prefix, i))) {
			n++
		}
	}

	return n
}

// redate gives the keys of store a TTL.
func (s *streamTest) redate(prefix string, keys int, ttl time.Duration) {
	for i := range keys {
		tx := s.from.LockAny(uint16(i % jobSlots))
		tx.SetDeadline(fmt.Append(nil, prefix, i), tx.Now()+ttl.Milliseconds())
		tx.Unlock()
	}
}

func TestExpiryOrOverflowOutdatedTheWrongCopies(t *testing.T) {
	for name, ask := range bothWaysToAsk {
		for _, overflows := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", overflow ", overflows), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSharingTest(t, StreamOptions{}, 0.25)
					defer s.close()
					for _, prefix := range []string{"expired", "renewed", "shortened", "first"} {
						s.store(prefix, 1000, "v")
					}
					s.redate("expired", 1000, time.Minute)
					s.redate("renewed", 1000, time.Hour)
					s.redate("shortened", 1000, time.Hour)

					want := map[string]int{"expired": 0, "renewed": 0, "shortened": 1000, "first": 1000}
					if overflows {
						s.overflow()
						want["login"] = 0
						want["logout"] = 1000
					} else {
						s.plan()
						s.wait(1)
						s.setFault(away)
					}

					s.redate("renewed", 1000, 2*time.Hour)
					s.redate("shortened", 1000, time.Second)
					s.redate("first", 1000, time.Hour)
					<-time.After(2 * time.Minute)
					for more := true; more; {
						_, more = s.from.Sweep()
					}
					if hasKey(s.from, 0, "expired0") {
						t.Fatal("nothing has expired")
					}

					of := ask(s)
					for prefix, count := range want {
						if n := missed(of, prefix, 1000); n != count {
							t.Errorf("the copies of %d keys %s* count as old, want %d", n, prefix, count)
						}
					}
				})
			})
		}
	}
}

func TestRenewedCopyUndidAFlushThatItHadMissed(t *testing.T) {
	for name, ask := range bothWaysToAsk {
		// Asking may end the copies, so each flush has a stream of its own.
		afterSilence := func(t *testing.T) *streamTest {
			s := newSharingTest(t, StreamOptions{}, 0.25)
			s.store("login", 1000, "v")
			s.plan()
			s.wait(1)
			s.setFault(away)

			return s
		}

		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := afterSilence(t)
				defer s.close()

				s.from.Keyspace(nil).In(3).FlushDB()
				if of := ask(s); !slices.Equal(of(0).Flushed, []engine.DB{3}) || missed(of, "login", 1000) != 0 {
					t.Errorf("after a flush of another database: %+v", of(0))
				}

				flushed := s.from.Now()
				s.from.Flush()
				of := ask(s)
				if byTime := (of(0).Since != 0) && (of(0).Since <= flushed); !byTime && (missed(of, "login", 1000) != 1000) {
					t.Errorf("a further flush at %d counts neither by its time nor by its keys: %+v", flushed, of(0))
				}
			})

			synctest.Test(t, func(t *testing.T) {
				s := afterSilence(t)
				defer s.close()

				s.from.Flush()
				if n := missed(ask(s), "login", 1000); n != 1000 {
					t.Errorf("after a flush of all, %d of 1000 copies count as old", n)
				}
			})
		})
	}
}

func TestEndedCopiesLackTheChangesOfAMergedBranch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		s.plan()
		s.wait(1)
		s.setFault(away)

		first := s.from.Now() - time.Minute.Milliseconds()
		s.streams.Merged(0, first, true)
		s.store("imported", 1, "v")

		if got := s.streams.Missed(holderOfTest, 0); got.Since != first || len(got.Keys.Words) != 0 {
			t.Errorf("%+v, want no key and the time %d", got, first)
		}
	})
}

func TestWriteThatHadArrivedCountedAsMissedForLackOfAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		s.plan()
		s.wait(1)

		s.store("arrived", 1, "v")
		<-time.After(10 * time.Millisecond)
		s.setFault(away)
		s.store("lost", 1, "v")
		<-time.After(10 * time.Millisecond)

		// The holder takes the owner for dead, and its copies take over.
		s.run.Adopt(targets([]int{0}, make([]int, handoff.MaxSlots)), false, func() {})
		gap, copied := new(s.run.History(0)).CopiedFrom()
		if !copied || !hasKey(s.to, 0, "arrived0") {
			t.Fatalf("no copies have taken over: %+v", s.run.History(0))
		}

		all := s.streams.Missed(holderOfTest, 0)
		of := func(uint16) *reconcile.Missed { return all.By(gap) }
		if len(all.Posted) != 2 || missed(of, "arrived", 1) != 0 || missed(of, "lost", 1) != 1 {
			t.Errorf("of %+v, the copies lack %+v", all, all.By(gap))
		}
	})
}

func TestEarlierRestartsLeftNoRoomForWhatCopiesHadMissed(t *testing.T) {
	var m missedChanges
	now := int64(1_000_000)

	for boot := range uint64(6) {
		holder := &target{peer: handoff.Peer{ID: nodeID(0), Boot: boot}}
		for slot := range uint16(engine.Slots / 2) {
			m.end(holder, slot, copyFull, now, keylog.Stamp(now)*keylog.StampsPerMilli)
		}

		if known := m.holders[holder.peer.Process()]; known != engine.Slots/2 || len(m.ended) > maxEnded {
			t.Fatalf("after %d restarts, %d slots of the last process are known, and %d in all", boot, known, len(m.ended))
		}
		now += time.Minute.Milliseconds()
	}
}

func TestLagOfTheLatestHolderFitsIntoAnInventory(t *testing.T) {
	var m missedChanges
	var latest uint64
	for boot := range int64(100) {
		holder := &target{peer: handoff.Peer{ID: nodeID(0), Boot: uint64(boot)}}
		m.end(holder, 0, copyFull, boot, keylog.Stamp(boot)*keylog.StampsPerMilli)
		latest = holder.peer.Process()
	}

	lags := map[uint16][]reconcile.Lag{}
	m.addLags(lags, new(handoff.SetOf([]handoff.Range{{First: 0, Last: 0}})))

	if sent := (reconcile.Branch{}).WithLags(lags[0]).Lags; sent[0].Holder != latest {
		t.Errorf("the inventory has %+v; want %d first", sent, latest)
	}
}

// The agreement that gives a slot away may never arrive. Its copies then take over, and clients renew them.
func TestCopiesOfASlotThatIsGivenAwayHaveItsAcknowledgedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()

		s.plan()
		s.store("login", 1, "v")
		written := s.from.Now()
		s.wait(1)

		time.Sleep(100 * time.Millisecond)
		s.from.SetServing(0, false)
		s.streams.Plan(Placement{
			Members: []Target{{Peer: handoff.Peer{ID: nodeID(0), Boot: 1}, Addr: "0"}, {Peer: s.owner}, {}},
			Self:    1,
			Want:    1,
			Serving: s.from.Serving,
			Holders: func(_ uint16, room []int) []int { return append(room, 0) },
			Owner: func(slot uint16) int {
				if slot == 0 {
					return 2
				}
				return 1
			},
		})

		for name, ask := range bothWaysToAsk {
			lacks := ask(s)(0)
			if (lacks.Since <= written) || (lacks.Since > s.from.Now()) || (lacks.Len() > 0) {
				t.Errorf("%s: the copies are said to lack %+v, after a write at %d", name, lacks, written)
			}
		}
	})
}
