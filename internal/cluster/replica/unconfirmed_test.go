package replica

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/changes"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// judges returns what the owner's changes mean for the receiver's copy of each slot, were the two to meet now.
func (s *streamTest) judges() (all [jobSlots]*changes.Judge) {
	for slot := range uint16(jobSlots) {
		s.fold(slot)

		own := s.run.Copies().History(slot).Clone()
		own.Extend(own.Writer, s.run.Copies().Position(slot), s.to.Changes(slot, false))
		all[slot] = own.JudgedBy(s.histories.History(slot))
	}

	return all
}

// redate gives the keys of store a TTL.
func (s *streamTest) redate(prefix string, keys int, ttl time.Duration) {
	for i := range keys {
		tx := s.from.LockAny(uint16(i % jobSlots))
		tx.SetDeadline(fmt.Append(nil, prefix, i), tx.Now()+ttl.Milliseconds())
		tx.Unlock()
	}
}

func TestLaggingFollowerLosesOnlyTheUnconfirmedKeys(t *testing.T) {
	const keys = 1000

	lag := func(s *streamTest) {
		s.store("login", keys, "v")
		s.plan()
		s.wait(1)
		s.store("confirmed", keys, "2")
		s.wait(1)
		s.setFault(away)
	}

	for name, c := range map[string]struct {
		lag      func(s *streamTest)
		outdated map[string]int
	}{
		"in the log": {lag, map[string]int{"login": 0, "confirmed": 0, "written": keys, "expired": 0, "renewed": 0, "shortened": keys, "first": keys}},
		"after an overflow": {(*streamTest).overflow,
			map[string]int{"login": 0, "logout": keys, "written": keys, "expired": 0, "renewed": 0, "shortened": keys, "first": keys}},
		"after a flush": {func(s *streamTest) {
			lag(s)
			s.from.Flush()
		}, map[string]int{"login": keys, "confirmed": keys}},
		"after a flush of another database": {func(s *streamTest) {
			lag(s)
			s.from.Keyspace(nil).In(3).FlushDB()
		}, map[string]int{"login": 0, "written": keys}},
	} {
		t.Run(name, func(t *testing.T) {
			withStream(t, func(t *testing.T, s *streamTest) {
				for _, prefix := range []string{"confirmed", "written", "expired", "renewed", "shortened", "first"} {
					s.store(prefix, keys, "1")
				}
				s.redate("expired", keys, 10*time.Second)
				s.redate("renewed", keys, time.Hour)
				s.redate("shortened", keys, time.Hour)

				c.lag(s)
				s.store("written", keys, "2")
				s.redate("renewed", keys, 2*time.Hour)
				s.redate("shortened", keys, time.Second)
				s.redate("first", keys, time.Hour)
				time.Sleep(20 * time.Second)
				for more := true; more; {
					_, more = s.from.Sweep()
				}

				judges := s.judges()
				for prefix, want := range c.outdated {
					got := 0
					for i := range keys {
						if engine.VerdictOf(judges[i%jobSlots], 0, fmt.Append(nil, prefix, i)).Outdated {
							got++
						}
					}
					if got != want {
						t.Errorf("the copies of %d keys %s* are outdated, want %d", got, prefix, want)
					}
				}
			})
		})
	}
}

