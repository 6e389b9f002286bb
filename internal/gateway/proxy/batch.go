package proxy

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

// This file runs a transaction across slots as one for each slot; transactions.go says which may be.
// The loop is locked in all of this.

// stage orders the parts of a batch. One begins when the one before has been answered.
type stage uint8

const (
	loadsStage   stage = iota // SCRIPT LOAD, whose scripts the others may call
	keysStage                 // all commands with keys
	keylessStage              // a message must not announce a write that is still on its way
)

// batch is a transaction across slots.
type batch struct {
	r        *request
	commands int
	pieces   []piece      // in the order of the commands and their keys
	waiting  []*slotBatch // those of later stages
	size     int          // of the pieces' replies
	keys     []int        // scratch space
	left     int          // slots of this stage that have not answered
}

// piece is a command of a batch, or its part for one slot.
type piece struct {
	Command
	of    int    // the command's place in the transaction
	slot  int    // or noKeys
	reply []byte // encoded; if it is set from the start, the piece is not sent
}

// slotBatch is the pieces of one slot, which are executed atomically.
type slotBatch struct {
	call   respclient.Call
	of     *batch
	stage  stage
	pieces []*piece
}

func (r *request) splitBatch(queued []Command) {
	b := &batch{r: r}
	if refusal := b.cut(queued); refusal != "" {
		r.fail(refusal)
		r.complete()
		return
	}

	for _, s := range b.waiting {
		s.encode()
	}
	b.beginStage(r.call.Deadline)
}

// cut makes the pieces and their groups, or tells why the transaction cannot be split. It needs no lock.
func (b *batch) cut(queued []Command) (refusal string) {
	b.commands = len(queued)
	for i, c := range queued {
		if refusal := b.add(c, i); refusal != "" {
			return refusal
		}
	}

	b.groupBySlot()
	return b.supplyScripts()
}

// add cuts one command into pieces.
func (b *batch) add(c Command, place int) (refusal string) {
	id := c.Spec.ID
	slot := c.slot(&b.keys, noKeys)

	switch {
	case id == command.MSet && len(c.Args)%2 == 0:
		b.pieces = append(b.pieces, piece{of: place, reply: []byte("-" + errOddMSet + "\r\n")})
	case slot != crossSlot:
		b.pieces = append(b.pieces, piece{Command: c, of: place, slot: slot})
	case countsKeys(id):
		b.addBySlot(c, place)
	case kinds[id] == splittable:
		b.addByKey(c.Spec, c.Args[:1], slices.Chunk(c.Args[1:], c.Spec.Step), nil, place)
	case isPlainMSetEx(&c):
		pairs, options := cutMSetEx(c.Args)
		b.addByKey(c.Spec, [][]byte{c.Args[0], []byte("1")}, slices.Chunk(pairs, 2), options, place)
	default:
		return errCrossSlot + "; the proxy cannot split '" + c.Spec.FullName() + "', so nothing was executed; use " +
			unshardedCluster + ", or give its keys one {hash tag}"
	}

	if len(b.pieces) > maxParts {
		return fmt.Sprintf(replycode.TooLarge+" the transaction has more than %d keys in several slots, the limit; send fewer at once", maxParts)
	}
	return ""
}

// addByKey makes a piece of each key and its value. It stops beyond maxParts.
func (b *batch) addByKey(spec *command.Command, head [][]byte, keys iter.Seq[[][]byte], options [][]byte, place int) {
	for own := range keys {
		if len(b.pieces) > maxParts {
			return
		}

		c := Command{Spec: spec, Args: slices.Concat(head, own, options)}
		b.pieces = append(b.pieces, piece{Command: c, of: place, slot: int(ring.Slot(own[0]))})
	}
}

// addBySlot makes a piece of each slot's keys, so that a command may have any number of them.
func (b *batch) addBySlot(c Command, place int) {
	pieceOf := map[uint16]int{}

	for _, key := range c.Args[1:] {
		slot := ring.Slot(key)
		at, known := pieceOf[slot]
		if !known {
			at = len(b.pieces)
			pieceOf[slot] = at
			b.pieces = append(b.pieces, piece{Command: Command{Spec: c.Spec, Args: [][]byte{c.Args[0]}}, of: place, slot: int(slot)})
		}
		b.pieces[at].Args = append(b.pieces[at].Args, key)
	}
}

func (p *piece) stage() stage {
	switch {
	case p.slot != noKeys:
		return keysStage
	case p.Spec.ID == command.ScriptLoad:
		return loadsStage
	}
	return keylessStage
}

// groupBySlot fills waiting, in the order of the stages.
func (b *batch) groupBySlot() {
	type group struct {
		stage stage
		slot  int
	}
	known := map[group]*slotBatch{}

	for i := range b.pieces {
		p := &b.pieces[i]
		if p.reply != nil {
			continue
		}

		g := group{p.stage(), p.slot}
		s := known[g]
		if s == nil {
			s = &slotBatch{of: b, stage: g.stage}
			s.call = respclient.Call{To: s, Sender: b.r.call.Sender, Slot: uint16(max(p.slot, 0)), Tracked: b.r.tracked}
			known[g] = s
			b.waiting = append(b.waiting, s)
		}
		s.pieces = append(s.pieces, p)
	}

	slices.SortStableFunc(b.waiting, func(x, y *slotBatch) int { return cmp.Compare(x.stage, y.stage) })
}

