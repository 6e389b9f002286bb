package proxy

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
)

// A node may refuse a subscription: its bound is reached, or the proxy's user lacks the right. Its error names no topic, but its
// confirmations do. So what was asked before a PING and not confirmed is refused.
//
// A client that still waits gets the error. For one that was confirmed earlier, as when a node with less memory joins, it is a gap.

const (
	// retryRefusedEvery is how often a node is asked again for what it has refused.
	retryRefusedEvery = 5 * time.Second
	logRefusalsEvery  = time.Minute
)

// answers are those of a node since the last PONG. The feed's reader owns them.
type answers struct {
	confirmed  []topic
	refusal    string
	redirected bool // shard channels of a plain feed are at another node, which is no refusal
}

// noteAnswers compares them with what a PING has followed. mu is held.
func (s *subscriber) noteAnswers(f *feed, asked []topic, a *answers) {
	for _, t := range a.confirmed {
		if _, wasRefused := f.refused[t]; wasRefused {
			delete(f.refused, t)
			f.recount[t] = !s.u.p.o.CountOwnOnly
		}
	}
	if a.refusal == "" {
		return
	}

	confirmed := map[topic]bool{}
	for _, t := range a.confirmed {
		confirmed[t] = true
	}

	refused := 0
	for _, t := range asked {
		if !confirmed[t] && f.topics[t] && !(a.redirected && t.kind == command.SSubscribe) {
			s.noteRefused(f, t, a.refusal)
			refused++
		}
	}

	if now := time.Now(); refused > 0 && now.Sub(s.refusalLogged) >= logRefusalsEvery {
		s.refusalLogged = now
		s.u.p.log.Warn("the upstream refuses subscriptions; new subscribers get its error", "addr", f.addr, "topics", refused, "err", a.refusal)
	}
}

func (s *subscriber) noteRefused(f *feed, t topic, refusal string) {
	if len(f.refused) == 0 {
		f.retriedAt = time.Now()
	}

	_, known := f.refused[t]
	f.refused[t] = refusal
	if known || !s.wanted[t] {
		return
	}

	// Other gaps end by themselves. This one may not, so the subscribers go now, and get the error when they come back.
	s.noteGap(t, f.addr+" has refused a subscription")
	if !s.u.p.o.KeepAfterGap {
		s.u.p.srv.CloseSubscribers(t.kind, t.name)
	}
}

// retryRefused asks again now and then. mu is held.
func (f *feed) retryRefused(now time.Time) {
	if len(f.refused) == 0 || now.Sub(f.retriedAt) < retryRefusedEvery {
		return
	}

	f.retriedAt = now
	for t := range f.refused {
		f.subscribe(t, true)
	}
}

// askAgain spares a topic's new subscriber the answer that an earlier one has had. mu is held.
func (s *subscriber) askAgain(t topic) {
	for _, f := range s.feeds {
		if _, refused := f.refused[t]; refused {
			f.subscribe(t, true)
		}
	}
}

// refusalOf returns a node's error for one of some topics, or "".
func (s *subscriber) refusalOf(kind command.ID, names []string) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, f := range s.feeds {
		for i := 0; i < len(names) && len(f.refused) > 0; i++ {
			if refusal := f.refused[topic{kind, names[i]}]; refusal != "" {
				return refusal
			}
		}
	}

	return ""
}
