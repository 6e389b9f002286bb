package replica

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

// withStream runs a test in virtual time.
func withStream(t *testing.T, fn func(t *testing.T, s *streamTest)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		fn(t, s)
	})
}

func (s *streamTest) write(slot uint16, key, value string) {
	s.tb.Helper()
	if err := s.from.Set(slot, []byte(key), []byte(value), 0); err != nil {
		s.tb.Fatal(err)
	}
}

// valueOf is empty for a key that is absent.
func valueOf(e *engine.Engine, slot uint16, key string) string {
	tx := e.LockAny(slot)
	defer tx.Unlock()

	it, _ := tx.Peek([]byte(key))
	return string(it.Value)
}

// resync has a slot begin anew, as after a heartbeat that differs.
func (s *streamTest) resync(slot uint16) {
	t := s.streams.all()[0]
	t.mu.Lock()
	defer t.mu.Unlock()

	t.resync(slot)
	t.kick.Notify()
}

// loseStream makes the next Batch a gap.
func (s *streamTest) loseStream() {
	in := s.receiver.inbound(s.owner, 0)
	in.mu.Lock()
	defer in.mu.Unlock()

	in.number += 5
}

// silence leaves the stream waiting for an answer, so that all further changes stay in its log.
func (s *streamTest) silence() {
	s.setFault(away)
	time.Sleep(2 * time.Second)
}

// fold brings the History of a slot up to date, as the barrier does.
func (s *streamTest) fold(slot uint16) {
	s.streams.ListUnconfirmed(new(handoff.SetOf([]handoff.Range{{First: slot, Last: slot}})))
	h := s.histories.History(slot).Clone()
	h.Extend(h.Writer, s.streams.tick(), s.from.Changes(slot, false))
	s.histories[slot].Store(h)
}

// reopen merges a slot again, with the receiver as its holder.
func (s *streamTest) reopen(slot uint16, holder handoff.Holder) {
	holder.Peer = holderOfTest
	member := topology.Member{ID: holder.ID, Boot: holder.Boot, State: topology.Active, Weight: 1, Host: "holder", Port: 1}
	view, err := topology.NewView(topology.Params{}, nil, []topology.Member{member}, nil)
	if err != nil {
		s.tb.Fatal(err)
	}

	s.from.SetServing(slot, false)
	s.fold(slot)
	s.from.Changes(slot, true)
	s.histories[slot].Store(s.openedAfter(s.histories.History(slot)))

	s.streams.Open(&handoff.Targets{View: view}, []handoff.Opened{{Slot: slot, Holders: []handoff.Holder{holder}}})
	s.from.SetServing(slot, true)
}

// plant gives the receiver a key that the owner lacks, as one that the owner has evicted.
func (s *streamTest) plant(slot uint16, key string) {
	tx := s.to.LockAny(slot)
	defer tx.Unlock()

	if err := tx.StoreReplica(&engine.Replica{Key: []byte(key), Value: []byte("v")}); err != nil {
		s.tb.Fatal(err)
	}
}

func TestHolderThatBeginsAnewLosesOnlyItsOutdatedKeys(t *testing.T) {
	const keys = 1000

	withStream(t, func(t *testing.T, s *streamTest) {
		s.store("current", keys, "1")
		s.store("written", keys, "1")
		s.store("deleted", keys, "1")
		s.plan()
		s.wait(1)
		stored := s.receiver.Figures().Stored

		s.silence()
		s.loseStream()
		s.store("written", keys, "2")
		for i := range keys {
			_, _ = s.from.Delete(uint16(i%jobSlots), fmt.Append(nil, "deleted", i))
		}

		s.setFault(func(*Batch) (before, after error) {
			if n := s.copied("current", keys); n != keys {
				t.Errorf("%d of %d unchanged keys have a copy", n, keys)
			}
			if _, follows := s.run.Copies().Of(0); follows && (s.receiver.inbound(s.owner, 0).stream > 1) {
				if (valueOf(s.to, 0, "written0") == "1") || hasKey(s.to, 0, "deleted0") {
					t.Error("an outdated key has outlasted the beginning of its slot")
				}
			}
			return nil, nil
		})
		time.Sleep(5 * time.Second)
		s.wait(1)

		s.same()
		if again := s.receiver.Figures().Stored - stored; again != keys {
			t.Errorf("%d values were sent again, want only the %d that were written", again, keys)
		}
	})
}

