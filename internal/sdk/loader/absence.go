package loader

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// Failures of a node belong to one absence unless there was time for pending deletes between them.
	absenceGap = reconnectTime + pingEvery

	// A node needs no refill if it was merely silent for less than briefSilence, or if it was away for
	// less than briefAbsence and still has an entry from before.
	briefSilence = 3 * time.Second
	briefAbsence = 10 * time.Second

	// After an absence, other processes' deletes are expected for as long as it has lasted: at least for
	// leastDoubt, at most for MaxStale.
	leastDoubt = 10 * time.Second

	maxAbsences = 1024 // the oldest is forgotten
)

// absence is a time in which a node was down. It is kept by slot, since its keys may move on to others.
type absence struct {
	node    string
	slots   ring.SlotSet
	slotsAt time.Time

	heard       time.Time // when the node last answered before it
	began, last time.Time // the first and the latest failure
	lastRead    time.Time // the latest failure of a read; zero if there is nothing to fill again
	broken      bool      // the node was not only silent, so it may have restarted
}

// absences tell MaxStale which keys are being filled again, and which hits prove nothing about age.
type absences struct {
	count atomic.Int32 // len(all), so that a healthy cluster needs no lock

	mu  sync.Mutex
	all []*absence // oldest first
}

// noteDown records the failure of a read, or with nil that of a PING.
func (r *Runtime) noteDown(node string, read *lookup) {
	if r.contacts.maxStale.Load() == 0 {
		return
	}
	s := &r.absences
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()

	a := s.latest(node)
	if a == nil || now.Sub(a.last) > absenceGap {
		a = &absence{node: node, heard: r.contacts.lastHeard(node, now), began: now}
		s.all = append(s.all[max(len(s.all)+1-maxAbsences, 0):], a)
		s.count.Store(int32(len(s.all)))
	}
	if now.Sub(a.slotsAt) > time.Second {
		a.slots = a.slots.Or(r.slotsOf(node))
		a.slotsAt = now
	}

	a.last = now
	if read != nil {
		a.lastRead = now
		a.broken = a.broken || read.silence == NotSilent
	}
}

func (r *Runtime) ownerOf(key string) string { return r.store.SlotOwner(ring.SlotString(key)) }

func (r *Runtime) slotsOf(node string) (slots ring.SlotSet) {
	for slot := range uint16(ring.Slots) {
		if r.store.SlotOwner(slot) == node {
			slots.Add(slot)
		}
	}
	return slots
}

// latest returns the last absence of a node, or nil. The caller holds mu.
func (s *absences) latest(node string) *absence {
	for _, a := range slices.Backward(s.all) {
		if a.node == node {
			return a
		}
	}
	return nil
}

// each visits the absences under the lock.
func (s *absences) each(visit func(*absence)) {
	if s.count.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.all {
		visit(a)
	}
}

// forget drops those that no longer matter.
func (s *absences) forget(maxStale time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(a *absence) bool {
		return time.Since(a.last) > refillTime && time.Since(a.doubtUntil(maxStale)) > maxStale
	})
	s.count.Store(int32(len(s.all)))
}

// answered ends the refill of a node that has evidently lost nothing.
func (s *absences) answered(l *lookup) {
	s.each(func(a *absence) {
		length := a.last.Sub(a.began)
		paused := !a.broken && length < briefSilence
		kept := l.hit() && !l.written.After(a.heard) && length < briefAbsence
		if a.node == l.node && (paused || kept) {
			a.lastRead = time.Time{}
		}
	})
}

// lastLoss returns when a read last failed in one of the chosen absences; zero once their refill is over.
func (s *absences) lastLoss(chosen func(*absence) bool) (last time.Time) {
	s.each(func(a *absence) {
		if a.lastRead.After(last) && chosen(a) && time.Since(a.lastRead) < refillTime {
			last = a.lastRead
		}
	})
	return last
}

func (s *absences) lossOfKey(key string) time.Time {
	return s.lastLoss(func(a *absence) bool { return a.has(key) })
}

func (s *absences) lossOfNode(node string) time.Time {
	return s.lastLoss(func(a *absence) bool { return a.node == node })
}

// calm returns the time since the last loss.
func (s *absences) calm() time.Duration {
	last := s.lastLoss(func(*absence) bool { return true })
	if last.IsZero() {
		return math.MaxInt64
	}
	return time.Since(last)
}

func (a *absence) has(key string) bool { return a.slots.Has(ring.SlotString(key)) }

func (a *absence) hasAny(tags tagList) bool {
	for tag := range tags.all() {
		if a.has(tagPrefix + tag) {
			return true
		}
	}
	return false
}

func (a *absence) doubtUntil(maxStale time.Duration) time.Time {
	return a.last.Add(max(min(a.last.Sub(a.heard), maxStale), leastDoubt))
}

// currentAt returns when a remembered value was last known to be current. Usually that is its last hit.
// But during an absence and for a while after it, the delete of the key or of a tag may be waiting in
// another process. Such a hit only shows that the value was current before the absence.
func (c *Cache[K, V]) currentAt(name string, m *memo) time.Time {
	if !m.basis.IsZero() {
		return m.basis
	}

	current := m.confirmed
	loaded := m.written
	if c.Plain && m.source != FromLoader && m.source != NoSource { // such an entry does not tell its age
		loaded = time.Time{}
	}
	c.rt.absences.each(func(a *absence) {
		before := later(a.heard, loaded)
		doubted := m.confirmed.After(a.began) && m.confirmed.Before(a.doubtUntil(c.MaxStale))
		if doubted && before.Before(current) && (a.has(name) || a.hasAny(m.tags)) {
			current = before
		}
	})
	return current
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
