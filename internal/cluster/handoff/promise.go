package handoff

import (
	"maps"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// An agreement counts for two seconds, and on starved nodes no round of answers is that quick. Slots that have been
// given up would stay unserved for as long as the load lasts. So an asker that has waited a whole timing.Answer, half
// of that life, asks for a long agreement.
//
// A member that gives one keeps, for that much longer, the promise on which every agreement rests:
// it does not declare the asker dead for its silence.

// longAgreementLife is agreementLife for such an agreement. A verdict on a silent node takes about as long anyway.
// Both sides must mean the same time, so it cannot change.
const longAgreementLife = 10 * time.Second

func lifeOf(long bool) time.Duration {
	if long {
		return longAgreementLife
	}

	return agreementLife
}

// allowance is how much later than usual the next Ask of a slow asker may come.
func (q *Request) allowance() time.Duration {
	if q.Long {
		return timing.Patience
	}

	return 0
}

// promises are the long agreements that this node has given. They have a lock of their own, so that the failure
// detector never waits for a handover.
type promises struct {
	mu sync.Mutex
	at map[topology.NodeID]time.Time
}

func (p *promises) give(to topology.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.at == nil {
		p.at = map[topology.NodeID]time.Time{}
	}
	maps.DeleteFunc(p.at, func(_ topology.NodeID, at time.Time) bool { return time.Since(at) >= longAgreementLife })
	p.at[to] = time.Now()
}

// Promised tells whether a member may still open slots by a long agreement of this node.
func (r *Runner) Promised(to topology.NodeID) bool {
	r.promises.mu.Lock()
	defer r.promises.mu.Unlock()

	return time.Since(r.promises.at[to]) < longAgreementLife
}
