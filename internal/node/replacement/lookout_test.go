package replacement

import (
	"context"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// What the witnesses of a lookingOut do, if they do not say a testimony.
const (
	silence = iota + int32(stoodIn) + 1
	refusal
	acceptance // by the machine, whose process does not answer
)

// lookingOut is a running gate with a health check, and its lookout.
type lookingOut struct {
	*running
	replies [8]atomic.Int32 // by witness
	dials   atomic.Int64
}

func lookOut(t *testing.T, check func(*Gate) outcome) *lookingOut {
	o := &lookingOut{running: watch(t, check)}
	o.replyAll(silence)

	var witnesses []topology.Member
	for i := range o.replies {
		witnesses = append(witnesses, member(i))
	}
	l := lookout{gate: o.Gate, witnesses: func() []topology.Member { return witnesses }, ask: o.ask}

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { l.run(t.Context()) })
	running.Go(func() { await.Every(t.Context(), time.Second, func() { o.UseKeys() }) })

	return o
}

func (o *lookingOut) replyAll(reply int32) {
	for i := range o.replies {
		o.replies[i].Store(reply)
	}
}

func (o *lookingOut) ask(gap time.Duration) question {
	return func(ctx context.Context, m topology.Member, _ time.Time) testimony {
		for ctx.Err() == nil {
			o.dials.Add(1)
			switch reply := o.replies[m.ID[0]].Load(); reply {
			case silence:
				await.Within(ctx, gap, nil)
			case acceptance:
				httptrace.ContextClientTrace(ctx).ConnectDone("tcp", m.Addr(), nil)
				<-ctx.Done()
			case refusal:
				return placeUnknown
			default:
				return testimony(reply)
			}
		}

		return placeUnknown
	}
}

func (o *lookingOut) dialsEachSecond() int64 {
	before := o.dials.Load()
	pass(time.Minute)

	return (o.dials.Load() - before) / 60
}

func rejoinSlowly(g *Gate) outcome {
	g.Contact()
	<-time.After(CheckWait)

	return rejoined
}

func TestIsolatedNodeHoldsCommandsWithinATickOfAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, rejoinSlowly)
		for cut := range int32(3) {
			pass(45*time.Second + time.Duration(cut)*730*time.Millisecond)
			if !o.UseKeys() || (o.checks.Load() != cut) {
				t.Fatalf("want the node to serve during cut %d without a check, and it has made %d", cut, o.checks.Load())
			}

			o.replyAll(int32(placeTaken))
			pass(timing.Tick)
			if o.UseKeys() {
				t.Error("a command passes a tick after the end of the cut")
			}

			pass(2 * time.Second)
			o.replyAll(silence)
		}
	})
}

func TestIsolatedNodeHoldsCommandsBeforeASlowWitnessAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var patient atomic.Bool
		o := lookOut(t, func(g *Gate) outcome {
			acceptor := g.isolation.acceptor.Load()
			patient.Store((acceptor != nil) && g.isolation.isThere(*acceptor))

			return rejoinSlowly(g)
		})
		pass(time.Minute + 350*time.Millisecond)

		o.replyAll(acceptance)
		pass(timing.Tick)
		if o.UseKeys() || !patient.Load() {
			t.Errorf("want commands to wait for a patient check a tick after the end of the cut; patient: %v", patient.Load())
		}
		pass(2 * time.Second)
	})
}

func TestAcceptanceHoldsNoCommandUnlessDialsWereIgnored(t *testing.T) {
	for name, before := range map[string]int32{"frozen members": acceptance, "new processes": refusal} {
		synctest.Test(t, func(t *testing.T) {
			o := lookOut(t, findNobody)
			o.replyAll(before)
			pass(time.Minute)

			o.replyAll(acceptance)
			pass(time.Minute)
			if checks := o.checks.Load(); checks != 0 {
				t.Errorf("%s: the last survivor's clients have waited for %d checks", name, checks)
			}
		})
	}
}

func TestMachinesThatOnlyAcceptBeginOneCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, findNobody)
		pass(time.Minute)

		o.replyAll(acceptance)
		pass(time.Minute)
		if (o.checks.Load() != 1) || !o.UseKeys() || (o.isolation.acceptor.Load() != nil) {
			t.Errorf("want a node that serves after one check, and waits for nobody in the next; it has made %d", o.checks.Load())
		}
	})
}

func TestAnswerOfAnyPeerBeginsOneCheckOfAnIsolatedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, findNobody)
		pass(time.Minute)

		for range 10 {
			o.Contact()
			pass(time.Second)
		}
		if (o.checks.Load() != 1) || (o.isolatedFor() != 0) {
			t.Errorf("want one check and the end of the isolation; %d checks, isolated for %v", o.checks.Load(), o.isolatedFor())
		}
	})
}

func TestLookoutFindsTheOneWitnessThatIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, rejoinSlowly)
		pass(time.Minute)

		o.replies[5].Store(int32(placeKept))
		pass(time.Duration(len(o.replies)/lookoutWidth) * lookoutRound)
		if o.checks.Load() != 1 {
			t.Errorf("%d checks after every witness has had its turn, want 1", o.checks.Load())
		}
	})
}

func TestCheckThatCouldNotRejoinIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, func(*Gate) outcome {
			<-time.After(rejoinLimit)
			return apart
		})
		pass(time.Minute)

		o.replyAll(int32(placeTaken))
		pass(10 * time.Second)
		if dials := o.dialsEachSecond(); (dials != 0) || (o.checks.Load() != 1) || !o.UseKeys() {
			t.Errorf("want a node that serves after one check; it has made %d, and dials %d times a second", o.checks.Load(), dials)
		}
	})
}

func TestLookoutGoesOnIfTheNetworkWasBackOnlyForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, findNobody)
		for want := int32(1); want <= 2; want++ {
			pass(time.Minute)
			o.replyAll(int32(placeTaken))
			pass(timing.Tick)
			o.replyAll(silence)

			if o.checks.Load() != want {
				t.Errorf("%d checks after %d returns of the network", o.checks.Load(), want)
			}
		}
	})
}

func TestLastSurvivorDialsLittleAndNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lookOut(t, findNobody)
		for _, step := range []struct {
			after time.Duration
			reply int32
			most  int64
		}{
			{10 * time.Second, silence, 21},
			{0, refusal, 2},
			{0, int32(placeUnknown), 2},
			{eagerFor, silence, 3},
			{droppedFor, silence, 0},
		} {
			o.replyAll(step.reply)
			pass(step.after + lookoutRound)
			if dials := o.dialsEachSecond(); (dials > step.most) || ((dials == 0) && (step.most > 0)) {
				t.Errorf("%d dials a second after %v, want about %d", dials, o.isolatedFor(), step.most)
			}
		}

		if o.checks.Load() != 0 {
			t.Errorf("its clients have waited for %d checks, want none", o.checks.Load())
		}
	})
}

func TestOneOfTwoCanBeIsolatedWhileAThirdRestarts(t *testing.T) {
	var i isolation
	for _, tick := range []struct {
		at      time.Duration
		members int
		several bool
	}{
		{time.Second, 2, false},
		{time.Minute, 3, true},
		{2 * time.Minute, 2, true},
		{3 * time.Minute, 1, false},
		{time.Minute + restartWithin, 2, false},
	} {
		if got := i.hasSeveralPeers(cluster{members: tick.members}, tick.at); got != tick.several {
			t.Errorf("after %v, with %d members: %v", tick.at, tick.members, got)
		}
	}
}
