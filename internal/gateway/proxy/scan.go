package proxy

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// maxCursor is the first integer that JavaScript and PHP cannot tell from its neighbour.
	maxCursor = 1 << 53
	// The cursor of a foreign cluster is a node's own cursor above nodeBits.
	nodeBits = 10
	// That of ring-cache is a slot above positionBits. A position holds only on the node that gave
	// it, which is noted above tagShift as one of so many tags.
	positionBits, tagShift, tags = 32, 46, 63
	// scanPause precedes an empty page for a slot that no node can list at the moment.
	scanPause = 10 * time.Millisecond
)

// scan is SCAN over a cluster. The cursor holds all state, so any proxy can continue it.
func (u *upstream) scan(ctx context.Context, j *job) resp.Value {
	cursor, err := strconv.ParseUint(string(j.Args[1]), 10, 64)
	switch {
	case err != nil:
		return errorValue("ERR invalid cursor")
	case len(j.Args)%2 != 0:
		return errorValue("ERR syntax error")
	case u.sharding() == ring.Unsharded:
		return u.scanOneSlot(ctx, *j, cursor)
	case u.shape.Load().native:
		reply, _ := u.scanSlots(ctx, *j, cursor)
		return reply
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

// scanOneSlot is scanSlots for an unsharded cluster. There an empty page would look like an empty cache to a careless
// client, so it waits for the new primary, for as long as that leaves time to answer.
func (u *upstream) scanOneSlot(ctx context.Context, j job, cursor uint64) resp.Value {
	for began := time.Now(); ; {
		reply, moving := u.scanSlots(ctx, j, cursor)
		if !moving || (time.Since(began) > u.p.o.Timeout-u.p.nodeWait/2) {
			return reply
		}

		_ = u.refresh(ctx, 0) // the old table may do
	}
}

// scanSlots is SCAN over ring-cache. The cursor never passes a slot that no node has answered for.
func (u *upstream) scanSlots(ctx context.Context, j job, cursor uint64) (_ resp.Value, moving bool) {
	tag, cursor := cursor>>tagShift, cursor%(1<<tagShift)
	if tag > tags {
		return page(0, nil), false
	}
	sharding := u.sharding()
	withSlots := "WITHSLOTS"
	if sharding == ring.Unsharded {
		withSlots = replycode.ScanUnsharded
	}
	j.Args = slices.Concat(j.Args, [][]byte{[]byte(withSlots)})
	j.Args[1] = strconv.AppendUint(nil, cursor, 10)
	nodes, replies := u.askAll(ctx, &j)
	if slices.ContainsFunc(replies, isError) { // an earlier release, or a wrong command
		j.Args = j.Args[:len(j.Args)-1]
		if i := slices.IndexFunc(replies, func(v resp.Value) bool { return isError(v) && resp.ReplyError(v.Str).Code() != "ERR" }); i >= 0 {
			return replies[i], false
		}
		_, replies = u.askAll(ctx, &j)
		return mergePages(sharding, replies, maxCursor), false
	}
	first, pages := cursor>>positionBits, make([]resp.Value, len(replies))
	var coveredBy []uint8 // tags, from slot first on
	for i, v := range replies {
		bitmap, own := elem(v, 1).Str, tagOf(nodes[i])
		pages[i], coveredBy = elem(v, 0), append(coveredBy, make([]uint8, max(8*len(bitmap)+1-len(coveredBy), 0))...)
		for at := range 8 * len(bitmap) {
			if bitmap[at/8]>>(at%8)&1 != 0 {
				coveredBy[at] = own
			}
		}
	}
	gap := first + uint64(slices.Index(coveredBy, 0))
	merged := mergePages(sharding, pages, gap<<positionBits)
	switch next := cursorOf(merged) % (1 << tagShift); {
	case isError(merged):
		return merged, false
	// No node answers for the first slot, which is moving. The client gets the same cursor back.
	case gap == first:
		await.Sleep(ctx, scanPause)
		return page(max(tag, 1)<<tagShift|cursor, nil), true // 0 would end the iteration
	// The slot has changed its owner between two pages. It starts over, since SCAN may repeat keys but
	// not miss any.
	case uint32(cursor) != 0 && tag != 0 && tag != uint64(coveredBy[0]):
		return page(tag<<tagShift|first<<positionBits, nil), false
	case uint32(next) != 0:
		return page(uint64(coveredBy[next>>positionBits-first])<<tagShift|next, merged.Elems[1].Elems), false
	default:
		return page(next, merged.Elems[1].Elems), false
	}
}

func tagOf(addr string) uint8 { return uint8(1 + ring.SlotString(addr)%tags) }

// mergePages merges the replies of all nodes to one cursor, up to a limit. Each has walked its slots in ascending
// order, so everything before the smallest new cursor has been seen, whoever owns it.
func mergePages(sharding ring.Sharding, replies []resp.Value, next uint64) resp.Value {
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
		for _, key := range elem(v, 1).Elems {
			if uint64(sharding.Slot(key.Str))<<positionBits < next {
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
