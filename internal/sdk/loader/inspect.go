package loader

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// state is what a read found.
type state uint8

const (
	missing state = iota // or unreadable, or one of its tags has changed
	leased
	fresh
	aging   // past SoftTTL: served, and refreshed in the background
	expired // past TTL: served only if the load fails
	failed  // the cluster did not answer
	beside  // another Version has the key; only during inspect
)

// lookup is one read of one key.
type lookup struct {
	state   state
	raw     []byte // as stored; nil if there is no entry
	version uint64 // of the entry; 0 if unknown
	side    string // where the entry is, if another Version has the key; see sideKey
	foreign bool   // see Reply.Foreign
	copy    bool   // see Reply.Copy
	silence Silence
	// lost is when the node last failed whose absence may explain a miss. It is zero outside a refill.
	lost time.Time
	answer
}

func (l *lookup) hit() bool { return l.state == fresh || l.state == aging }

// down tells whether the read has failed by more than a late reply.
func (l *lookup) down() bool { return l.state == failed && l.silence != Late }

// key returns where the entry of the named key is, or belongs.
func (l *lookup) key(name string) string { return cmp.Or(l.side, name) }

func failure(r Reply) lookup {
	return lookup{state: failed, silence: r.Silence, answer: answer{node: r.Node, err: r.Err}}
}

// sideKey is where this cache keeps its value while a key holds the given entry of another Version.
// The name contains that entry's random version, so whatever deletes or replaces the key also puts
// the side entry out of reach, without knowing of it.
func (c *Cache[K, V]) sideKey(version uint64) string {
	return fmt.Sprintf("%s:#side:%016x:%s", c.Name, version, c.Version)
}

var errOnlyCopy = fmt.Errorf("%w: the owner does not answer and its replica has no current value", errs.ErrUnavailable)

// inspect sets q.seen and q.value from the reply to its read.
func (c *Cache[K, V]) inspect(ctx context.Context, q *request[K, V], r *Reply) {
	c.examine(ctx, q, r, "")
	if q.seen.state == beside || q.seen.tags != nil {
		escaping := new(*q) // so that other hits allocate nothing
		c.readFurther(ctx, escaping)
		*q = *escaping
	}
	c.conclude(ctx, q)
}

// inspectAll is inspect for many requests, whose further reads go together.
func (c *Cache[K, V]) inspectAll(ctx context.Context, all []*request[K, V], reads []Op) {
	for i, q := range all {
		c.examine(ctx, q, &reads[i].Reply, "")
	}
	c.readFurther(ctx, all...)
	for _, q := range all {
		c.conclude(ctx, q)
	}
}

// examine opens the entry of a key, or that under its side key.
func (c *Cache[K, V]) examine(ctx context.Context, q *request[K, V], r *Reply, side string) {
	l := &q.seen
	if r.Err != nil {
		*l = failure(*r)
		return
	}
	nothing := lookup{raw: r.Data, side: side, foreign: r.Foreign, copy: r.Copy, answer: answer{node: r.Node}}
	*l = nothing
	if l.foreign {
		c.note(Unreadable, q.name, errEnvelope)
	}
	if r.Data == nil {
		return
	}
	err := c.unpack(ctx, l, q.began.time, q.replicaAge)
	switch {
	case err != nil:
	case l.state == beside && side != "":
		err = errEnvelope
	case q.forced && (l.state == beside || c.Plain && l.hit()):
		// Refresh must replace all Versions, and a plain value could return to the same bytes.
		// So both make way for a lease.
		*l = nothing
	case l.source == FromCluster:
		q.value, err = c.Decode(l.data)
	}
	if err != nil {
		c.note(Unreadable, q.name, err)
		*l = nothing
	}
}

// readFurther reads the side entries and tags that examined entries refer to.
func (c *Cache[K, V]) readFurther(ctx context.Context, all ...*request[K, V]) {
	if len(all) == 0 {
		return
	}
	leeway := Leeway{Replica: all[0].replicaAge}
	var aside []*request[K, V]
	var keys []string
	for _, q := range all {
		if q.seen.state == beside {
			aside, keys = append(aside, q), append(keys, c.sideKey(q.seen.version))
		}
	}
	for i, op := range c.rt.readAll(ctx, keys, leeway) {
		op.Copy = op.Copy || aside[i].seen.copy
		c.examine(ctx, aside[i], &op.Reply, op.Key)
	}
	c.checkTags(ctx, all, leeway)
}

// conclude weighs what a read has found against recent failures, and remembers it.
func (c *Cache[K, V]) conclude(ctx context.Context, q *request[K, V]) {
	l := &q.seen
	if l.copy && !l.hit() {
		*l = failure(Reply{Node: c.rt.ownerOf(q.name), Err: errOnlyCopy})
	}
	c.distrust(ctx, q)
	switch o := &c.rt.outages; {
	case l.state == failed:
		if ctx.Err() == nil { // a caller's short deadline says nothing about a node
			c.rt.noteFailure(l)
		}
	case l.copy:
		if !l.absent {
			l.source = FromCopy
		}
	case o.wary(q.began.time) && o.doubts(l, c.MaxStale) && !q.forced:
		*l = failure(Reply{Node: l.node, Err: errReturning})
	case c.MaxStale > 0:
		c.heard(l.node, q.began.time)
		c.rt.absences.answered(l)
		c.explainMiss(q)
	}
	switch {
	case !c.remembers(q.call):
	case l.hit():
		c.remember(q.name, &l.answer, l.version, &q.began)
	case l.state == missing && c.MaxStale == 0:
		c.rt.memory.drop(q.name) // another process may have invalidated it
	}
}

// parse returns the envelope of an entry, or what stands for it in the plain format.
func (c *Cache[K, V]) parse(raw []byte, now time.Time) (envelope, error) {
	if c.Plain {
		return parsePlain(raw, now)
	}
	return parseEnvelope(raw)
}

// unpack opens l.raw. An error means that it is unreadable.
func (c *Cache[K, V]) unpack(ctx context.Context, l *lookup, now time.Time, replicaAge time.Duration) error {
	e, err := c.parse(l.raw, now)
	if err != nil {
		return err
	}
	l.state, l.version, l.written = fresh, e.version, time.UnixMilli(int64(e.written))
	switch {
	case e.kind == kindLease:
		l.state = leased
		return nil
	case string(e.label) != c.Version:
		l.state = beside
		return nil
	}
	l.label, l.tags = c.Version, e.tags
	switch e.kind {
	case kindAbsent:
		l.absent, l.source = true, FromNegative
		return nil
	case kindManifest:
		whole, damage := c.readParts(ctx, &e, replicaAge)
		if whole.Err != nil || damage != nil {
			*l = failure(whole)
			return damage
		}
		e.body = whole.Data
	}
	l.state, l.source = c.stateAt(&e, l.written, now), FromCluster
	l.data, err = c.rt.decompress(e.compression, e.body, c.MaxSize)
	return err
}

// stateAt tells how far a value has aged.
func (c *Cache[K, V]) stateAt(e *envelope, written, now time.Time) state {
	switch {
	case e.life > 0 && uint64(max(now.Sub(written), 0).Milliseconds()) >= e.life:
		return expired
	case c.SoftTTL > 0 && now.Sub(written) >= e.jittered(c.SoftTTL, c.Jitter):
		return aging
	}
	return fresh
}
