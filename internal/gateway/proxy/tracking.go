package proxy

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// A client that tracks gets connections of its own, from its first tracked read on. The nodes then
// remember its keys, and every mode means what it means there. On shared connections nobody could tell
// whose write or whose script a message is about.

const errCannotTrack = "ERR the proxy does not support 'client|tracking' with this upstream, which lacks RESP3 or refuses CLIENT TRACKING " +
	"to the proxy's user; allow it +client|tracking +client|caching +client|id, or turn client-side caching off"

// tracker is what one CLIENT TRACKING ON has asked for.
type tracker struct {
	c         *client
	upstream  respclient.Tracking
	broadcast bool
	dialed    await.Broadcast

	// Guarded by the loop.
	pipe      *respclient.Pipeline // nil before the first tracked read, and while the upstream cannot track
	replaces  *respclient.Pipeline // the shared one that pipe stands in for
	u         *upstream            // of both, as is shape
	shape     *shape
	account   *account // of the client's last command, as is proto
	proto     int
	confirmed bool // the client has had its OK
	ended     bool
}

// clientTracking executes CLIENT TRACKING. The session keeps the mode, and calls Track or Untrack.
func (h handler) clientTracking(s server.Client, cmd Command, w *resp.Writer) {
	sh := h.sides[New].shape.Load()
	if sh != nil && !sh.tracks && bytes.EqualFold(cmd.Args[2], []byte("ON")) {
		w.Error(errCannotTrack)
	} else if fault := s.(*server.Session).SetTracking(cmd.Args); fault != "" {
		w.Error(fault)
	} else {
		h.clientOf(s).accept(cmd, local, w.Proto)
	}
}

func (h handler) Track(s server.Client, prefixes []string) {
	c := h.clientOf(s)
	t := &tracker{c: c, broadcast: len(prefixes) > 0}
	t.upstream = respclient.Tracking{Options: trackingOptions(prefixes, c.s.SkipsOwnChanges()), Invalidate: t.invalidate, Dialed: t.dialEnded}
	if c.tracker != nil && slices.Equal(c.tracker.upstream.Options, t.upstream.Options) {
		return
	}
	h.Untrack(s)
	c.tracker = t
}

// trackingOptions are the upstream's. Whatever the client's mode, the session decides for each read.
func trackingOptions(prefixes []string, noLoop bool) []string {
	options := []string{"OPTIN"}
	if len(prefixes) > 0 {
		options = []string{"BCAST"}
	}
	for _, prefix := range prefixes {
		options = append(options, "PREFIX", prefix)
	}
	if noLoop {
		options = append(options, "NOLOOP")
	}
	return options
}

func (h handler) Untrack(s server.Client) {
	c := h.clientOf(s)
	if c.tracker == nil {
		return
	}
	c.loop.Lock()
	defer c.loop.Unlock()
	if c.tracker.pipe != nil {
		c.s.InvalidateAll() // if it goes on with other options; otherwise the session drops this
	}
	c.tracker.ended = true
	c.tracker.tend(nil)
	c.tracker = nil
}

// confirm returns once a client that follows prefixes can hear every node that answers.
func (t *tracker) confirm(ctx context.Context, r *request) {
	if t == nil || !t.broadcast {
		return
	}
	l := t.c.loop
	l.Lock()
	t.account, t.proto = r.account, r.proto
	l.trackers[t] = struct{}{}
	t.listen()
	l.Unlock()
	await.Until(ctx, t.dialed.Changed, func() bool {
		l.Lock()
		defer l.Unlock()
		return t.pipe == nil || !t.pipe.Dialing()
	})
	l.Lock()
	defer l.Unlock()
	t.confirmed = true
}

// The loop is locked in the other methods of tracker.

func (t *tracker) invalidate(keys []string) {
	switch {
	case t.ended:
	case keys == nil:
		t.c.s.InvalidateAll()
	default:
		t.c.s.InvalidateKeys(keys, false)
	}
}

func (t *tracker) dialEnded(connected bool) {
	if connected && t.broadcast && t.confirmed {
		t.invalidate(nil) // nobody has listened to that node until now
	}
	t.dialed.Notify()
}

