package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/internal/sdk/loader"
	"github.com/ringcache/ringcache/internal/sdk/nearcache"
)

// Hook watches the typed caches of a Client. Each function may be nil. They run on the
// path of requests: they must be quick, safe for concurrent use, and must not panic.
type Hook struct {
	// Start begins a call and returns the context that it runs with.
	Start func(ctx context.Context, call Call) context.Context
	// End ends it, with the context that Start returned.
	End func(ctx context.Context, call Call)
	// Event reports what CacheStats counts, changes of circuit breakers, and moves between the primary
	// and the standby.
	Event func(Event)
}

// Call is a call of a Cache's method or of its Loader.
type Call struct {
	Cache string
	Op    string // get, get_many, peek, refresh, set, set_many, invalidate, invalidate_tags, clear or load
	Keys  int

	// These are set for End.
	Source   Source // of a read of one key
	Duration time.Duration
	Err      error
}

// Event is something that happened to one key or node.
type Event struct {
	Kind   EventKind
	Cache  string // empty for breakers and the standby
	Key    string // as stored
	Node   string // for breakers
	Source Source // for EventAnswer
	Err    error  // the cause, if any
}

// EventKind names an Event. Later releases may add kinds.
type EventKind string

// The kinds of events. CacheStats explains them.
const (
	EventAnswer         EventKind = "answer"
	EventLoad           EventKind = "load"
	EventLoadFailed     EventKind = "load_failed"
	EventLoadShared     EventKind = "load_shared"
	EventLoadShed       EventKind = "load_shed"
	EventLeaseWait      EventKind = "lease_wait"
	EventDegraded       EventKind = "degraded"
	EventFillRejected   EventKind = "fill_rejected"
	EventFillDropped    EventKind = "fill_dropped"
	EventValueRefused   EventKind = "value_refused"
	EventUnreadable     EventKind = "unreadable"
	EventDeleteDeferred EventKind = "delete_deferred"
	EventDeleteDropped  EventKind = "delete_dropped"
	EventBreakerOpened  EventKind = "breaker_opened"
	EventBreakerClosed  EventKind = "breaker_closed"

	EventSwitched    EventKind = "switched"     // all slots went to Options.Standby
	EventReturning   EventKind = "returning"    // the first of them went back to the primary
	EventSteppedBack EventKind = "stepped_back" // a step of the return was undone
	EventReturned    EventKind = "returned"     // all are at the primary; Err is set if the standby failed
)

var sources = [loader.NumEvents]Source{
	loader.FromCluster: SourceCluster, loader.FromCopy: SourceCopy, loader.FromLoader: SourceLoader,
	loader.FromStale: SourceStale, loader.FromNegative: SourceNegative, loader.FromNear: SourceNear,
}

// events has the kind of every other event, and a warning for those that no caller may notice.
var events = [loader.NumEvents]struct {
	kind    EventKind
	warning string
}{
	loader.LoadStarted:    {EventLoad, ""},
	loader.LoadFailed:     {EventLoadFailed, "cache could not load a value"},
	loader.LoadShared:     {EventLoadShared, ""},
	loader.LoadShed:       {EventLoadShed, ""},
	loader.LeaseWaited:    {EventLeaseWait, ""},
	loader.Degraded:       {EventDegraded, "cache failed and its policy applies"},
	loader.FillRejected:   {EventFillRejected, ""},
	loader.FillDropped:    {EventFillDropped, "cache could not store a loaded value"},
	loader.ValueRefused:   {EventValueRefused, "value is too large to cache"},
	loader.Unreadable:     {EventUnreadable, "cache entry is unreadable and counts as a miss"},
	loader.DeleteDeferred: {EventDeleteDeferred, ""},
	loader.DeleteDropped:  {EventDeleteDropped, "cache gave up a failed delete; the old value may be served until it expires"},
}

// CacheStats counts since NewCache. All counters but Loads count keys.
type CacheStats struct {
	Answers map[Source]uint64

	Loads           uint64 // calls of the Loader
	LoadsFailed     uint64 // by an error, a panic or LoadTimeout
	LoadsShared     uint64 // misses that joined another caller of this process
	LoadsShed       uint64 // refused by a limit, by the Policy, or while the origin rests
	LeaseWaits      uint64 // misses that waited for another process
	Degraded        uint64 // failures of the cluster that went to the Policy
	FillsRejected   uint64 // the key changed during its load
	FillsDropped    uint64 // loaded, but given up on storing
	ValuesRefused   uint64 // too large
	Unreadable      uint64 // foreign or damaged entries, or with a part missing
	DeletesDeferred uint64 // failed, and kept to be repeated
	DeletesDropped  uint64 // failed, with no room to keep them

	// These describe the whole Client at this moment.
	PendingDeletes int
	OpenBreakers   []string // addresses of nodes
}

