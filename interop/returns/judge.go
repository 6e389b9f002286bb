package main

import (
	"maps"
	"slices"
	"time"
)

const (
	// lastSecond is how old a change may be when a fault undoes it.
	lastSecond = time.Second
	// maxLag is the age up to which an undone change counts as a lag of replication. Beyond it, it is harm.
	maxLag = 5 * time.Second
	// rounding is by how much a TTL may end early, since nodes count it in milliseconds.
	rounding = time.Millisecond

	// A failed call may run for lateLimit, and only the latest maxFailed of a key may. Both bound the
	// judge's work, and can only make it stricter.
	lateLimit = time.Minute
	maxFailed = 12
)

// harm is a kind of answer that nothing excuses.
type harm string

const (
	lost         harm = "lost"
	oldValue     harm = "old value"
	returned     harm = "back after its end"
	secondHolder harm = "second holder"
	invented     harm = "invented value"
)

// verdict is what one call amounts to. The zero value is a plainly right answer.
type verdict struct {
	harm    harm
	excuses excuses // those that no story can do without any more

	// lag, if not 0, says that the answer is right only if lagFault has undone a change that was this old.
	lag      time.Duration
	lagFault *fault
}

// judge follows the calls of one key, which never overlap. It knows their answers and times, when the faults
// were, and what the slot table showed: nothing of the cache's inside, and none of its documented exceptions.
type judge struct {
	stories stories
	failed  []*call // the writes and deletes that may still run, oldest first

	newest   version       // the highest that was sent
	known    version       // the latest that an answer has confirmed
	deleted  version       // this one and all before it were sent before an acknowledged delete
	lastSent time.Duration // of the latest call that was answered
}

func newJudge() *judge { return &judge{stories: stories{{}: {}}} }

// step takes the key's next call. f is the fault of the call's round, which may still lie ahead of the call.
func (j *judge) step(c *call, f *fault) verdict {
	if c.verb.stores() {
		j.newest = max(j.newest, c.value)
	}
	if c.verb == count {
		j.newest++
	}
	if c.failure != "" {
		j.noteFailure(c, f)
		return verdict{}
	}

	j.branch(c, f)
	next := j.answered(c, f)

	var v verdict
	if len(next) == 0 {
		v.harm = j.classify(c)
		next = j.startOver(c)
	}
	j.stories = next

	j.dropFailed(func(old *call) bool { return f.fences(old, c) || c.sent > old.ended+lateLimit })
	j.remember(c)
	j.charge(&v)

	return v
}

// noteFailure allows that a call has run without an answer, or will.
func (j *judge) noteFailure(c *call, f *fault) {
	if c.verb == read {
		return
	}

	// No answer is wrong because a key lives longer, so it does not matter when a renewal runs.
	if c.verb.renews() {
		for s, paid := range maps.Clone(j.stories) {
			j.run(s, paid.with(failedCallRan), c, c.ended, f, j.stories.add)
		}
		return
	}

	if len(j.failed) == maxFailed {
		oldest := j.failed[0]
		j.dropFailed(func(old *call) bool { return old == oldest })
	}

	next := stories{}
	for s, paid := range j.stories {
		s.waiting |= 1 << len(j.failed)
		next.add(s, paid)
	}
	j.stories = next
	j.failed = append(j.failed, c)
}

// run adds what follows if a call runs in a story, at the instant by or before it.
func (j *judge) run(s story, paid cost, c *call, by time.Duration, f *fault, add func(story, cost) bool) {
	// A replica that is behind matters only if it takes all calls from the fault on.
	if s.state == behind && c.sent >= f.struck {
		return
	}

	next, did := s.after(c)
	add(next, paid)

	// The change may be the first that the replica lacks, unless it is known to have come after the fault.
	lag := max(0, f.began-by)
	beforeFault := max(c.sent, j.lastSent) < f.struck
	if s.state == inStep && next.held != s.held && beforeFault && lag <= maxLag {
		next.state = behind
		next.other = s.held
		next.hidesWrite = did == rewritten
		add(next, paid.undoing(lag, f))
	}
}

