package ledger

import (
	"testing"
	"testing/synctest"
	"time"
)

// world is a process whose entries fill a limit of 400 MiB. Its figures are MiB.
type world struct {
	*Ledger
	t                      *testing.T
	live, buffers, garbage int64
	outside, unused        int64
	noEviction             bool
	collections            int
	cost                   time.Duration
	evicting               func()
}

func (w *world) BookOutside(n int64) { w.outside = n / Step }
func (w *world) FitOutside()         { w.evicting() }
func (w *world) MostOutside() int64  { return 200 * Step }
func (w *world) Vacant() int64       { return w.Unused() }
func (w *world) Full() bool          { return w.unused == 0 }
func (w *world) Held() int64         { return (w.live + w.buffers + w.garbage) * Step }
func (w *world) Growth() int64       { return 0 }

func (w *world) Unused() int64 {
	if w.noEviction {
		return 0
	}
	return max(w.unused, w.outside) * Step
}

func (w *world) Collect() {
	w.garbage = 0
	w.collections++
	<-time.After(w.cost)
}

// pass balances the ledger for a while, as a node does.
func (w *world) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		w.Balance()
	}
}

func (w *world) displaces(when string, want int64) {
	w.t.Helper()
	if w.outside != want {
		w.t.Errorf("%s: the entries leave %d MiB, want %d; booked: %v", when, w.outside, want, w.Bytes())
	}
}

// inWorld runs a test in a settled process that uses 20 MiB of a grant of 28.
func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, live: 20, evicting: func() {}}
		w.Ledger = New(Options{Grant: 28 * Step, Base: 12 * Step, Entries: w, Process: w})
		w.Count(func() int64 { return w.buffers * Step })

		w.pass(time.Second)
		w.collections = 0
		test(w)
	})
}

func TestTwoPurposesWereGivenTheSameRoom(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Set(Tracking, 0, 10*Step)
		first := w.Book(Changes, 16*Step)
		second := w.Book(Training, 26*Step)
		w.displaces("at once, with their margins", 52)

		w.pass(time.Minute)
		w.displaces("however long the work takes", 52)

		w.live += 42
		w.pass(time.Minute)
		w.displaces("once it is allocated", 52)

		w.live -= 42
		first()
		first()
		second()
		w.Balance()
		w.displaces("afterwards", 2)
	})
}

func TestEntriesDoNotGrowIntoMemoryThatIsStillResident(t *testing.T) {
	inWorld(t, func(w *world) {
		giveBack := w.Book(Changes, 40*Step)
		w.live += 40
		giveBack()

		for range 50 {
			w.pass(time.Millisecond)
			w.displaces("given back, but in use", 32)
		}

		w.live -= 40
		w.garbage = 40
		w.pass(recheckAfter + time.Second)
		w.displaces("collected", 0)
	})
}

func TestProcessSparesWhatIsLeftOfItsGrantAndLeeway(t *testing.T) {
	inWorld(t, func(w *world) {
		w.noEviction = true
		w.o.Leeway = 2 * Step
		w.live = 10
		w.buffers = 12
		w.garbage = 10

		if admitted, spared := w.Admit(8*Step), w.Spares(8*Step); admitted || !spared {
			t.Errorf("8 MiB are admitted: %v, and spared: %v; want them only spared", admitted, spared)
		}
		if w.Spares(9 * Step) {
			t.Error("9 MiB are spared, want no more than the 8 that are left")
		}
	})
}

func TestGarbageDisplacesNoEntries(t *testing.T) {
	inWorld(t, func(w *world) {
		w.garbage = 100
		w.Balance()
		w.displaces("garbage", 0)

		w.garbage = 100
		w.Book(Changes, 4*Step)()
		w.displaces("a booking beside garbage", 0)

		w.live = 128
		w.Balance()
		w.displaces("a table, seen once", 0)

		w.cost = time.Second
		w.Balance()
		w.displaces("seen twice", 100)

		w.garbage = 50
		w.Balance()
		w.displaces("too early to collect", 100)

		<-time.After(grace + time.Second)
		w.unused = 101 // they are still changing, so no bulk change is over
		w.Balance()
		w.displaces("too long above the limit", 150)
	})
}

