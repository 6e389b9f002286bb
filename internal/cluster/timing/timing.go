// Package timing owns what "slow" means in a cluster: the few times from which the others derive, an estimate of
// each peer (Peers), and the node's own lag (a Peak of the delays of its timers).
//
// It never waits, and decides nothing. No proof rests on it: those times stand beside their proofs, in handoff,
// reconcile and membership. Everything is safe for concurrent use.
package timing

import "time"

// How often things happen.
const (
	// Tick is the pace of gossip, and of work that follows a running change. It is short beside any timeout,
	// and long enough for an idle node to sleep.
	Tick = 100 * time.Millisecond
	// Beat is how often a node tries something that may go on for ever, such as a member that does not answer.
	Beat = time.Second
	// PerMember, times their number, spaces what all members do to one of them, which then gets five a second.
	PerMember = 200 * time.Millisecond
)

// How long things may take, from the shortest to the longest.
const (
	// Busy is a look at a node's slots that is so slow that giving thousands of them up would take seconds.
	Busy = Tick / 2
	// Starved is such a look that a CPU quota has stopped twice. Even hundreds of slots take seconds then.
	Starved = 2 * Tick
	// Stall is a delay of its own timers that a node with enough CPU never has. A quota stops it for less than 100 ms at a time.
	Stall = 250 * time.Millisecond
	// Slow is an answer that one lost packet, which TCP repairs in 200 ms, does not explain.
	Slow = Answer / 2
	// Nested bounds a step whose result is needed within an Answer.
	Nested = Answer - Tick
	// Answer is how long a healthy member takes at most for a small question, even if two packets are lost.
	Answer = time.Second
	// Call bounds a handshake, or a question that means work. With much more, TCP's growing pauses would delay
	// the first call after a cut.
	Call = 5 * time.Second
	// Spell is how long a sign of trouble counts: the next call has ended by then, and has renewed it or not.
	Spell = 2 * Call
	// Patience takes the place of Call for a member that is known to be there. A second attempt would begin at the
	// end of its queue, and add to its load.
	Patience = 4 * Call
)
