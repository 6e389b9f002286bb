package crossdc

import (
	"math"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// upkeepRest is the least time between two rounds.
	upkeepRest = 20 * time.Millisecond
	// While a twin that stands by has less than rewalkBelow of the hits, the keys that are read are
	// named again. That tells it what to keep, and replaces copies that expired while their originals
	// were prolonged. Between two walks lie rewalkRest, and rewalkPerKey for each key.
	rewalkBelow  = 0.99
	rewalkRest   = 15 * time.Second
	rewalkPerKey = 100 * time.Microsecond
	// reportEvery is how often overflow and ageing are reported while they go on.
	reportEvery = time.Minute
)

// Run asks the twins and does the upkeep until the node ends. Without a link it sleeps.
func (s *Service) Run() {
	defer s.wg.Wait()
	defer close(s.gone)
	s.running.Store(true)
	if err := s.restore(); err != nil {
		s.o.Logger.Warn("cannot read the backlog of the links; the other clusters will age the slots instead", "error", err)
	}
	var second, soon <-chan time.Time
	for last := s.now(); ; {
		if second == nil && (s.Linked() || !s.toHandOver().Empty()) {
			second, last = time.After(time.Second), s.now()
		}
		var elapsed time.Duration
		select {
		case <-s.wake:
		case <-soon:
			soon = nil
		case <-second:
			second, elapsed = nil, s.now()-last
		case <-s.leave:
			s.handOverAll()
			return
		case <-s.ctx.Done():
			return
		}
		// A lagging invalidation must be on record before this node can die with it, so those are looked
		// for more often.
		if s.upkeep(elapsed) && soon == nil {
			soon = time.After(watchEvery)
		}
		if elapsed == 0 {
			await.Sleep(s.ctx, upkeepRest)
		}
	}
}

// upkeep does what is due. elapsed is 0 for a round between the regular ones. It reports whether the
// next round should come early. Marks and ageing outlast the last link: it may be added again.
func (s *Service) upkeep(elapsed time.Duration) (early bool) {
	if !s.Linked() && s.toHandOver().Empty() {
		return false
	}
	for _, l := range s.all() {
		s.meetKnown(l)
		if l.awaitsReview() {
			s.review(l)
		}
		l.start.Do(func() { s.wg.Go(func() { s.discover(l) }) }) // ends with the link
	}
	now := s.now()
	early = s.recordLag(now)
	s.ageSlots(now)
	if elapsed == 0 {
		return early
	}
	s.endMarks(now)
	s.adjustSample(elapsed)
	opened := s.endQuiet(now)
	for _, l := range s.all() {
		if now-l.heard() <= fresh {
			l.recent.pass(min(elapsed, fresh))
		}
		s.planWalks(l, opened, now)
		s.report(l, elapsed, now)
	}
	s.forward(now + time.Second/2)
	return early
}

// endQuiet returns the slots that may give and take values from now on.
func (s *Service) endQuiet(now moment) (opened slotSet) {
	for slot := range s.quiet.load().And(s.served.load()).All() {
		due := func(tx *engine.Txn, st *slotState) bool {
			return conflictRules.quietOver(st.opened, now) && !st.mustAge() && tx.Window() == 0
		}
		var ok bool
		s.locked(slot, func(tx *engine.Txn, st *slotState) { ok = due(tx, st) })
		if !ok {
			continue
		}
		fadesBy := s.o.FadesBy(slot) // it must not be called under the lock
		s.locked(slot, func(tx *engine.Txn, st *slotState) {
			st.fadesBy = fadesBy
			if due(tx, st) {
				s.quiet.remove(slot)
				opened.Add(slot)
			}
		})
	}
	return opened
}

// planWalks also forgets the advertisements of slots that have left: their next owner walks them.
func (s *Service) planWalks(l *clusterLink, opened slotSet, now moment) {
	served := s.served.load()
	for slot := range l.advertising.load().Without(served).All() {
		s.locked(slot, func(*engine.Txn, *slotState) { l.takeAdverts(slot, math.MaxInt) })
	}
	if !opened.Empty() {
		l.walk(opened)
	}
	rate, hits, expected := s.ratios(l)
	if rate == 0 || expected < 0 || expected >= rewalkBelow*hits || !standsBy(l.busiest(), int64(rate)) || l.unwalked[warm].meets(&served) {
		l.rewalked = now
	} else if rested := now - l.rewalked - rewalkRest; rested > 0 && rested > rewalkPerKey*time.Duration(s.eng.Stats().Keys) {
		l.rewalked = now
		l.unwalked[warm].addAll(served)
	}
}

// reported is what upkeep has last said of a link.
type reported struct {
	down            bool
	received        int64
	overflows, aged tally
}

type tally struct {
	count int64
	at    moment
}

// due returns by how much a count has grown, once it is time to say so.
func (t *tally) due(count int64, now moment) (more int64) {
	if count > t.count && now-t.at > reportEvery {
		more, *t = count-t.count, tally{count, now}
	}
	return more
}

func (s *Service) report(l *clusterLink, elapsed time.Duration, now moment) {
	r, c := &l.reported, &l.counters
	received := c.bytesReceived.Load()
	c.bytesPerSec.Store(int64(float64(received-r.received) / elapsed.Seconds()))
	r.received = received
	switch state, problem := s.state(l, now); {
	case state == controlapi.LinkDown && !r.down && l.unheard(now) > fresh:
		r.down = true
		s.announce("", event.LinkDown, l.name(), problem)
	case state == controlapi.LinkUp && r.down:
		r.down = false
		s.announce("", event.LinkUp, l.name())
	}
	if n := r.overflows.due(c.overflows.Load(), now); n > 0 {
		s.announce("", event.LinkOverflow, l.name(), n)
	}
	if n := r.aged.due(c.aged.Load(), now); n > 0 {
		s.announce("", event.LinkAged, l.name(), n)
	}
}

// announce records an event and logs it.
func (s *Service) announce(user string, code event.Code, args ...any) {
	e, log := event.New(code, args...).By(user), s.o.Logger.Info
	if code == event.LinkDown || code == event.LinkOverflow || code == event.LinkAged {
		log = s.o.Logger.Warn
	}
	log(e.Text)
	s.o.Record(e)
}
