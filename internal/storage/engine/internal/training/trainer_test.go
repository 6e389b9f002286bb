package training

import (
	"cmp"
	"errors"
	"slices"
	"testing"
)

// store has rows of 1,000 bytes. A dictionary is the size to which it shrinks them, and takes 100,000.
type store struct {
	rows, current, next, now int64
	full, outdated           bool
	err                      error
}

func (s *store) Affords(int64) bool                       { return !s.full }
func (s *store) Current(int) int64                        { return s.current }
func (s *store) Make(int, [][]byte) (int64, int64, error) { return s.next, 100_000, s.err }

func (s *store) Sample(int) ([][]byte, int64) {
	return slices.Repeat([][]byte{nil}, int(min(s.rows, 60))), s.rows * 1000
}

func (s *store) StoredBytes(d int64, values [][]byte) int64 {
	return cmp.Or(d, 1000) * int64(len(values))
}
func (s *store) Install(int64) bool { return !s.outdated }

func trainerOf(s *store) *Trainer[int, int64] {
	t := &Trainer[int, int64]{Store: s, Now: func() int64 { return s.now }}
	t.Reset(false, nil)
	return t
}

func wait(t *Trainer[int, int64], group, rows int) {
	for range rows {
		t.Wait(group, 1000)
	}
}

func TestOnlyDictionariesThatPayAreKept(t *testing.T) {
	for name, tc := range map[string]struct {
		store    store
		kept     bool
		rejected int64
	}{
		"first":            {store{rows: 1000, next: 200}, true, 0},
		"better":           {store{rows: 1e6, current: 200, next: 170}, true, 0},
		"hardly better":    {store{rows: 1e6, current: 200, next: 190}, false, 1},
		"saves too little": {store{rows: 120, next: 200}, false, 1},
		"outdated":         {store{rows: 1000, next: 200, outdated: true}, false, 1},
		"failed":           {store{rows: 1000, next: 200, err: errors.New("no")}, false, 1},
		"few samples":      {store{rows: 7, next: 200}, false, 0},
		"no room":          {store{rows: 1000, next: 200, full: true}, false, 0},
	} {
		trainer := trainerOf(&tc.store)
		if kept := trainer.Train(0); kept != tc.kept || trainer.Rejected.Load() != tc.rejected {
			t.Errorf("%s: kept is %v, with %d rejected", name, kept, trainer.Rejected.Load())
		}
	}
}

func TestGroupWithMostWaitingComesFirst(t *testing.T) {
	trainer := trainerOf(&store{})
	for group := range 2 * maxGroups {
		wait(trainer, group, 10)
	}
	if _, due := trainer.Due(); due || len(trainer.groups) != maxGroups {
		t.Fatalf("due is %v, with %d groups", due, len(trainer.groups))
	}

	wait(trainer, 1, 40)
	wait(trainer, 2, 50)
	if group, _ := trainer.Due(); group != 2 {
		t.Errorf("group %d is due", group)
	}
}

func TestPausesGrowWhileTrainingIsInVain(t *testing.T) {
	s := &store{rows: 1000, next: 1000}
	trainer := trainerOf(s)

	for _, pause := range []int64{1000, 4000, 16_000, 64_000, 64_000} {
		trainer.Train(0)
		wait(trainer, 0, 40)

		s.now += pause - 1
		_, early := trainer.Due()
		s.now++
		if _, due := trainer.Due(); early || !due {
			t.Fatalf("the pause is not %d ms", pause)
		}
	}
}

func TestOnlyRepeatedDriftAsksForATraining(t *testing.T) {
	for name, other := range map[string][2]int{"gain": {1000, 400}, "size": {2000, 400}} {
		s := &store{rows: 1000, next: 200}
		trainer := trainerOf(s)
		trainer.Train(0)
		s.now += firstPause

		var m Meter
		usual := [2]int{1000, 200}
		for round, sizes := range [][2]int{usual, other, usual, other, other} {
			for range driftValues {
				m.Add(sizes[0], sizes[1])
			}

			trainer.Watch(0, &m, 0)
			if _, due := trainer.Due(); due != (round == 4) {
				t.Errorf("%s, round %d: due is %v", name, round, due)
			}
		}
	}
}
