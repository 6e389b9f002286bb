package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/command"
	"github.com/ringcache/ringcache/internal/link"
	"github.com/ringcache/ringcache/internal/resp"
	"github.com/ringcache/ringcache/internal/ring"
)

// This file has the commands that are about all keys of a cluster.

const (
	// freshTable is how old the list of nodes may be for a read. A new node sends no redirect.
	freshTable = 250 * time.Millisecond
	// maxCursor is the first integer that JavaScript and PHP cannot tell from its neighbour.
	maxCursor = 1 << 53
	// A cursor of ring-cache is a slot above positionBits. That of a foreign cluster is a node's
	// own cursor above nodeBits.
	positionBits, nodeBits = 32, 10
)

// ask sends a command to some nodes at once. A failure becomes an error reply.
func (u *upstream) ask(ctx context.Context, as *account, nodes []string, args ...[]byte) []resp.Value {
	req, replies, peers := resp.AppendCommand(nil, args...), make([]resp.Value, len(nodes)), as.peers[u.side]
	if peers.Len() > link.DefaultMaxLinks/2 {
		current := u.nodes()
		for _, addr := range slices.DeleteFunc(peers.Addrs(), func(a string) bool { return slices.Contains(current, a) }) {
			peers.Forget(addr)
		}
	}
	var wg sync.WaitGroup
	for i, addr := range nodes {
		wg.Go(func() { // ends with ctx
			var err error
			if replies[i], err = peers.Do(ctx, addr, req); err != nil {
				replies[i] = errorValue(unavailable(err))
			}
		})
	}
	wg.Wait()
	return replies
}

// askAll asks every node. A read is repeated while a node fails, since it may be replaced soon.
func (u *upstream) askAll(ctx context.Context, j *job) (replies []resp.Value) {
	age, read := time.Duration(0), j.Spec.Flags.Has(command.ReadOnly)
	if !j.Spec.Flags.Has(command.Write) {
		age = freshTable
	}
	if err := u.refresh(ctx, age); err != nil && age == 0 {
		return []resp.Value{errorValue(unavailable(err))}
	}
	for {
		replies = u.ask(ctx, j.r.account, u.nodes(), j.Args...)
		failed := slices.ContainsFunc(replies, func(v resp.Value) bool { return isError(v) && resp.ReplyError(v.Str).Code() == "RCUNAVAILABLE" })
		if !read || !failed || j.Spec.ID == command.RandomKey || u.refresh(ctx, 0) != nil || ctx.Err() != nil {
			return replies
		}
	}
}

func isError(v resp.Value) bool { return v.Kind == resp.Error }

// everywhere executes a command on all nodes, and combines the replies as its tips say.
func (u *upstream) everywhere(ctx context.Context, j *job) resp.Value {
	replies, policy := u.askAll(ctx, j), tip(j.Spec, "response_policy:")
	if j.Spec.ID == command.RandomKey || policy == "one_succeeded" {
		for _, i := range rand.Perm(len(replies)) {
			if !isError(replies[i]) && !replies[i].IsNull() {
				return replies[i]
			}
		}
	}
	if i := slices.IndexFunc(replies, isError); i >= 0 {
		return replies[i]
	}
	all := replies[0]
	for _, v := range replies[1:] {
		switch policy {
		case "agg_sum":
			all.Int += v.Int
		case "agg_logical_and":
			for i := range all.Elems {
				all.Elems[i].Int &= elem(v, i).Int
			}
		case "":
			all.Elems = append(all.Elems, v.Elems...)
		}
	}
	return all
}

// scan is SCAN over a cluster. The cursor holds all state, so any proxy can continue it.
func (u *upstream) scan(ctx context.Context, j *job) resp.Value {
	cursor, err := strconv.ParseUint(string(j.Args[1]), 10, 64)
	switch {
	case err != nil:
		return errorValue("ERR invalid cursor")
	case u.shape.Load().native:
		return scanSlots(u.askAll(ctx, j))
	}
	_ = u.refresh(ctx, freshTable) // the old table may do
	nodes, at := u.nodes(), cursor%(1<<nodeBits)
	if at >= uint64(len(nodes)) {
		return page(0, nil)
	}
	args := slices.Clone(j.Args)
	args[1] = strconv.AppendUint(nil, cursor>>nodeBits, 10)
	reply := u.ask(ctx, j.r.account, nodes[at:at+1], args...)[0]
	switch next := cursorOf(reply); {
	case isError(reply):
		return reply
	case next >= maxCursor>>nodeBits:
		return errorValue(fmt.Sprintf("ERR the cursor %d of %s is too long for the proxy; scan that node directly", next, nodes[at]))
	case next == 0:
		return page((at+1)%uint64(len(nodes)), elem(reply, 1).Elems)
	default:
		return page(next<<nodeBits|at, elem(reply, 1).Elems)
	}
}

// scanSlots merges the replies of all nodes to one cursor. Each has walked its slots in ascending
// order, so everything before the smallest new cursor has been seen, whoever owns it.
func scanSlots(replies []resp.Value) resp.Value {
	next := uint64(maxCursor)
	for _, v := range replies {
		if isError(v) {
			return v
		}
		if cursor := cursorOf(v); cursor != 0 {
			next = min(next, cursor)
		}
	}
	var keys []resp.Value
	for _, v := range replies {
		slowest := cursorOf(v) == next
		for _, key := range elem(v, 1).Elems {
			if slowest || uint64(ring.Slot(key.Str))<<positionBits < next {
				keys = append(keys, key)
			}
		}
	}
	return page(next%maxCursor, keys)
}

func cursorOf(page resp.Value) uint64 {
	cursor, _ := strconv.ParseUint(elem(page, 0).Text(), 10, 64)
	return cursor
}

func page(cursor uint64, keys []resp.Value) resp.Value {
	return resp.Value{Kind: resp.Array, Elems: []resp.Value{{Kind: resp.Bulk, Str: strconv.AppendUint(nil, cursor, 10)}, {Kind: resp.Array, Elems: keys}}}
}
