package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// What a key is used for.
const (
	usePlain   = "k"
	useTTL     = "ttl"
	useCounter = "count"
	useLock    = "lock"
)

// key is one of the keys that the checker follows, with all that clients did to it.
type key struct {
	name    string
	db      int
	use     string
	slot    uint16
	shape   shape
	trail   []whereabouts
	changes []*change // in the order in which they were sent

	renewals []*change // of its TTL, unless they have found no key
	flushes  []*change // that may have met it or not, so that changes lacks them
	// For each site: when its slot last lost its owner under fade, and while its entry may fade.
	orphaned [2]time.Time
	doubts   [2]period
}

const (
	// The keys are in so many databases.
	databases = 3
	// inDatabase0 is how many keys come before those of the others.
	inDatabase0 = 240
	// sharedTags is how many hash tags, and so slots, the keys have.
	sharedTags = 151
)

// String is the name of a key, with its database unless that is 0.
func (k *key) String() string {
	if k.db == 0 {
		return k.name
	}
	return k.name + "@" + strconv.Itoa(k.db)
}

func newKeys() (keys []*key) {
	uses := []string{usePlain, usePlain, usePlain, usePlain, usePlain, useTTL, useCounter, useLock}
	for i := range 400 {
		k := &key{use: uses[i%len(uses)], shape: shapeOf(i)}
		// Keys share slots, as in any real cache, so that one's fate can touch another's.
		k.name = k.use + strconv.Itoa(i) + "{" + strconv.Itoa(i%sharedTags) + "}"
		if i >= inDatabase0 { // the namesake of a key in another database
			k.db, k.name = 1+i/len(uses)%(databases-1), keys[i-inDatabase0].name
		}
		k.slot = ring.SlotString(k.name)
		keys = append(keys, k)
	}
	return keys
}

// change is a write, a deletion or a flush of one key.
type change struct {
	what     string
	value    string // "" unless it stored one
	by       *process
	from, to time.Time // it took effect between these, or else it is not sure
	sure     bool
	ttl      time.Duration
	pair     string        // the first of the two fields that it wrote in a collection; "": it concerns all
	partial  bool          // see operation.isPartial
	routed   bool          // by has served the key's slot
	lag      time.Duration // of the copies that by sent
	backlog  time.Time     // of by

	// Of a new TTL. extends: it is certainly no shorter than the one before. contested: it may be no shorter than
	// the one that its node knew, which had missed a write or a renewal. Those outrank it, or have the later deadline.
	extends, contested bool
	// Of a new TTL too. shortens: it may be the first one on its node, or a shorter one, and so a change. outranked:
	// its node may have missed a change, which then holds.
	shortens, outranked bool

	refused bool    // its condition did not hold, so it has changed nothing
	plain   bool    // it is a SET without a condition
	side    side    // of by
	rival   *change // see noteRival

	confirmed time.Time // by WAIT; zero: it was not
	copies    int       // how many crashes the value has to survive; see countCopies
	promoted  bool      // it has had to survive one

	// What has become of the value since.
	excuse     excuse    // why it may be gone
	fades      time.Time // from when a copy of it may be gone; zero: it is none
	filed      bool      // it has been in a warm file only, and was not seen since
	replicated bool      // a replica of it was due when it went into that file
	untimed    bool      // it has been in a warm file while the wall clock was changed
	// backdated is the beginning of the split in which it was made, if its node has then restarted with its clock set ahead.
	backdated time.Time
	// lostAtMeeting is set in check_ends.go.
	lostAtMeeting bool
}

func (c *change) site() *site { return c.by.machine.site }

// The verbs of operations.
const (
	opGet = iota
	opSet
	opDelete
	opIncr
	opLock
	opChange // of a collection
	opRenew
)

// operation is a call on a key.
type operation struct {
	*call
	verb  int
	key   *key
	value string
	ttl   time.Duration
	pair  string // see change
}

// record checks what an operation has read, and notes what it has changed. w.mu is held.
func (w *world) record(op operation) {
	if !op.ok() && !op.unsure {
		return
	}
	k := op.key
	c := &change{what: op.args[0], value: op.value, by: op.by, from: op.from, to: op.to, sure: op.ok(), ttl: op.ttl,
		pair: op.pair, routed: true, lag: time.Duration(op.by.lag.Load()), backlog: op.by.backlog}
	c.side = w.sideOf(op.by)
	switch op.verb {
	case opRenew:
		w.recordRenewal(op, c)
		return
	case opGet:
		if op.ok() && k.isCollection() {
			w.checkWhole(op)
		}
		if op.ok() && !op.reply.IsNull() {
			w.checkAge(k, op.reply.Text(), op.call)
		}
		return
	case opIncr:
		c.value = anyNumber
		if op.ok() {
			c.value = strconv.FormatInt(op.reply.Int, 10)
			w.checkIncrement(op)
		}
	case opChange:
		if op.ok() && op.reply.IsNull() { // as for a lock
			c.value, c.sure = "", false
			c.refused = true
		}
	case opLock:
		if op.ok() && op.reply.IsNull() {
			// It has changed nothing here, but might have on the other side of a split.
			c.value, c.sure = "", false
			c.refused = true
		} else if op.ok() {
			w.checkAbsence(k, op.call, "a lock has got a second holder")
		}
	}

	s := c.site()
	switch {
	case op.by.trial:
		c.excuse = lostOnTrial
	case w.isBehindOverflow(op.by):
		c.excuse = lostEvicted
	case op.from.Before(s.lastHarm):
		c.excuse = lostInFlight
	case op.by.closing && op.by.dir != "": // it has saved before the pipeline ended
		c.filed = !s.served(k, c, op.by)
	}

	c.partial = op.isPartial()
	c.plain = (op.verb == opSet) && !c.partial
	k.inheritDoubt(c, c.partial)
	k.noteRival(c)
	w.noteStrangers(k, c)
	k.changes = append(k.changes, c)
}

// isPartial tells whether an operation builds on the entry that it finds. Every write of a collection does.
func (op operation) isPartial() bool {
	return (op.key.isCollection() && op.verb != opDelete) || (op.verb == opIncr && op.reply.Int != 1)
}

// anyNumber is the value of an INCR whose reply was lost.
const anyNumber = "?"

func (w *world) checkIncrement(op operation) {
	if op.reply.Int == 1 {
		w.checkAbsence(op.key, op.call, "a counter has begun anew")
	} else {
		w.checkAge(op.key, strconv.FormatInt(op.reply.Int-1, 10), op.call)
	}
}

// origin finds the change that stored a value; nil if there is none. Of several, as when both
// sides of a split count on, it is the latest.
func (k *key) origin(value string) *change {
	for _, c := range slices.Backward(k.changes) {
		if c.value == value || c.value == anyNumber {
			return c
		}
	}
	return nil
}

// latest returns the value that a key has at a site if nothing was lost; nil if it has none, or
// nobody can know which.
func (k *key) latest(s *site) *change {
	v := k.lastWritten(s)
	if (v == nil) || k.isDisputed(v) {
		return nil
	}

	return v
}

// lastWritten is latest without regard to what the other side of a split has done to the key.
func (k *key) lastWritten(s *site) (last *change) {
	for _, c := range k.changes {
		switch {
		case c.by.trial: // that removes nothing in a cluster
		case c.site() != s:
			return nil // a link may bring this change at any time
		case last != nil && last.to.After(c.from):
			last = &change{to: maxTime(last.to, c.to)}
		default:
			last = c
		}
	}
	if last == nil || !last.sure || last.value == "" {
		return nil
	}
	return last
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
