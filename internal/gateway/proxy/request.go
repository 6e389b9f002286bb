package proxy

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// This file is the path of an ordinary command, from top to bottom. All of it runs under the lock
// of the client's loop, normally on its event loop.

const (
	errCrossSlot = "CROSSSLOT Keys in request don't hash to the same slot"
	errOddMSet   = "ERR wrong number of arguments for 'mset' command"

	errCrossSlotScript = errCrossSlot + "; a script runs on one node, so use " + unshardedCluster +
		", or put a {hash tag} into the prefix of the keys that it uses; see docs/develop/frameworks.md#scripts-across-keys"
	errCrossSlotCommand = errCrossSlot + "; use " + unshardedCluster + ", or give the keys one {hash tag}"
	unshardedCluster    = "an unsharded cluster (docs/start/replace-sentinel.md)"
)

// request is a command from its arrival to its reply.
type request struct {
	reply server.Reply
	call  respclient.Call

	c       *client
	cmd     *command.Command
	account *account
	tracker *tracker      // nil without CLIENT TRACKING
	began   time.Duration // since Proxy.started
	proto   int
	heard   int32 // what PUBLISH adds to the upstream's count
	queued  int32 // for EXEC: how many errors stand for one; 0: it stays one
	convert bool  // the reply comes in RESP2, and the client speaks RESP3
	tracked bool  // the client expects word when a key that it reads changes
	inner   bool  // it is a step of a Plan, and no session waits for it
	exempt  exemption
	hurried atomic.Bool // see Hurry
	readKey uint64      // see noteHabits; 0: none
	cells   []int       // see beginWrite

	expected int // the size of its reply, if that is large

	// A short request stays here, and then a short reply, which saves two cache misses.
	short [96]byte
}

func (c *client) newRequest(cmd *command.Command, as *account, proto int, began time.Duration) *request {
	p := c.p
	r, ok := p.requests.Get().(*request)
	if !ok {
		r = new(request)
		r.call.Bytes, r.reply.Buf, r.reply.Owner = r.short[:0], r.short[:0], r
	}
	r.c, r.cmd, r.account, r.proto, r.began = c, cmd, as, proto, began
	r.heard, r.queued, r.convert, r.exempt, r.hurried = 0, 0, false, notExempt, atomic.Bool{}
	r.readKey = 0
	r.tracker, r.tracked = c.tracker, c.tracker != nil && c.s.Tracks()
	r.call = respclient.Call{Bytes: r.call.Bytes, To: r, Deadline: began + p.o.Timeout}
	return r
}

// Release is called when the session has sent the reply.
func (r *request) Release() {
	p := r.c.p
	r.tracker = nil
	r.c, r.reply.Buf, r.call.Bytes = nil, reusable(r.reply.Buf), reusable(r.call.Bytes)
	p.requests.Put(r)
}

// reusable empties a buffer, or drops it if it is large or was mostly unused.
func reusable(b []byte) []byte {
	if cap(b) > 64<<10 || cap(b) > 1<<10 && len(b) < cap(b)/4 {
		return nil
	}
	return b[:0]
}

// accept takes a command from the session. It starts it at once unless it needs the client's
// goroutine, or an earlier one does.
func (c *client) accept(cmd Command, k kind, proto int) {
	// The commands of one pass share a reading of the clock.
	if now := c.s.Now(); now != c.pass {
		c.pass, c.arrived = now, now.Sub(c.p.started)
	}
	cmd.DB = c.s.DB()
	c.p.publishing.note(&cmd) // here, since every source passes, whichever way it takes to a node
	r := c.newRequest(cmd.Spec, c.account.in(cmd.DB), proto, c.arrived)
	r.tracked, r.exempt = r.tracked && cmd.reads(), c.exemptionOf(&cmd)
	if cmd.Queued != nil && c.expectsReplies(proto) {
		r.queued = int32(len(cmd.Queued))
	}
	if k == watching {
		c.sentWatch = cmd.Spec.ID == command.Watch
	}
	// The reply takes its place in the session's order now, whichever node answers first.
	c.s.Defer(&r.reply, cmd.size())
	r.expected = c.p.large.expected(&cmd)
	u, direct := c.p.route()
	c.loop.Lock()
	defer c.loop.Unlock()
	if c.p.o.Plan != nil {
		c.observe(&cmd, k)
	}
	if c.running || !direct || !c.start(r, u, &cmd, k) {
		cmd.Args = cloneArgs(cmd.Args)
		c.enqueue(job{cmd, k, r})
	}
}

