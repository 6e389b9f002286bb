package handoff

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// longWait is the wait for agreements that operators hear of. Even on slow members, a round takes only seconds.
const longWait = time.Minute

// Wait describes slots that have waited for agreements for longWait or more.
type Wait struct {
	SinceMS int64 // on the engine's clock
	Slots   int
	Member  topology.NodeID // for which they have waited most
	Why     string          // that member's latest refusal, or the error of the call; "": it is only slow
}

// waits follows the oldest slots that wait to be opened. Slots that begin to wait later are watched once those are open.
// It has a lock of its own, so that a report never waits for a handover.
type waits struct {
	mu      sync.Mutex
	slots   Set
	since   time.Time
	noted   time.Time
	awaited []topology.NodeID // since noted
	members map[topology.NodeID]memberWait
	told    bool
}

type memberWait struct {
	total time.Duration
	why   string
}

// note takes the slots that wait now, and the members that hold them up. It returns true once for each long wait.
func (w *waits) note(now time.Time, waiting *Set, awaited []topology.NodeID) (news bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, id := range w.awaited {
		member := w.members[id]
		member.total += now.Sub(w.noted)
		w.members[id] = member
	}
	w.noted = now
	w.awaited = awaited

	w.slots = w.slots.And(*waiting)
	if w.slots.Empty() {
		w.slots = *waiting
		w.since = now
		w.told = false
		w.members = map[topology.NodeID]memberWait{}
	}

	news = !w.told && (now.Sub(w.since) >= longWait) && (len(w.members) > 0)
	w.told = w.told || news

	return news
}

// hear takes the reason for which a member has not agreed; "" if it has given none.
func (w *waits) hear(id topology.NodeID, why string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if member, known := w.members[id]; known {
		member.why = why
		w.members[id] = member
	}
}

// forget drops the members that have gone, since nothing waits for them any more.
func (w *waits) forget(gone func(topology.NodeID) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.awaited = slices.DeleteFunc(w.awaited, gone)
	maps.DeleteFunc(w.members, func(id topology.NodeID, _ memberWait) bool { return gone(id) })
}

func (w *waits) long() (Wait, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if !w.told || (len(w.members) == 0) {
		return Wait{}, false
	}

	most := slices.MaxFunc(slices.Collect(maps.Keys(w.members)), func(a, b topology.NodeID) int {
		return cmp.Or(cmp.Compare(w.members[a].total, w.members[b].total), slices.Compare(a[:], b[:]))
	})

	return Wait{SinceMS: w.since.UnixMilli(), Slots: w.slots.Len(), Member: most, Why: w.members[most].why}, true
}

// holdingUp returns the members that keep slots closed. One that has answered READY only waits for those that have not.
func holdingUp(pending map[topology.NodeID]pendingAsk) []topology.NodeID {
	var unready, ready []topology.NodeID
	for id, p := range pending {
		switch {
		case p.agreed:
		case p.ready:
			ready = append(ready, id)
		default:
			unready = append(unready, id)
		}
	}

	if len(unready) > 0 {
		return unready
	}

	return ready
}

// noteWaits follows new targets, each answer and each tick. mu is held.
func (r *Runner) noteWaits() {
	if r.b.cur == nil {
		return
	}

	r.waits.forget(func(id topology.NodeID) bool { return r.b.cur.index(id) < 0 })

	waiting := r.b.gained.Or(r.b.later)
	if !r.waits.note(r.b.now(), &waiting, holdingUp(r.b.pending)) {
		return
	}

	wait, _ := r.waits.long()
	r.o.Logger.Warn("slots have waited a minute for a member's agreement",
		"slots", wait.Slots, "member", wait.Member.String(), "why", cmp.Or(wait.Why, "its answers are slow"))
}

// LongWait returns the slots that have waited for agreements for a minute or more; false if there are none.
func (r *Runner) LongWait() (Wait, bool) { return r.waits.long() }
