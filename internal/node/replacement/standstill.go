package replacement

import "time"

// A process that was stopped or starved for seconds wakes up with a View of the past, and the requests that wait in
// its sockets are faster than gossip. So all of them wait while the barrier asks the members. A node that nobody
// answers serves on, as each side of a partition does.

const (
	// recheckWait is how long silent members have to answer the barrier.
	recheckWait = time.Second
	// slowWait bounds the wait for a member that is known to be there.
	slowWait = 10 * time.Second
	// answerFactor is how much longer than putting the question it may take to send it and to act on an answer.
	answerFactor = 4
)

// wake interrupts any state after a standstill. A check begins anew afterwards, since its answers are from before.
func (m *machine) wake(stood time.Duration) {
	m.resume = m.standing()
	if m.resume == outdated {
		m.resume = checking
	}

	m.enter(woken)
	m.checks++
	m.recheck(Absence{Stood: stood})
}

// answersDue returns until when to wait for silent members, whom the barrier has just asked. A starved node can need
// seconds just for that, and must not take its own slowness for their silence.
func (m *machine) answersDue() time.Time {
	asking := m.now.Sub(m.entered)

	return later(m.entered.Add(recheckWait), m.now.Add(min(answerFactor*asking, slowWait)))
}

// readAfterStandstill lets requests run again once they have waited enough. Only a reading does, and no timer:
// while the barrier is too busy to be read, it merges the slots of one member, and those of the rest are still old.
func (m *machine) readAfterStandstill(r reading) {
	due := m.barrier.due

	// A member that has answered a probe since the standstill is not silent but slow. Other replies prove nothing, as
	// they may have waited in a socket. Membership may have woken a moment earlier, so half of the standstill counts too.
	midway := m.entered.Add(-m.barrier.stood / 2)
	if r.doubted && !m.facts.probeAnswered.Before(midway) {
		due = due.Add(slowWait - recheckWait)
	}

	if r.unconfirmed && m.now.Before(due) {
		return
	}

	if r.suspended {
		m.emit(effect{kind: doLogReplaced, absence: Absence{Stood: m.barrier.stood}})
	}
	m.enter(m.resume)
	if m.state == checking {
		m.beginCheck()
	}
}
