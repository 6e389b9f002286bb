package replacement

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// state says what a node does with commands, and what it waits for. From secluded on, commands on keys wait.
// DESIGN.md has the transitions.
type state uint32

const (
	// connected serves, and has no isolation and no job.
	connected state = iota
	// stranded serves. It has reached no seed, and has had no other member since.
	stranded
	// isolated serves, and looks out for the network. Its only jobs are the questions of the lookout.
	isolated
	// secluded holds commands on keys, and has no job. The first such command ends it.
	secluded
	// checking holds commands on keys while witnesses are asked, for slowWait at most.
	checking
	// outdated is a check in which a witness and this node have done without each other. It refuses commands on
	// keys, until catchUpLimit after the start of the check at most.
	outdated
	// woken holds all commands after a standstill. Its only job is the barrier's.
	woken
)

// machine decides whether a node may serve. It is pure: step takes an event and its time, and returns effects. It does
// no I/O, reads no clock, and is not safe for concurrent use.
//
// The rules are in standstill.go, isolation.go, check.go, stranded.go and dropped.go.
type machine struct {
	self     topology.NodeID
	holdDown time.Duration // after so long an absence, the others may have replaced this node

	state   state
	entered time.Time // when state began; for outdated, when its check did
	resume  state     // in woken: what follows it

	now    time.Time // of the latest step
	facts  facts
	heard  time.Time // the last sign that a peer can be reached
	usedAt time.Time // the last step that followed a command on keys
	armed  bool      // a standstill counts, since there are members to ask

	since        time.Time  // the last answer of a peer before the present cut
	isolation    *isolation // nil outside of one; it outlasts checks that lead nowhere
	idle         bool       // commands are held because none had come, and not because a cut seems to have ended
	excused      time.Time  // a check has led nowhere, so there is no seclusion until a peer answers after this time
	severalUntil time.Time  // until then, the node counts as one of three or more

	dropped []droppedMember // the latest first, at most maxWitnesses

	// The jobs belong to a state, and enter cancels them.
	questions []question
	barrier   barrierJob
	lastJob   job

	// These belong to a check.
	reached  []topology.NodeID // the witnesses that have had something to say
	mustAsk  bool              // one of them may have served in this node's place
	nextDial time.Time         // when membership next dials them

	checks  uint64    // how often commands have been held to ask the members
	wakeAt  time.Time // when the next deadline needs a step; zero: there is none
	effects []effect
}

// barrierJob is the wait for the barrier.
type barrierJob struct {
	job     job
	recheck bool            // it asks the members, and is not only read
	witness topology.NodeID // in a check: one that has answered, and has been in the View since the job began
	stood   time.Duration   // in woken: the length of the standstill
	due     time.Time       // in woken: until when silent members are waited for; zero until it has asked them
}

// step takes one event, and returns what to do. Time must not run backwards.
func (m *machine) step(now time.Time, f facts, ev event) []effect {
	m.effects = nil
	m.wakeAt = time.Time{}

	m.observe(now, f)
	m.take(ev)

	// One transition can make the next one due. Each needs a deadline, or uses up its reason, so this ends.
	for settled := false; !settled; {
		before := m.state
		m.advance()
		settled = m.state == before
	}

	m.armed = m.hasMembers() || (m.state == woken)

	return m.effects
}

// observe takes the time and the facts. An armed machine has a step at every tick, so a long gap is a standstill.
func (m *machine) observe(now time.Time, f facts) {
	gap := now.Sub(m.now)
	m.now = now
	m.facts = f

	m.heard = later(m.heard, f.heard)
	if m.hasMembers() && !m.armed { // whoever has just joined has had no time to fall silent
		m.heard = now
	}
	if m.hasMembers() && (m.state == stranded) {
		m.enter(connected)
	}
	if f.used {
		m.usedAt = now
	}
	if len(f.members) > 2 {
		m.severalUntil = now.Add(restartWithin)
	}

	if m.armed && (gap > m.holdDown) {
		m.wake(gap)
	}
}

