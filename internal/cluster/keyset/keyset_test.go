package keyset

import "testing"

func fingerprintOf(key uint32) uint32 { return key * 2654435761 }

func hundredFrom(first uint32, mayGrow bool) (s Set) {
	for i := range uint32(100) {
		s.Add(fingerprintOf(first+i), mayGrow)
	}

	return s
}

func TestJoinedSetsNeverNameTooFew(t *testing.T) {
	for _, lists := range [][2]bool{{true, true}, {true, false}, {false, true}, {false, false}} {
		s := hundredFrom(0, lists[0])
		s.AddAll(hundredFrom(100, lists[1]), true)
		s.Sort()

		for key := range uint32(200) {
			if !s.Has(fingerprintOf(key)) {
				t.Fatalf("lists %v: key %d is missing", lists, key)
			}
		}
		if s.Coarse == (lists[0] && lists[1]) {
			t.Errorf("lists %v: coarse is %v", lists, s.Coarse)
		}
	}
}

func TestKeysThatChangeAgainAndAgainStayAnExactList(t *testing.T) {
	var s Set
	for i := range uint32(1000) {
		s.Add(i%3, false)
	}
	s.Sort()

	if s.Coarse || !s.Has(2) || s.Has(3) {
		t.Errorf("the set is %+v, want the list of three keys", s)
	}
}

func TestASetThatMayNotGrowKeepsItsSize(t *testing.T) {
	if s := hundredFrom(0, false); s.Bytes() != MinWords*wordBytes {
		t.Errorf("it takes %d bytes", s.Bytes())
	}
}
