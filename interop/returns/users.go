package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lab/proc"
)

const (
	sessionPrefix   = "sess:" // a name that the stock class protects
	lockPrefix      = "lock:"
	counterPrefix   = "count:"
	sessionsPerLock = 10

	// The mean times between two visits of a key.
	sessionPace = 2 * time.Second
	lockPace    = time.Second

	// The short TTLs outlast a takeover, but not the longer faults.
	shortSessionTTL = 13 * time.Second
	shortLockTTL    = 10 * time.Second
	longSessionTTL  = time.Hour
	longLockTTL     = 2 * time.Minute

	// brink is the end of a TTL, in which no user sends a call. A TTL must never grow, so nodes shorten it by its
	// time on the way between them, which is long on a busy machine. The judge would take that for a loss.
	brink = time.Second
)

// clock tells the instants of a run.
type clock struct{ start time.Time }

func (c clock) now() time.Duration { return time.Since(c.start) }

// wall returns an instant as the nodes' logs write it.
func (c clock) wall(instant time.Duration) string {
	return c.start.Add(instant).Format("15:04:05.000")
}

// user makes all calls of one key, one after the other. So a key that waits for a silent node delays no other.
type user struct {
	key    string
	ttl    time.Duration
	pace   time.Duration
	visit  func(context.Context, *door)
	random *rand.Rand
	clock  clock

	newest version
	holder version       // the token that may hold the lock
	until  time.Duration // the end of the TTL that was last confirmed

	mu       sync.Mutex
	calls    []*call       // those that have ended since the last take
	answered time.Duration // when the latest call that told the key's value was sent
}

// newUsers returns the users of all sessions, locks and counters. Every way to use a key comes with both of its TTLs.
func newUsers(seed uint64, sessions int, c clock) (users []*user) {
	add := func(prefix string, pace, ttl time.Duration) *user {
		number := len(users)
		u := &user{key: fmt.Sprint(prefix, number), ttl: ttl, pace: pace, clock: c}
		u.random = rand.New(rand.NewPCG(seed, uint64(number)+1))
		users = append(users, u)

		return u
	}

	// PHP and Express read and then renew, others do both with GETEX, and Django by default only reads.
	renewals := []verb{renew, readRenew, renew, readRenew, read}
	for i := range sessions {
		prefix := sessionPrefix
		renewal := renewals[i%len(renewals)]
		if (i%3 == 0) && (renewal != readRenew) {
			prefix = hashPrefix
		}

		u := add(prefix, sessionPace, []time.Duration{shortSessionTTL, longSessionTTL}[i%2])
		u.visit = func(ctx context.Context, d *door) { u.useSession(ctx, d, renewal) }
	}

	for i := range sessions / sessionsPerLock {
		u := add(lockPrefix, lockPace, []time.Duration{shortLockTTL, longLockTTL}[i%2])
		u.visit = u.useLock
	}

	for range sessions / sessionsPerLock {
		u := add(counterPrefix, sessionPace, 0)
		u.visit = u.useCounter
	}

	return users
}

// live visits the key until ctx ends.
func (u *user) live(ctx context.Context, doors *doors) {
	pause := func() time.Duration { return time.Duration(u.random.Int64N(int64(u.pace))) }

	for err := proc.Pause(ctx, pause()); err == nil; err = proc.Pause(ctx, u.pace/2+pause()) {
		d := doors.enter(u.random)
		u.visit(ctx, d)
		d.visits.RUnlock()
	}
}

// useSession is one request of a visitor. It ends at the first call that fails.
func (u *user) useSession(ctx context.Context, d *door, renewal verb) {
	first := read
	if renewal == readRenew {
		first = readRenew
	}
	session := u.do(ctx, d, first, none)

	switch percent := u.random.IntN(100); {
	case session.failure != "":
	case !session.found:
		// Most visits leave an ended session alone, so that it has the time to come back.
		if u.newest == none || percent < 8 {
			u.do(ctx, d, write, u.nextVersion())
		}
	case percent < 2:
		u.do(ctx, d, end, none)
	case percent < 5:
		u.do(ctx, d, write, u.nextVersion())
	case percent < 8:
		u.do(ctx, d, change, u.nextVersion())
	case renewal == renew:
		u.do(ctx, d, renew, none)
	}
}

// useLock is a turn of the lock's holder, or of a worker that wants it.
func (u *user) useLock(ctx context.Context, d *door) {
	percent := u.random.IntN(100)
	if u.holder == none || percent < 25 {
		// After a failure the worker may hold a lock that was free. It finds out when it renews.
		attempt := u.do(ctx, d, acquire, u.nextVersion())
		granted := attempt.failure == "" && !attempt.found
		if granted || (attempt.failure != "" && u.holder == none) {
			u.holder = attempt.value
		}
		return
	}

	action := extend
	if percent < 28 {
		action = release
	}

	turn := u.do(ctx, d, action, u.holder)
	switch {
	case turn.failure != "":
	case action == release && turn.saw == u.holder:
		u.holder = none
	default:
		// If another token has the lock, its worker goes on. Otherwise nobody would renew it.
		u.holder = max(none, turn.saw)
	}
}

// useCounter reads a counter, and raises it in every second visit.
func (u *user) useCounter(ctx context.Context, d *door) {
	if seen := u.do(ctx, d, read, none); (seen.failure == "") && (u.random.IntN(2) == 0) {
		u.do(ctx, d, count, none)
	}
}

func (u *user) nextVersion() version {
	u.newest++
	return u.newest
}

// do makes a call and records it.
func (u *user) do(ctx context.Context, d *door, v verb, value version) *call {
	c := &call{verb: v, value: value}
	if v.stores() || v.renews() {
		c.ttl = u.ttl
	}

	if left := u.until - u.clock.now(); left < brink {
		_ = proc.Pause(ctx, left) // if ctx has ended, the call fails
	}

	c.sent = u.clock.now()
	d.send(ctx, u.key, c)
	c.ended = u.clock.now()

	if after, did := c.runOn(c.met(u.newest)); c.failure == "" && did != untouched {
		u.until = after.until
	}

	u.mu.Lock()
	defer u.mu.Unlock()

	u.calls = append(u.calls, c)
	if c.failure == "" && (v.tellsValue() || v == acquire) {
		u.answered = c.sent
	}

	return c
}

// answeredSince reports whether the cache has said what the key holds after an instant.
func (u *user) answeredSince(instant time.Duration) bool {
	u.mu.Lock()
	defer u.mu.Unlock()

	return u.answered > instant
}

// take returns the calls that have ended since the last take.
func (u *user) take() []*call {
	u.mu.Lock()
	defer u.mu.Unlock()

	calls := u.calls
	u.calls = nil

	return calls
}
