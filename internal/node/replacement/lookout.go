package replacement

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// An isolated node learns that its network is back only by using it. Membership does so once in several seconds, and
// users are quicker. So the lookout keeps dialling. A last survivor cannot tell that nobody will ever answer, and
// does the same. That is why the lookout dials few witnesses, slows down, and ends.

const (
	// lookoutWidth is how many witnesses are dialled at once. With two, one may be dead.
	lookoutWidth = 2
	// lookoutRound is how long they are dialled before the next ones. It bounds the sockets that wait for an answer.
	lookoutRound = 2 * timing.Answer
	// eagerFor is the time from the start of an isolation in which a witness is dialled every Tick, and not every Beat.
	eagerFor = 10 * time.Minute
)

// lookout tells the Gate when a witness answers an isolated node. It belongs to the goroutine of run.
type lookout struct {
	gate      *Gate
	witnesses func() []topology.Member
	ask       func(gap time.Duration) question

	turn     int                          // the place of the next witness
	ignoring map[topology.NodeID]*ignored // in this isolation
}

// ignored is the time in which a witness's machine has neither accepted nor refused a dial. An acceptance after that shows
// that the network is back, long before a starved witness answers. One at the first dial shows nothing: the machines
// of frozen processes accept too, and so does a sidecar.
type ignored struct {
	since time.Time
	over  atomic.Bool
}

// end reports whether the time has lasted until now, and for longer than a dial takes.
func (i *ignored) end() bool { return !i.over.Swap(true) && (time.Since(i.since) >= timing.Slow) }

// run looks out in each isolation, until ctx ends.
func (l *lookout) run(ctx context.Context) {
	g := l.gate
	for await.Receive(ctx, g.isolation.begun) {
		l.ignoring = map[topology.NodeID]*ignored{}

		// No command reaches the entries of a secluded node, so that need not hurry.
		serves := func() bool { return !g.secluded() }

		for await.Until(ctx, g.seclusion.changed.Changed, serves) && (ctx.Err() == nil) && l.needed() {
			// Refusals come at once, and a check may end at once. Neither must make the rounds follow each other faster.
			next := time.Now().Add(timing.Beat)
			if l.round(ctx) {
				g.checkAfterIsolation()
				next = time.Now().Add(timing.Beat)
			}

			if pause := time.Until(next); pause > 0 {
				await.Within(ctx, pause, nil)
			}
		}
	}
}

func (l *lookout) needed() bool {
	return l.gate.isolation.awaitsCheck() && (l.gate.isolatedFor() < droppedFor)
}

// round asks the next witnesses, and returns true as soon as one of them has something to say.
func (l *lookout) round(ctx context.Context) (answered bool) {
	g := l.gate
	gap := timing.Tick
	if g.isolatedFor() > eagerFor {
		gap = timing.Beat
	}

	since := g.clock.Now().Add(time.Duration(g.isolation.since.Load()) - g.clock.Elapsed())
	p := beginPoll(ctx, lookoutRound, since, l.next(), l.watchingMachines(l.ask(gap)))
	defer p.end()

	for range p.asked {
		if a := <-p.arrivals; a.says != placeUnknown {
			return true
		}
	}

	return false
}

// watchingMachines returns a question that also tells the Gate when a machine stops ignoring its dials.
func (l *lookout) watchingMachines(ask question) question {
	return func(ctx context.Context, m topology.Member, since time.Time) testimony {
		dials := l.ignoring[m.ID]
		accepted := func() {
			if dials.end() {
				l.gate.checkAfterAcceptance(m.ID)
			}
		}

		says := ask(membership.OnAccepted(ctx, accepted), m, since)
		if ctx.Err() == nil { // after a refusal, it will be a new process that accepts
			dials.end()
		}

		return says
	}
}

// next returns the witnesses whose turn it is.
func (l *lookout) next() (chosen []topology.Member) {
	all := l.witnesses()
	for range min(len(all), lookoutWidth) {
		l.turn %= len(all)
		m := all[l.turn]
		l.turn++

		chosen = append(chosen, m)
		if l.ignoring[m.ID] == nil {
			l.ignoring[m.ID] = &ignored{since: time.Now()}
		}
	}

	return chosen
}
