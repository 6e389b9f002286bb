// Package fieldttl owns the removal of hashes' fields whose deadline has passed. Commands never see
// such a field; removing it frees its memory, deletes a hash that has no others, and sends
// invalidations and notifications.
//
// Commands tell a Timer of the hashes that they meet. It finds the others by a survey: those that
// came from another node or a warm file, and those for which it had no room. All methods may be
// called from any goroutine.
package fieldttl

import (
	"container/heap"
	"context"
	"math"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/internal/storage/exec"
)

const (
	// maxBytes bounds the schedule, in which a hash takes its key and hashBytes.
	maxBytes  = 8 << 20
	hashBytes = 128

	// Work is done in rounds of so many holds, with a rest after each.
	holdsPerRound = 64
	rest          = time.Millisecond

	// surveyLooks is at how many keys and slots a round of a survey looks.
	surveyLooks = 4 * holdsPerRound
	// A survey begins so many ms after it was asked for, when the entries of new slots have arrived.
	surveyDelay = 5000
	// maxWait is in ms. The engine's clock need not be the one that timers use.
	maxWait = 1000

	never = math.MaxInt64
)

type name struct {
	db  engine.DB
	key string
}

// hash is an entry of the schedule.
type hash struct {
	name
	deadline int64
	index    int // in the queue
}

// Timer is the schedule of one engine.
type Timer struct {
	eng              *engine.Engine
	frozen, arriving func() bool
	wake             await.Signal
	limit            int // maxBytes

	mu       sync.Mutex
	hashes   map[name]*hash
	queue    queue
	bytes    int
	surveyAt int64

	walk survey // belongs to Run
}

// survey is the progress of a walk over all slots.
type survey struct {
	slots int    // that are left; it goes downwards
	at    uint64 // the position in the next
}

// New returns a Timer that changes nothing while frozen reports true, and puts surveys off while
// entries are arriving.
func New(eng *engine.Engine, frozen, arriving func() bool) *Timer {
	return &Timer{eng: eng, frozen: frozen, arriving: arriving, wake: await.NewSignal(), limit: maxBytes, hashes: map[name]*hash{}, surveyAt: never}
}

// Schedule is part of exec.FieldTimer.
func (t *Timer) Schedule(db engine.DB, key []byte, deadline int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch h := t.hashes[name{db, string(key)}]; {
	case h != nil && h.deadline <= deadline:
		return
	case h != nil:
		h.deadline = deadline
		heap.Fix(&t.queue, h.index)
	case t.bytes+len(key)+hashBytes > t.limit:
		t.surveyAt = min(t.surveyAt, max(deadline, t.eng.Now())+surveyDelay)
		return
	default:
		h = &hash{name: name{db, string(key)}, deadline: deadline}
		t.hashes[h.name] = h
		t.bytes += len(key) + hashBytes
		heap.Push(&t.queue, h)
	}
	if t.queue[0].deadline == deadline {
		t.wake.Notify()
	}
}

// Survey asks for a walk over all keys, a little later.
func (t *Timer) Survey() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.surveyAt = min(t.surveyAt, t.eng.Now()+surveyDelay)
	t.wake.Notify()
}

// Run does the work until ctx ends.
func (t *Timer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		switch wait := t.round(); wait {
		case never:
			await.Receive(ctx, t.wake)
		case 0:
			await.Sleep(ctx, rest)
		default:
			await.Within(ctx, time.Duration(min(wait, maxWait))*time.Millisecond, t.wake)
		}
	}
}

// round does a bounded part of what is due, and returns the ms until there is more.
func (t *Timer) round() int64 {
	if t.frozen() {
		return maxWait
	}
	now := t.eng.Now()
	for range holdsPerRound {
		h := t.takeDue(now)
		if h == nil {
			break
		}
		t.expire(h.db, []byte(h.key))
	}
	t.survey(now)
	t.mu.Lock()
	defer t.mu.Unlock()
	next := t.surveyAt
	if len(t.queue) > 0 {
		next = min(next, t.queue[0].deadline+1)
	}
	switch {
	case t.walk.slots > 0:
		return 0
	case next == never:
		return never
	}
	return max(next-now, 0)
}

func (t *Timer) takeDue(now int64) *hash {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 || t.queue[0].deadline >= now {
		return nil
	}
	h := heap.Pop(&t.queue).(*hash)
	delete(t.hashes, h.name)
	t.bytes -= len(h.key) + hashBytes
	return h
}

func (t *Timer) expire(db engine.DB, key []byte) {
	tx, err := t.eng.Lock(t.eng.Sharding.Slot(key))
	if err != nil {
		return // the slot's next owner will find it
	}
	defer tx.Unlock()
	tx.Select(db)
	tx.Unaudited() // a linked cluster has the deadlines too
	tx.Expiring()
	if next := exec.ExpireFields(tx, key); next != 0 {
		t.Schedule(db, key, next)
	}
}

// survey continues the walk, or begins one that is due.
func (t *Timer) survey(now int64) {
	w := &t.walk
	if w.slots == 0 && t.takeSurvey(now) && t.eng.HasExtended() {
		w.slots = ring.Slots
	}

	expire := func(name []byte) { t.expire(dbkey.Split(name)) }
	for work := 0; w.slots > 0 && work < surveyLooks; {
		next, looked, done := t.eng.SomeHashes(uint16(w.slots-1), w.at, expire)
		work += 1 + looked
		w.at = next
		if done {
			w.slots--
			w.at = 0
		}
	}
}

// takeSurvey reports whether one is to begin now.
func (t *Timer) takeSurvey(now int64) bool {
	arriving := t.arriving()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.surveyAt > now {
		return false
	}
	t.surveyAt = never
	if arriving {
		t.surveyAt = now + surveyDelay
	}
	return !arriving
}

// queue is a heap with the earliest deadline first.
type queue []*hash

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].deadline < q[j].deadline }

func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *queue) Push(x any) {
	h := x.(*hash)
	h.index = len(*q)
	*q = append(*q, h)
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	h := (*q)[last]
	(*q)[last], *q = nil, (*q)[:last]
	return h
}
