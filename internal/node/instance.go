package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/transport/certs"
	"github.com/ringcache/ringcache/internal/transport/server"
	"github.com/ringcache/ringcache/stats"
)

// SessionTimeout is how long Drain lets sessions finish once the slots are handed over.
const SessionTimeout = 10 * time.Second

// CloseTimeout limits Leave, unless the user has set a time for drains.
const CloseTimeout = 20 * time.Second

// shutdownSessions is SessionTimeout after the command SHUTDOWN, or after another
// process took over the node's ID.
const shutdownSessions = 5 * time.Second

// Instance is a Node with all that stands around it: its port, its certificates and its entry in the discovery.
// The library and the server both run one. Its methods are documented at ringcache.Node, and safe for concurrent use.
type Instance struct {
	n       *Node
	srv     *server.Server // nil without a listener
	tls     *certs.Store   // nil without TLS
	reg     *registration  // nil without a Registrar
	joining *joining       // nil without StartWhileDown
	done    chan struct{}
	wg      sync.WaitGroup

	draining atomic.Bool
	closing  sync.Once
	closeErr error
}

// Node returns the node itself.
func (r *Instance) Node() *Node { return r.n }

// Parts needs an instance with a listener.
func (r *Instance) Parts() Parts { return r.n.PartsWith(r.srv) }

// Addr is "" without a listener.
func (r *Instance) Addr() string {
	if r.srv == nil {
		return ""
	}

	return r.srv.Addr().String()
}

// IO is "" without a listener.
func (r *Instance) IO() string {
	if r.srv == nil {
		return ""
	}

	return r.srv.IO()
}

// ReloadTLS reads the certificates again, if there are any.
func (r *Instance) ReloadTLS() error {
	if r.tls == nil {
		return nil
	}

	return r.tls.Reload()
}

// Stats returns the figures of the node.
func (r *Instance) Stats() stats.Node { return r.n.Introspect().Stats() }

// Ready returns nil while the node serves, and otherwise why it does not.
func (r *Instance) Ready() error { return cmp.Or(r.joining.failure(), r.n.Ready()) }

// Done is closed when the instance has been closed, by whatever cause.
func (r *Instance) Done() <-chan struct{} { return r.done }

// Drain leaves the cluster gracefully, and closes the instance.
func (r *Instance) Drain(ctx context.Context) error { return r.drain(ctx, SessionTimeout) }

// Leave is Drain for a caller who gives no limit. It may be called more than once, and after Close.
func (r *Instance) Leave() error {
	select {
	case <-r.done:
		return r.Close()
	default:
	}

	limit := CloseTimeout
	if r.n.o.DrainTimeout != 0 {
		limit = r.n.o.DrainTimeout + SessionTimeout
	}

	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()

	return r.Drain(ctx)
}

// shutDown follows the command SHUTDOWN. It drains, because the reply of the session that asked, and those before it,
// must still be flushed.
func (r *Instance) shutDown(drainLimit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), drainLimit+shutdownSessions)
	defer cancel()

	_ = r.drain(ctx, shutdownSessions) // what fails is reported to whoever calls Close again
}

func (r *Instance) drain(ctx context.Context, sessions time.Duration) error {
	// SIGTERM often follows an operator's order to drain. Closing now would cut the handover short; only a save is meant to.
	if r.draining.Swap(true) && !r.n.Staying() && await.Receive(ctx, r.done) {
		return r.Close()
	}

	r.joining.end()
	r.reg.end()
	r.n.DrainGroups(ctx)

	err := r.n.Drain(ctx)
	if r.n.Staying() {
		// The entries are written while the port still answers, lest the others
		// take this node for dead before it is back.
		err = errors.Join(err, r.n.Close())
	}

	if r.srv != nil {
		last, cancel := context.WithTimeout(ctx, sessions)
		defer cancel()
		err = errors.Join(err, r.srv.Drain(last))
	}
	if err != nil {
		err = fmt.Errorf("drain: %w", err)
	}

	return errors.Join(err, r.Close())
}

// Close stops the instance at once, without telling the other members. It may be called more than once.
func (r *Instance) Close() error {
	r.closing.Do(func() {
		r.joining.end()
		r.reg.end()
		lost := r.n.CloseGroups()

		var err error
		if r.srv != nil {
			err = r.srv.Close()
		}
		if errors.Is(err, errs.ErrClosed) { // by Drain, which is no failure
			err = nil
		}

		r.closeErr = errors.Join(lost, err, r.n.Close())
		close(r.done)
		r.wg.Wait()
	})

	return r.closeErr
}
