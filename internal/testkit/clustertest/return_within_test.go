package clustertest

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// slowDisks is a full cluster with files, whose nodes wait so long for one that saves.
func slowDisks(t *testing.T, s *Sim, dir string, wait time.Duration) *heated {
	h := newFullWithCopies(t, s, func(o *node.Options) {
		o.MaxMemory = 4 << 20
		o.WarmDir = dir
		o.ReturnWithin = wait
		o.KeyClasses = []string{"sessions high sess* quota=8%"}
	})
	h.flood("more", 5000)
	h.write("sess", sessionsOnSlowDisks)
	pass(5 * time.Second)

	return h
}

const sessionsOnSlowDisks = 150

// idle lets time pass, in which clients rewrite a few rows.
func (h *heated) idle(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); pass(time.Minute) {
		h.write("more0-", 20)
	}
}

func TestRestartOnASlowDiskMadeTheOtherNodesEvict(t *testing.T) {
	for _, c := range []struct {
		name       string
		wait, away time.Duration
		keeps      bool
	}{
		{"by default", 0, 3 * time.Minute, false},
		{"beyond the place", 5 * time.Minute, 3 * time.Minute, true},
		{"beyond the life of the file", 15 * time.Minute, 12 * time.Minute, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				h := slowDisks(t, s, dir, c.wait)
				keys := h.servedKeys()

				h.drain("b")
				h.idle(c.away)
				h.join("b", "a")

				if left := h.servedKeys(); (left >= keys*93/100) != c.keeps {
					t.Errorf("%d of %d keys are left", left, keys)
				}
				wantNoFading(t, s)
			})
		})
	}
}

func TestSessionsGetReplicasWhileASaverIsAwaited(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		h := slowDisks(t, s, dir, time.Hour)
		h.drain("b")
		pass(10 * time.Second)

		die(s, "c")
		s.Settled(everySlot()...)
		for i := range sessionsOnSlowDisks {
			if !h.read("sess" + strconv.Itoa(i)) {
				t.Fatalf("session %d is lost", i)
			}
		}
	})
}

func TestReturnWithinDoesNotLengthenTheWaitAfterACrash(t *testing.T) {
	for _, story := range []string{"crash", "crash, save", "save, crash"} {
		t.Run(story, func(t *testing.T) {
			dir := t.TempDir()
			simulate(t, func(t *testing.T, s *Sim) {
				h := slowDisks(t, s, dir, time.Hour)
				h.join("d", "a")
				h.replicated()

				for event := range strings.SplitSeq(story, ", ") {
					if event == "save" {
						h.drain("b")
						continue
					}
					die(s, "c")
					s.Settled(everySlot()...)
				}

				pass(engine.PlaceFor + time.Second)
				if s.Get("a").Node.Engine().KeepsPlace() {
					t.Error("the crashed node still has its place")
				}
			})
		})
	}
}

func TestNodeThatLoadedForTooLongOffersReturnWithin(t *testing.T) {
	for wait, want := range map[time.Duration]bool{0: true, 5 * time.Minute: false} {
		dir := t.TempDir()
		simulate(t, func(t *testing.T, s *Sim) {
			awayWithFile(t, s, dir, func(o *node.Options) {
				o.Replicas = 1
				o.ReturnWithin = wait
			}, "b")

			slowly := func(o *node.Options) { o.Engine.OnLoad = func(engine.Load) { pass(145 * time.Second) } }
			comeBack(t, s.Open("b", slowly, "a:7001"))

			notes := strings.Join(statusAtA(t, s).Notes, "; ")
			if strings.Contains(notes, "b:7001 took longer to save and load") != want || strings.Contains(notes, "`return-within: 4m`") != want {
				t.Errorf("with %v the notes are: %s", wait, notes)
			}
		})
	}
}