// Stats returns the counters. They are read one by one.
func (c *Cache[K, V]) Stats() CacheStats {
	n := c.core.Count
	answers := map[Source]uint64{}
	for e, source := range sources {
		if source != "" {
			answers[source] = n(loader.Event(e))
		}
	}
	return CacheStats{
		Answers: answers, Loads: n(loader.LoadStarted), LoadsFailed: n(loader.LoadFailed),
		LoadsShared: n(loader.LoadShared), LoadsShed: n(loader.LoadShed), LeaseWaits: n(loader.LeaseWaited),
		Degraded: n(loader.Degraded), FillsRejected: n(loader.FillRejected), FillsDropped: n(loader.FillDropped),
		ValuesRefused: n(loader.ValueRefused), Unreadable: n(loader.Unreadable),
		DeletesDeferred: n(loader.DeleteDeferred), DeletesDropped: n(loader.DeleteDropped),
		PendingDeletes: c.client.loads.PendingDeletes(), OpenBreakers: c.client.store.breakers.nodes(breakerTrips),
	}
}

// observer passes the events of a cache to the hooks, and logs each warning at most once
// in ten seconds.
func (c *Client) observer(cache string) func(loader.Event, string, error) {
	var quietUntil [loader.NumEvents]atomic.Int64
	return func(e loader.Event, key string, err error) {
		if len(c.hooks) > 0 {
			c.hooks.event(Event{Kind: cmp.Or(events[e].kind, EventAnswer), Cache: cache, Key: key, Source: sources[e], Err: err})
		}
		if events[e].warning == "" || errors.Is(err, ErrClosed) {
			return
		}
		if now, until := time.Now().Unix(), quietUntil[e].Load(); now >= until && quietUntil[e].CompareAndSwap(until, now+10) {
			c.log.Warn(events[e].warning, "cache", cache, "key", keypattern.Redact(key), "error", loader.ForLog(err, key))
		}
	}
}

func (c *Client) breakerChanged(node string, err error) {
	if err == nil {
		c.log.Info("cache circuit breaker closed", "node", node)
		c.hooks.event(Event{Kind: EventBreakerClosed, Node: node})
		return
	}
	c.log.Warn("cache circuit breaker opened", "node", node, "error", err)
	c.hooks.event(Event{Kind: EventBreakerOpened, Node: node, Err: err})
}

type hooks []Hook

func (all hooks) event(e Event) {
	for _, h := range all {
		if h.Event != nil {
			h.Event(e)
		}
	}
}

// span is a call between Start and End; nil without hooks.
type span struct {
	hooks    hooks
	contexts []context.Context // by hook
	call     Call
	began    time.Time
}

func (all hooks) start(ctx context.Context, cache, op string, keys int) (context.Context, *span) {
	if len(all) == 0 {
		return ctx, nil
	}
	s := &span{hooks: all, call: Call{Cache: cache, Op: op, Keys: keys}, began: time.Now()}
	for _, h := range all {
		if h.Start != nil {
			ctx = h.Start(ctx, s.call)
		}
		s.contexts = append(s.contexts, ctx)
	}
	return ctx, s
}

// end returns err.
func (s *span) end(source Source, err error) error {
	if s == nil {
		return err
	}
	s.call.Source, s.call.Duration, s.call.Err = source, time.Since(s.began), err
	for i, h := range slices.Backward(s.hooks) {
		if h.End != nil {
			h.End(s.contexts[i], s.call)
		}
	}
	return err
}

var errLoaderPanicked = errors.New("the loader panicked")

// hookedLoad calls load between Start and End.
func hookedLoad[In, Out any](ctx context.Context, h hooks, cache string, keys int, in In, load func(context.Context, In) (Out, error)) (out Out, err error) {
	ctx, span := h.start(ctx, cache, "load", keys)
	err = errLoaderPanicked // unless it returns
	defer func() { span.end("", err) }()
	return load(nearcache.ForLoader(ctx), in) // what it makes of a stale value would stay for a whole TTL
}
