package proxy

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A node's KEYS and DBSIZE cover all keys of the slots that it serves. But a slot that changes hands meanwhile may be in no node's
// reply, or in two. So the proxy asks before and after which slots each serves, and repeats KEYS until every slot had a steady
// owner once. A number does not show which keys it counts, so DBSIZE is repeated until every slot had one in the same round.

// relistFor is for how long it does so, as a multiple of Proxy.nodeWait.
const relistFor = 10

const errKeysMove = "TRYAGAIN keys are moving between nodes, and cannot all be listed yet; repeat the command"

// listing is all rounds of one KEYS, or one round of a DBSIZE.
type listing struct {
	keys     []resp.Value
	count    int64                // the sum of the replies to DBSIZE
	covered  [ring.Slots / 8]byte // the slots whose keys are all among them
	overlaps bool                 // a slot is in more than one reply
}

// add takes a node's reply, and its bitmaps of slots.
func (l *listing) add(reply, before, after resp.Value) {
	l.keys = append(l.keys, reply.Elems...)
	l.count += reply.Int
	if isError(before) || isError(after) {
		return
	}

	for i := range min(len(before.Str), len(after.Str), len(l.covered)) {
		steady := before.Str[i] & after.Str[i]
		l.overlaps = l.overlaps || ((l.covered[i] & steady) != 0)
		l.covered[i] |= steady
	}
}

func (l *listing) isComplete() bool {
	return !slices.ContainsFunc(l.covered[:], func(slots byte) bool { return slots != 0xff })
}

// dropRepeated follows a round that was not the first.
func (l *listing) dropRepeated() {
	slices.SortFunc(l.keys, func(a, b resp.Value) int { return bytes.Compare(a.Str, b.Str) })
	l.keys = slices.CompactFunc(l.keys, func(a, b resp.Value) bool { return bytes.Equal(a.Str, b.Str) })
}

// keys is KEYS and DBSIZE over ring-cache.
func (u *upstream) keys(ctx context.Context, j *job) resp.Value {
	// The time of KEYS grows with the keys, so each of its steps has a timeout of its own. All steps of DBSIZE share one.
	counts := j.Spec.ID == command.DBSize
	whole := u.p.ctx
	if counts {
		whole = ctx
	}

	var all listing
	failure, done := u.listKeys(ctx, whole, j, &all)
	began := time.Now()

	for !done {
		if (time.Since(began) > relistFor*u.p.nodeWait) || !await.Sleep(whole, scanPause+time.Since(began)/4) {
			return errorValue(errKeysMove)
		}

		if counts {
			all = listing{}
		}

		again, cancel := context.WithTimeout(whole, u.p.o.Timeout)
		_ = u.refresh(again, 0) // the old table may do
		failure, done = u.listKeys(again, whole, j, &all)
		cancel()
		all.dropRepeated()
	}

	if isError(failure) {
		return failure
	}
	if counts {
		return resp.Value{Kind: resp.Integer, Int: all.count}
	}

	return resp.Value{Kind: resp.Array, Elems: all.keys}
}

// listKeys makes one round. ctx is the time for its first steps, and whole is that of the command.
func (u *upstream) listKeys(ctx, whole context.Context, j *job, all *listing) (failure resp.Value, done bool) {
	asked := u.nodes()
	before := u.servedSlots(ctx, j.r.account, asked)
	deadline, _ := ctx.Deadline()
	if silent := slices.IndexFunc(before, isUnavailable); silent >= 0 && time.Until(deadline) < u.p.nodeWait/2 {
		return before[silent], true // too little time is left for another node to take its place
	}

	nodes, replies := u.askAll(ctx, j)
	fails := func(v resp.Value) bool { return isError(v) && resp.ReplyError(v.Str).Code() != "TRYAGAIN" }
	if i := slices.IndexFunc(replies, fails); i >= 0 {
		return replies[i], true
	}

	ctx, cancel := context.WithTimeout(whole, u.p.o.Timeout) // KEYS may have outlasted the other
	defer cancel()

	after := u.servedSlots(ctx, j.r.account, nodes)
	for i, reply := range replies {
		var was resp.Value
		if at := slices.Index(asked, nodes[i]); at >= 0 && !isError(reply) {
			was = before[at]
		}
		all.add(reply, was, after[i])
	}

	// Repeated names can be dropped, but not what was counted twice.
	doubled := all.overlaps && (j.Spec.ID == command.DBSize)

	return failure, all.isComplete() && !doubled
}

// servedSlots returns for each node a bitmap of the slots that it serves, or an error.
//
// A node of 0.3.0 refuses the question to a user who may not SCAN. A new slot table then stands in for its answer. That
// shows a slot that has moved, but not the moment of a handover in which nobody serves it.
func (u *upstream) servedSlots(ctx context.Context, as *account, nodes []string) []resp.Value {
	refuses := func(v resp.Value) bool {
		return isError(v) && slices.Contains([]string{"ERR", "NOPERM"}, resp.ReplyError(v.Str).Code())
	}

	served := u.ask(ctx, as, nodes, []byte("SCAN"), []byte("0"), []byte("SLOTSONLY"))
	if !slices.ContainsFunc(served, refuses) || (u.refresh(ctx, 0) != nil) {
		return served
	}

	for i, addr := range nodes {
		if refuses(served[i]) {
			served[i] = resp.Value{Str: u.slotsInTable(addr)}
		}
	}

	return served
}

// slotsInTable returns a bitmap of the slots that the table gives a node.
func (u *upstream) slotsInTable(addr string) []byte {
	table := u.router.Table()
	owned := make([]byte, ring.Slots/8)

	for slot := range uint16(ring.Slots) {
		if table.Addr(slot) == addr {
			owned[slot/8] |= 1 << (slot % 8)
		}
	}

	return owned
}