// branch adds all that may have happened to the key, in any order, before the cache answered c.
func (j *judge) branch(c *call, f *fault) {
	open := slices.Collect(maps.Keys(j.stories))
	add := func(s story, paid cost) bool {
		added := j.stories.add(s, paid)
		if added {
			open = append(open, s)
		}
		return added
	}

	for len(open) > 0 {
		s := open[0]
		open = open[1:]
		paid := j.stories[s]

		if s.held.mayHaveExpired(c.ended) {
			add(s.expired(), paid.with(ttlRanOut))
		}

		if s.state == behind && c.ended > f.began {
			add(s.takenOver(), paid)
		}
		if s.state == undone {
			add(s.withOnly(s.other), paid)
		}

		for i, late := range j.failed {
			if _, did := late.runOn(s.held); did != untouched && s.waiting&(1<<i) != 0 {
				ran := s
				ran.waiting &^= 1 << i
				j.run(ran, paid.with(failedCallRan), late, c.ended, f, add)
			}
		}
	}
}

// answered returns the stories that fit the answer to c, as they are after it.
func (j *judge) answered(c *call, f *fault) stories {
	next := stories{}
	for s, paid := range j.stories {
		if !c.fits(s.held) {
			continue
		}

		// Once the cluster is whole again, the owner's copy has had its chance to come back.
		if s.state == undone && c.sent >= f.settled {
			s = s.withOnly(s.held)
		}

		j.run(s, paid, c, c.ended, f, next.add)
	}

	return next
}

// classify names what is wrong with an answer that fits no story.
func (j *judge) classify(c *call) harm {
	switch {
	case !c.found && c.verb == acquire:
		return secondHolder
	case !c.found:
		return lost
	case c.saw == garbage || c.saw > j.newest:
		return invented
	case c.saw <= j.deleted || c.saw == j.known:
		return returned // also by an answer that tells no value
	case c.saw > j.known && (c.verb == extend || c.verb == release):
		return secondHolder // a contender's call has failed, and got the lock all the same
	default:
		return oldValue
	}
}

// startOver returns stories that allow both the harmful answer and what was right instead. Without them,
// every later call of the key would report the same harm again.
func (j *judge) startOver(c *call) stories {
	cheapest := j.cheapest()
	next := stories{}
	for s, paid := range j.stories {
		if paid.compare(cheapest) > 0 {
			continue
		}

		for _, e := range []entry{c.met(j.known), s.held} {
			after, _ := s.withOnly(e).after(c)
			next.add(after, cost{})
		}
	}

	return next
}

func (j *judge) cheapest() cost {
	return slices.MinFunc(slices.Collect(maps.Values(j.stories)), cost.compare)
}

// dropFailed forgets the failed calls that can no longer run.
func (j *judge) dropFailed(over func(*call) bool) {
	for i := len(j.failed) - 1; i >= 0; i-- {
		if !over(j.failed[i]) {
			continue
		}
		j.failed = slices.Delete(j.failed, i, i+1)

		older := uint16(1)<<i - 1
		next := stories{}
		for s, paid := range j.stories {
			s.waiting = (s.waiting & older) | ((s.waiting >> 1) &^ older)
			next.add(s, paid)
		}
		j.stories = next
	}
}

// remember notes what classify and run need to know of an answered call.
func (j *judge) remember(c *call) {
	j.lastSent = c.sent

	switch {
	case c.verb == write, c.verb == change && c.found, c.verb == acquire && !c.found:
		j.known = c.value
	case c.verb == count:
		j.known = c.saw + 1
	case c.verb == end, c.verb == release && c.saw == c.value:
		j.deleted = j.newest
	default:
		j.known = max(j.known, c.saw)
	}
}

// charge moves into the verdict what all remaining stories assume, so that it is counted once.
func (j *judge) charge(v *verdict) {
	cheapest := j.cheapest()
	if cheapest.lag > lastSecond {
		v.lag = cheapest.lag
		v.lagFault = cheapest.fault
	}

	v.excuses = cheapest.excuses
	for _, paid := range j.stories {
		if paid.lag <= max(v.lag, lastSecond) {
			v.excuses &= paid.excuses
		}
	}

	for s, paid := range j.stories {
		paid.excuses &^= v.excuses
		if paid.lag <= v.lag {
			paid.lag = 0
		}
		j.stories[s] = paid
	}

	if v.lag > 0 {
		v.excuses &^= changeUndone // it is counted as a lag instead
	}
}