// choose returns the connections for a request: the client's own, or else the shared ones. It returns
// nil if the requests in flight must end first.
func (t *tracker) choose(r *request, u *upstream, shared *respclient.Pipeline) *respclient.Pipeline {
	t.account, t.proto = r.account, r.proto
	if t.pipe != nil && (t.replaces != shared || t.ended) && !t.close() {
		return nil
	}
	if t.pipe == nil && (r.tracked || t.broadcast) {
		t.open(u, shared)
	}
	if t.pipe == nil {
		return shared
	}
	return t.pipe
}

// open makes the client's own connections, if the upstream can track and links allows it.
func (t *tracker) open(u *upstream, shared *respclient.Pipeline) {
	p, sh := t.c.p, u.shape.Load()
	if t.ended || !sh.tracks {
		return
	}
	if p.trackers.Add(1) > int64(p.o.MaxDedicated) {
		p.trackers.Add(-1)
		return
	}
	t.pipe, t.replaces, t.u, t.shape = shared.WithTracking(&t.upstream), shared, u, sh
	t.c.loop.trackers[t] = struct{}{}
}

// close gives the connections up, which invalidates all keys. It fails while requests use them.
func (t *tracker) close() bool {
	if t.c.pipe == t.pipe && t.c.inFlight > 0 {
		return false
	}
	t.pipe.Close()
	t.pipe, t.replaces = nil, nil
	t.c.p.trackers.Add(-1)
	return true
}

// listen connects a client that follows prefixes to all nodes.
func (t *tracker) listen() {
	u, direct := t.c.p.route()
	sh := u.shape.Load()
	if t.pipe == nil && direct && sh != nil {
		t.open(u, t.account.pipeline(t.c.loop, u, sh, t.proto))
	}
	if t.pipe != nil {
		t.pipe.Connect(t.u.nodes())
	}
}

// tend closes connections that are outdated, and probes the others; owners are the nodes in use.
func (t *tracker) tend(owners []string) {
	u, direct := t.c.p.route()
	if t.pipe != nil && (t.ended || !direct || u != t.u || u.shape.Load() != t.shape) {
		t.close()
	} else if t.pipe != nil {
		t.pipe.Probe(owners)
	}
	if t.broadcast && !t.ended {
		t.listen()
	}
	switch {
	case t.pipe != nil:
	case t.broadcast && !t.ended:
		t.invalidate(nil) // it hears nothing, so its values may be a tick old and no more
	default:
		delete(t.c.loop.trackers, t)
	}
}

// tendTrackers is called every tidyEvery.
func (p *Proxy) tendTrackers(l *loopState) {
	if len(l.trackers) == 0 {
		return
	}
	u, _ := p.route()
	owners := u.nodes()
	for t := range l.trackers {
		t.tend(owners)
	}
	l.Flush()
}

// mayCache reports whether the client may keep what a request reads.
func (r *request) mayCache() bool { return r.tracked || r.tracker != nil && r.tracker.broadcast }

// disown tells the client not to keep what a request reads, because no node will report changes. The
// message follows the reply.
func (r *request) disown(cmd *Command) {
	if !r.tracked {
		return
	}
	r.tracked = false
	r.c.p.untracked.Add(1)
	if keys := cmd.appendReads(nil); len(keys) > 0 {
		r.c.s.InvalidateKeys(keys, false)
	}
}

// reads reports whether a command has keys that CLIENT TRACKING is about.
func (c *Command) reads() bool {
	if c.Spec.Flags.Has(command.ReadOnly) || isScript(c.Spec) {
		return c.Spec.HasKeys(c.Args) || isScript(c.Spec)
	}
	return slices.ContainsFunc(c.Queued, func(queued Command) bool { return queued.reads() })
}

func (c *Command) appendReads(keys []string) []string {
	if c.reads() {
		for _, at := range c.Spec.AppendKeys(nil, c.Args) {
			keys = append(keys, string(c.Args[at]))
		}
	}
	for i := range c.Queued {
		keys = c.Queued[i].appendReads(keys)
	}
	return keys
}
