package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// An application with sessions and locks, and a judge that knows only what that application knows: its own calls
// and their replies. It has keys of its own, because the checker excuses much of what happens to the others in a fault.

const (
	// shortLife runs out in a long absence, yet leaves the time for a takeover. longLife outlasts every act.
	shortLife = 35 * time.Second
	longLife  = time.Hour
	// revokedLife is what a client leaves of a token's TTL in order to end it.
	revokedLife = 2 * time.Second
	// lifeSlack covers a renewal that a fault has undone. The one before it may have waited for a silent node.
	lifeSlack = 2 * callWait

	// countsInRound keeps the values that a counter reaches apart from those of later rounds.
	countsInRound = 1000

	sessionsOfAKind = 36
	// restingSessions are enough for one in each round of a long act.
	restingSessions = 240

	renewIfHeld = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0"

	releaseIfHeld = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
)

// sessionKind says how a session is stored and renewed.
type sessionKind int

const (
	byExpire  sessionKind = iota // a string, with EXPIRE
	byGetEx                      // a string, with GETEX
	byScript                     // a lock, by a script that checks its holder
	byField                      // a field of a hash, with HEXPIRE
	byCounter                    // a number that INCR changes, with EXPIRE
	resting                      // a string that is renewed once, so that no later call repairs its TTL
	revoked                      // a token that ends just before the fault, of which its replica does not hear
)

// session is what the application knows of one key.
type session struct {
	name     string
	kind     sessionKind
	life     time.Duration
	value    string    // "": it has ended
	deadline time.Time // by the calls that were confirmed
	unknown  bool      // a change has failed, and may yet run
}

// visitors is the application. One goroutine at a time uses it.
type visitors struct {
	w        *world
	sessions []*session
	rounds   int
}

// newVisitors logs everybody in.
func (w *world) newVisitors(entry *process) *visitors {
	v := &visitors{w: w}
	w.versions++

	add := func(kind sessionKind, life time.Duration, count int) {
		for range count {
			// They share the slots of the checker's keys, and so those of the act job.
			name := fmt.Sprintf("session:%d:%d{%d}", w.versions, len(v.sessions), len(v.sessions)%sharedTags)
			v.sessions = append(v.sessions, &session{name: name, kind: kind, life: life})
		}
	}
	for _, kind := range []sessionKind{byExpire, byGetEx, byScript, byField, byCounter} {
		add(kind, shortLife, sessionsOfAKind)
		add(kind, longLife, sessionsOfAKind/2)
	}
	add(resting, longLife, restingSessions)
	add(revoked, longLife, sessionsOfAKind)

	v.write(entry, v.sessions)

	return v
}

// call sends one command for each session, and returns the calls in the same order.
func (v *visitors) call(entry *process, sessions []*session, args func(s *session) []string) []*call {
	calls := make([]*call, len(sessions))
	for i, s := range sessions {
		calls[i] = &call{args: args(s)}
	}
	v.w.route(entry, calls)

	return calls
}

func (v *visitors) where(is func(s *session) bool) []*session {
	return slices.DeleteFunc(slices.Clone(v.sessions), func(s *session) bool { return s.unknown || !is(s) })
}

func secondsOf(d time.Duration) string { return strconv.Itoa(int(d.Seconds())) }

// write gives sessions a value that they have not had.
func (v *visitors) write(entry *process, sessions []*session) {
	calls := v.call(entry, sessions, func(s *session) []string {
		if s.counts() {
			count, _ := strconv.Atoi(s.value)
			s.value = strconv.Itoa(count + 1)
			return []string{"INCR", s.name}
		}

		s.value = strconv.Itoa(v.rounds * countsInRound)
		if s.kind == byField {
			return []string{"HSETEX", s.name, "EX", secondsOf(s.life), "FIELDS", "1", "user", s.value}
		}
		return []string{"SET", s.name, s.value, "EX", secondsOf(s.life)}
	})

	for i, s := range sessions {
		if calls[i].args[0] != "INCR" { // that leaves the TTL as it is
			s.deadline = calls[i].from.Add(s.life)
		}
		s.unknown = !calls[i].ok()
	}
}

// counts tells whether a session is a counter that is sure to exist. One that INCR made anew would have no TTL.
func (s *session) counts() bool {
	return s.kind == byCounter && s.value != "" && time.Until(s.deadline) > 2*lifeSlack
}

// end logs sessions out. With shorten, every second one has its TTL cut instead.
func (v *visitors) end(entry *process, sessions []*session, shorten bool) {
	calls := v.call(entry, sessions, func(s *session) []string {
		if shorten && slices.Index(sessions, s)%2 == 0 {
			return []string{"EXPIRE", s.name, secondsOf(revokedLife)}
		}
		if s.kind == byScript {
			return []string{"EVAL", releaseIfHeld, "1", s.name, s.value}
		}
		return []string{"DEL", s.name}
	})

	for i, s := range sessions {
		s.value = ""
		s.unknown = !calls[i].ok()
	}
}

