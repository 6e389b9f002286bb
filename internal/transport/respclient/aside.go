package respclient

import (
	"maps"
	"math"
	"slices"
)

// A node that lacks a script asks the other members. If one of them is slow, the node refuses the command rather than let all
// senders of the connection wait. The command is then repeated *aside*, on a connection where the node may take its time. Its
// sender's further calls of that slot follow it there, which keeps their order. Those of other senders go on at once.

// maxAsides bounds the further connections to each node. More senders than this wait for each other.
const maxAsides = 32

// sequence is the calls that must stay in order.
type sequence struct {
	sender uint64
	slot   uint16
}

func sequenceOf(c *Call) sequence { return sequence{c.Sender, c.Slot} }

// diversion is where the calls of a sequence go at present.
type diversion struct {
	to   *Pipeline // nil until its first call is sent
	last uint64    // the number that its latest call has there
}

// asides are the diverted sequences of one Pipeline, and the Pipelines that take them.
type asides struct {
	open func() *Pipeline

	diverted  map[sequence]diversion
	pipelines []*Pipeline
	turn      int // which of them is shared next
}

// divert begins a diversion, unless the call's sequence has one.
func (a *asides) divert(c *Call) {
	if a.diverted == nil {
		a.diverted = map[sequence]diversion{}
	}

	if !a.has(c) {
		a.diverted[sequenceOf(c)] = diversion{}
	}
}

func (a *asides) has(c *Call) bool {
	_, diverted := a.diverted[sequenceOf(c)]
	return diverted
}

// send takes a call of a diverted sequence.
func (a *asides) send(c *Call) {
	d := a.diverted[sequenceOf(c)]
	if d.to == nil {
		d.to = a.choose()
	}
	d.last = d.to.seq + 1
	a.diverted[sequenceOf(c)] = d

	d.to.track() // a steady Pipeline would ignore where a repeated call has to go
	d.to.Submit(c)
}

func (a *asides) choose() *Pipeline {
	if idle := slices.IndexFunc(a.pipelines, (*Pipeline).isIdle); idle >= 0 {
		return a.pipelines[idle]
	}

	if len(a.pipelines) < maxAsides {
		a.pipelines = append(a.pipelines, a.open())
		return a.pipelines[len(a.pipelines)-1]
	}

	a.turn++
	return a.pipelines[a.turn%maxAsides]
}

// endFinished ends the diversions that have no call left, either aside or among those that wait to be sent.
// A call that has timed out still counts: the node will execute it, and its sender's next write must not come first.
// It goes with its reply, or with its connection, which is given up once the node is silent.
func (a *asides) endFinished(held []*Call) {
	if len(a.diverted) == 0 {
		return
	}

	waiting := map[sequence]bool{}
	for _, c := range held {
		waiting[sequenceOf(c)] = true
	}

	oldest := map[*Pipeline]uint64{}
	for _, p := range a.pipelines {
		oldest[p] = p.oldestUnanswered()
	}

	maps.DeleteFunc(a.diverted, func(s sequence, d diversion) bool {
		return !waiting[s] && (d.to == nil || d.last < oldest[d.to])
	})
}

// trim closes the connections if none is in use. New ones are made when they are needed again.
func (a *asides) trim() {
	isBusy := func(p *Pipeline) bool { return !p.isIdle() }

	if len(a.diverted) == 0 && !slices.ContainsFunc(a.pipelines, isBusy) {
		a.close()
	}
}

func (a *asides) close() {
	pipelines := a.pipelines
	a.pipelines = nil
	a.diverted = nil

	for _, p := range pipelines {
		p.Close()
	}
}

// isIdle reports whether no reply is outstanding, not even that of a call which has timed out.
func (p *Pipeline) isIdle() bool {
	for _, w := range p.wires {
		if len(w.pending) > w.head {
			return false
		}
	}

	return len(p.held) == 0
}

// oldestUnanswered returns the lowest number of a call that is held or has no reply yet, even if it has timed out.
func (p *Pipeline) oldestUnanswered() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, c := range p.held {
		oldest = min(oldest, c.seq)
	}

	for _, w := range p.wires {
		for _, entry := range w.pending[w.head:] {
			if entry.seq != 0 {
				oldest = min(oldest, entry.seq)
			}
		}
	}

	return oldest
}
