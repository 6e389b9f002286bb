package engine

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine/internal/rank"
)

// An owner marks all keys within its own quota, whatever fits at their holder.
func TestHolderAskedAgainForCopiesOfAClassThatItHadEvicted(t *testing.T) {
	slowUnderRace(t)
	s := newSite(t, Options{ReplicaShare: 0.25, KeyClasses: classesOf(t, "logins high key-s* quota=50%")})
	wants := func(idle Heat) bool {
		k := KeyHeat{Slot: upper(0), Name: dbkey.Append(nil, 0, []byte("key-s")), Heat: rank.Promised | idle, Size: siteValue}
		_, wanted := s.CheckReplica(k, false, 0, s.clock.now())
		return wanted
	}

	s.flood(siteKeys)
	if !wants(rank.MaxIdle) {
		t.Errorf("an idle key is not wanted within the quota")
	}

	for from := 0; from < 3*siteQuota; from += 100 {
		s.clock.add(5000)
		s.logIn("s", from, from+100)
	}
	if wants(200) || wants(rank.MaxIdle) {
		t.Errorf("a key is wanted that is older than all which were evicted")
	}
	if !wants(10) {
		t.Errorf("a key is not wanted that is newer than most which stay")
	}
}

func TestClassKeptTheMemoryAboveALoweredLimit(t *testing.T) {
	o := Options{KeyClasses: classesOf(t, "logins high key-s* quota=50%")}
	eachSite(t, o, func(t *testing.T, s *site) {
		const logins, limit = siteKeys * 2 / 5, siteLimit / 4
		s.logIn("s", 0, logins)
		s.flood(siteKeys)

		if err := s.SetMaxBytes(limit); err != nil {
			t.Fatal(err)
		}

		if used := s.used.Load(); used > limit {
			t.Errorf("%d of %d bytes are used", used, limit)
		}
		s.wantAll("s", lower, logins-siteKeys/9, logins)

		// The final check bounds the open chunks by the present limit.
		if err := s.SetMaxBytes(siteLimit); err != nil {
			t.Fatal(err)
		}
	})
}

func TestBuffersShrankTheQuotaOfAClass(t *testing.T) {
	slowUnderRace(t)
	const logins = siteQuota * 9 / 10

	s := newSite(t, Options{Policy: "lru"})
	s.logIn("s", 0, logins)
	s.BookOutside(siteLimit / 2)
	s.FitOutside()
	s.flood(2 * siteKeys)
	s.wantAll("s", lower, 0, logins)

	s.BookOutside(0)
	s.FitOutside()
}

func TestPromisedCopiesFilledTheShareAndWritesSearchedInVain(t *testing.T) {
	slowUnderRace(t)
	s := newSite(t, Options{ReplicaShare: 0.25, KeyClasses: classesOf(t, "logins high key-s* quota=18%")})
	s.flood(siteKeys)

	for i := range 3 * siteQuota {
		if i%100 == 0 {
			s.clock.add(5000)
		}

		// Each segment that the hand passes is a birth.
		births := s.births.Load()
		s.logIn("s", i, i+1)
		if passed := s.births.Load() - births; passed > 1000 {
			t.Fatalf("login %d has passed %d segments; %+v", i, passed, s.KeyClasses())
		}
	}
}
