package engine

import (
	"testing"
)

// inLowerHalf tells the slots that a site serves at first.
func inLowerHalf(slot uint16) bool { return slot < Slots/2 }

// takeOver makes the site the heir of the upper slots.
func (s *site) takeOver(keys int) {
	s.GrowQuotas(Growth{Times: 1, Usual: inLowerHalf, Coming: func(uint16) bool { return true }})
	for i := range keys {
		s.SetServing(upper(i), true)
	}
}

// floodOwn is flood without copies, which a served slot would refuse.
func (s *site) floodOwn(rows int) {
	for range rows {
		s.rows++
		s.clock.add(1)
		mustSet(s.t, s.Engine, lower(s.rows), siteKey("r", s.rows), make([]byte, siteValue), s.clock.in(2e8))
		_, _, _ = s.Get(lower(s.rows), siteKey("r", s.rows), nil)
	}
}

func TestHeirEvictedKeysThatWereWithinTheirQuota(t *testing.T) {
	eachSite(t, Options{ReplicaShare: 0.25}, func(t *testing.T, s *site) {
		s.logIn("s", 0, siteQuota)
		s.flood(siteKeys)

		s.takeOver(siteQuota)
		s.SetKeyClasses(classesOf(t, "renamed high key-s*"))
		s.floodOwn(2 * siteKeys)

		s.wantAll("s", lower, 0, siteQuota)
		s.wantAll("s", upper, 0, siteQuota)
	})
}

func TestGrownQuotaGivesItsMemoryBack(t *testing.T) {
	s := newSite(t, Options{Policy: "lru", ReplicaShare: 0.25})
	s.logIn("s", 0, siteQuota)
	s.takeOver(siteQuota)
	s.floodOwn(2 * siteKeys)

	s.EndGrowth()
	s.floodOwn(3 * siteKeys)

	if c := s.KeyClasses()[0]; c.Quota != c.UsualQuota || c.Bytes > c.Quota*3/2 || c.Bytes < c.Quota {
		t.Errorf("%+v", c)
	}
}

func TestNoClassGrowsAtTheCostOfAnother(t *testing.T) {
	s := newSite(t, Options{ReplicaShare: 0.25, KeyClasses: classesOf(t, "logins high key-s* quota=30%", "locks high key-l* quota=10%")})
	for _, copies := range []bool{false, true} {
		s.GrowQuotas(Growth{Copies: copies, Times: 1000, Usual: inLowerHalf})
	}

	var keys, replicas int64
	for _, c := range s.KeyClasses() {
		keys += c.Quota
		replicas += c.ReplicaQuota
		if c.Quota <= c.UsualQuota || c.Quota != c.MostQuota || c.ReplicaQuota < c.MostReplicaQuota-1 {
			t.Errorf("%+v", c)
		}
	}
	if keys > siteLimit*60/100 || replicas > siteLimit/4 {
		t.Errorf("of %d bytes, %d are promised to keys and %d to replicas", siteLimit, keys, replicas)
	}
}

func TestClassThatOverflowsLeftNewCopiesNoRoom(t *testing.T) {
	s := newSite(t, Options{ReplicaShare: 0.25})
	s.logIn("s", 0, siteQuota)

	for copiesPerKey, part := range map[float64]int64{1.5: 95, 2: 80} {
		s.GrowQuotas(Growth{Copies: true, Times: 2, CopiesPerKey: copiesPerKey, Usual: inLowerHalf})

		if got := (100*s.KeyClasses()[0].ReplicaQuota + s.replicaLimit()/2) / s.replicaLimit(); got != part {
			t.Errorf("with %g copies for each key, the quota is %d %% of the share, want %d", copiesPerKey, got, part)
		}
	}
}

func TestBuffersCostAClassItsCopies(t *testing.T) {
	s := newSite(t, Options{ReplicaShare: 0.25})
	s.logIn("s", 0, siteQuota)
	s.flood(siteKeys)

	s.BookOutside(siteLimit * 45 / 100)
	s.FitOutside()
	s.flood(siteKeys)

	s.wantAll("s", lower, 0, siteQuota)
	s.wantAll("s", upper, 0, siteQuota)
	if rows, st := s.count("r", lower, 0, s.rows), s.Stats(); rows < siteKeys/10 || st.ReplicaBytes > siteLimit/4 {
		t.Errorf("%d rows are left, beside %d bytes of copies", rows, st.ReplicaBytes)
	}
}

func TestStockClassTakesNoKeyOfAnotherClass(t *testing.T) {
	classes := classesOf(t, `mine high db1:""* se*`, "stock high sess:* session:* sf_s*")
	classes[1].Stock = true
	promises := newSite(t, Options{KeyClasses: classes}).promises.Load()

	for _, c := range []struct {
		db    DB
		key   string
		class int
	}{{0, "sess:1", 0}, {1, "sess:1", 0}, {0, "session:1", 0}, {0, "sf_s1", 1}, {1, "sf_s1", 0}, {0, "row", noClass}} {
		if got := promises.of(c.db, []byte(c.key)); got != c.class {
			t.Errorf("%s in database %d has class %d, want %d", c.key, c.db, got, c.class)
		}
	}
}