// shares reports whether a command can go over the connections that all clients share.
func (c *client) shares(sh *shape, cmd *command.Command, k kind) bool {
	return (k == forwarded || k == splittable) && sh != nil && (cmd.ID != command.Exec || c.watch == nil) &&
		(!sh.fragile || slices.Contains(common, cmd.ID))
}

// start submits a command to the shared connections. It returns false if the command cannot use them, or
// could overtake the client's earlier ones.
func (c *client) start(r *request, u *upstream, cmd *Command, k kind) bool {
	sh := u.shape.Load()
	if !c.shares(sh, cmd.Spec, k) || c.wouldOvertake(sh, cmd) || (mayTakeSteps[cmd.Spec.ID] && c.takesSteps(r, u, sh, cmd)) {
		return false
	}
	pipe := r.account.pipeline(c.loop, u, sh, r.proto)
	if r.tracker != nil {
		pipe = r.tracker.choose(r, u, pipe)
	} else {
		pipe = c.laneFor(r, pipe)
	}
	// Order holds only within one pipeline. After HELLO, AUTH, a change of the upstream, and before or after
	// large reads, the earlier commands must end first.
	if pipe != c.pipe && c.inFlight > 0 {
		return false
	}
	if r.expected > 0 && !pipe.IsForLarge() {
		r.expected = 0
	}
	if r.expected > 0 {
		c.largeInFlight++
	}
	if r.tracked && r.tracker.pipe == nil {
		r.disown(cmd)
	}
	c.pipe = pipe
	r.call.Sender = c.id
	if c.leaving {
		r.call.Deadline -= c.p.extraWait()
	}
	c.inFlight++
	if mayStore(cmd.Spec) {
		c.storing++
	}
	if !cmd.Spec.Flags.Has(command.ReadOnly) {
		c.writing++
		r.beginWrite(cmd)
		c.p.large.noteStored(cmd)
		if c.patience != nil {
			c.noteStores(cmd)
		}
	}
	if r.exempt != notExempt {
		r.call.Preface = r.preface()
	}
	c.noteHabits(r, cmd)
	r.call.MayLag = c.p.replicas != nil && r.takesReplica(cmd)
	r.convert = r.proto == 3 && !sh.resp3
	slot := noKeys
	if sh.sharded() && cmd.Spec.OneKey() && len(cmd.Args) > 1 {
		slot = int(ring.Slot(cmd.Args[1]))
	} else if sh.sharded() {
		slot = cmd.slot(&c.loop.keys, noKeys)
	}
	switch {
	// No node would see the missing value once the command is split.
	case cmd.Spec.ID == command.MSet && len(cmd.Args)%2 == 0:
		r.fail(errOddMSet)
		r.complete()
	case slot == crossSlot && (k == splittable || (!r.inner && isPlainMSetEx(cmd))):
		r.split(cmd.Args)
	case slot == crossSlot && cmd.isBatch:
		r.splitBatch(cmd.Queued)
	case slot == crossSlot:
		r.failAcrossSlots()
		r.complete()
	case c.p.near != nil && cmd.Spec.ID == command.Get && r.nearReply(cmd.Args[0], cmd.Args[1]) != nil:
		r.pass(c.loop.value)
		r.complete()
	default:
		call := &r.call
		call.Bytes, call.Skip = cmd.encode(call.Bytes)
		call.Slot, call.Read = uint16(max(slot, 0)), cmd.Spec.Flags.Has(command.ReadOnly)
		call.Tracked = r.tracked
		call.Expected = int32(min(r.expected, resp.MaxProtoBulk))
		// Redis answers TRYAGAIN for as long as the keys of a moving slot are on two nodes. A read of
		// several keys need not wait for that: Receive splits it.
		call.Impatient = k == splittable && call.Read && len(cmd.Args) > 2 && sh.cluster && !sh.native
		if id := cmd.Spec.ID; isMessage(id) {
			r.heard = int32(u.subs.uncounted(cmd.Args[1], id == command.SPublish, call.Slot))
		}
		pipe.Submit(call)
	}
	return true
}