func TestAnIdleProcessWithRoomIsLeftAlone(t *testing.T) {
	inWorld(t, func(w *world) {
		w.unused = 300
		w.live = 60
		w.pass(time.Minute)

		w.collections = 0
		w.pass(time.Minute)
		if patience := w.Balance(); w.collections > 0 || patience < recheckAfter {
			w.t.Errorf("%d collections, patience %s", w.collections, patience)
		}
	})
}

func TestGarbageOfAFillDoesNotStayResident(t *testing.T) {
	inWorld(t, func(w *world) {
		w.garbage = 5
		for w.unused = 300; w.unused > 280; w.unused-- {
			w.pass(time.Millisecond)
		}
		during := w.collections

		w.pass(time.Second)
		if during > 0 || w.garbage > 0 {
			w.t.Errorf("%d collections during the fill, %d MiB of garbage after it", during, w.garbage)
		}
	})
}

func TestRoomForABufferIsMadeBeforeAndGivenBackAfter(t *testing.T) {
	inWorld(t, func(w *world) {
		w.garbage = 15
		w.Expect(40 * Step)
		w.Balance()
		w.displaces("before it is made", 36)

		w.buffers = 40
		w.Balance()
		w.displaces("while it is held", 32)

		w.buffers = 0
		w.garbage = 40
		w.Balance()
		w.displaces("afterwards", 0)
	})
}

func TestRoomThatEntriesCannotGiveIsRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		if booked, _ := w.Grow(Scripts, 213*Step); booked > 0 || w.Admit(213*Step) {
			w.t.Error("more than half of the limit is granted")
		}
		w.displaces("refused", 0)

		w.noEviction = true
		if !w.Admit(12*Step) || w.Admit(13*Step) {
			w.t.Error("without eviction, only the grant is there")
		}

		if embedded := New(Options{Grant: 16 * Step, Entries: w}); !embedded.Admit(300 * Step) {
			w.t.Error("an embedded node refuses")
		}
		w.displaces("embedded", 200)
	})
}

func TestAScriptBooksWhileAnEvictionWaitsForItsShard(t *testing.T) {
	inWorld(t, func(w *world) {
		w.evicting = func() { w.Grow(Scripts, 20*Step) }
		w.Balance()
		w.Expect(4 * Step)
		w.Book(Training, 0)
		w.displaces("with room for its next allocations", 20)
	})
}

func TestConnectionsDisplacedMoreThanTheyHeld(t *testing.T) {
	inWorld(t, func(w *world) {
		w.live += 15
		w.Set(Connections, 40*Step, 0)
		w.Balance()
		w.displaces("estimated too high", 7)
	})
}

func TestFullNodeWasCollectedEveryTenSeconds(t *testing.T) {
	for live, most := range map[int64]int{26: 0, 34: 2} { // within the grant, and beyond it
		inWorld(t, func(w *world) {
			tenMinutes := func() {
				for range 60 {
					w.garbage = 8
					w.pass(recheckAfter)
				}
			}
			w.Set(Garbage, 0, 16*Step)
			w.live = live
			tenMinutes()

			w.collections = 0
			tenMinutes()
			if w.collections > most {
				t.Errorf("%d MiB are live: %d collections were forced, want %d at most", live, w.collections, most)
			}
		})
	}
}

func TestEntriesGetBackWhatBecomesGarbageAfterALongTime(t *testing.T) {
	inWorld(t, func(w *world) {
		w.live = 60
		w.pass(time.Hour)
		w.displaces("in use", 32)

		w.live = 20
		w.garbage = 40
		w.pass(recheckAfter<<mostRechecksInVain + time.Second)
		w.displaces("garbage", 0)
	})
}
