package replacement

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// After a standstill the barrier alone can ask, since the View still has the members and their connections work. After
// a cut the node may have dropped them all. So a check first asks witnesses, and learns from their answers whether it
// may give up on the barrier after a second, or has to wait until they are back in its View.

const (
	// CheckWait is how long silent witnesses have to answer. It leaves a client time for its command within a timeout of one second.
	CheckWait = timing.Nested
	// rejoinLimit is how long a node waits for a member to which the link may work only in part.
	rejoinLimit = timing.Call
	// catchUpLimit bounds the time for which a replaced node refuses commands. A partition heals sooner, unless gossip
	// stays cut, and then both sides have to serve.
	catchUpLimit = timing.Patience
)

// question is what one witness is asked, in a check or by the lookout.
type question struct {
	job     job // noJob once the witness has answered, or its time is up
	witness topology.Member
	asked   time.Time
	wait    time.Duration // how long it has so far
}

func (m *machine) witnesses() []topology.Member {
	members := successors(m.facts.members, m.self)
	for _, d := range m.dropped {
		members = append(members, d.Member)
	}

	return members
}

func (m *machine) ask(witness topology.Member, seldom bool) {
	j := m.start(effect{kind: doAskWitness, member: witness, since: m.since, seldom: seldom})
	m.questions = append(m.questions, question{job: j, witness: witness, asked: m.now, wait: CheckWait})
	m.passed(m.now.Add(CheckWait))
}

// openQuestion returns nil if the job is no question, or has ended.
func (m *machine) openQuestion(j job) *question {
	i := slices.IndexFunc(m.questions, func(q question) bool { return q.job == j })
	if (j == noJob) || (i < 0) {
		return nil
	}

	return &m.questions[i]
}

// awaitsWitnesses cancels the questions whose time is up, and tells whether any is left.
func (m *machine) awaitsWitnesses() (open bool) {
	for i := range m.questions {
		q := &m.questions[i]
		if (q.job != noJob) && m.passed(q.asked.Add(q.wait)) {
			q.wait = m.patienceWith(q.witness.ID)
			if m.passed(q.asked.Add(q.wait)) {
				m.cancel(&q.job)
			}
		}

		open = open || (q.job != noJob)
	}

	return open
}

// patienceWith returns how long a witness has in all, when its time so far is up. Giving up on one that is only slow
// would release commands to entries that may be old.
func (m *machine) patienceWith(id topology.NodeID) time.Duration {
	i := m.isolation

	switch {
	case m.state == isolated:
		return lookoutRound
	case !m.silent() && m.isAlive(id):
		return slowWait
	case (i != nil) && (i.caller == id) && (m.now.Sub(i.calledAt) < timing.Spell):
		return rejoinLimit
	}

	return CheckWait
}

// beginCheck holds commands on keys, and asks all witnesses. During a standstill's recheck, it does so afterwards.
func (m *machine) beginCheck() {
	if m.state == woken {
		m.resume = checking
		return
	}

	m.enter(checking)
	m.checks++
	for _, witness := range m.witnesses() {
		m.ask(witness, false)
	}
}

func (m *machine) takeTestimony(q *question, says testimony) {
	m.cancel(&q.job)

	switch {
	case (says == placeUnknown) && (m.isolation != nil): // after a refusal, it will be a new process that accepts
		m.isolation.ignoring[q.witness.ID] = time.Time{}
	case says == placeUnknown:
	case m.state == isolated:
		m.isolation.nextRound = m.now.Add(timing.Beat)
		m.beginCheck()
	default:
		m.heard = m.now
		m.nextDial = m.now
		m.reached = append(m.reached, q.witness.ID)
		m.mustAsk = m.mustAsk || (says != stoodIn)
		if says != placeKept {
			m.state = outdated
		}
	}
}

// advanceCheck is the rule of checking and outdated.
func (m *machine) advanceCheck() {
	open := m.awaitsWitnesses()
	m.consultBarrier(open)

	switch {
	case (m.state == checking) && !open && ((len(m.reached) == 0) || m.passed(m.entered.Add(CheckWait))):
		m.endCheck()
	case (m.state == outdated) && m.silent():
		m.enter(secluded)
	case m.passed(m.entered.Add(m.checkLimit())):
		m.giveUp()
	case m.passed(m.nextDial): // membership would by itself look for a lost member only every five seconds
		for _, id := range m.reached {
			m.emit(effect{kind: doDial, member: topology.Member{ID: id}})
		}
		m.nextDial = m.now.Add(timing.Tick)
		m.passed(m.nextDial)
	}
}

// consultBarrier keeps a job at the barrier for as long as a witness that has answered is in the View.
//
// Membership may drop the witnesses for their long silence just as the network returns. The barrier then opens every
// slot unasked, and what it has heard so far counts for nothing. So the job begins anew when one of them is back.
func (m *machine) consultBarrier(open bool) {
	if (m.barrier.job != noJob) && m.isMember(m.barrier.witness) {
		return
	}
	m.leaveBarrier()

	// A stand-in only has slots to give back. If it asked for its own, a member whose View lags would object, and make it
	// stop serving them all. But it knows that it was no more than a stand-in only when every witness has answered.
	i := slices.IndexFunc(m.reached, m.isMember)
	switch {
	case (i < 0) || (!m.mustAsk && open):
		return
	case m.mustAsk:
		m.recheck(m.cut())
	default:
		m.barrier.job = m.start(effect{kind: doReadBarrier})
	}

	m.barrier.witness = m.reached[i]
}

// readInCheck ends a check when the serving bits alone keep commands from old entries. Either the barrier has cleared
// them all, or every member has agreed to this node's slots and taken those that the node had served in its absence.
func (m *machine) readInCheck(r reading) {
	if !m.isMember(m.barrier.witness) || (r.unconfirmed && !r.suspended) {
		return
	}

	if m.state == outdated {
		// The View lags behind membership, and may be about to drop every witness.
		staying := func(id topology.NodeID) bool { return m.isMember(id) && m.isAlive(id) }
		if (r.owesSlots && !r.suspended) || !slices.ContainsFunc(m.reached, staying) {
			return
		}

		if m.mustAsk {
			m.emit(effect{kind: doLogReplaced, since: m.since})
		}
	}

	m.endCheck()
}

// checkLimit returns how long a check may last. The clients of a node that has served feel every second of it. But once
// it has rejoined, only the barrier is still at work, which takes seconds on a starved machine.
func (m *machine) checkLimit() time.Duration {
	if (m.state == outdated) && !m.idle && !slices.ContainsFunc(m.reached, m.isMember) {
		return rejoinLimit
	}

	return catchUpLimit
}

// endCheck lets the node serve. Unless the barrier has asked the members, the check has led nowhere.
func (m *machine) endCheck() {
	switch {
	case !m.barrier.recheck:
		m.excused = m.entered
		if m.isolation != nil {
			m.isolation.inVain = m.isolation.apart || !m.silent()
		}
	case !m.silent():
		m.isolation = nil
	}

	m.serve()
}

// giveUp lets a replaced node serve that cannot rejoin.
func (m *machine) giveUp() {
	m.emit(effect{kind: doLogApart})

	m.excused = m.now.Add(timing.Answer) // the last dials of the check are still under way
	if m.isolation != nil {
		m.isolation.inVain = true
		m.isolation.apart = true
	}
	m.serve()
}
