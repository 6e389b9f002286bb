package engine

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/keyclass"
)

const (
	siteLimit = 2 << 20
	siteValue = 500
	siteKeys  = siteLimit / (siteValue + 36) // that would fill it
	siteQuota = siteKeys * 15 / 100          // keys
)

func classesOf(tb testing.TB, lines ...string) []keyclass.Class {
	classes, err := keyclass.ParseAll(lines)
	if err != nil {
		tb.Fatal(err)
	}
	return classes
}

// site is an engine that serves the lower slots and has copies of the upper ones. "key-s" is a class, whose keys
// look like the rows, "key-r".
type site struct {
	*Engine
	t     *testing.T
	clock *clock
	rows  int
}

func newSite(t *testing.T, o Options) *site {
	o.MaxBytes = siteLimit
	o.Shards = 2
	o.Seed = 1
	if o.KeyClasses == nil {
		o.KeyClasses = classesOf(t, "logins high key-s*")
	}

	e, c := newHalves(t, o)
	return &site{Engine: e, t: t, clock: c}
}

func eachSite(t *testing.T, o Options, test func(t *testing.T, s *site)) {
	slowUnderRace(t)
	for _, policy := range append(Policies(), PolicyCustom) {
		o.Policy = policy
		if policy == PolicyCustom {
			o.Custom = new(loggedIn)
		}
		if policy == "noeviction" {
			continue
		}

		t.Run(policy, func(t *testing.T) {
			s := newSite(t, o)
			test(t, s)
			verifyAll(t, s.Engine)
		})
	}
}

func siteKey(kind string, i int) []byte { return fmt.Appendf(nil, "key-%s%07d", kind, i) }