func TestFreshSlotKeepsOldValuesUntilTheNewOnesAreThere(t *testing.T) {
	const slot, keys = 5, 3 * burstKeys

	withStream(t, func(t *testing.T, s *streamTest) {
		writeAll := func(value string) {
			for i := range keys {
				s.write(slot, fmt.Sprint("k", i), value)
			}
		}
		writeAll("old")
		s.plan()
		s.wait(1)

		s.silence()
		s.reopen(slot, handoff.Holder{HasAll: true})
		writeAll("new")

		began := false
		s.setFault(func(b *Batch) (before, after error) {
			began = began || hasRecord(b, recordBegin)
			if n := s.to.SlotStats(slot).Keys; n != keys {
				t.Errorf("%d of %d keys have a copy", n, keys)
			}
			return nil, nil
		})
		s.wait(1)

		s.same()
		if !began {
			t.Error("the slot has not begun anew")
		}
	})
}

func TestSettlingRemovesTheKeysThatTheOwnerLacks(t *testing.T) {
	const slot = 5

	for name, c := range map[string]struct {
		holder handoff.Holder
		then   func(s *streamTest)
		stays  time.Duration
	}{
		"a follower": {then: func(*streamTest) {}},
		"a lender":   {holder: handoff.Holder{Lends: true}, then: func(*streamTest) {}, stays: handoff.KeepFor},
		"a lender that gets the History again": {holder: handoff.Holder{Lends: true}, stays: handoff.KeepFor, then: func(s *streamTest) {
			s.fold(slot)
			s.streams.Renew(slot)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withStream(t, func(t *testing.T, s *streamTest) {
				s.write(slot, "shared", "v")
				s.planBelow(slot + 1)
				time.Sleep(time.Second)

				s.plant(slot, "only there")
				s.reopen(slot, c.holder)
				time.Sleep(time.Second)
				c.then(s)

				if c.stays > 0 {
					time.Sleep(c.stays - 2*time.Second)
					if !hasKey(s.to, slot, "only there") {
						t.Error("a lent key has gone before the end of the loan")
					}
				}

				time.Sleep(2 * time.Second)
				s.same()
			})
		})
	}
}

// positionOf returns up to which stamp the receiver's copy claims to have the owner's changes.
func (s *streamTest) positionOf(slot uint16) keylog.Stamp {
	h := s.run.Copies().History(slot)
	if h == nil {
		return 0
	}

	return max(h.Position().Last(s.histories.History(slot).Writer), s.run.Copies().Position(slot))
}

// A takeover may come between any two Batches, and an old value below the position would never be found out.
func TestPositionNeverPassesAChangeThatTheHolderDidNotGet(t *testing.T) {
	const slots = 4 * opened // more than one Batch begins or ends

	// Slot 0 stays, and with it the stream.
	end := func(s *streamTest) { s.planBelow(1) }
	resume := func(s *streamTest) { s.planBelow(slots) }
	grow := func(s *streamTest) { s.planBelow(2 * slots) } // the new ones begin first
	resync := func(s *streamTest) {
		for slot := range uint16(slots) {
			s.resync(slot)
		}
	}

	type steps []func(s *streamTest)
	for name, c := range map[string]struct{ before, after steps }{
		"the slots end":                  {before: steps{end}},
		"they end and come back":         {steps{end}, steps{resume}},
		"they end and come back twice":   {steps{end}, steps{resume, end, resume}},
		"a resync":                       {before: steps{resync}},
		"a resync, and the end":          {steps{resync}, steps{end}},
		"a resync, the end and a return": {steps{resync}, steps{end, grow}},
		"the stream begins anew":         {before: steps{(*streamTest).loseStream}},
		"it begins anew after their end": {before: steps{end, (*streamTest).loseStream}},
	} {
		t.Run(name, func(t *testing.T) {
			withStream(t, func(t *testing.T, s *streamTest) {
				writeAll := func(value string) {
					for slot := range uint16(slots) {
						s.write(slot, "k", value)
					}
				}
				writeAll("old")
				resume(s)
				time.Sleep(time.Second)
				if n := s.to.Stats().ReplicaKeys; n != slots {
					t.Fatalf("%d of %d keys have a copy", n, slots)
				}

				s.silence()
				for _, step := range c.before {
					step(s)
				}
				time.Sleep(10 * time.Millisecond)
				writeAll("new")
				changed := s.streams.tick()
				time.Sleep(10 * time.Millisecond)
				for _, step := range c.after {
					step(s)
				}

				s.setFault(func(*Batch) (before, after error) {
					for slot := uint16(0); (slot < slots) && !t.Failed(); slot++ {
						if (s.positionOf(slot) >= changed) && (valueOf(s.to, slot, "k") == "old") {
							t.Errorf("slot %d has the old value at a position beyond its change", slot)
						}
					}
					return nil, nil
				})
				time.Sleep(5 * time.Second)

				if s.positionOf(0) < changed {
					t.Error("the position stands still")
				}
			})
		})
	}
}