// The one that is ahead may take over, and then has to judge the other's copy.
func TestHolderListsChangesOnlyWhileASecondOneLacksThem(t *testing.T) {
	const slot = 5

	withStream(t, func(t *testing.T, s *streamTest) {
		second := newStreamTest(t, StreamOptions{})
		defer second.close()
		holders := map[string]*streamTest{"0": s, "2": second}
		s.streams.o.Post = nil
		s.streams.o.Send = func(ctx context.Context, to handoff.Peer, addr string, b *Batch) (Ack, error) {
			return holders[addr].send(ctx, to, addr, b)
		}
		lists := func(key string) bool {
			isKey := func(r changes.Record) bool { return r.Key == uint64(engine.Fingerprint([]byte(key))) }
			return slices.ContainsFunc(s.to.Changes(slot, false).Records, isKey)
		}

		s.plan()
		s.wait(1)
		s.write(slot, "alone", "v")
		s.wait(1)
		if lists("alone") || (s.to.Changes(slot, false).Floor == 0) {
			t.Errorf("the only holder has the log %+v, want a floor and no key", s.to.Changes(slot, false))
		}

		both := s.placementBelow(handoff.MaxSlots)
		both.Members = append(both.Members, Target{Peer: handoff.Peer{ID: nodeID(2), Boot: 1}, Addr: "2"})
		both.Want = 2
		both.Holders = func(_ uint16, room []int) []int { return append(room, 0, 2) }
		s.streams.Plan(both)
		s.wait(2)

		second.setFault(away)
		s.write(slot, "lagging", "v")
		time.Sleep(5 * time.Second)
		if !lists("lagging") {
			t.Error("a change that the second holder lacks is not listed")
		}

		second.setFault(nil)
		time.Sleep(5 * time.Second)
		if lists("lagging") {
			t.Error("a change that both holders have is still listed")
		}
	})
}

// The taker removes a key that lags, so the giver's failure right after the handover would lose a session that was only renewed.
func TestAgreementWaitsForASlowTakerOfKeptCopies(t *testing.T) {
	const slot = 5

	silentFor := func(d time.Duration) func(*streamTest) {
		return func(s *streamTest) {
			end := time.Now().Add(d)
			s.setFault(func(b *Batch) (before, after error) {
				if time.Now().Before(end) {
					return away(b)
				}
				return nil, nil
			})
		}
	}
	backlog := func(s *streamTest) {
		s.setFault(func(*Batch) (before, after error) {
			time.Sleep(20 * time.Millisecond)
			return nil, nil
		})
		for i := range 200 {
			s.write(slot, fmt.Sprint("large", i), strings.Repeat("x", 100<<10))
		}
	}

	for name, c := range map[string]struct {
		fault   func(*streamTest)
		arrives bool
		limit   time.Duration
	}{
		"a healthy taker":            {fault: silentFor(0), arrives: true, limit: 2 * gatherFor},
		"a pause":                    {fault: silentFor(500 * time.Millisecond), arrives: true, limit: slowTakerWait},
		"a taker that stays silent":  {fault: silentFor(time.Hour), limit: slowTakerWait},
		"a stream with much to send": {fault: backlog, limit: takerWait},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMoveTest(t, 1, StreamOptions{})
				defer m.close()
				m.copy()
				time.Sleep(250 * time.Millisecond)

				c.fault(m.streamTest)
				m.write(slot, "session", "renewed")
				m.from.SetServing(slot, false)

				began := time.Now()
				m.streams.AwaitTaker(holderOfTest, new(handoff.SetOf([]handoff.Range{{First: slot, Last: slot}})))
				if arrived, took := hasKey(m.to, slot, "session"), time.Since(began); (arrived != c.arrives) || (took > c.limit) {
					t.Errorf("the last change has arrived: %v, after %v; want %v, within %v", arrived, took, c.arrives, c.limit)
				}
			})
		})
	}
}

// The key is absent for the client, so the stream takes its change for one that no follower needs.
func TestKeyThatChangesAfterItsRemovalWasLeftOutIsOutdated(t *testing.T) {
	const keys = 1000

	for name, change := range map[string]func(s *streamTest){
		"set": func(s *streamTest) { s.store("expired", keys, "2") },
		"deleted": func(s *streamTest) {
			for i := range keys {
				if _, err := s.from.Delete(uint16(i%jobSlots), fmt.Append(nil, "expired", i)); err != nil {
					s.tb.Fatal(err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStream(t, func(t *testing.T, s *streamTest) {
				s.store("expired", keys, "1")
				s.redate("expired", keys, 10*time.Second)
				s.overflow()

				time.Sleep(20 * time.Second)
				for more := true; more; {
					_, more = s.from.Sweep()
				}
				change(s)

				judges := s.judges()
				for i := range keys {
					if !engine.VerdictOf(judges[i%jobSlots], 0, fmt.Append(nil, "expired", i)).Outdated {
						t.Fatalf("the copy of expired%d counts as current", i)
					}
				}
			})
		})
	}
}
