package replacement

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A node that hears no peer cannot tell a partition from an unplugged cable, but its clients can tell it.
//
// If they are silent too, it is secluded. Its next command is most likely the first through a network that has just
// returned, and waits for a check.
//
// While they send commands there is a second side, and the isolated node serves it. But they may be a mere health
// check, and the users come back with the network. So it makes the same check at the first sign that the cut has
// ended. Membership would take seconds to find one, so the node keeps dialling. A last survivor cannot tell that
// nobody will ever answer, which is why this lookout dials few witnesses, slows down, and ends.

const (
	// restartWithin is how long a member that has gone still counts as one of several. Of two nodes, neither is the one
	// that is cut off, but a third that is away for a restart may come back on the other side.
	restartWithin = 10 * time.Minute

	// lookoutWidth is how many witnesses are dialled at once. With two, one may be dead.
	lookoutWidth = 2
	// lookoutRound is how long they are dialled before the next ones. It bounds the sockets that wait for an answer.
	lookoutRound = 2 * timing.Answer
	// eagerFor is the time from the start of an isolation in which a witness is dialled at every timing.Tick.
	eagerFor = 10 * time.Minute
)

// isolation is what a node remembers of one cut. A check holds its clients up, so most of this keeps a sign that has
// led nowhere from beginning another.
type isolation struct {
	began time.Time

	probed   bool // the probe of a member has begun a check
	accepted bool // an accepted dial has begun one
	inVain   bool // a check has led nowhere although peers answer, so only the answer of a witness begins another
	apart    bool // witnesses answer, but the node cannot rejoin them, so nothing does

	caller   topology.NodeID // who has last probed this node or accepted its dial
	calledAt time.Time

	turn      int // the place of the lookout's next witness
	nextRound time.Time
	ignoring  map[topology.NodeID]time.Time // since when a witness's machine ignores dials; zero once it has reacted
}

// noticeCut is the rule of connected and stranded.
func (m *machine) noticeCut() {
	if !m.silent() {
		return
	}
	m.since = m.heard

	switch {
	case m.suspects() && m.hasMembers() && m.now.Before(m.severalUntil):
		m.isolation = &isolation{began: m.now, ignoring: map[topology.NodeID]time.Time{}}
		m.enter(isolated)
	case m.isSecluded():
		m.seclude()
	}
}

func (m *machine) suspects() bool { return count(m.facts.peers, membership.Suspect) > 0 }

// mayBeSecluded tells whether membership misses somebody for whom no check has looked yet. Without that, a silence
// only means that this node is starved, or has nobody to hear.
func (m *machine) mayBeSecluded() bool {
	droppedAll := !m.hasMembers() && (len(m.dropped) > 0)

	return (m.suspects() || droppedAll) && m.heard.After(m.excused)
}

func (m *machine) isSecluded() bool {
	return m.silent() && m.mayBeSecluded() && (m.now.Sub(m.usedAt) >= m.holdDown)
}

func (m *machine) seclude() {
	m.idle = true
	m.enter(secluded)
}

// advanceIsolation is the rule of isolated.
func (m *machine) advanceIsolation() {
	switch {
	case m.isSecluded():
		m.seclude()
	case !m.silent() && !m.isolation.inVain:
		m.beginCheck()
	case !m.silent() && m.hasMembers(): // commands have waited in vain once, so it serves until a member objects
		m.emit(effect{kind: doRecheck, absence: m.cut()})
		m.isolation = nil
		m.serve()
	default:
		m.lookOut()
	}
}

// cut returns the present cut as an Absence.
func (m *machine) cut() Absence {
	if m.isolation == nil {
		return Absence{}
	}

	return Absence{Isolated: max(m.now.Sub(m.isolation.began), 1)}
}

// lookOut asks the next witnesses when the last ones have had their time.
func (m *machine) lookOut() {
	i := m.isolation
	lasted := m.now.Sub(i.began)
	if m.awaitsWitnesses() || i.apart || (lasted >= droppedFor) || !m.passed(i.nextRound) {
		return
	}

	// Refusals come at once, and a check may end at once. Neither must make the rounds follow each other faster.
	i.nextRound = m.now.Add(timing.Beat)
	m.questions = m.questions[:0]

	witnesses := m.witnesses()
	for range min(len(witnesses), lookoutWidth) {
		witness := witnesses[i.turn%len(witnesses)]
		i.turn++

		m.ask(witness, lasted > eagerFor)
		if _, dialled := i.ignoring[witness.ID]; !dialled {
			i.ignoring[witness.ID] = m.now
		}
	}
}

// takeProbe takes a member's probe for a sign. Members take a node back only after a probe, and then send clients to
// it. On a starved machine that is seconds before they answer.
func (m *machine) takeProbe(from topology.NodeID) {
	if !m.isolation.probed { // the barrier can ask only members of the View
		m.emit(effect{kind: doDial, member: topology.Member{ID: from}})
	}

	m.takeSign(from, &m.isolation.probed)
}

// takeAcceptance takes an accepted dial for a sign, if that machine has ignored dials so far. An acceptance at the
// first dial shows nothing: the machine of a frozen process accepts too, and so does a sidecar.
func (m *machine) takeAcceptance(by topology.NodeID) {
	i := m.isolation
	since := i.ignoring[by]
	i.ignoring[by] = time.Time{}

	if !i.accepted && !since.IsZero() && (m.now.Sub(since) >= timing.Slow) {
		m.takeSign(by, &i.accepted)
	}
}

// takeSign notes that a member is there, although it has not answered. The first sign of each kind begins a check.
func (m *machine) takeSign(of topology.NodeID, spent *bool) {
	i := m.isolation
	i.caller = of
	i.calledAt = m.now

	if !*spent && !i.inVain && !m.holdsKeys() {
		*spent = true
		m.beginCheck()
	}
}
