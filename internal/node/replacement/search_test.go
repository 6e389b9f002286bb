package replacement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
)

// The world checks the invariants at each step. After the upsets, the node must come to rest.
func TestInvariantsHoldInAnyOrderOfEvents(t *testing.T) {
	transitions := map[[2]state]bool{}

	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			members := []int{1, 2, 3, 3, 5, 11}[rng.IntN(6)]
			w := newWorld(t, members)

			for range 300 {
				before := w.m.state
				w.upset(rng, members)
				transitions[[2]state{before, w.m.state}] = true
			}

			w.wantRest()
		})
	}

	for _, want := range [][2]state{
		{connected, stranded}, {stranded, connected}, {connected, isolated}, {connected, secluded}, {isolated, secluded},
		{isolated, checking}, {isolated, connected}, {secluded, checking}, {checking, outdated}, {checking, isolated},
		{checking, connected}, {outdated, connected}, {outdated, secluded}, {outdated, woken},
		{woken, checking}, {woken, secluded}, {woken, isolated}, {woken, connected},
	} {
		if !transitions[want] {
			t.Errorf("the search has never gone from state %d to %d", want[0], want[1])
		}
	}
}

// upset changes one thing, or lets time pass.
func (w *world) upset(rng *rand.Rand, members int) {
	oneIn := func(n int) bool { return rng.IntN(n) == 0 }

	switch rng.IntN(16) {
	case 0:
		w.command()
	case 1:
		w.probe(2 + rng.IntN(members))
	case 2:
		w.peersAnswer = oneIn(5)
	case 3:
		w.clients = oneIn(2)
	case 4:
		w.replyAll(silence)
	case 5:
		w.replies[1+rng.IntN(members)] = testimony(rng.IntN(int(acceptance) + 1))
	case 6:
		w.barrier = reading{unconfirmed: !oneIn(3), doubted: oneIn(2), suspended: oneIn(5), owesSlots: oneIn(2)}
		w.barrierBusy = oneIn(4)
	case 7:
		others := make([]membership.Health, members-1)
		for i := range others {
			others[i] = []membership.Health{alive, suspect, suspect, dead}[rng.IntN(4)]
		}
		w.see(others...)
	case 8:
		w.freeze(time.Duration(rng.IntN(40)) * timing.Tick)
	case 9:
		w.send(event{kind: evSeedsTried, failed: oneIn(2)})
	case 10: // the late report of a job, which may have been cancelled
		if late := job(rng.Uint64N(uint64(w.m.lastJob) + 1)); w.jobs[late].job == noJob {
			w.send(event{kind: []eventKind{evAccepted, evTestimony, evBarrierAsked, evBarrierRead}[rng.IntN(4)], job: late, says: placeTaken})
		}
	case 11, 12:
		w.pass(time.Duration(rng.IntN(4000)) * time.Millisecond)
	default:
		w.pass(timing.Tick)
	}
}

// wantRest demands that a node with clients serves again and asks little, whatever its witnesses go on saying.
// Those that say something answer probes too, or the node would take each silence after an answer for another cut.
func (w *world) wantRest() {
	const seconds = 60

	w.clients = true
	w.barrierBusy = false
	w.peersAnswer = slices.ContainsFunc(w.replies[:], func(reply testimony) bool { return (reply != placeUnknown) && (reply < silence) })

	before := w.done
	served := false
	for range 2 * seconds {
		w.command()
		w.pass(time.Second / 2)
		served = served || w.serves()
	}

	if !served {
		w.t.Errorf("the node has not served for a minute, and is in state %d", w.m.state)
	}
	if asked := w.done[doAskWitness] - before[doAskWitness]; asked > seconds*(lookoutWidth+len(w.m.witnesses())) {
		w.t.Errorf("%d questions in a minute, want at most a round of the lookout and a check in each second", asked)
	}
	if rechecks := w.done[doRecheck] - before[doRecheck]; rechecks > seconds {
		w.t.Errorf("%d rechecks in a minute, want at most one in each second", rechecks)
	}
}
