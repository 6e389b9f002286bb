package replica

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/keyset"
	"github.com/ringcache/ringcache/internal/storage/keylog"
)

const jobSlots = 500

// store writes so many keys into the first slots.
func (s *streamTest) store(prefix string, keys int, value string) {
	s.tb.Helper()
	for i := range keys {
		if err := s.from.Set(uint16(i%jobSlots), fmt.Append(nil, prefix, i), []byte(value), 0); err != nil {
			s.tb.Fatal(err)
		}
	}
}

// copied counts how many of the keys of store have a copy.
func (s *streamTest) copied(prefix string, keys int) (n int) {
	for i := range keys {
		if hasKey(s.to, uint16(i%jobSlots), fmt.Sprint(prefix, i)) {
			n++
		}
	}

	return n
}

func away(*Batch) (before, after error) { return errors.New("away"), nil }

// overflow has a job fill the queue of a silent receiver, and then deletes keys that it has.
func (s *streamTest) overflow() {
	s.store("login", 1000, "v")
	s.store("logout", 1000, "v")
	s.plan()
	s.wait(1)

	s.setFault(away)
	s.store("job", keylog.MaxWaiting+3*burstKeys, "1")
	s.store("job", keylog.MaxWaiting+3*burstKeys, "2")
	<-time.After(400 * time.Millisecond)
	s.store("job", keylog.MaxWaiting+3*burstKeys, "3")

	for i := range 1000 {
		if _, err := s.from.Delete(uint16(i%jobSlots), fmt.Append(nil, "logout", i)); err != nil {
			s.tb.Fatal(err)
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if n, _ := s.streams.Wait(ctx, 1, Mark{}); n != 0 {
		s.tb.Errorf("%d copies while nothing arrives", n)
	}

	// Each shard counts its records in steps.
	waiting, _ := s.streams.all()[0].follower.Backlog()
	if f := s.streams.Figures(); waiting > keylog.MaxWaiting+keylog.MaxWaiting/100 || f.Lost == 0 || f.Targets[0].LagMs < 400 {
		s.tb.Errorf("%d changes wait: %+v", waiting, f)
	}
}

// A crash may come between any two Batches.
func TestWriteBurstErasedTheCopiesOfOtherKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		s.overflow()

		s.setFault(func(*Batch) (before, after error) {
			if n := s.copied("login", 1000); n != 1000 {
				t.Errorf("%d of 1000 unchanged keys have a copy", n)
			}
			if s.receiver.Figures().Stored > keylog.MaxWaiting/2 && s.copied("logout", 1000) > 0 {
				t.Error("deletes wait behind the queue")
			}
			return nil, nil
		})
		s.wait(1)
		s.same()

		full, partial := s.streams.Syncs()
		if f := s.streams.Figures(); f.Resyncs != 0 || full != 1 || partial != 1 || s.streams.outdatedBytes.Load() != 0 {
			t.Errorf("%d full and %d partial syncs, %d bytes of fingerprints: %+v", full, partial, s.streams.outdatedBytes.Load(), f)
		}
	})
}

func TestOverflowWithoutMemoryForFingerprintsLeavesNoOldValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		s.streams.outdatedBytes.Add(minOutdatedBytes) // as if other receivers had taken it
		s.overflow()
		if more := s.streams.outdatedBytes.Load() - minOutdatedBytes; more > jobSlots*keyset.MinWords*fingerprintBytes {
			t.Errorf("fingerprints take %d bytes beyond their bound", more)
		}

		s.setFault(nil)
		s.streams.CaughtUp(t.Context())
		if old, kept := s.copied("logout", 1000), s.copied("login", 1000); old > 0 || kept < 700 {
			t.Errorf("%d deleted and %d unchanged keys have a copy, of 1000 each", old, kept)
		}

		s.wait(1)
		s.same()
	})
}

func TestHotKeysOverflowedTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{})
		defer s.close()
		s.plan()
		s.wait(1)

		s.setFault(away)
		for round := range 2 * keylog.MaxWaiting / 100 {
			s.store("counter", 100, fmt.Sprint(round))
		}
		s.setFault(nil)
		s.wait(1)
		s.same()

		if f := s.streams.Figures(); f.Lost != 0 || f.Targets[0].Sent > keylog.MaxWaiting/4 {
			t.Errorf("for 100 keys: %+v", f)
		}
	})
}

func TestOutdatedKeysNeverNameTooFew(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var keys keyset.Set
		all := make([]uint32, 1+r.IntN(300))
		growing := r.IntN(400)
		for i := range all {
			all[i] = r.Uint32() >> r.IntN(32)
			keys.Add(all[i], i < growing)
		}

		w := writer{t: new(target), b: new(Batch)}
		keys.Sort()
		w.outdated(0, &keys, 0)
		w.b.each(func(r record) { keys = parseOutdated(&r) })

		for _, fingerprint := range all {
			if !keys.Has(fingerprint) || (keys.Coarse && growing >= len(all)) {
				t.Fatalf("%x of %d keys, with memory for %d: %+v", fingerprint, len(all), growing, keys)
			}
		}
	}
}

func TestRenewAmidAnOverflowLeavesNoOldValue(t *testing.T) {
	withStream(t, func(t *testing.T, s *streamTest) {
		s.overflow()
		if s.streams.outdatedBytes.Load() == 0 {
			t.Fatal("no fingerprints are pending")
		}

		for slot := range uint16(jobSlots) {
			s.streams.Renew(slot)
		}
		s.setFault(nil)
		s.streams.CaughtUp(t.Context())

		if old := s.copied("logout", 1000); old > 0 {
			t.Errorf("%d of 1000 deleted keys have a copy", old)
		}

		s.wait(1)
		s.same()
	})
}
