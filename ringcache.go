package ringcache

import (
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/lib/buildinfo"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/stats"
)

// SessionTimeout is how long Drain lets sessions finish once the slots are handed
// over: 10 s.
const SessionTimeout time.Duration = node.SessionTimeout

// Node is a running node. All methods are safe for concurrent use.
type Node struct {
	instance *node.Instance
	n        *node.Node // of the instance
	groups   groupClient
}

// Open starts a node and returns once it serves: it has then joined the cluster of its
// seeds, or started a new one. If the cluster holds data, the node takes its slots in
// steps (Options.JoinSteps). Open returns after the first step, or after two seconds if
// another node has to finish joining or leaving first.
//
// Errors wrap ErrConfig (listing all faults), ErrNoSeed, ErrMismatch or ErrAuth, or say
// that the address is in use. Close the node when you are done.
func Open(o Options) (*Node, error) { return OpenContext(context.Background(), o) }

// OpenContext is Open that stops looking for the cluster when ctx ends. The node
// that it returns does not depend on ctx.
func OpenContext(ctx context.Context, o Options) (*Node, error) {
	instance, err := node.OpenInstance(ctx, node.InstanceOptions{Values: setting.Values(o), Release: buildinfo.Version(Version())})
	if err != nil {
		return nil, err
	}

	return &Node{instance: instance, n: instance.Node()}, nil
}

// Addr is the address that the node listens on, "" without a listener.
func (r *Node) Addr() string { return r.instance.Addr() }

// ReloadTLS reads the files of Options.TLSCert, TLSKey and TLSCA again, for the
// connections that follow. On an error, what was read before stays in force.
func (r *Node) ReloadTLS() error { return r.instance.ReloadTLS() }

// IO is how the node serves connections: "std", "epoll" or "uring"; "" without a
// listener.
func (r *Node) IO() string { return r.instance.IO() }

// Info is the text of the command INFO with every section, CRLF between lines;
// ClusterInfo that of CLUSTER INFO. Their cost does not depend on keys or clients.
func (r *Node) Info() string        { return r.n.Info() }
func (r *Node) ClusterInfo() string { return r.n.Introspect().ClusterInfo() }

// Stats returns the figures of the node: those of Info and ClusterInfo, as values.
func (r *Node) Stats() stats.Node { return r.n.Introspect().Stats() }

// Ready returns nil while the node serves, otherwise why it does not: it waits
// for its turn to join, is draining, closed, or superseded by another process with
// its ID. A node is ready from the first step of its join.
func (r *Node) Ready() error { return r.instance.Ready() }

// Replicated returns nil once the cluster's copies (Options.Replicas) have been
// complete since this node started, so that a rolling restart may go on; otherwise
// what is missing. Until then it asks all members, which takes up to a second. It
// returns nil without replicas, and after Options.JoinTime.
func (r *Node) Replicated() error { return r.n.Replicated() }

// ID is the node's ID, 40 hex digits.
func (r *Node) ID() string { return r.n.ID().String() }

// Done is closed when the node has been closed: by Close, by the command
// SHUTDOWN, or because another process took over its ID.
func (r *Node) Done() <-chan struct{} { return r.instance.Done() }

// Drain leaves the cluster gracefully and closes the node. The other members take over its
// slots and entries within Options.DrainTimeout, then connections get SessionTimeout to
// finish. While Redis clients still ask for its former slots, the node first redirects them, usually for
// a few seconds, for a minute at most, and within both DrainTimeout and ctx.
// If ctx ends first, the rest is cut off and the error says so. A node that is
// alone saves its entries for the next start, see Options.WarmDir.
func (r *Node) Drain(ctx context.Context) error { return r.instance.Drain(ctx) }

// Close is Drain with a limit of 20 s, or of Options.DrainTimeout and SessionTimeout together if that
// option is set. The hot keys go first, and what is left behind is logged. Saving to Options.WarmDir
// comes on top of the limit. Close waits for all goroutines of the node and may be called more than once.
//
// Groups get up to 5 s for invalidations that have failed or are
// delayed. If that was not enough, the error matches ErrDeleteLost for a group that has MaxStale or
// InvalidateAgain or was ever flushed; other groups log the loss.
func (r *Node) Close() error { return r.instance.Leave() }
