package loader

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
)

const (
	// A key rests after so many failed loads, and the whole origin after those of at least so many
	// different keys, if no load has succeeded in between.
	failuresInARow = 8
	// An origin has stalled when so many loads are overdue and none has ended since they began.
	stalledLoads = 4
	// slowQuery is how long queries may suddenly take without any caller failing because it looks like a hang.
	slowQuery = 2 * time.Second

	// Failures that a success follows are scattered ones. Each lengthens the streak that is tolerated
	// by scatterWeight, and is forgotten over scatterMemory successes. At most mostScattered of one
	// streak count, so that an outage does not hide the next.
	scatterWeight = 8
	scatterMemory = 16
	mostScattered = 3

	// Pauses double from the first to the last.
	firstPause = 250 * time.Millisecond
	lastPause  = 2 * time.Second

	// maxTrials is how many loads of one rest may go along with the probes for which they have waited.
	// If most rows are bad, single probes would take long to meet a good one.
	maxTrials = 32

	maxFailingKeys = 1024 // beyond them, any one is forgotten
)

// keyError is a loader's error that says nothing about the origin.
type keyError struct{ error }

func (e keyError) Unwrap() error { return e.error }

// KeyError mirrors client.KeyError.
func KeyError(err error) error {
	if err == nil {
		return nil
	}
	return keyError{err}
}

// backoff is a series of growing pauses.
type backoff struct {
	pauses int
	until  time.Time
}

func (b backoff) next(now time.Time) backoff {
	return backoff{b.pauses + 1, now.Add(min(firstPause<<min(b.pauses, 8), lastPause))}
}

type failingKey struct {
	backoff
	failures  int
	successes uint64 // of the origin; one more ends the key's rest and its count
	err       error
}

// origin is what a cache has learnt about its database: how many loads it bears, and whether it
// needs a rest. While it rests, one load after each pause is let through as a probe.
//
// Rows that always fail must not keep the others from being loaded. So keys that have failed
// before count once towards the origin's rest, and have probes of their own.
type origin struct {
	places  *places
	adapts  bool            // without it, only latency is measured
	changed await.Broadcast // a rest has ended, or a probe has begun or ended

	mu       sync.Mutex
	latency  latency
	capacity capacity
	ceiling  ceiling
	lateness lateness
	running  list.List // of *attempt, oldest first

	failing   map[string]*failingKey
	successes uint64
	streak    int     // keys that have failed since the last success
	scattered float64 // see scatterWeight
	erring    bool    // the streak has begun a rest
	err       error   // the latest

	unanswered  int       // loads begun since one ended
	silentSince time.Time // when they became stalledLoads
	stallAt     time.Time // when those are overdue; zero while they are few

	untried, retried backoff   // between the probes with keys that have not failed, and that have
	probeAt          time.Time // when the last probe was let through
	probing          int       // probes and trials that have not ended
	trials           int       // that are left
}

func newOrigin(maxLoads int, adapts bool) *origin {
	return &origin{
		places:   newPlaces(maxLoads),
		adapts:   adapts,
		capacity: capacity{most: maxLoads, limit: maxLoads},
		ceiling:  ceiling{most: maxLoads, limit: maxLoads},
		lateness: lateness{most: maxLoads, limit: maxLoads},
		failing:  map[string]*failingKey{},
	}
}

// attempt is one load, from its wish for permission to its end.
type attempt struct {
	id     string
	nested bool          // a loader waits for it
	inner  bool          // one of the same origin, which has passed the pauses and will report the outcome
	asked  time.Time     // when it began to wait; zero if no caller depends on it
	budget time.Duration // that those callers had for it

	probing       bool     // it is a probe or a trial
	probes        *backoff // nil unless it is a probe
	before, after backoff  // what it made of them
	began         time.Time
	crowd         int
	serial        int           // in origin.ceiling
	listed        *list.Element // in origin.running; nil once it has ended
}

// condition is the state of an origin, as it concerns one load.
type condition struct {
	wait     time.Duration // until it may begin
	err      error         // the failure behind that pause; nil if loads are only overdue
	probing  time.Duration // for how long the outcome of a probe is worth waiting for
	down     bool          // the whole origin fails or hangs
	silence  time.Duration // for how long it has hung
	answers  bool          // a load has just succeeded
	measured bool          // one ever has
	failed   bool          // the key's or the origin's last loads have failed
	patience time.Duration // after which a load is overdue
	trial    bool          // see maxTrials
}

