package engine

import (
	"testing"
	"testing/synctest"
	"time"
)

// pass lets virtual time go by and returns how many rounds the sweeper made.
func pass(e *Engine, d time.Duration) int64 {
	before := e.rounds.Load()
	<-time.After(d)
	synctest.Wait()
	return e.rounds.Load() - before
}

func TestIdleEngineDoesNotWake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newBackground(t, Options{MaxBytes: 8 << 20})
		for i := range 4 * busyReads {
			mustSet(t, e, slotFor(i), keyFor(i), nil, int64(i%2)*(e.Now()+86_400_000))
		}
		if !e.clock.runs() {
			t.Error("a busy engine reads the real clock")
		}
		pass(e, 2*time.Second)
		for i := range 4 * busyReads {
			_, _, _ = e.Get(slotFor(i), keyFor(i), nil)
			if n := pass(e, time.Second); n != 0 || e.recent() != e.Now() {
				t.Fatalf("second %d: %d rounds, the clock is %d ms late", i, n, e.Now()-e.recent())
			}
		}
		for range 2 * busyReads {
			e.tick()
		}
		for range 3 * clockSweeps {
			pass(e, sweepEvery/2)
			if e.Now()-e.recent() > sweepEvery.Milliseconds() {
				t.Fatalf("after a burst of reads the clock is %d ms late", e.Now()-e.recent())
			}
		}
	})
}

func TestSleepingSweeperExpiresOnTime(t *testing.T) {
	key := []byte("key")
	for name, give := range map[string]func(*Txn, int64){
		"SET":    func(tx *Txn, at int64) { _ = tx.Set(key, nil, at) },
		"EXPIRE": func(tx *Txn, at int64) { tx.SetDeadline(key, at) },
	} {
		synctest.Test(t, func(t *testing.T) {
			e := newBackground(t, Options{MaxBytes: 8 << 20})
			for _, had := range []int64{0, 1} {
				for _, ttl := range []time.Duration{time.Millisecond, time.Second, time.Hour, 3 * time.Hour} {
					mustSet(t, e, 1, key, nil, had*(e.Now()+7_200_000))
					pass(e, time.Minute)
					tx := e.LockAny(1)
					give(tx, e.Now()+ttl.Milliseconds())
					tx.Unlock()
					if n := pass(e, ttl+sweepEvery); n > 5 || e.Stats().Keys != 0 {
						t.Errorf("%s for %s: %d keys after %d rounds", name, ttl, e.Stats().Keys, n)
					}
				}
			}
		})
	}
}

func TestSweeperFollowsAClockThatJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClock()
		e, err := New(Options{MaxBytes: 8 << 20, Now: c.now})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		e.SetServing(1, true)
		mustSet(t, e, 1, []byte("key"), nil, c.in(3_600_000))
		pass(e, time.Second)
		c.add(3_600_001)
		pass(e, sweepEvery)
		if e.Stats().Keys != 0 {
			t.Error("the key is still stored")
		}
	})
}

func TestSleepingSweeperReturnsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		changed := make(chan struct{}, 1)
		e := newBackground(t, Options{MaxBytes: 16 << 20, OnChange: changed})
		for i := range 1000 {
			mustSet(t, e, slotFor(i), keyFor(i), make([]byte, 4000), 0)
		}
		pass(e, time.Minute)
		<-changed
		e.Flush()
		pass(e, sweepEvery)
		if e.arena.Touched() > 1<<20 || len(changed) == 0 {
			t.Errorf("%d bytes are left, %d signals", e.arena.Touched(), len(changed))
		}
	})
}
