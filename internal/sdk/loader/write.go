package loader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
)

// Set stores a value. It thereby revokes the key's lease and ends a negative entry.
func (c *Cache[K, V]) Set(ctx context.Context, key K, value V, e Entry) error {
	failures, err := c.SetMany(ctx, []K{key}, []V{value}, e)
	for _, failure := range failures {
		return failure
	}
	return err
}

// SetMany is Set for many keys. It returns the failures by stored key, and the first invalid key's error.
func (c *Cache[K, V]) SetMany(ctx context.Context, keys []K, values []V, e Entry) (failures map[string]error, err error) {
	began := c.rt.now()
	var names []string
	var rows []row
	for i, key := range keys {
		name, bad := c.StoredKey(key)
		if bad != nil {
			err = cmp.Or(err, bad)
			continue
		}
		r := row{answer: answer{written: began.time, label: c.Version}}
		r.Entry, r.refused = c.validate(c.entryOf(key, e))
		if r.refused == nil {
			r.data, r.refused = c.Encode(nil, values[i])
		}
		names, rows = append(names, name), append(rows, r)
	}
	c.stampTags(ctx, rows, math.MaxUint64)
	c.write(ctx, names, rows)
	failures = map[string]error{}
	var unsent []string
	for i, name := range names {
		r := &rows[i]
		if errors.Is(r.err, errs.ErrTooLarge) {
			c.note(ValueRefused, name, r.err)
		}
		if r.err != nil {
			failures[name] = r.err
		}
		kept := &r.answer
		if !c.kept(r) {
			kept = nil
		}
		if r.err != nil && ctx.Err() != nil {
			unsent = append(unsent, name)
		} else if fate := c.wrote(name, began, kept, r.err); errors.Is(fate, errs.ErrDeleteLost) {
			failures[name] = fate
		}
	}
	c.remove(ctx, unsent)
	return failures, err
}

// write stores rows whatever their keys hold, and sets their errors.
func (c *Cache[K, V]) write(ctx context.Context, names []string, rows []row) {
	var ops []Op
	var sent []*row
	for i, name := range names {
		r := &rows[i]
		op, err := Op{Verb: Delete, Key: name}, r.refused
		if err == nil && c.kept(r) {
			op, err = c.pack(ctx, name, r)
		}
		if err != nil {
			r.err = fmt.Errorf("set %.64q: %w", name, err)
			continue
		}
		ops, sent = append(ops, op), append(sent, r)
	}
	c.rt.do(ctx, ops)
	for i, r := range sent {
		r.node, r.err = ops[i].Node, ops[i].Err
	}
}

// Invalidate deletes keys and returns the failures by stored key.
func (c *Cache[K, V]) Invalidate(ctx context.Context, keys []K) (failures map[string]error, err error) {
	var names []string
	for _, key := range keys { // an invalid key must not keep the others alive
		name, bad := c.StoredKey(key)
		err = cmp.Or(err, bad)
		if bad == nil {
			names = append(names, name)
		}
	}
	return c.removeTwice(ctx, names), err
}

// InvalidateMissing deletes the keys whose owner is not known to have an answer for them. It returns
// one of the errors.
func (c *Cache[K, V]) InvalidateMissing(ctx context.Context, keys []K) error {
	var names, lacking []string
	for _, key := range keys {
		if name, err := c.StoredKey(key); err == nil { // the write that follows reports it
			names = append(names, name)
		}
	}
	for _, op := range c.rt.readAll(ctx, names, Leeway{}) {
		if e, err := c.parse(op.Data, time.Now()); err != nil || e.kind == kindLease {
			lacking = append(lacking, op.Key)
		}
	}
	for _, err := range c.remove(ctx, lacking) {
		return err
	}
	return nil
}

// remove deletes keys even if ctx has ended: the origin has changed all the same.
func (c *Cache[K, V]) remove(ctx context.Context, names []string) map[string]error {
	ops := make([]Op, len(names))
	for i, name := range names {
		ops[i] = Op{Verb: Delete, Key: name}
	}
	began := c.rt.now()
	c.rt.do(context.WithoutCancel(ctx), ops)
	failures := map[string]error{}
	for _, op := range ops {
		if err := c.wrote(op.Key, began, nil, op.Err); err != nil {
			failures[op.Key] = err
		}
	}
	return failures
}

