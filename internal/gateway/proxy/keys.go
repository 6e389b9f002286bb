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

// A node's KEYS has all keys of the slots that it serves. But a slot that changes hands meanwhile may be in no node's
// reply. So the proxy asks before and after which slots each serves, and repeats KEYS until every slot had a steady owner once.

// relistFor is for how long it does so, as a multiple of Proxy.nodeWait.
const relistFor = 10

const errKeysMove = "TRYAGAIN keys are moving between nodes, and cannot all be listed yet; repeat the command"

// listing is the rounds of one KEYS.
type listing struct {
	keys    []resp.Value
	most    int64                // of the replies to DBSIZE
	covered [ring.Slots / 8]byte // the slots whose keys are all among them
}

// add takes a node's reply, and its bitmaps of slots.
func (l *listing) add(reply, before, after resp.Value) {
	l.keys = append(l.keys, reply.Elems...)
	l.most = max(l.most, reply.Int)
	if isError(before) || isError(after) {
		return
	}

	for i := range min(len(before.Str), len(after.Str), len(l.covered)) {
		l.covered[i] |= before.Str[i] & after.Str[i]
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

// keys is KEYS over ring-cache, and DBSIZE over an unsharded cluster.
func (u *upstream) keys(ctx context.Context, j *job) resp.Value {
	var all listing
	failure, done := u.listKeys(ctx, j, &all)
	began := time.Now()

	for !done {
		if time.Since(began) > relistFor*u.p.nodeWait || !await.Sleep(u.p.ctx, scanPause+time.Since(began)/4) {
			return errorValue(errKeysMove)
		}

		again, cancel := context.WithTimeout(u.p.ctx, u.p.o.Timeout)
		_ = u.refresh(again, 0) // the old table may do
		failure, done = u.listKeys(again, j, &all)
		cancel()
		all.dropRepeated()
	}

	if isError(failure) {
		return failure
	}
	if j.Spec.ID == command.DBSize {
		return resp.Value{Kind: resp.Integer, Int: all.most}
	}

	return resp.Value{Kind: resp.Array, Elems: all.keys}
}

// listKeys makes one round.
func (u *upstream) listKeys(ctx context.Context, j *job, all *listing) (failure resp.Value, done bool) {
	servedBy := func(ctx context.Context, nodes []string) []resp.Value {
		return u.ask(ctx, j.r.account, nodes, []byte("SCAN"), []byte("0"), []byte("SLOTSONLY"))
	}

	asked := u.nodes()
	before := servedBy(ctx, asked)
	deadline, _ := ctx.Deadline()
	if silent := slices.IndexFunc(before, isUnavailable); silent >= 0 && time.Until(deadline) < u.p.nodeWait/2 {
		return before[silent], true // too little time is left for another node to take its place
	}

	nodes, replies := u.askAll(ctx, j)
	fails := func(v resp.Value) bool { return isError(v) && resp.ReplyError(v.Str).Code() != "TRYAGAIN" }
	if i := slices.IndexFunc(replies, fails); i >= 0 {
		return replies[i], true
	}

	ctx, cancel := context.WithTimeout(u.p.ctx, u.p.o.Timeout) // KEYS may have outlasted the other
	defer cancel()

	after := servedBy(ctx, nodes)
	for i, reply := range replies {
		var was resp.Value
		if at := slices.Index(asked, nodes[i]); at >= 0 && !isError(reply) {
			was = before[at]
		}
		all.add(reply, was, after[i])
	}

	// A node of an earlier release does not tell, and neither does any to a user who may not SCAN.
	refuses := func(v resp.Value) bool {
		return isError(v) && slices.Contains([]string{"ERR", "NOPERM"}, resp.ReplyError(v.Str).Code())
	}

	return failure, all.isComplete() || (slices.ContainsFunc(after, refuses) && !slices.ContainsFunc(replies, isError))
}
