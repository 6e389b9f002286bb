package replacement

import (
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func TestNodeWithoutMembersSleeps(t *testing.T) {
	w := newWorld(t, 1)
	w.freeze(time.Hour)

	w.want(connected, 0)
	if w.m.needsTicks() || !w.m.wakeAt.IsZero() {
		t.Error("it wants further steps")
	}
}

func TestSeclusionNeedsAWholeHoldDownWithoutCommands(t *testing.T) {
	w := cutOff(t, 2, true)
	w.clients = false
	w.pass(defaultHoldDown - tick)
	w.want(connected, 0)

	w.pass(2 * tick)
	w.want(secluded, 0)
}

func TestLastSurvivorChecksOnceUntilItHearsAPeer(t *testing.T) {
	w := cutOff(t, 2, false)
	w.see(dead)
	w.command()
	w.wantHeld(CheckWait)

	w.pass(time.Minute)
	w.want(connected, 1)

	w.contact()
	w.pass(time.Minute)
	w.want(secluded, 1)
}

func TestRefusalsEndACheckAtOnce(t *testing.T) {
	w := cutOff(t, 3, false)
	w.replyAll(placeUnknown)
	w.command()
	w.wantHeld(timing.Tick)
}

// The answer of a peer says nothing about the slots.
func TestContactDoesNotEndASeclusionButBeginsItsCheck(t *testing.T) {
	w := cutOff(t, 3, false)
	w.contact()
	w.want(checking, 1)
}

func TestKeptNodeWaitsForTheBarrierNoLongerThanForWitnesses(t *testing.T) {
	w := cutOff(t, 3, false)
	w.replyAll(placeKept)
	w.command()
	w.wantHeld(CheckWait)

	w.want(connected, 1)
	if w.done[doRecheck] != 1 {
		t.Errorf("the barrier has asked %d times, want once", w.done[doRecheck])
	}
}

func TestReplacedNodeRefusesUntilTheBarrierHasSettled(t *testing.T) {
	for _, settled := range []reading{{}, {suspended: true, owesSlots: true}} {
		w := cutOff(t, 3, false)
		w.see(dead, dead)
		w.replyAll(placeTaken)
		w.peersAnswer = true
		w.pass(6 * time.Second)
		if (w.done[doRecheck] != 0) || (w.done[doDial] == 0) {
			t.Error("want dials of the witnesses, and no recheck before one of them is in the View")
		}

		w.see(alive, alive)
		w.barrier = reading{owesSlots: true}
		w.pass(6 * time.Second)
		w.want(outdated, 1)

		w.barrier = settled
		w.pass(timing.Tick)
		w.want(connected, 1)
	}
}

func TestStandInGivesSlotsBackAndDoesNotAskForItsOwn(t *testing.T) {
	w := cutOff(t, 2, false)
	w.replyAll(stoodIn)
	w.barrier = reading{owesSlots: true}
	w.see(alive)
	w.contact()
	w.pass(2 * time.Second)
	w.want(outdated, 1)

	w.barrier = reading{}
	w.pass(timing.Tick)
	w.want(connected, 1)
	if w.done[doRecheck] != 0 {
		t.Error("the barrier has asked for the slots")
	}
}

func TestCheckOutlastsWitnessesThatAreDroppedAsTheNetworkReturns(t *testing.T) {
	w := cutOff(t, 2, false)
	w.replyAll(placeTaken)
	w.peersAnswer = true
	w.pass(time.Second)

	// The barrier opens every slot unasked, as soon as the View follows membership.
	_, w.facts.latest = clusterOf(dead)
	w.barrier = reading{suspended: true}
	w.pass(time.Second)
	w.see(dead)
	w.pass(time.Second)
	w.want(outdated, 1)

	w.see(alive)
	w.pass(timing.Tick)
	w.want(connected, 1)
	if w.done[doRecheck] != 2 {
		t.Errorf("the barrier has asked %d times, want it to begin anew", w.done[doRecheck])
	}
}

func TestOutdatedNodeThatIsCutOffAgainChecksAgain(t *testing.T) {
	w := cutOff(t, 3, false)
	w.replyAll(placeTaken)
	w.command()
	w.pass(defaultHoldDown + 2*tick)
	w.want(secluded, 1)

	w.replyAll(silence)
	w.command()
	w.wantHeld(CheckWait)
}

// Without gossip it can never merge. Sparse commands must not begin the same refusals again and again.
func TestNodeThatCannotRejoinRefusesOnlyOnce(t *testing.T) {
	for clients, limit := range map[bool]time.Duration{true: rejoinLimit, false: catchUpLimit} {
		w := cutOff(t, 3, clients)
		w.see(dead, dead)
		w.replyAll(placeTaken)
		w.peersAnswer = true
		w.contact()
		w.wantHeld(limit)

		asked := w.done[doAskWitness]
		w.pass(tick) // its last dials
		w.peersAnswer = false
		w.probe(2)
		w.pass(time.Minute)
		w.want(isolated, 1)
		if w.done[doAskWitness] != asked {
			t.Error("it goes on asking")
		}

		w.see(alive, alive)
		w.want(connected, 1)
		if w.done[doRecheck] != 1 {
			t.Errorf("the barrier has asked %d times once the members are back, want once", w.done[doRecheck])
		}
	}
}

func TestWitnessThatAnswersProbesIsWaitedFor(t *testing.T) {
	w := cutOff(t, 3, false)
	w.peersAnswer = true
	w.contact()
	w.see(alive, suspect)
	w.pass(2 * time.Second)

	w.see(suspect, suspect) // on a starved machine, not every probe is in time
	w.wantHeld(slowWait - 2*time.Second)
}

func TestMemberThatHasProbedASecludedNodeIsWaitedFor(t *testing.T) {
	for ago, wait := range map[time.Duration]time.Duration{time.Second: rejoinLimit, time.Minute: CheckWait} {
		w := cutOff(t, 3, false)
		w.probe(2)
		w.pass(ago)
		w.want(secluded, 0)

		w.command()
		w.wantHeld(wait)
	}
}

// Members reach this node, which reaches none of them.
func TestProbesOfOneWayBeginOneCheck(t *testing.T) {
	w := cutOff(t, 3, true)
	w.probe(2)
	w.wantHeld(rejoinLimit)

	for range 30 {
		w.probe(3)
		w.pass(time.Second)
	}
	w.want(isolated, 1)

	w.contact()
	w.want(checking, 2)
}

func TestAnswersOfANewcomerBeginOneCheck(t *testing.T) {
	w := cutOff(t, 3, true)
	w.peersAnswer = true
	w.pass(time.Minute)

	w.want(connected, 1)
}

func TestIsolatedNodeHoldsCommandsWithinATickOfAnAnswer(t *testing.T) {
	w := cutOff(t, 3, true)
	for range 3 {
		w.want(isolated, w.m.checks)
		w.replyAll(placeTaken)
		w.pass(timing.Tick)
		if w.serves() {
			t.Error("a command passes a tick after the end of the cut")
		}

		w.replyAll(silence) // the network was back only for a moment
		w.pass(2 * defaultHoldDown)
		w.command()
		w.pass(45730 * time.Millisecond)
	}
}

func TestIsolatedNodeHoldsCommandsBeforeASlowWitnessAnswers(t *testing.T) {
	w := cutOff(t, 9, true)
	w.replyAll(acceptance)
	w.pass(timing.Tick)
	w.wantHeld(rejoinLimit)

	w.pass(time.Minute)
	w.want(isolated, 1)
}

// The machines of frozen members accept from the start, and after a refusal it is a new process that accepts.
func TestAcceptanceHoldsNoCommandUnlessDialsWereIgnored(t *testing.T) {
	for _, before := range []testimony{acceptance, placeUnknown} {
		w := newWorld(t, 9)
		w.clients = true
		w.replyAll(before)
		w.see(suspect, suspect, suspect, suspect)
		w.pass(time.Minute)

		w.replyAll(acceptance)
		w.pass(time.Minute)
		w.want(isolated, 0)
	}
}

func TestLookoutFindsTheOneWitnessThatIsLeft(t *testing.T) {
	w := cutOff(t, 9, true)
	w.replies[5] = placeKept
	w.pass(maxWitnesses / lookoutWidth * lookoutRound)

	if w.m.checks == 0 {
		t.Error("no check has begun although every witness has had its turn")
	}
}

func TestLastSurvivorDialsLittleAndNotForEver(t *testing.T) {
	w := cutOff(t, 9, true)
	for _, step := range []struct {
		after     time.Duration
		reply     testimony
		questions int // in a minute
		seldom    bool
	}{
		{0, silence, 60, false},
		{0, placeUnknown, 120, false},
		{eagerFor, silence, 60, true},
		{droppedFor, silence, 0, true},
	} {
		w.replyAll(step.reply)
		w.pass(step.after + lookoutRound)

		before := w.done[doAskWitness]
		w.pass(time.Minute)
		if asked := w.done[doAskWitness] - before; asked != step.questions {
			t.Errorf("%d questions in a minute after %v, want %d", asked, w.m.cut().Isolated, step.questions)
		}
		for _, e := range w.jobs {
			if e.seldom != step.seldom {
				t.Errorf("seldom is %v after %v, want %v", e.seldom, w.m.cut().Isolated, step.seldom)
			}
		}
	}

	w.want(isolated, 0)
}

func TestOneOfTwoCanBeIsolatedWhileAThirdRestarts(t *testing.T) {
	for goneFor, want := range map[time.Duration]state{time.Minute: isolated, restartWithin: connected} {
		w := newWorld(t, 3)
		w.clients = true
		w.peersAnswer = true
		w.see(alive)
		w.pass(goneFor)

		w.peersAnswer = false
		w.see(suspect)
		w.pass(2 * defaultHoldDown)
		w.want(want, 0)
	}
}

func TestWokenNodeWaitsLongerTheSlowerItWasToAsk(t *testing.T) {
	for asking, wait := range map[time.Duration]time.Duration{0: recheckWait, time.Second: 4 * time.Second, 5 * time.Second: slowWait} {
		w := newWorld(t, 2)
		w.freeze(time.Minute)
		w.barrierBusy = true
		w.pass(asking)

		w.barrierBusy = false
		w.barrierAsks(w.m.barrier.job)
		w.wantHeld(wait)
		w.want(connected, 1)
	}
}

func TestWokenNodeWaitsForMembersThatAnswerProbes(t *testing.T) {
	for doubted, wait := range map[bool]time.Duration{true: slowWait, false: recheckWait} {
		w := newWorld(t, 3)
		w.freeze(time.Minute)
		w.barrier.doubted = doubted
		w.peersAnswer = true
		w.wantHeld(wait)
	}
}

func TestRequestsWaitWhileTheBarrierMergesTheFirstAnswer(t *testing.T) {
	w := newWorld(t, 3)
	w.freeze(time.Minute)
	w.pass(timing.Tick)

	w.barrierBusy = true
	w.pass(5 * time.Second)
	w.want(woken, 1)

	w.barrierBusy = false
	w.wantHeld(timing.Tick)
}

func TestCheckThatAStandstillInterruptsBeginsAnew(t *testing.T) {
	w := cutOff(t, 3, false)
	w.command()
	w.freeze(time.Minute)
	w.want(woken, 2)

	w.wantHeld(recheckWait + CheckWait)
	w.want(isolated, 3)
}

func TestStrandedNodeYieldsOnlyToARunningCluster(t *testing.T) {
	joining := member(2)
	joining.State = topology.Joining

	for name, c := range map[string]struct {
		failed bool
		after  time.Duration
		meets  []topology.Member
		yields int
	}{
		"one member":             {true, time.Second, []topology.Member{member(2)}, 1},
		"a node that joins it":   {true, time.Second, []topology.Member{joining}, 0},
		"one member, late":       {true, strandedFor, []topology.Member{member(2)}, 0},
		"two members, late":      {true, strandedFor, []topology.Member{member(2), member(3)}, 1},
		"after a seed's welcome": {false, time.Second, []topology.Member{member(2), member(3)}, 0},
	} {
		w := newWorld(t, 1)
		w.send(event{kind: evSeedsTried, failed: true})
		w.send(event{kind: evSeedsTried, failed: c.failed})
		w.pass(c.after)

		next := append(c.meets, member(1))
		w.send(event{kind: evNextView, next: next})
		w.facts.members = next
		w.see(alive, alive, alive)
		if w.done[doStartAfresh] != c.yields {
			t.Errorf("%s: it stops serving %d times, want %d", name, w.done[doStartAfresh], c.yields)
		}
	}
}