// read judges the answers, and returns the sessions that were found. A revoked one may be found until its owner is back.
func (v *visitors) read(entry *process, sessions []*session, final bool) (found []*session) {
	calls := v.call(entry, sessions, func(s *session) []string {
		if s.kind == byField {
			return []string{"HGET", s.name, "user"}
		}
		return []string{"GET", s.name}
	})

	v.w.mu.Lock()
	defer v.w.mu.Unlock()

	for i, s := range sessions {
		c := calls[i]
		if !c.ok() {
			continue
		}
		if !c.reply.IsNull() {
			found = append(found, s)
		}
		if s.kind == revoked && !final {
			continue
		}

		v.w.result.Counts["checked: values"]++
		switch got := c.reply.Text(); {
		case !c.reply.IsNull() && got != s.value:
			v.w.report("old", "%s returns %q for %s, which the application has left as %q", c.by, got, s.name, s.value)
		case c.reply.IsNull() && s.value != "" && s.deadline.Sub(c.to) > lifeSlack:
			v.w.report("lost", "%s has no %s, which was renewed until %s", c.by, s.name, v.w.stamp(s.deadline))
		}
	}

	return found
}

// renew gives sessions their whole life again.
func (v *visitors) renew(entry *process, sessions []*session) {
	calls := v.call(entry, sessions, func(s *session) []string {
		switch s.kind {
		case byGetEx:
			return []string{"GETEX", s.name, "EX", secondsOf(s.life)}
		case byScript:
			return []string{"EVAL", renewIfHeld, "1", s.name, s.value, strconv.FormatInt(s.life.Milliseconds(), 10)}
		case byField:
			return []string{"HEXPIRE", s.name, secondsOf(s.life), "FIELDS", "1", "user"}
		}
		return []string{"EXPIRE", s.name, secondsOf(s.life), "GT"}
	})

	for i, s := range sessions {
		reply := calls[i].reply
		if len(reply.Elems) == 1 {
			reply = reply.Elems[0]
		}
		if calls[i].ok() && (reply.Int == 1 || (s.kind == byGetEx && !reply.IsNull())) {
			s.deadline = maxTime(s.deadline, calls[i].from.Add(s.life))
		}
	}
}

// visit is one round. Without changes it does nothing that a fault could undo for good.
func (v *visitors) visit(entry *process, changes bool) {
	v.rounds++

	// The TTL of a field is a part of its hash, so renewing it is a change.
	active := v.where(func(s *session) bool { return s.kind != resting && (changes || s.kind != byField) })
	v.renew(entry, v.read(entry, active, false))
	if !changes {
		return
	}

	isDue := func(s *session) bool { return s.kind == resting && s.life == longLife }
	if unrenewed := v.where(isDue); len(unrenewed) > 0 {
		unrenewed[0].life = 2 * longLife
		v.renew(entry, v.read(entry, unrenewed[:1], false))
	}

	// The step is a prime, so that all kinds have their turn. One that has ended begins anew at its next turn.
	one := []*session{v.sessions[v.rounds*53%(len(v.sessions)-restingSessions-sessionsOfAKind)]}
	switch {
	case one[0].unknown:
	case v.rounds%3 == 0:
		v.end(entry, one, false)
	default:
		v.write(entry, one)
	}
}

// renewApart is a round of the clients that a node has kept in a cut. The other side may have changed their sessions,
// so nothing is judged. Half of the resting ones get a longer life than the other side gives them.
func (v *visitors) renewApart(entry *process, sessions []*session) {
	for i, s := range sessions {
		if s.kind == byField || s.kind == revoked || s.value == "" {
			continue
		}

		life := s.life
		if s.kind == resting {
			life = 3 * longLife / time.Duration(1+i%2)
		}
		c := v.w.ask(entry, "EXPIRE", s.name, secondsOf(life), "GT")
		if s.kind == resting && c.ok() && c.reply.Int == 1 {
			s.deadline = maxTime(s.deadline, c.from.Add(life))
		}
	}
}

// checkAll is the last look, when the site has settled.
func (v *visitors) checkAll(entry *process) {
	found := v.read(entry, v.where(func(*session) bool { return true }), true)
	rested := slices.DeleteFunc(found, func(s *session) bool { return s.kind != resting })
	calls := v.call(entry, rested, func(s *session) []string { return []string{"PTTL", s.name} })

	v.w.mu.Lock()
	defer v.w.mu.Unlock()

	for i, s := range rested {
		c := calls[i]
		deadline := c.to.Add(time.Duration(c.reply.Int) * time.Millisecond)
		if c.ok() && s.deadline.Sub(deadline) > lifeSlack {
			v.w.report("lost", "%s was renewed until %s, and expires at %s on %s", s.name, v.w.stamp(s.deadline), v.w.stamp(deadline), c.by)
		}
	}
}
