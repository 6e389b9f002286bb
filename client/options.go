package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Retry says whether a call may be repeated once.
type Retry uint8

const (
	// RetryOnce is the default: at most one retry per call, at most a tenth
	// of all calls, inside the call's deadline. A command that was answered
	// TRYAGAIN was not executed, and is repeated until then.
	RetryOnce Retry = iota
	// NoRetry never repeats a call. Redirects are followed even so: a
	// redirected command was not executed.
	NoRetry
)

// Defaults of Options.
const (
	DefaultTimeout      = respclient.DefaultTimeout      // 50 ms
	DefaultDialTimeout  = respclient.DefaultDialTimeout  // 1 s
	DefaultStallAfter   = respclient.DefaultStallAfter   // 1 s
	DefaultMaxInFlight  = respclient.DefaultMaxInFlight  // 16384 requests
	DefaultMaxReply     = respclient.DefaultMaxReply     // 64 MiB
	DefaultRefreshEvery = respclient.DefaultRefreshEvery // 30 s
)

// Options of a Client. Only Seeds or Node is required; every other zero value means its
// default. Open copies the options.
type Options struct {
	// Seeds are addresses (host:port) of some nodes; one that answers is
	// enough.
	Seeds []string
	// Node, in place of Seeds, runs the Client on a node in this process. That node's keys need no
	// socket, and other members are reached with its credentials. The node closes the Client before itself.
	Node Node
	// Standby are seeds of a second cluster, usually in another data centre and kept warm by a
	// cluster link. The Client switches to it when all owners at the primary refuse connections, or more
	// than half are silent for 2 s, and returns in steps once the primary has been whole for a minute. All
	// other options apply to each of the two. See docs/operate/two-data-centres.md.
	Standby []string
	// StartWhileDown lets Open succeed although no seed answers. The Client then acts as in any
	// outage, and connects when the cluster is there. A refused password still fails Open.
	StartWhileDown bool
	// Username and Password authenticate the connections. A password alone is
	// that of the default user.
	Username, Password string
	// DB is the numbered database of all calls, 0 by default. Open fails if the servers refuse it.
	DB int
	// Name is shown by CLIENT LIST; printable ASCII without spaces.
	Name string
	// Timeout is the total deadline of every call, 50 ms by default. The
	// deadline of a call's context counts if it is earlier.
	// A Cache waits up to 500 ms longer while its own process is short of CPU. With MaxStale it
	// repeats a late read for up to 200 ms before it serves an old value, and with SecondLook before it loads.
	Timeout time.Duration
	// DialTimeout bounds making one connection, TLS and authentication
	// included; 1 s by default. It is independent of Timeout: a dial goes on
	// when the calls that waited for it have given up.
	DialTimeout time.Duration
	// StallAfter is the age of the oldest unanswered request at which a
	// connection counts as hung and is replaced; 1 s by default, and never
	// before that request's own deadline.
	StallAfter time.Duration
	// Retry is RetryOnce by default; see NoRetry.
	Retry Retry
	// MaxInFlight bounds the unanswered requests per node, 16384 by default.
	// Above it calls fail at once with ErrOverloaded.
	MaxInFlight int
	// MaxReply bounds one reply in bytes, 64 MiB by default.
	MaxReply int
	// RefreshEvery is the period at which the slot table is learnt again even
	// if nothing happened; 30 s by default, negative for never.
	RefreshEvery time.Duration
	// TLS, if set, wraps every connection. An empty ServerName means the host
	// that is dialled.
	TLS *tls.Config
	// Dialer replaces the TCP dialer, for example to go through a tunnel or to
	// map addresses. It must heed its context.
	Dialer func(ctx context.Context, addr string) (net.Conn, error)

	// Near says which values are kept in this process, and which reads get them. By default
	// only those of hot keys that an operator's rule covers.
	Near Near
	// NearBytes bounds them, 64 MiB by default. A value above half of it is not kept.
	NearBytes int
	// Foreign applies if the servers are Redis or Valkey.
	Foreign ForeignOptions

	// The remaining options concern typed caches, all of this Client together.

	// CloseTimeout is how long Close waits for invalidations that are not done; 5 s by default,
	// negative for not at all. Close returns an error for those that are lost.
	CloseTimeout time.Duration
	// MaxLoads bounds the calls of Loaders that run at a time, 64 by default. Others
	// wait for their turn. Where Loaders read other caches, each level has as many. A Cache
	// runs fewer while its origin answers a crowd with errors or delays.
	MaxLoads int
	// StaleBytes bounds the last known values that are kept in this process for
	// MaxStale and ServeStale: 16 MiB by default, negative for none. A value above a sixteenth of
	// it is not kept.
	StaleBytes int
	// PolicyFile names a file of policies by key prefix, with lines such as
	// "user:* serve-stale 10m, rate-limited 100/s". It must be valid at Open. Changes
	// apply within a second; invalid ones are logged and ignored.
	PolicyFile string
	// Hooks watch calls and events.
	Hooks []Hook
	// Logger gets changes of policies and breakers, and failures that callers may
	// not notice; slog.Default() by default. Of a key it gets only the prefix.
	Logger *slog.Logger
}

// router translates the options; all faults at once.
func (o Options) router() (respclient.RouterOptions, error) {
	ro := respclient.RouterOptions{
		Seeds: append([]string(nil), o.Seeds...), Timeout: o.Timeout,
		NoRetry: o.Retry == NoRetry, RefreshEvery: o.RefreshEvery,
		Conn: respclient.Options{
			Dialer: o.Dialer, Username: o.Username, Password: o.Password, DB: o.DB, ClientName: o.Name, Fresh: true,
			DialTimeout: o.DialTimeout, StallAfter: o.StallAfter, MaxInFlight: o.MaxInFlight, MaxReply: o.MaxReply,
		},
	}
	if o.Dialer == nil {
		ro.Conn.Dialer = dialTCP
	}
	if len(o.Standby) > 0 {
		ro.Conn.Dialer = abortive(ro.Conn.Dialer)
	}
	if o.TLS != nil {
		ro.Conn.Dialer = tlsDialer(ro.Conn.Dialer, o.TLS)
	}
	nodeFault := o.embed(&ro)
	faults := []error{nodeFault, ro.Validate()}
	if o.MaxLoads < 0 {
		faults = append(faults, fmt.Errorf("%w: MaxLoads %d is negative", errs.ErrConfig, o.MaxLoads))
	}
	if o.Retry > NoRetry {
		faults = append(faults, fmt.Errorf("%w: retry policy %d", errs.ErrConfig, o.Retry))
	}
	return ro, errors.Join(faults...)
}