func (o *origin) condition(a *attempt) condition {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	o.adjust(now)
	c, _ := o.conditionAt(a, now)
	return c
}

// conditionAt also returns the pauses that the load would be a probe of, if any.
func (o *origin) conditionAt(a *attempt, now time.Time) (c condition, probes *backoff) {
	c.patience = o.latency.patience()
	c.measured = o.latency.known()
	c.answers = now.Sub(o.latency.last) < c.patience
	if o.stalledFor(a, now) {
		c.silence = now.Sub(o.silentSince)
	}
	key := o.failing[a.id]
	c.down = o.erring || c.silence > 0
	c.failed = o.erring || key != nil
	if a.inner {
		return c, nil
	}

	c.trial = o.erring && key == nil && o.trials > 0 && !a.asked.IsZero() && a.asked.Before(o.probeAt)
	if c.down && !c.trial {
		probes = &o.untried
		if key != nil && o.stallAt.IsZero() { // in a hang, a timeout says nothing about its key
			probes = &o.retried
		}
		c.wait = max(probes.until.Sub(now), 0)
	}
	if o.erring {
		c.err = o.err
	}
	if o.erring && o.probing > 0 {
		c.probing = max(o.probeAt.Add(max(firstPause, c.patience)).Sub(now), 0)
	}

	if key != nil && key.successes == o.successes && key.until.Sub(now) > c.wait {
		c.wait = key.until.Sub(now)
		c.err = key.err
	}
	return c, probes
}

// stalledFor tells whether overdue loads hold this one up. They never do if it is nested, since they may
// be waiting for it. And an origin that has become slow looks like a hung one until it answers. So a caller
// gets its chance until the silence has lasted longer than it could wait, or has taken half of the places.
//
// A caller with plenty of time needs no such chance, which all processes together would grant hundreds of
// times. It can wait for the first answer, and still has time for its own query.
func (o *origin) stalledFor(a *attempt, now time.Time) bool {
	switch {
	case a.nested, o.stallAt.IsZero(), !now.After(o.stallAt):
		return false
	case a.asked.IsZero(), o.unanswered >= o.places.limit/2:
		return true
	}

	silence := now.Sub(o.silentSince)
	query := min(a.budget, slowQuery)
	canWait := (query-silence)+query < a.budget
	return o.unanswered >= o.tolerance() && canWait
}

// tolerance returns the length of a streak that the usual share of bad rows does not explain.
func (o *origin) tolerance() int { return failuresInARow + int(scatterWeight*o.scattered) }

// allow tells whether a load may begin now. If so, start or cancel must follow.
func (o *origin) allow(a *attempt) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	c, probes := o.conditionAt(a, now)
	switch {
	case c.wait > 0:
		return false
	case c.trial:
		o.trials--
	case probes != nil:
		a.probes = probes
		a.before = *probes
		a.after = probes.next(now)
		*probes = a.after
		o.probeAt = now
		o.changed.Notify()
	default:
		return true
	}

	a.probing = true
	o.probing++
	return true
}

