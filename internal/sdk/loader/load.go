package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// closeGrace is how long Close waits for a cancelled loader to return.
const closeGrace = time.Second

var errExited = errors.New("the loader ended its goroutine without returning")

// row is a value on its way into the cluster.
type row struct {
	answer
	Entry
	tagsAsOf uint64 // see flight
	refused  error  // why it cannot be stored
}

// kept tells whether the row is meant to be cached.
func (c *Cache[K, V]) kept(r *row) bool {
	return r.TTL >= 0 && r.loose == nil && r.basis.IsZero() && (!r.absent || c.NegativeTTL > 0)
}

// loadAndFill asks the origin for the keys of flights, answers their callers and then
// stores the values.
func (c *Cache[K, V]) loadAndFill(ctx context.Context, flights []*flight[K, V], p *permit) {
	if len(flights) == 0 {
		return
	}
	defer c.renew(ctx, flights)()
	c.prepareTags(ctx, flights)
	c.mu.Lock()
	began := c.rt.advance()
	for _, f := range flights {
		f.asOf, f.guard = began.tick, f.seen.version
	}
	c.mu.Unlock()

	rows := c.load(ctx, flights, p)
	for i, f := range flights {
		rows[i].node = cmp.Or(rows[i].node, f.seen.node)
		rows[i].refused = cmp.Or(f.seen.err, rows[i].refused)
	}
	c.stampTags(ctx, rows, began.tick)
	for i, f := range flights {
		if r := &rows[i]; r.err != nil {
			c.note(LoadFailed, f.name, r.err)
			c.fail(f, r.err)
		} else if !f.forced {
			c.deliver(f, r, began)
		}
	}
	stored := c.fill(ctx, flights, rows)
	if f, r := flights[0], &rows[0]; f.forced && r.err == nil {
		if stored == 1 && (c.kept(r) || r.absent) {
			c.wrote(f.name, began, &r.answer, nil)
		} else { // what is there instead may come from an older load
			r.err = c.remove(ctx, []string{f.name})[f.name]
		}
		c.mu.Lock()
		f.tagsAsOf = r.tagsAsOf
		c.finishLocked(f, r.answer, began.tick)
		c.mu.Unlock()
	}
}

// deliver gives the callers of f a row whose load began at the given moment.
func (c *Cache[K, V]) deliver(f *flight[K, V], r *row, began moment) {
	r.unkept = !c.kept(r)
	r.unstored = f.seen.state == failed || errors.Is(r.refused, errs.ErrUnavailable) || !r.basis.IsZero()
	if f.seen.state == failed {
		c.addSuspect(f.name, &r.answer)
	}
	switch {
	case !c.remembers(f.call):
	case r.TTL < 0 || r.loose != nil:
		c.rt.memory.drop(f.name)
	default:
		c.rt.memory.put(f.name, &r.answer, 0, began)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	f.tagsAsOf = r.tagsAsOf
	c.finishLocked(f, r.answer, began.tick)
	if !c.kept(r) {
		c.unlist(f)
	}
}

// load runs the loader within LoadTimeout. One that overruns it loses its callers but
// keeps its place, since the origin is still working for it.
func (c *Cache[K, V]) load(ctx context.Context, flights []*flight[K, V], p *permit) []row {
	self := &ancestor{parent: ancestorOf(ctx), rt: c.rt, origin: c.origin, names: map[string]bool{}, depth: flights[0].depth}
	self.remarks.nameOf = c.nameOf
	c.allowParts(ctx, &self.parts, flights)
	for _, f := range flights {
		self.names[f.name] = true
	}
	defer self.ended.Store(true)
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, ancestorKey{}, self), c.LoadTimeout)
	defer cancel()
	allFail := func(err error) []row { return slices.Repeat([]row{{answer: answer{err: err}}}, len(flights)) }
	done := make(chan []row, 1)
	c.use(p, len(flights))
	go func() { // ends when the loader returns
		var rows []row
		err := errExited
		defer func() {
			if err = c.panicError(recover(), err); err != nil {
				rows = allFail(err)
			}
			c.origin.end(&p.attempt, err) // first, so that whoever gets the place knows the outcome
			p.shared.free()
			p.own.free()
			done <- rows
		}()
		defer c.arrived(p, flights)
		c.note(LoadStarted, flights[0].name, nil)
		defer time.AfterFunc(reachOrigin, func() { c.arrived(p, flights) }).Stop()
		rows, err = c.query(ctx, flights, &self.remarks)
		self.parts.mark(rows)
	}()
	select {
	case rows := <-done:
		return rows
	case <-ctx.Done():
		err := fmt.Errorf("the loader took longer than LoadTimeout (%v): %w", c.LoadTimeout, ctx.Err())
		c.origin.end(&p.attempt, err)
		return allFail(err)
	case <-c.rt.ctx.Done():
		cancel()
		select {
		case <-done:
		case <-time.After(closeGrace):
		}
		return allFail(errs.ErrClosed)
	}
}

// panicError describes a recovered panic and logs its stack; without one it returns err.
func (c *Cache[K, V]) panicError(p any, err error) error {
	if p == nil {
		return err
	}
	if c.stacks.reserve(nil) {
		cmp.Or(c.Log, slog.Default()).Error("cache recovered from a panic", "cache", c.Name, "panic", p, "stack", string(debug.Stack()))
	}
	return fmt.Errorf("panic: %v", p)
}

