package loader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

const (
	// reconnectTime is how long other processes may need to reach a node that is back, and to send
	// it their pending deletes.
	reconnectTime = 3 * time.Second

	maxSuspectBytes = 16 << 20
	suspectOverhead = 128 // bytes beside the key
)

var (
	errReturning = fmt.Errorf("%w: the node has just come back, and may not have heard of invalidations yet", errs.ErrUnavailable)
	errOldCopy   = fmt.Errorf("%w: the owner does not answer and its replica may have an old value", errs.ErrUnavailable)
)

// outages are the recent failures of nodes, as reads have met them.
type outages struct {
	last      atomic.Int64 // the latest, in Unix nanoseconds; 0 if none
	waryUntil atomic.Int64 // until then, answers must be passed to doubts
	overflow  atomic.Int64 // when there was last no room for a suspect

	mu    sync.Mutex
	nodes map[string]*outage
}

type outage struct {
	since, last time.Time // since is zero once the node has answered again

	began, ended time.Time // of the latest outage that is over
}

// noteFailure records a failed read or lease.
func (r *Runtime) noteFailure(l *lookup) {
	if errors.Is(l.err, errs.ErrClosed) || refusesOneKey(l.err) {
		return
	}
	r.outages.note(l)
	if l.down() {
		r.noteDown(l.node, l)
	}
}

// refusesOneKey tells whether a node that is well has only declined to call a key absent. Taking that for an
// outage would ration the loads of all other keys, and put their hits in doubt.
func refusesOneKey(err error) bool {
	var reply interface{ Code() string }

	return errors.As(err, &reply) && reply.Code() == replycode.Starting
}

func (o *outages) note(l *lookup) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, n := time.Now(), o.nodes[l.node]
	if n == nil {
		maps.DeleteFunc(o.nodes, func(_ string, n *outage) bool { return now.Sub(n.last) > refillTime })
		n = new(outage)
		o.nodes[l.node] = n
	}
	if n.since.IsZero() || now.Sub(n.last) > refillTime {
		n.since = now
	}
	if l.down() && now.Sub(n.ended) < reconnectTime { // too short a return for pending deletes to arrive
		n.since = n.began
	}
	n.last = now
	o.last.Store(now.UnixNano())
	o.waryUntil.Store(now.Add(reconnectTime).UnixNano())
}

// calm returns the time since the last failure.
func (o *outages) calm() time.Duration {
	last := o.last.Load()
	if last == 0 {
		return math.MaxInt64
	}
	return time.Since(time.Unix(0, last))
}

func (o *outages) wary(now time.Time) bool { return now.UnixNano() < o.waryUntil.Load() }

// doubts notes that a node has answered. It tells whether the node has just ended an outage so long
// that a delete which still waits in another process could be older than maxStale; 0 is no bound.
func (o *outages) doubts(l *lookup, maxStale time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, n := time.Now(), o.nodes[l.node]
	if n == nil {
		return false
	}
	if !n.since.IsZero() && now.Sub(n.last) < reconnectTime {
		n.began, n.ended = n.since, now
		o.waryUntil.Store(now.Add(reconnectTime).UnixNano())
	}
	n.since = time.Time{}
	if !l.hit() || now.Sub(n.ended) >= reconnectTime || l.written.After(n.ended) {
		return false
	}
	return maxStale > 0 && now.Sub(n.began) > maxStale || o.overflow.Load() >= n.began.UnixNano()
}

// suspect belongs to a key that was loaded while its owner failed. The entry there may be older, if
// the delete of another process has yet to arrive. Until it has been compared with what was loaded,
// it is not served: a process must not go back from a new value to an old one.
type suspect struct {
	tick   uint64 // only a read or write that began after this clears it
	digest uint64
	cache  interface {
		check(context.Context, []string)
	}
}

func digestOf(a *answer) uint64 {
	if a.absent {
		return 0
	}
	return xxh3.Hash(a.data)
}

func (c *Cache[K, V]) addSuspect(name string, a *answer) {
	now := c.rt.advance()
	if !c.rt.suspects.Add(name, suspect{now.tick, digestOf(a), c}) {
		c.rt.outages.overflow.Store(now.time.UnixNano())
	}
	offer(c.rt.wake, struct{}{})
}

func (r *Runtime) clearSuspect(name string, began moment) {
	r.suspects.RemoveIf(name, func(s suspect) bool { return s.tick <= began.tick })
}

// distrust removes an entry that differs from what this process loaded during an outage. It may be the
// newer of the two, which costs one load; no clock could tell.
func (c *Cache[K, V]) distrust(ctx context.Context, q *request[K, V]) {
	l := &q.seen
	s, ok := c.rt.suspects.Get(q.name)
	if !ok || l.state == failed || l.state == leased { // a lease may be for the old row
		return
	}
	switch same := l.state == missing || digestOf(&l.answer) == s.digest; {
	case l.copy && !same:
		*l = failure(Reply{Node: c.rt.ownerOf(q.name), Err: errOldCopy})
	case l.copy:
	case same:
		c.rt.clearSuspect(q.name, q.began)
	default:
		ops := []Op{{Verb: Swap, Key: l.key(q.name), Old: l.raw}}
		c.rt.do(ctx, ops)
		*l = lookup{side: l.side, answer: answer{node: l.node, tags: l.tags}}
		if ops[0].Err != nil {
			*l = failure(ops[0].Reply)
		} else if ops[0].Stored {
			c.rt.clearSuspect(q.name, q.began)
		}
	}
}

// checkSuspects compares some of them in the background, so that reads soon have none to look for.
func (r *Runtime) checkSuspects() {
	if r.suspects.Len() == 0 || r.outages.calm() < time.Second {
		return
	}
	byCache := map[interface {
		check(context.Context, []string)
	}][]string{}
	for _, e := range r.suspects.Sample(deletesAtOnce) {
		byCache[e.Value.cache] = append(byCache[e.Value.cache], e.Key)
	}
	for cache, names := range byCache {
		cache.check(r.ctx, names)
	}
}

// check reads keys for nobody.
func (c *Cache[K, V]) check(ctx context.Context, names []string) {
	defer func() {
		if c.panicError(recover(), nil) != nil { // in a codec or hook, as it would for any reader
			for _, name := range names {
				c.rt.clearSuspect(name, c.rt.now())
			}
		}
	}()
	all, began := make([]*request[K, V], len(names)), c.rt.now()
	for i, name := range names {
		all[i] = &request[K, V]{flightID: flightID{name: name}, call: &c.own, began: began}
	}
	c.inspectAll(ctx, all, c.rt.readAll(ctx, names, Leeway{}))
}