// wrote follows every write; a is the new value, nil after a delete. A failed write may
// have left the old value in the cluster, so the key must still be deleted. It returns err with the
// fate of that delete.
func (c *Cache[K, V]) wrote(name string, began moment, a *answer, err error) error {
	switch {
	case err == nil:
		c.rt.settleDelete(name, began)
		c.rt.clearSuspect(name, began)
	case c.rt.queueDelete(name):
		c.note(DeleteDeferred, name, err)
		err = fmt.Errorf("%w; %w", err, errs.ErrDeletePending)
	default:
		c.note(DeleteDropped, name, err)
		err = fmt.Errorf("%w; %w", err, errs.ErrDeleteLost)
	}
	if err != nil || !c.Remember {
		a = nil
	}
	ended := c.rt.advance()
	if tag, ok := strings.CutPrefix(name, tagPrefix); ok {
		c.rt.tags.noteInvalidation(tag, ended.tick)
	}
	c.rt.memory.overwrite(name, a, began, ended)
	c.origin.forgive(name)
	return err
}

// Forget drops the last known value of a stored key that another process has changed. Reads that are under
// way do not bring it back.
func (c *Cache[K, V]) Forget(name string) {
	now := c.rt.advance()
	c.rt.memory.overwrite(name, nil, now, now)
}

// ForgetAll is Forget for every key of the cache.
func (c *Cache[K, V]) ForgetAll() { c.rt.memory.clear(c.Name+":", c.rt.advance()) }

var errMoving = fmt.Errorf("%w: slots moved, so keys may have been missed; call it again", errs.ErrUnavailable)

// Clear deletes every key of the cache, leases included: by prefix, or else by scanning all nodes.
func (c *Cache[K, V]) Clear(ctx context.Context) error {
	defer c.ForgetAll()
	if err := c.clearNodes(ctx); err != nil {
		return fmt.Errorf("clear %s: %w", c.Name, err)
	}
	return nil
}

// clearNodes stops at the first node that fails.
func (c *Cache[K, V]) clearNodes(ctx context.Context) error {
	nodes, err := c.rt.store.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", errs.ErrUnavailable, err)
	}
	if refused, err := c.clearByPrefix(ctx, nodes); !refused {
		return err
	}
	before, moving, err := c.layout(ctx, nodes)
	if err != nil {
		return err
	}
	for _, addr := range nodes {
		if err := c.clearNode(ctx, addr); err != nil {
			return err
		}
	}
	after, still, err := c.layout(ctx, nodes)
	if err == nil && (moving || still || before != after) {
		return errMoving
	}
	return err
}

// layout returns the slot ranges and their owners as the nodes know them, and whether
// entries are on their way to a new owner, where no scan finds them. A server that does
// not tell counts as unchanging.
func (c *Cache[K, V]) layout(ctx context.Context, nodes []string) (digest uint64, moving bool, err error) {
	h := fnv.New64()
	for _, addr := range nodes {
		slots, err := c.rt.store.DoNode(ctx, addr, "CLUSTER", "SLOTS")
		if errors.Is(err, errs.ErrUnavailable) {
			return 0, false, err
		}
		for _, r := range slots.Elems {
			fmt.Fprint(h, r.Elems[:min(len(r.Elems), 3)])
		}
		info, _ := c.rt.store.DoNode(ctx, addr, "INFO", "everything")
		for _, field := range []string{"ringcache_handoff_windows:", "ringcache_handoff_ceded_slots:"} {
			_, count, found := strings.Cut(info.Text(), field)
			moving = moving || found && !strings.HasPrefix(count, "0")
		}
	}
	return h.Sum64(), moving, nil
}

func (c *Cache[K, V]) clearNode(ctx context.Context, addr string) error {
	for cursor := "0"; ; {
		page, err := c.rt.store.DoNode(ctx, addr, "SCAN", cursor, "MATCH", c.Name+":*", "COUNT", "512")
		if err != nil {
			return err
		}
		if len(page.Elems) != 2 {
			return fmt.Errorf("%w: %s answered SCAN with a %v", errs.ErrProtocol, addr, page.Kind)
		}
		var names []string
		for _, key := range page.Elems[1].Elems {
			names = append(names, key.Text())
		}
		for _, err := range c.remove(ctx, names) {
			return err
		}
		cursor = page.Elems[0].Text()
		if cursor == "0" {
			return nil
		}
	}
}
