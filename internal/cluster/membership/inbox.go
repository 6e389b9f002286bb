package membership

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Bounds of the inbox, between two turns of the loop.
const (
	maxNews   = 4 * MaxPeers // joins, updates and leaves together
	maxAdvice = 1024         // events of any other kind
)

// drainOrder is the order in which the detector gets the events of one turn.
var drainOrder = []eventKind{evSelf, evJoin, evDial, evLate, evAck, evProbeFailed, evHint, evCheck, evOut, evTrouble, evDegraded}

// inbox queues events for the loop. It never blocks, because memberlist's callbacks fill
// it under memberlist's locks. An event replaces an earlier one with the same topic, so
// a burst about a few nodes cannot crowd out the others.
type inbox struct {
	wake await.Signal // there is something to drain

	mu      sync.Mutex
	queues  map[eventKind][]event
	index   map[topic]int // position in the queue of its kind
	dropped int
}

type topic struct {
	kind eventKind
	name string
	id   topology.NodeID
}

func newInbox() *inbox {
	return &inbox{wake: await.NewSignal(), queues: map[eventKind][]event{}, index: map[topic]int{}}
}

func (in *inbox) put(ev event) {
	t, limit := topic{ev.kind, ev.name, ev.id}, maxAdvice
	if ev.kind == evJoin || ev.kind == evUpdate || ev.kind == evLeave {
		t.kind, limit = evJoin, maxNews
	}
	defer in.wake.Notify()
	in.mu.Lock()
	defer in.mu.Unlock()
	queue := in.queues[t.kind]
	switch i, queued := in.index[t]; {
	case queued && ev.kind != evDial: // the detector counts every result, maxDials at most
		queue[i] = ev
	case len(queue) < limit:
		in.index[t], in.queues[t.kind] = len(queue), append(queue, ev)
	default:
		in.dropped++
	}
}

// drain returns the events since the last call, and how many were dropped.
func (in *inbox) drain() (evs []event, dropped int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, kind := range drainOrder {
		slices.SortStableFunc(in.queues[kind], func(a, b event) int { return cmp.Compare(a.name, b.name) })
		evs = append(evs, in.queues[kind]...)
	}
	clear(in.queues)
	clear(in.index)
	dropped, in.dropped = in.dropped, 0
	return evs, dropped
}
