package client

import (
	"bytes"
	"context"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/sdk/failover"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// maxGroup bounds the keys of one MGET or DEL: a server works one command off
// at a time, so a huge one would hold up everybody else.
const maxGroup = 256

// group is the keys of one request; all lie in one slot.
type group struct {
	slot uint16
	keys []string
}

// bySlot drops repeated keys and forms groups. total counts distinct keys.
func bySlot(keys []string) (groups []group, total int) {
	seen := make(map[string]struct{}, len(keys))
	open := make(map[uint16]int, len(keys)) // slot -> index of the group that has room
	for _, k := range keys {
		if _, again := seen[k]; again {
			continue
		}
		seen[k] = struct{}{}
		slot := ring.SlotString(k)
		i, ok := open[slot]
		if !ok || len(groups[i].keys) == maxGroup {
			i = len(groups)
			groups = append(groups, group{slot: slot})
			open[slot] = i
		}
		groups[i].keys = append(groups[i].keys, k)
	}
	return groups, len(seen)
}

// requests encodes one command per group into one buffer.
func requests(groups []group, read bool, encode func(request, *group) request) []respclient.Request {
	ends := make([]int, len(groups))
	var buf request
	for i := range groups {
		buf = encode(buf, &groups[i])
		ends[i] = len(buf)
	}
	list := make([]respclient.Request, len(groups))
	start := 0
	for i, g := range groups {
		list[i] = respclient.Request{Slot: int(g.slot), Read: read, Bytes: buf[start:ends[i]:ends[i]]}
		start = ends[i]
	}
	return list
}

// callAll sends the requests of groups. effect is asked with a group's first key.
func (c *Client) callAll(ctx context.Context, groups []group, effect func(key string) failover.Effect, reqs []respclient.Request) []respclient.Result {
	if c.standby == nil {
		return c.routers[failover.Primary].CallAll(ctx, reqs)
	}
	return c.standby.CallAll(ctx, c.routers, reqs, func(i int) ([]string, failover.Effect) { return groups[i].keys, effect(groups[i].keys[0]) })
}

func reading(string) failover.Effect  { return failover.Effect{} }
func deleting(string) failover.Effect { return failover.Changes() }

// faults collects failures by key.
type faults struct {
	op     string
	total  int
	failed map[string]error
}

func (f *faults) add(keys []string, res *respclient.Result) {
	if f.failed == nil {
		f.failed = map[string]error{}
	}
	for _, k := range keys {
		f.failed[k] = failure(f.op, k, res)
	}
}

func (f *faults) err() error {
	if f.failed == nil {
		return nil
	}
	return &BatchError{Op: f.op, Total: f.total, Failed: f.failed}
}

// MGet returns the values of keys in their order: nil for a missing key, non-nil
// for an empty value. All owners are asked at once, under one total deadline. Keys
// that could not be read are nil too and are named by a *BatchError; the other
// values are valid. A repeated key gets the same slice each time. Where [Client.Get] may lag,
// so may a key that shares no hash tag with another of the keys.
func (c *Client) MGet(ctx context.Context, keys ...string) ([][]byte, error) {
	found, err := c.GetMany(ctx, keys)
	values := make([][]byte, len(keys))
	for i, k := range keys {
		values[i] = found[k]
	}
	return values, err
}

// GetMany is MGet with the values in a map that leaves out missing keys.
func (c *Client) GetMany(ctx context.Context, keys []string) (map[string][]byte, error) {
	hot, cold := c.beginManyNear(ctx, keys)
	groups, total := bySlot(cold)
	total += len(hot)
	found := make(map[string][]byte, total)
	results := c.callAll(ctx, groups, reading, requests(groups, true, func(q request, g *group) request {
		if len(g.keys) == 1 {
			return q.begin(2).str(c.near(g.keys[0]).PlainGet(ctx)).str(g.keys[0])
		}
		return q.keyed("MGET", g.keys)
	}))
	f := faults{op: "GET", total: total}
	for i := range results {
		res, g := &results[i], &groups[i]
		switch v := res.Value; {
		case res.Err != nil:
			f.add(g.keys, res)
		case len(g.keys) == 1 && v.Kind == resp.Bulk:
			found[g.keys[0]] = v.Str
		case len(g.keys) == 1 && v.Kind == resp.Null:
		case len(g.keys) > 1 && v.Kind == resp.Array && len(v.Elems) == len(g.keys):
			for n, e := range v.Elems {
				if e.Kind == resp.Bulk {
					found[g.keys[n]] = e.Str
				}
			}
		default:
			f.add(g.keys, res)
		}
	}
	for _, key := range cold {
		c.near(key).Saw(key, len(found[key]))
	}
	for key, r := range hot {
		res := r.result(ctx)
		if value, err := valueOf(key, &res); err == nil {
			found[key] = bytes.Clone(value)
		} else if err != ErrNotFound {
			f.add([]string{key}, &res)
		}
	}
	return found, f.err()
}

// keyed appends a command whose arguments are keys.
func (q request) keyed(name string, keys []string) request {
	q = q.begin(1 + len(keys)).str(name)
	for _, k := range keys {
		q = q.str(k)
	}
	return q
}

// SetMany stores all items with the same time to live (see Set), all owners at
// once, under one total deadline. It is not atomic: a *BatchError names the keys
// that failed, the others are stored.
func (c *Client) SetMany(ctx context.Context, items map[string][]byte, ttl time.Duration) error {
	if ttl < 0 {
		return invalid("SET", "", "time to live %v is negative; 0 means none", ttl)
	}
	groups := make([]group, 0, len(items))
	for k := range items {
		groups = append(groups, group{slot: ring.SlotString(k), keys: []string{k}})
	}
	storing := func(key string) failover.Effect { return c.standby.Stores(items[key]) }
	results := c.callAll(ctx, groups, storing, requests(groups, false, func(q request, g *group) request {
		return q.set(g.keys[0], items[g.keys[0]], ttl)
	}))
	f := faults{op: "SET", total: len(items)}
	for i := range results {
		c.wrote(groups[i].keys[0], results[i].Err == nil)
		if res := &results[i]; res.Err != nil || res.Value.Kind != resp.SimpleString {
			f.add(groups[i].keys, res)
		}
	}
	return f.err()
}

// Remove deletes keys and returns how many existed. Keys of several owners are
// removed in parallel, under one total deadline; a *BatchError names those that
// failed, and the count covers the others. One key that fails is an *OpError.
func (c *Client) Remove(ctx context.Context, keys ...string) (int, error) {
	if len(keys) == 1 {
		s := c.buffer()
		s.b = s.b.begin(2).str("DEL").str(keys[0])
		n, err := c.integer(ctx, "DEL", keys[0], failover.Changes(), s)
		return int(n), err
	}
	groups, total := bySlot(keys)
	results := c.callAll(ctx, groups, deleting, requests(groups, false, func(q request, g *group) request {
		return q.keyed("DEL", g.keys)
	}))
	for i := range results {
		for _, key := range groups[i].keys {
			c.wrote(key, results[i].Err == nil)
		}
	}
	f, n := faults{op: "DEL", total: total}, 0
	for i := range results {
		if res := &results[i]; res.Err != nil || res.Value.Kind != resp.Integer {
			f.add(groups[i].keys, res)
		} else {
			n += int(res.Value.Int)
		}
	}
	return n, f.err()
}
