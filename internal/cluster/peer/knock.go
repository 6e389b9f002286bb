package peer

import (
	"context"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// A kernel accepts a TCP connection however slow its process is. So a knock, which is a connection that is closed at
// once, tells a slow member from one that is cut off or has lost its machine, and costs no handshake.

const (
	// knockEvery is the least time between two knocks at one address.
	knockEvery = 3 * timing.Beat
	// knockLife is how long a result counts.
	knockLife = 5 * knockEvery
)

type knock struct {
	at       time.Time
	failedAt time.Time // zero if the last one that has ended was accepted
}

// knocks has the latest one at each address.
type knocks struct {
	dial respclient.Dialer // without TLS; nil: TCP
	lag  *timing.Peak

	mu     sync.Mutex
	latest map[string]knock
	closed bool
	wg     sync.WaitGroup
}

// accepted tells whether the last knock at an address, if any, succeeded. It begins the next one and does not wait.
func (k *knocks) accepted(ctx context.Context, addr string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()

	maps.DeleteFunc(k.latest, func(_ string, old knock) bool { return time.Since(old.at) > knockLife })

	last := k.latest[addr]
	if time.Since(last.at) >= knockEvery && !k.closed {
		k.latest[addr] = knock{time.Now(), last.failedAt}
		k.wg.Go(func() { k.knock(ctx, addr) }) // ends within timing.Nested
	}

	return time.Since(last.failedAt) > knockLife
}

func (k *knocks) knock(ctx context.Context, addr string) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timing.Nested)
	defer cancel()

	result := knock{at: began}
	c, err := k.connect(ctx, addr)
	k.lag.Note(time.Since(began) - timing.Nested) // after a stall, this goroutine may be the first to run
	switch {
	case err == nil:
		c.Close()
	case k.lag.Within(time.Since(began)) > timing.Nested/2: // it was this node that did not run
		return
	default:
		result.failedAt = began
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	k.latest[addr] = result
}

// forget follows an answer from an address, which is newer than any knock.
func (k *knocks) forget(addr string) {
	k.mu.Lock()
	defer k.mu.Unlock()

	if last := k.latest[addr]; !last.failedAt.IsZero() {
		delete(k.latest, addr)
	}
}

func (k *knocks) connect(ctx context.Context, addr string) (net.Conn, error) {
	if k.dial != nil {
		return k.dial(ctx, addr)
	}

	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (k *knocks) close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()

	k.wg.Wait()
}