// Receive implements respclient.Receiver.
func (r *request) Receive(reply []byte, err error) {
	if err == nil && reply[0] == '+' && reply[1] == 'R' && r.waits(&r.call, reply) {
		return
	}
	if err == nil {
		r.noteSize(r.cmd.ID, &r.call, reply)
	}
	if r.readKey != 0 && err == nil {
		r.noteReply(reply)
	}
	if r.c.p.near != nil {
		r.tellNear(&r.call, len(reply))
	}
	switch {
	case err != nil && r.cmd.ID == command.MGet && r.c.p.miss.Load():
		w, keys := r.writer(), len(r.args())-1
		w.Array(keys)
		for range keys {
			w.Null()
		}
		r.reply.Buf = w.Buf
	case err != nil:
		r.fail(unavailable(err))
	case r.call.Impatient && bytes.HasPrefix(reply, []byte("-TRYAGAIN")): // Redis is moving the slot, key by key
		r.split(r.args())
		return
	case r.heard != 0 && reply[0] == ':':
		r.answer(resp.Value{Kind: resp.Integer, Int: max(decode(reply).Int+int64(r.heard), 0)})
	default:
		r.pass(reply)
	}
	r.complete()
}

// complete ends a request that start has accepted.
func (r *request) complete() {
	c := r.c
	if !r.cmd.Flags.Has(command.ReadOnly) {
		c.writing--
		r.endWrite()
	}
	if r.expected > 0 {
		c.largeInFlight--
	}
	stored := mayStore(r.cmd)
	if stored {
		c.storing--
		if !r.hasFailed() {
			c.storedAt = c.loop.Now()
		}
	}
	c.inFlight--
	if c.running && ((c.inFlight == 0) || (stored && (c.storing == 0))) {
		c.drained.Signal()
	}
	r.finish(c.loop.Now())
}

// hasFailed reports whether the reply is one of our own errors, such as that of a timeout.
func (r *request) hasFailed() bool { return bytes.HasPrefix(r.reply.Buf, []byte("-RC")) }

// finish counts a request and hands its reply to the session.
func (r *request) finish(now time.Duration) {
	if r.inner {
		return
	}
	r.c.loop.stats.count(r, now)
	if r.reply.Buf[0] == '-' && server.CrossesSlots(r.reply.Buf) {
		r.c.s.NoteRefusal(r.cmd.FullName(), event.ReasonCrossSlot, true)
	}
	if r.queued > 0 && r.reply.Buf[0] == '-' {
		r.spreadError()
	}
	r.reply.Finish()
}

// args decodes the command that was sent.
//
// Only rare paths need the arguments again, so they are not kept.
func (r *request) args() [][]byte { return argsOf(&r.call) }

func argsOf(call *respclient.Call) [][]byte {
	var args [][]byte
	for _, e := range decode(call.Bytes).Elems {
		args = append(args, e.Str)
	}
	return args
}

func (r *request) writer() resp.Writer { return resp.Writer{Buf: r.reply.Buf[:0], Proto: r.proto} }

// pass, answer and fail set the reply.
func (r *request) pass(reply []byte) {
	if r.convert {
		r.answer(decode(reply))
	} else {
		r.reply.Buf = append(r.c.p.srv.ReplyBuffer(r.reply.Buf, len(reply)), reply...)
	}
}

