package membership

import (
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/errs"
)

// lazyList starts memberlist at the first contact with another node. Its timers cannot be paused,
// and would wake a node that stays alone eleven times a second.
type lazyList struct {
	config *memberlist.Config
	keys   *Keyring
	tell   func(started time.Time) // Options.OnRounds

	mu   sync.Mutex
	list *memberlist.Memberlist
	err  error
	// started is when memberlist made its tickers, to within microseconds.
	started time.Time
}

// start returns memberlist, and starts it if necessary.
func (l *lazyList) start() (*memberlist.Memberlist, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.list == nil && l.err == nil {
		l.config.Keyring = l.keys.run()
		l.list, l.err = memberlist.Create(l.config)
		l.started = time.Now()
		if l.tell != nil {
			l.tell(l.started)
		}
	}
	return l.list, l.err
}

// running returns nil before the first contact.
func (l *lazyList) running() *memberlist.Memberlist {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.list
}

// toRound returns the time until memberlist's next round of gossip, or until it would be.
func (l *lazyList) toRound() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.list == nil {
		return timing.Tick
	}
	return timing.Tick - time.Since(l.started)%timing.Tick
}

// shutdown ends memberlist and its transport for good.
func (l *lazyList) shutdown() error {
	l.mu.Lock()
	list := l.list
	l.err = errs.ErrClosed
	l.mu.Unlock()
	if list == nil {
		return l.config.Transport.Shutdown()
	}
	return list.Shutdown()
}