// write stores a key, and a copy if those have a share. Rows are read, and expire last.
func (s *site) write(kind string, i int) {
	s.clock.add(1)
	c := Replica{Key: siteKey(kind, i), Value: make([]byte, siteValue), Deadline: s.clock.in(1e8)}
	if kind == "r" {
		c.Heat = hottest
		c.Deadline += 1e8
	}

	mustSet(s.t, s.Engine, lower(i), c.Key, c.Value, c.Deadline)
	if kind == "r" {
		_, _, _ = s.Get(lower(i), c.Key, c.Value[:0])
	}
	if s.KeepsReplicas() {
		if err := storeReplica(s.Engine, upper(i), c); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *site) flood(rows int) {
	for range rows {
		s.rows++
		s.write("r", s.rows)
	}
}

func (s *site) logIn(kind string, from, to int) {
	for i := from; i < to; i++ {
		s.write(kind, i)
		s.flood(2)
	}
}

func (s *site) count(kind string, slot func(int) uint16, from, to int) (n int) {
	for i := from; i < to; i++ {
		if has(s.Engine, slot(i), siteKey(kind, i)) {
			n++
		}
	}
	return n
}

func (s *site) wantAll(kind string, slot func(int) uint16, from, to int) {
	s.t.Helper()
	if n := s.count(kind, slot, from, to); n != to-from {
		s.t.Errorf("%d of %d keys are left; %+v", n, to-from, s.KeyClasses())
	}
}

func TestIdleKeysOfAClassWereEvictedWithTheirCopies(t *testing.T) {
	eachSite(t, Options{ReplicaShare: 0.25}, func(t *testing.T, s *site) {
		s.logIn("s", 0, siteQuota)
		s.flood(2 * siteKeys)
		s.NoteLeaving() // the share shrinks
		s.flood(siteKeys / 2)

		s.wantAll("s", lower, 0, siteQuota)
		s.wantAll("s", upper, 0, siteQuota)
		if rows := s.count("r", lower, 0, s.rows); rows < siteKeys*2/5 {
			t.Errorf("only %d rows are left", rows)
		}

		before := s.KeyClasses()[0]
		for i := range siteQuota {
			s.SetServing(upper(i), true)
		}
		if after := s.KeyClasses()[0]; after.Bytes != before.Bytes+before.ReplicaBytes || after.ReplicaBytes != 0 {
			t.Errorf("a takeover has made %+v of %+v", after, before)
		}
	})
}

func TestClassBeyondItsQuotaKeepsTheRecentlyUsed(t *testing.T) {
	eachSite(t, Options{ReplicaShare: 0.25}, func(t *testing.T, s *site) {
		const users, batch, all = 50, 100, 2500
		for from := 0; from < all; from += batch {
			s.logIn("s", from, from+batch)
			s.clock.add(2000)
			for i := range users {
				_, _, _ = s.Get(lower(i), siteKey("s", i), nil)
			}
		}
		s.clock.add(surveyEvery)
		s.flood(3 * siteKeys)

		s.wantAll("s", lower, 0, users)
		s.wantAll("s", lower, all-siteQuota+users, all)
		s.wantAll("s", upper, all-siteQuota, all)
		if c := s.KeyClasses()[0]; c.Bytes > c.Quota*3/2 || c.ReplicaBytes > c.ReplicaQuota*5/4 || c.Evicted == 0 {
			t.Errorf("the class does not give way: %+v", c)
		}
	})
}

func TestQuotaIsNoCap(t *testing.T) {
	s := newSite(t, Options{Policy: "lru"})
	s.flood(siteKeys)
	for i := range 2 * siteKeys {
		s.write("s", i)
	}

	s.wantAll("s", lower, siteKeys*3/2, 2*siteKeys)
}

func TestForgottenSessionsSeemedNewWhenTheirTimeWrapped(t *testing.T) {
	s := newSite(t, Options{Policy: "lru"})
	wait := func(seconds int) {
		for range seconds / 4 {
			s.clock.add(4000)
			s.ageClasses()
		}
	}

	s.logIn("s", 0, siteQuota)
	wait(200)
	s.logIn("s", siteQuota, 2*siteQuota)
	wait(840)
	s.flood(3 * siteKeys)

	s.wantAll("s", lower, siteQuota, 2*siteQuota)
}

func TestFullEngineRefusedArrivalsOfAClass(t *testing.T) {
	eachSite(t, Options{}, func(t *testing.T, s *site) {
		s.flood(siteKeys)
		slot := func(int) uint16 { return lower(0) }
		s.OpenWindow(lower(0), 1<<20)

		arrive := func(a Arrival) {
			a.Value = make([]byte, siteValue)
			a.Deadline = s.clock.in(1e6)
			if _, err := s.AddToWindow(lower(0), 0, a); err != nil {
				t.Fatal(err)
			}
		}
		for i := range siteQuota {
			arrive(Arrival{Key: siteKey("s", i), Lent: i%2 == 0})
		}
		for i := range siteKeys {
			arrive(Arrival{Key: siteKey("h", i), Heat: hottest, Urgent: i%2 == 0})
		}

		s.wantAll("s", slot, 0, siteQuota)
	})
}

func TestNoWriteFailsForAClass(t *testing.T) {
	o := Options{MaxValue: siteLimit, KeyClasses: classesOf(t, "logins high key-s* quota=60%")}
	eachSite(t, o, func(t *testing.T, s *site) {
		s.logIn("s", 0, siteKeys/2)

		var writers sync.WaitGroup
		for slot := range uint16(2) {
			writers.Go(func() {
				err := s.Set(slot, []byte("huge"), make([]byte, siteLimit*2/3), s.clock.in(1e9))
				if err != nil {
					t.Error(err)
				}
			})
			if !s.Evicts() {
				writers.Wait() // such a policy does not wait for a busy shard
			}
		}
		writers.Wait()

		s.logIn("s", 0, siteKeys/2)
		for _, limit := range []int64{siteLimit / 8, siteLimit} {
			if err := s.SetMaxBytes(limit); err != nil {
				t.Fatal(err)
			}
			s.flood(10)
		}
	})
}

func TestWritersAtOnceBreakNoPromise(t *testing.T) {
	s := newSite(t, Options{})
	slot := func(int) uint16 { return 0 } // its shard has nothing else to give
	var writers sync.WaitGroup

	for kind, keys := range map[string]int{"s": siteQuota, "r": 2 * siteKeys} {
		writers.Go(func() {
			for i := range keys {
				if err := s.Set(uint16('s'-kind[0]), siteKey(kind, i), make([]byte, siteValue), 0); err != nil {
					t.Error(err)
				}
			}
		})
	}
	s.SetKeyClasses(classesOf(t, "renamed high key-s*"))
	writers.Wait()

	s.wantAll("s", slot, 0, siteQuota)
	verifyAll(t, s.Engine)
}

func TestClassesChangeWhileTheEngineRuns(t *testing.T) {
	s := newSite(t, Options{Policy: "lru"})
	s.logIn("s", 0, siteQuota)
	s.flood(2 * siteKeys)
	for i := range siteQuota {
		s.write("t", i)
	}
	carts := s.count("t", lower, 0, siteQuota) // unread among rows that are all read, some have gone already

	s.SetKeyClasses(classesOf(t, `carts high db0:"key-t"* db1:"key-s"*`))
	s.flood(3 * siteKeys)

	if n := s.count("t", lower, 0, siteQuota); n != carts || n < siteQuota/2 {
		t.Errorf("%d of %d keys of the new class are left", n, carts)
	}
	if key := siteKey("s", 0); s.InKeyClass(0, key) || !s.InKeyClass(1, key) {
		t.Error("what counts as high does not follow the classes")
	}
	if n := s.count("s", lower, 0, siteQuota); n != 0 {
		t.Errorf("%d keys of the former class are left", n)
	}
	verifyAll(t, s.Engine)
}

// The mark goes along in a handover, where a full node evicts its own keys for each that has it.
func TestNewClassOfAFullEnginePromisesOnlyItsQuota(t *testing.T) {
	s := newSite(t, Options{Policy: "lru"})
	s.flood(2 * siteKeys)
	s.SetKeyClasses(classesOf(t, "rows high key-r*"))

	promised := 0
	for i := range s.rows + 1 {
		tx := s.LockAny(lower(i))
		if tx.Heat(siteKey("r", i)).IsPromised() {
			promised++
		}
		tx.Unlock()
	}

	if (promised < siteQuota/2) || (promised > 2*siteQuota) {
		t.Errorf("%d keys are promised before the next eviction; want about the quota, %d", promised, siteQuota)
	}
}

func TestClassOutlastsAWarmRestart(t *testing.T) {
	slowUnderRace(t)
	for _, limit := range []int64{siteLimit, siteLimit / 2} {
		o := Options{File: filepath.Join(t.TempDir(), "warm"), KeyClasses: classesOf(t, "logins high key-s*")}
		s := newSite(t, o)
		s.logIn("s", 0, siteQuota/2)
		s.flood(2 * siteKeys)
		s.Close()

		o.MaxBytes = limit
		o.Shards = 2
		o.Now = s.clock.now
		s.Engine, _ = newTest(t, o)
		s.flood(2 * siteKeys)

		s.wantAll("s", lower, 0, siteQuota/2)
		verifyAll(t, s.Engine)
	}
}

func TestClassEndedTheShelterOfLocks(t *testing.T) {
	s := newSite(t, Options{})
	s.flood(siteKeys)

	tx := s.LockAny(lower(0))
	err := tx.Acquire(siteKey("l", 0), []byte("1"), s.clock.in(1e8))
	tx.Unlock()
	if err != nil {
		t.Fatal(err)
	}

	s.logIn("s", 0, siteKeys)
	s.wantAll("l", lower, 0, 1)
}
