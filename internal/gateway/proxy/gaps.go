package proxy

import "time"

// A subscriber of one Redis learns of lost messages by losing its connection, and then drops what it has
// cached. The proxy keeps its clients through a node's failure, so it has to give that sign by itself.
// subscriber.mu is held in all of this.

// gap is the topics whose subscribers may have missed messages, and have not been told.
type gap struct {
	since  map[topic]uint64 // the round whose confirmation may end it
	noted  bool             // since the last round
	reason string           // of a gap that is not counted yet
	logged time.Time
}

// noteGap leaves out a topic whose subscribers are still waiting for their confirmation.
func (s *subscriber) noteGap(t topic, reason string) {
	if !s.wanted[t] {
		return
	}

	g := &s.gap
	if _, open := g.since[t]; !open && g.reason == "" {
		g.reason = reason
	}
	g.since[t] = s.rounds
	g.noted = true
}

func (s *subscriber) noteGapInAll(reason string) {
	for t := range s.wanted {
		s.noteGap(t, reason)
	}
}

// reportGap counts and logs a gap when it opens.
func (s *subscriber) reportGap(now time.Time) {
	g := &s.gap
	if g.reason != "" {
		s.gaps.Add(1)
	}

	// Redis moves a node's shard channels one slot after the other.
	if g.reason != "" && now.Sub(g.logged) >= checkEvery {
		g.logged = now
		outcome := "they are closed once the subscriptions stand again"
		if s.u.p.o.KeepAfterGap {
			outcome = "they stay connected; with on-message-gap: close they would know"
		}
		s.u.p.log.Warn("subscribers may have missed messages; "+outcome, "why", g.reason, "topics", len(g.since))
	}

	g.reason = ""
	g.noted = false
}

// endGap tells the subscribers of the topics that stand again after a round. If they were closed
// earlier, they could reconnect, fill their caches, and miss more.
func (s *subscriber) endGap(round uint64) {
	for t, since := range s.gap.since {
		if since > round || !s.stands(t) {
			continue
		}

		delete(s.gap.since, t)
		if !s.u.p.o.KeepAfterGap {
			s.u.p.srv.CloseSubscribers(t.kind, t.name)
		}
	}
}

func (p *Proxy) messageGaps() (sum int64) {
	for _, u := range p.sides {
		sum += u.subs.gaps.Load()
	}
	return sum
}
