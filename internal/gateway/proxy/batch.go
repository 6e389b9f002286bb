package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// Cache frameworks wrap a batch of writes in MULTI to save round trips, not for atomicity. Such a
// transaction is split into one for each slot. The loop is locked in all of this.

const errCrossSlotExec = errCrossSlot + "; the proxy splits only transactions of unconditional writes, deletes and expiries " +
	"without WATCH, if split-transactions is on; give the keys one {hash tag}"

// isUnconditional reports whether a command has the same effect whatever its keys hold, so that a
// batch of them can be repeated after a partial failure.
func isUnconditional(c Command) bool {
	switch c.Spec.Name {
	case "mset":
		return len(c.Args)%2 == 1
	case "del", "unlink", "persist", "hset", "hmset", "hdel", "sadd", "srem", "zrem":
		return c.Spec.Parent == nil
	case "expire", "pexpire", "expireat", "pexpireat":
		return len(c.Args) == 3
	case "zadd": // options stand before the first score
		_, err := strconv.ParseFloat(string(c.Args[2]), 64)
		return err == nil
	}
	return c.Spec.Overwrites(c.Args)
}

// isBatchWrite reports whether a transaction holds nothing but unconditional writes.
func isBatchWrite(queued []Command) bool {
	return !slices.ContainsFunc(queued, func(c Command) bool { return !isUnconditional(c) })
}

// isCachedMGet reports whether a transaction is PTTL of some keys and then MGET. That is how rueidis fills
// its cache, and MGET is atomic only per slot anyway.
func isCachedMGet(queued []Command) bool {
	other := slices.IndexFunc(queued, func(c Command) bool { return c.Spec.ID != command.PTTL })
	return other > 0 && other == len(queued)-1 && queued[other].Spec.ID == command.MGet
}

// batch is a transaction across slots.
type batch struct {
	r        *request
	commands int
	pieces   []piece // in the order of the commands and their keys
	size     int     // of the pieces' replies
	left     int     // slots that have not answered
}

// piece is a command of a batch, or its part for one key.
type piece struct {
	Command
	of    int // the command's place in the transaction
	reply resp.Value
}

// slotBatch is the pieces of one slot, which are executed atomically.
type slotBatch struct {
	call   respclient.Call
	of     *batch
	pieces []*piece
}

func (r *request) splitBatch(queued []Command) {
	b := &batch{r: r, commands: len(queued)}
	for i, c := range queued {
		b.add(c, i)
	}
	if len(b.pieces) > maxParts {
		r.fail(fmt.Sprintf(replycode.TooLarge+" the transaction has %d keys in several slots, limit %d; send fewer at once", len(b.pieces), maxParts))
		r.complete()
		return
	}
	slots := b.bySlot()
	b.left = len(slots)
	pipe := r.c.pipe
	for _, s := range slots {
		pipe.Submit(s.encode())
	}
}

// add cuts a command into pieces.
func (b *batch) add(c Command, place int) {
	if kinds[c.Spec.ID] != splittable {
		b.pieces = append(b.pieces, piece{Command: c, of: place})
		return
	}
	for own := range slices.Chunk(c.Args[1:], c.Spec.Step) {
		b.pieces = append(b.pieces, piece{Command: Command{Spec: c.Spec, Args: slices.Concat(c.Args[:1], own)}, of: place})
	}
}

// bySlot groups the pieces, each of which has its one key as the first argument.
func (b *batch) bySlot() (all []*slotBatch) {
	known := map[uint16]*slotBatch{}
	for i := range b.pieces {
		p := &b.pieces[i]
		slot := ring.Slot(p.Args[1])
		s := known[slot]
		if s == nil {
			s = &slotBatch{of: b}
			s.call = respclient.Call{To: s, Deadline: b.r.call.Deadline, Slot: slot, Tracked: b.r.tracked}
			known[slot] = s
			all = append(all, s)
		}
		s.pieces = append(s.pieces, p)
	}
	return all
}

// encode completes the call. One command is atomic without MULTI.
func (s *slotBatch) encode() *respclient.Call {
	c := s.pieces[0].Command
	if len(s.pieces) > 1 {
		c = Command{Spec: command.ByID(command.Exec), Queued: make([]Command, len(s.pieces))}
		for i, p := range s.pieces {
			c.Queued[i] = p.Command
		}
	}
	s.call.Bytes, s.call.Skip = c.encode(make([]byte, 0, c.encodedSize()))
	for _, p := range s.pieces {
		p.Args = nil // the call has a copy
	}
	return &s.call
}

// Receive implements respclient.Receiver.
func (s *slotBatch) Receive(reply []byte, err error) {
	b := s.of
	r := b.r
	if r.c.p.near != nil {
		r.tellNear(&s.call, len(reply))
	}
	v := b.keep(reply, err)
	for i, p := range s.pieces {
		p.reply = v
		if len(s.pieces) > 1 && !isError(v) {
			p.reply = elem(v, i)
		}
	}
	b.left--
	if b.left == 0 {
		r.reply.Buf, r.call.Written = b.merge(r.writer()), s.call.Written
		r.c.loop.merging -= b.size
		r.complete()
	}
}

// keep returns a copy of a slot's reply, or the error that takes its place.
func (b *batch) keep(reply []byte, err error) resp.Value {
	c := b.r.c
	if err != nil {
		return errorValue(unavailable(err))
	}
	if failure := c.refuseToMerge(b.size, len(reply)); failure != "" {
		return errorValue(failure)
	}
	b.size += len(reply)
	c.loop.merging += len(reply)
	return decode(bytes.Clone(reply))
}

// merge answers EXEC. A command of which any piece failed gets that error.
func (b *batch) merge(w resp.Writer) []byte {
	w.Array(b.commands)
	var all resp.Value
	for i, p := range b.pieces {
		switch {
		case i == 0 || p.of != b.pieces[i-1].of:
			all = p.reply
		case isError(all):
		case isError(p.reply):
			all = p.reply
		default:
			all.Int += p.reply.Int
			all.Elems = append(all.Elems, p.reply.Elems...)
		}
		if i+1 == len(b.pieces) || b.pieces[i+1].of != p.of {
			w.Value(all)
		}
	}
	return w.Buf
}

// spreadError turns an error in place of EXEC's reply into one for each command; see expectsReplies.
func (r *request) spreadError() {
	const longTexts = 64 << 10 // beyond that, the reply would be far larger than the request
	failure := decode(r.reply.Buf).Text()
	w := r.writer()
	w.Array(int(r.queued))
	for range r.queued {
		w.Error(failure)
		if len(w.Buf) > longTexts {
			failure = resp.ReplyError(failure).Code()
		}
	}
	r.reply.Buf = w.Buf
}

// expectsReplies reports whether a client may take any reply to EXEC for an array. phpredis before
// version 6 does, and after an error waits for the elements until its timeout, a minute by default.
// It cannot be told from other clients that give no library name.
func (c *client) expectsReplies(proto int) bool { return proto == 2 && c.s.Library() == "" }