// cancel leaves the turn of a probe to another load.
func (o *origin) cancel(a *attempt) {
	if !a.probing {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.endProbe(a, false)
}

func (o *origin) endProbe(a *attempt, conclusive bool) {
	if !conclusive && a.probes != nil && *a.probes == a.after {
		*a.probes = a.before
	}
	a.probes = nil
	a.probing = false
	o.probing--
	o.changed.Notify()
}

func (o *origin) start(a *attempt) {
	o.mu.Lock()
	defer o.mu.Unlock()
	a.began = time.Now()
	a.listed = o.running.PushBack(a)
	if a.nested || !o.adapts {
		return
	}

	a.crowd = o.capacity.start()
	a.serial = o.ceiling.start(a.crowd - 1)
	o.unanswered++
	if o.unanswered == stalledLoads {
		o.silentSince = a.began
		o.stallAt = a.began.Add(o.latency.patience())
		if !o.erring {
			o.restFrom(o.stallAt)
		}
	}
}

func (o *origin) restFrom(t time.Time) {
	o.untried = backoff{}.next(t)
	o.retried = o.untried.next(t)
}

// end notes the outcome of a load. Only the first call for an attempt counts.
func (o *origin) end(a *attempt, err error) {
	_, keysOwn := errors.AsType[keyError](err)
	timedOut := errors.Is(err, context.DeadlineExceeded)

	o.mu.Lock()
	defer o.mu.Unlock()
	if a.listed == nil {
		return
	}
	now := time.Now()
	hopeful := o.hopeBefore(a, now)
	o.running.Remove(a.listed)
	a.listed = nil
	if err == nil {
		o.latency.add(a.began, now)
	}
	if !o.adapts {
		return
	}

	if o.erring || o.stalledFor(&attempt{}, now) {
		o.changed.Notify()
	}
	if a.probing {
		o.endProbe(a, !keysOwn)
	}
	// An overdue error is the origin's own timeout, as under a locked table, and no sign of life.
	// But a hang ends with its last load, or a few slow bad rows would leave it standing.
	overdue := err != nil && now.Sub(a.began) > o.latency.patience() && o.running.Len() > 0
	if (!timedOut && !overdue) || keysOwn {
		o.unanswered = 0
		o.stallAt = time.Time{}
	}
	if !a.nested {
		o.capacity.running--
	}

	switch {
	case err == nil:
		o.succeed(a, now)
	case !keysOwn && !a.inner:
		o.fail(a, err, hopeful, now)
	}
	o.adjust(now)
}

// hopeBefore tells whether a load that began before a may yet succeed. Errors often come sooner than
// rows, so a streak of them proves nothing until then.
func (o *origin) hopeBefore(a *attempt, now time.Time) bool {
	earlier := a.listed.Prev()
	if earlier == nil {
		return false
	}
	age := now.Sub(earlier.Value.(*attempt).began)
	return !o.latency.known() || age < max(o.latency.patience(), unknownPatience)
}

func (o *origin) succeed(a *attempt, now time.Time) {
	o.scattered += float64(min(o.streak, mostScattered)) - o.scattered/scatterMemory
	o.successes++
	o.streak = 0
	o.erring = false
	delete(o.failing, a.id)

	if !a.nested {
		o.capacity.succeed(a.began, now, a.crowd)
		o.lateness.note(a, now)
	}
}

func (o *origin) fail(a *attempt, err error, hopeful bool, now time.Time) {
	if !a.nested {
		o.ceiling.fail(a.serial, a.began, now)
	}

	key := o.failing[a.id]
	if key == nil {
		key = o.addFailing(a.id)
		o.streak++
	}
	if key.successes != o.successes {
		*key = failingKey{successes: o.successes}
	}
	key.failures++
	key.err = err
	if key.failures >= failuresInARow {
		key.backoff = key.next(now)
	}

	o.err = err
	if !o.erring && !hopeful && o.streak >= o.tolerance() {
		o.erring = true
		o.trials = 0
		if !o.stalledFor(&attempt{}, now) { // otherwise it rests already
			o.trials = maxTrials
			o.restFrom(now)
		}
	}
}

func (o *origin) addFailing(id string) *failingKey {
	for other := range o.failing {
		if len(o.failing) < maxFailingKeys {
			break
		}
		delete(o.failing, other)
	}
	o.failing[id] = new(failingKey)
	return o.failing[id]
}

// forgive ends the rest of a key that has changed.
func (o *origin) forgive(id string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.failing, id)
}

// adjust brings the limits up to date, and applies the lowest.
func (o *origin) adjust(now time.Time) {
	o.capacity.forget(now)
	o.lateness.forget(now)
	o.ceiling.relax(now, o.places.demand())
	o.places.setOuter(o.limit())
}

func (o *origin) limit() int { return min(o.capacity.limit, o.ceiling.limit, o.lateness.limit) }

// outlook returns how long loads take, and whether fewer than MaxLoads may run or even those are too few.
func (o *origin) outlook() (takes latency, limited bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.latency, o.limit() < o.places.limit || o.lateness.recent(time.Now())
}

// hurry is called when a caller can wait no longer for a place. It lifts the limits that are only
// guesses so far, unless so many wait that MaxLoads would not help either.
func (o *origin) hurry() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.places.demand()*2/3 > o.places.limit {
		return
	}

	now := time.Now()
	if !o.capacity.proven && o.capacity.limit < o.capacity.most {
		o.capacity.lift(now)
	}
	if !o.ceiling.proven {
		o.ceiling.limit = o.ceiling.most
	}
	o.adjust(now)
}