// supplyScripts serves a transaction that sends a script in one slot and calls it by its digest in
// another, as ioredis does. The slots run at once, so the first such call of each carries the source too.
func (b *batch) supplyScripts() (refusal string) {
	senders := map[digest]*piece{}
	for i := range b.pieces {
		p := &b.pieces[i]
		if p.reply != nil || !p.sendsScript() {
			continue
		}
		if d := digestOf(p.Args[1]); senders[d] == nil {
			senders[d] = p
		}
	}
	if len(senders) == 0 {
		return ""
	}

	added := 0
	for _, s := range b.waiting {
		supplied := map[digest]bool{}
		for _, p := range s.pieces {
			d, calls := p.callsScript()
			sender := senders[d]
			if !calls || sender == nil || sender.of > p.of || sender.slot == p.slot || supplied[d] {
				continue
			}

			supplied[d] = true
			p.Command = p.withSource(sender.Args[1])
			added += len(sender.Args[1])
		}
	}

	if limit := b.r.c.p.o.Server.OutputLimit; added > limit {
		return fmt.Sprintf(replycode.TooLarge+" the transaction's scripts would take %d bytes in all its slots, output-limit is %d; "+
			"send them before it, by SCRIPT LOAD", added, limit)
	}
	return ""
}

// encode completes the call. One plain write is atomic without MULTI. Any other command might block,
// or be told to wait for a load.
func (s *slotBatch) encode() {
	c := s.pieces[0].Command
	if len(s.pieces) > 1 || !isUnconditional(c) {
		c = Command{Spec: command.ByID(command.Exec), Queued: make([]Command, len(s.pieces))}
		for i, p := range s.pieces {
			c.Queued[i] = p.Command
		}
	}

	s.call.Bytes, s.call.Skip = c.encode(make([]byte, 0, c.encodedSize()))
	for _, p := range s.pieces {
		p.Args = nil // the call has a copy
	}
}

// beginStage submits the slots of the next stage, or answers EXEC if there is none.
func (b *batch) beginStage(deadline time.Duration) {
	r := b.r
	if len(b.waiting) == 0 {
		r.reply.Buf = b.merge(r.writer())
		r.c.loop.merging -= b.size
		r.complete()
		return
	}

	b.left = 1
	for b.left < len(b.waiting) && b.waiting[b.left].stage == b.waiting[0].stage {
		b.left++
	}
	due := b.waiting[:b.left]
	b.waiting = b.waiting[b.left:]

	pipe := r.c.pipe
	for _, s := range due {
		s.call.Deadline = deadline
		pipe.Submit(&s.call)
	}
}

// Receive implements respclient.Receiver.
func (s *slotBatch) Receive(reply []byte, err error) {
	b := s.of
	r := b.r
	if r.c.p.near != nil {
		r.tellNear(&s.call, len(reply))
	}

	s.distribute(b.keep(reply, err))
	r.call.Written = s.call.Written
	b.left--
	if b.left == 0 {
		b.beginStage(r.c.loop.Now() + r.c.p.o.Timeout)
	}
}

// keep returns a copy of a slot's reply, or the error that takes its place.
func (b *batch) keep(reply []byte, err error) []byte {
	c := b.r.c
	failure := c.refuseToMerge(b.size, len(reply))
	if err != nil {
		failure = unavailable(err)
	}
	if failure != "" {
		var w resp.Writer
		w.Error(failure)
		return w.Buf
	}

	b.size += len(reply)
	c.loop.merging += len(reply)
	return bytes.Clone(reply)
}

// distribute gives each piece its element of the reply to EXEC. Any other reply stands for all of them.
func (s *slotBatch) distribute(reply []byte) {
	_, elements, _ := bytes.Cut(reply, []byte("\n"))
	limits := resp.ReplyLimits{MaxElems: len(reply)}
	var parser resp.ReplyParser

	for _, p := range s.pieces {
		p.reply = reply
		if s.call.Skip == 0 || reply[0] != '*' {
			continue
		}
		if _, n, _ := parser.Next(elements, &limits); n > 0 {
			p.reply = elements[:n]
			elements = elements[n:]
		}
	}
}

// merge answers EXEC.
func (b *batch) merge(w resp.Writer) []byte {
	w.Array(b.commands)

	for rest := b.pieces; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].of == rest[0].of {
			n++
		}

		if n == 1 && !b.r.convert { // decoding would lose which kind of null it is
			w.Raw(rest[0].reply)
		} else {
			w.Value(joinPieces(rest[:n]))
		}
		rest = rest[n:]
	}
	return w.Buf
}

// joinPieces returns the reply to a command. If any of its pieces has failed, that is the error.
func joinPieces(pieces []piece) resp.Value {
	all := decode(pieces[0].reply)

	for _, p := range pieces[1:] {
		switch v := decode(p.reply); {
		case isError(all):
			return all
		case isError(v):
			return v
		case p.Spec.ID != command.MSetEx:
			all.Int += v.Int
			all.Elems = append(all.Elems, v.Elems...)
		}
	}
	return all
}