func (r *request) answer(v resp.Value) {
	w := r.writer()
	if v.IsNull() && r.cmd.ID == command.Exec {
		w.NullArray()
	} else {
		w.Value(v)
	}
	r.reply.Buf = w.Buf
}

func (r *request) fail(text string) { r.answer(errorValue(text)) }

func (r *request) failAcrossSlots() {
	switch {
	case r.cmd.ID == command.Exec:
		r.fail(errCrossSlotExec)
	case isScript(r.cmd):
		r.fail(errCrossSlotScript)
	default:
		r.fail(errCrossSlotCommand)
	}
}

// What Command.slot returns instead of a slot.
const noKeys, crossSlot = -1, -2

// slot returns the slot of the command's keys, together with others in the given slot.
// A transaction is sent whole, so the keys of all its commands count.
func (c *Command) slot(scratch *[]int, slot int) int {
	keys := c.Spec.AppendKeys((*scratch)[:0], c.Args)
	// A foreign server's table gives no positions for keys that follow the word STREAMS.
	if len(keys) == 0 && readsStreams(c.Spec) {
		if at := wordAt(c.Args[:len(c.Args)-1], "streams"); at > 0 {
			keys = append(keys, at+1)
		}
	}
	if cap(keys) <= keepParts {
		*scratch = keys
	}
	for _, at := range keys {
		own := int(ring.Slot(c.Args[at]))
		if slot != noKeys && slot != own {
			return crossSlot
		}
		slot = own
	}
	for i := range c.Queued {
		slot = c.Queued[i].slot(scratch, slot)
	}
	return slot
}

// encode appends the command, and returns how many replies precede its own.
func (c *Command) encode(dst []byte) (req []byte, skip int32) {
	if len(c.Args) > fewArgs || len(c.Queued) > 0 {
		dst = slices.Grow(dst, c.encodedSize())
	}
	if c.Spec.ID != command.Exec {
		return resp.AppendCommand(dst, c.Args...), 0
	}
	dst = resp.AppendCommandStrings(dst, "MULTI")
	for _, q := range c.Queued {
		dst = resp.AppendCommand(dst, q.Args...)
	}
	return resp.AppendCommandStrings(dst, "EXEC"), int32(len(c.Queued)) + 1
}

// fewArgs is up to how many arguments a request may grow as it is encoded. Beyond that, its earlier
// buffers would add up to four times its size.
const fewArgs = 8

// encodedSize is at least what encode appends.
func (c *Command) encodedSize() int {
	n := 2 * resp.BulkOverhead
	for _, a := range c.Args {
		n += len(a) + len("$999\r\n\r\n")
		if len(a) > 999 {
			n += resp.BulkOverhead
		}
	}
	for i := range c.Queued {
		n += c.Queued[i].encodedSize()
	}
	return n
}

// size estimates the memory that the command takes until it is answered.
func (c *Command) size() int {
	const argCost, partCost = 8, 160
	n := argCost * len(c.Args)
	if kinds[c.Spec.ID] == splittable || c.Spec.ID == command.MSetEx {
		parts := len(c.Args) - 2
		if parts > sweepKeys && countsKeys(c.Spec.ID) { // one batch at a time, and a list of the keys
			parts = sweepKeys + parts/8
		}
		n += partCost * parts
	}
	for _, a := range c.Args {
		n += len(a)
	}
	for i := range c.Queued {
		n += c.Queued[i].size()
	}
	if c.isBatch {
		n += 2 * partCost * len(c.Queued)
	}
	return n
}

// cloneArgs copies arguments out of the session's read buffer, which is reused before a queued command
// runs.
func cloneArgs(args [][]byte) [][]byte {
	all, own := bytes.Join(args, nil), make([][]byte, len(args))
	for i, a := range args {
		own[i], all = all[:len(a):len(a)], all[len(a):]
	}
	return own
}
