package replica

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

func TestStreamFollowedOneBatchForEachRoundTrip(t *testing.T) {
	const roundTrip = 2 * time.Millisecond
	const eachMilli = 1000 // a million a second
	millis := 500
	if testing.Short() {
		millis = 100
	}

	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		s.setFault(func(b *Batch) (before, after error) {
			if b.Mode != Posted {
				<-time.After(roundTrip)
			}
			return nil, nil
		})
		s.plan()
		s.wait(1)

		longest := int64(0)
		for milli := range millis {
			s.store(fmt.Sprint(milli%100, ":"), eachMilli, strings.Repeat("v", 100))
			<-time.After(time.Millisecond)
			longest = max(longest, s.streams.Figures().Targets[0].LagMs)
		}
		s.wait(1)

		f := s.streams.Figures()
		t.Logf("%d writes in %d ms, with a lag of at most %d ms", f.Targets[0].Sent, millis, longest)
		if f.Lost != 0 || longest > 10 || f.Targets[0].Sent != uint64(millis*eachMilli) {
			t.Errorf("%+v", f)
		}
	})
}

func TestReplicatingAChangeAllocatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()

		var reply resp.Writer
		args := make([][]byte, 2)
		s.streams.o.Post = func(to handoff.Peer, _ string, b *Batch) bool {
			command := b.Command(to.ID, s.owner.Boot)
			_, args[1], _ = bytes.Cut(command[len(packedCommand):len(command)-2], []byte("\r\n"))
			return s.receiver.ServeBrief(s.owner.ID, args, &reply, func() bool { return false })
		}
		s.plan()
		s.wait(1)

		key := []byte("key")
		tick := time.NewTicker(2 * gatherFor)
		defer tick.Stop()
		write := func() {
			if err := s.from.Set(1, key, key, 0); err != nil {
				t.Fatal(err)
			}
			<-tick.C
		}
		for range 2 * windowBatches {
			write()
		}
		s.wait(1)

		const writes = 20 // within one window
		before := s.receiver.Figures().Stored
		allocations := testing.AllocsPerRun(writes, write)
		if stored := s.receiver.Figures().Stored - before; allocations > 0 || stored < writes {
			t.Errorf("%v allocations for each of %d copies", allocations, stored)
		}
	})
}

func TestRefillSentWhatTheHolderCouldNotKeep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.75)
		defer s.close()
		if err := s.to.SetMaxBytes(2 << 20); err != nil {
			t.Fatal(err)
		}

		value := strings.Repeat("v", 500)
		s.store("cold", 40_000, value)
		s.store("hot", 500, value)
		s.read("hot", 500)
		<-time.After(10 * time.Second)

		s.plan()
		s.streams.Wait(t.Context(), 1, Mark{})

		kept := s.to.Stats().Keys
		if sent := s.streams.Figures().Targets[0].Sent; int64(sent) > 2*kept || s.copied("hot", 500) != 500 {
			t.Errorf("%d values were sent and %d kept, with %d of 500 hot ones", sent, kept, s.copied("hot", 500))
		}
	})
}

// read reads keys of store.
func (s *streamTest) read(prefix string, keys int) {
	for i := range keys {
		if _, _, err := s.from.Get(uint16(i%jobSlots), fmt.Append(nil, prefix, i), nil); err != nil {
			s.tb.Fatal(err)
		}
	}
}

func TestReadsHadEveryKeyListed(t *testing.T) {
	for name, memory := range map[string]int64{"roomy": 32 << 20, "filling up": 6 << 20} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharingTest(t, StreamOptions{}, 0.25)
			defer s.close()
			if err := s.to.SetMaxBytes(memory); err != nil {
				t.Fatal(err)
			}
			s.store("k", 20_000, strings.Repeat("v", 150))
			s.plan()
			s.wait(1)

			var listed atomic.Int64
			s.setFault(func(b *Batch) (before, after error) {
				b.list.each(func(_ uint16, k listedKey) {
					if k.reads == 0 {
						listed.Add(1)
					}
				})
				return nil, nil
			})
			for range 30 {
				s.read("k", 100)
				<-time.After(time.Second)
			}

			if n := listed.Load(); n > 500 || (n == 0) != (name == "roomy") {
				t.Errorf("a holder that is %s is told %d names for 100 hot keys", name, n)
			}
		})
	}
}

func TestRefillTellsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStreamTest(t, StreamOptions{Rate: 2000})
		defer s.close()
		s.store("k", 40_000, "v")
		s.plan()

		<-time.After(10*time.Second + 100*time.Millisecond)
		half := s.streams.Figures().Targets[0].Refill
		began := time.Now()
		s.wait(1)

		if half.Keys != 40_000 || half.LeftKeys < 18_000 || half.LeftKeys > 24_000 || (half.Left-time.Since(began)).Abs() > 2*time.Second {
			t.Errorf("%+v, and the rest took %v", half, time.Since(began))
		}
		if end := s.streams.Figures().Targets[0].Refill; end != (Refill{}) {
			t.Errorf("at the end: %+v", end)
		}
	})
}

func TestFewReadsHadAllKeysWalkedEveryTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		if err := s.to.SetMaxBytes(2 << 20); err != nil {
			t.Fatal(err)
		}
		s.store("hot", 100, strings.Repeat("v", 150))
		s.plan()
		s.wait(1)

		// In one burst they would arrive shard by shard, and displace the copies of the first shards only.
		for i := range 12_000 {
			if err := s.from.Set(uint16(i%jobSlots), fmt.Append(nil, "cold", i), bytes.Repeat([]byte("v"), 150), 0); err != nil {
				t.Fatal(err)
			}
			if i%100 == 0 {
				time.Sleep(2 * gatherFor)
			}
		}
		s.streams.Wait(t.Context(), 1, Mark{})

		// A walk notes at how many hits it began.
		walkedAt := func() int64 {
			synctest.Wait()
			return s.streams.plan.Load().receivers[0].heat.walkedHits
		}
		readFor := func(seconds int) {
			for range seconds {
				s.read("cold", 100)
				<-time.After(time.Second)
			}
		}

		readFor(30)
		before := walkedAt()
		lacking := 100 - s.copied("hot", 100)

		// Touches are in no sample of hits, so only a round can bring these copies back.
		for i := range 100 {
			tx := s.from.LockAny(uint16(i % jobSlots))
			tx.Touch(fmt.Append(nil, "hot", i))
			tx.Unlock()
		}
		readFor(15)
		if copied := s.copied("hot", 100); lacking < 50 || copied != 100 {
			t.Errorf("%d of 100 keys lacked a copy, and %d have one after their use", lacking, copied)
		}

		readFor(40)
		if walkedAt() != before {
			t.Error("a round has walked 12,000 keys for 8,500 reads")
		}

		readFor(60)
		if walkedAt() == before {
			t.Error("no round has walked the keys, though there was a read for each")
		}
	})
}

// Keys that must not idle fill the list of uses again after each round.
func TestLongListOfUsesBeganRoundsWithoutAnyRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharingTest(t, StreamOptions{}, 0.25)
		defer s.close()
		if err := s.to.SetMaxBytes(2 << 20); err != nil {
			t.Fatal(err)
		}
		s.plan()
		s.store("cold", 12_000, strings.Repeat("v", 150))
		<-time.After(time.Minute)
		synctest.Wait()

		receiver := s.streams.plan.Load().receivers[0]
		receiver.mu.Lock()
		receiver.used = pendingUses{uses: make([]engine.Use, receiver.mostUses()/2), complete: true}
		before := receiver.heat.began
		receiver.mu.Unlock()

		<-time.After(5 * time.Second)
		synctest.Wait()

		if receiver.heat.began != before {
			t.Error("a round has begun")
		}
	})
}