// batchFailure is the error of a load of several keys. It matches what its cause matches
// but for ErrNotFound, since it does not tell which rows are missing.
type batchFailure struct{ error }

func (e batchFailure) Is(target error) bool {
	return target != errs.ErrNotFound && errors.Is(e.error, target)
}
func (e batchFailure) As(target any) bool { return errors.As(e.error, target) }

// query calls the loader and encodes what it finds.
func (c *Cache[K, V]) query(ctx context.Context, flights []*flight[K, V], said *remarks) (rows []row, err error) {
	values, err := c.ask(ctx, flights)
	if err != nil {
		return nil, err
	}
	for _, f := range flights {
		value, found := values[f.name]
		r := row{answer: answer{absent: !found, source: FromLoader, written: time.Now(), label: c.Version}}
		r.Entry, r.err = c.validate(f.entry.with(said.about(f.name)))
		if found {
			r.data, r.refused = c.Encode(nil, value)
		}
		if r.refused != nil { // the origin has answered, so the read must not fail
			r.data, r.loose = nil, new(any(value))
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// ask returns the values that exist, by stored key. The loader may spell a key in another way than its
// caller, as with a time in another zone.
func (c *Cache[K, V]) ask(ctx context.Context, flights []*flight[K, V]) (map[string]V, error) {
	if f := flights[0]; len(flights) == 1 && !f.call.OnlyMany {
		value, err := f.call.Load(ctx, f.key)
		if errors.Is(err, errs.ErrNotFound) {
			return nil, nil
		}
		return map[string]V{f.name: value}, err
	}
	keys := make([]K, len(flights))
	for i, f := range flights {
		keys[i] = f.key
	}
	found, err := flights[0].call.LoadMany(ctx, keys)
	switch {
	case err == nil:
	case len(keys) > 1:
		return nil, batchFailure{err}
	case errors.Is(err, errs.ErrNotFound):
		return nil, nil
	default:
		return nil, err
	}
	values := make(map[string]V, len(found))
	for _, f := range flights {
		if value, ok := found[f.key]; ok {
			values[f.name] = value
		}
	}
	if len(values) == len(found) {
		return values, nil
	}
	for key, value := range found {
		name, err := c.StoredKey(key)
		if _, known := values[name]; err == nil && !known {
			values[name] = value
		}
	}
	return values, nil
}

// fill stores each row if its key still holds what it held before the load. For one that is not to
// be kept it removes that instead.
func (c *Cache[K, V]) fill(ctx context.Context, flights []*flight[K, V], rows []row) (stored int) {
	var filling []*flight[K, V]
	var ops []Op
	for i, f := range flights {
		r := &rows[i]
		if r.err != nil || !r.basis.IsZero() {
			continue
		}
		op, err := Op{Key: f.seen.key(f.name)}, r.refused
		if err == nil && c.kept(r) {
			op, err = c.pack(ctx, op.Key, r)
		}
		if err != nil {
			c.fillFailed(ctx, f, err, r.tags == nil || f.seen.state == failed)
			continue
		}
		op.Verb, op.Old = Swap, f.seen.raw
		op.forced = f.forced
		filling, ops = append(filling, f), append(ops, op)
	}
	c.rt.do(ctx, ops)
	for i, f := range filling {
		switch {
		case ops[i].Err != nil:
			c.fillFailed(ctx, f, ops[i].Err, true)
		case ops[i].Stored:
			f.lease = Op{}
			stored++
		default:
			c.rt.memory.drop(f.name)
			c.note(FillRejected, f.name, nil)
		}
	}
	return stored
}

// fillFailed may try again once the key's owner answers, if that is the node that failed.
func (c *Cache[K, V]) fillFailed(ctx context.Context, f *flight[K, V], err error, atOwner bool) {
	switch {
	case errors.Is(err, errs.ErrTooLarge):
		c.note(ValueRefused, f.name, err)
	case errors.Is(err, errs.ErrUnavailable) && c.MaxStale > 0: // reads fill it, within the ration
	case errors.Is(err, errs.ErrUnavailable) && atOwner && (f.call == &c.own || f.call.Delegate != nil): // a caller's loader may not outlive its call for so long
		c.fillLater(ctx, f.key, Failure{Cache: c.Name, Key: f.name, Node: f.seen.node, Err: err})
	default:
		c.note(FillDropped, f.name, err)
	}
}

// fillLater queues a key to be loaded again when its owner is back. The value at hand
// cannot be kept for that: nothing would tell whether it was invalidated meanwhile.
func (c *Cache[K, V]) fillLater(ctx context.Context, key K, why Failure) {
	c.rt.queueFill(pendingFill{
		name:    why.Key,
		until:   time.Now().Add(c.TTL),
		dropped: func() { c.note(FillDropped, why.Key, why.Err) },
		try: func() (done bool) {
			defer func() {
				if c.panicError(recover(), nil) != nil { // in a policy, Key, codec or hook
					c.counts[FillDropped].Add(1)
					done = true
				}
			}()
			var q request[K, V]
			if c.read(ctx, key, &q) != nil || q.seen.hit() {
				return true
			}
			if q.seen.state == failed || q.seen.state == leased || c.decide(ctx, why) != QueryOrigin {
				return false
			}
			c.prefetch(ctx, &q)
			return true
		},
	})
}