func (m *machine) take(ev event) {
	q := m.openQuestion(ev.job)
	ofBarrier := (ev.job != noJob) && (ev.job == m.barrier.job)

	switch {
	case (ev.kind == evCommand) && (m.standing() == secluded):
		m.beginCheck()
	case (ev.kind == evProbe) && (m.isolation != nil):
		m.takeProbe(ev.from)
	case (ev.kind == evAccepted) && (q != nil) && (m.state == isolated):
		m.takeAcceptance(q.witness.ID)
	case (ev.kind == evTestimony) && (q != nil):
		m.takeTestimony(q, ev.says)
	case (ev.kind == evBarrierAsked) && ofBarrier:
		m.barrier.due = m.answersDue()
	case (ev.kind == evBarrierRead) && ofBarrier && (m.state == woken):
		m.readAfterStandstill(ev.barrier)
	case (ev.kind == evBarrierRead) && ofBarrier:
		m.readInCheck(ev.barrier)
	case ev.kind == evSeedsTried:
		m.takeSeeds(ev.failed)
	case ev.kind == evNextView:
		m.meet(ev.next)
		m.noteDropped(ev.next, ev.peers)
	}
}

// advance applies the rules that depend on time and facts alone.
func (m *machine) advance() {
	switch m.state {
	case connected, stranded:
		m.noticeCut()
	case isolated:
		m.advanceIsolation()
	case secluded:
		if !m.silent() { // at once, so that no client has to wait for it
			m.beginCheck()
		}
	case checking, outdated:
		m.advanceCheck()
	}
}

// enter cancels the jobs of the present state, and begins another.
func (m *machine) enter(next state) {
	for i := range m.questions {
		m.cancel(&m.questions[i].job)
	}
	m.questions = m.questions[:0]
	m.leaveBarrier()
	m.reached = nil
	m.mustAsk = false

	m.state = next
	m.entered = m.now
}

// serve ends the wait of commands after a cut.
func (m *machine) serve() {
	m.idle = false

	if m.isolation != nil {
		m.enter(isolated)
	} else {
		m.enter(connected)
	}
}

// start emits the effect that begins a job.
func (m *machine) start(e effect) job {
	m.lastJob++
	e.job = m.lastJob
	m.emit(e)

	return e.job
}

func (m *machine) cancel(j *job) {
	if *j != noJob {
		m.emit(effect{kind: doCancel, job: *j})
	}

	*j = noJob
}

func (m *machine) leaveBarrier() {
	m.cancel(&m.barrier.job)
	m.barrier = barrierJob{}
}

// recheck has the barrier ask the members for this node's slots.
func (m *machine) recheck(a Absence) {
	m.barrier = barrierJob{job: m.start(effect{kind: doRecheck, absence: a}), recheck: true, stood: a.Stood}
}

func (m *machine) emit(e effect) { m.effects = append(m.effects, e) }

// passed tells whether a deadline has come. If not, it asks for a step at that time, so no rule can forget its timer.
func (m *machine) passed(deadline time.Time) bool {
	if !m.now.Before(deadline) {
		return true
	}

	if m.wakeAt.IsZero() || deadline.Before(m.wakeAt) {
		m.wakeAt = deadline
	}

	return false
}

// needsTicks tells whether the machine must have a step at every tick. A node without members can sleep, unless it
// may yet become secluded.
func (m *machine) needsTicks() bool { return m.armed || (!m.holdsKeys() && m.mayBeSecluded()) }

// standing returns the state, or the one that a standstill has interrupted.
func (m *machine) standing() state {
	if m.state == woken {
		return m.resume
	}

	return m.state
}

func (m *machine) holdsKeys() bool { return m.standing() >= secluded }

// silent tells whether no peer has answered for so long that this node may have been replaced.
func (m *machine) silent() bool { return m.now.Sub(m.heard) > m.holdDown }

func (m *machine) hasMembers() bool { return len(m.facts.members) > 1 }

func (m *machine) isMember(id topology.NodeID) bool { return has(m.facts.members, id) }

func (m *machine) isAlive(id topology.NodeID) bool {
	return slices.ContainsFunc(m.facts.latest, func(p membership.Peer) bool {
		return (p.ID == id) && (p.Health == membership.Alive)
	})
}

func has(members []topology.Member, id topology.NodeID) bool {
	return slices.ContainsFunc(members, func(member topology.Member) bool { return member.ID == id })
}

func count(peers []membership.Peer, health membership.Health) (n int) {
	for _, p := range peers {
		if p.Health == health {
			n++
		}
	}

	return n
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}

	return a
}
