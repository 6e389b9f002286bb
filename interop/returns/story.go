package main

import (
	"cmp"
	"math/bits"
	"time"
)

// replication says how the two copies of a key relate in a story.
type replication uint8

const (
	// inStep means that there is no second copy to think of.
	inStep replication = iota
	// behind means that the replica has stopped at story.other, and will not have caught up when the fault comes.
	behind
	// undone means that such a replica answers now. The owner's copy is story.other, and may come back with it.
	undone
)

// story is one way in which a correct cache could have given all answers for a key so far. The application
// cannot know which is true, so the judge keeps all of them, and an answer does harm if it fits none.
type story struct {
	held  entry // what the next call meets
	other entry
	state replication

	// hidesWrite says that what the replica lacks includes a write or a delete, and not only renewals.
	hidesWrite bool
	// proven says that an answer has shown the application that this write or delete is missing.
	proven bool

	// waiting has a bit for each of judge.failed that has not run in this story.
	waiting uint16
}

// after returns the story once a call has run in it.
func (s story) after(c *call) (story, effect) {
	if s.state == undone && s.hidesWrite && c.rulesOut(s.other) {
		s.proven = true
	}

	held, did := c.runOn(s.held)
	s.held = held

	switch {
	case s.state == behind && did == rewritten:
		s.hidesWrite = true
	case s.state != undone || did == untouched:
	case did == renewed && s.other.value == held.value:
		// This renewal came after the fault, so it counts for whichever copy stays.
		s.other.until = max(s.other.until, held.until)
	case did == rewritten && s.proven:
		// The undone write and this one were made on two sides, and a cache that is in doubt removes the key.
		// That is a consequence of the undoing. The undone value itself must not return.
		s.other = entry{}
	case did == rewritten:
		s = s.withOnly(held)
	}

	return s, did
}

// withOnly returns the story in which all copies have become e.
func (s story) withOnly(e entry) story { return story{held: e, waiting: s.waiting} }

// expired returns the story in which the held entry's TTL has run out.
func (s story) expired() story {
	// A replica that lacks only renewals has an earlier deadline, so it cannot outlive the owner's entry.
	if s.state == behind && s.other.value == s.held.value {
		return s.withOnly(entry{})
	}

	s.held = entry{}
	return s
}

// takenOver returns the story in which the replica that was behind has begun to answer.
func (s story) takenOver() story {
	return story{held: s.other, other: s.held, state: undone, hidesWrite: s.hidesWrite, waiting: s.waiting}
}

// excuses is a set of the three reasons for which an answer may differ from the last acknowledged change.
type excuses uint8

const (
	failedCallRan excuses = 1 << iota
	ttlRanOut
	changeUndone
)

// cost is what has to be assumed for a story to be true.
type cost struct {
	excuses excuses

	// lag is how long before the fault the oldest undone change was acknowledged.
	lag   time.Duration
	fault *fault
}

func (c cost) with(e excuses) cost {
	c.excuses |= e
	return c
}

// undoing adds that a change is undone which was acknowledged so long before a fault.
func (c cost) undoing(lag time.Duration, f *fault) cost {
	if lag >= c.lag {
		c.lag = lag
		c.fault = f
	}

	return c.with(changeUndone)
}

// compare puts the likelier explanation first.
func (c cost) compare(other cost) int {
	return cmp.Or(
		cmp.Compare(max(c.lag, lastSecond), max(other.lag, lastSecond)),
		cmp.Compare(bits.OnesCount8(uint8(c.excuses)), bits.OnesCount8(uint8(other.excuses))),
		cmp.Compare(c.excuses, other.excuses),
	)
}

// stories holds each story with its lowest cost.
type stories map[story]cost

// add reports whether the story is new, or cheaper than it was.
func (all stories) add(s story, c cost) bool {
	if known, ok := all[s]; ok && known.compare(c) <= 0 {
		return false
	}

	all[s] = c
	return true
}
