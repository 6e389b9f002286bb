package respclient

import (
	"context"
	"errors"
	"io"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/ringcache/ringcache/internal/lib/errs"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	// silentAfter is how long requests must have waited without a byte from their node
	// before reads go to copies. A node that is slow still acknowledges writes, which its
	// copies have a moment later; a read that went there would be older than they are.
	silentAfter = 300 * time.Millisecond
	// downFor is how long the reads of a node's slots go to their copies at once after
	// it was found silent or gone; then one of them asks it again. When anything comes
	// from it, that ends at once.
	downFor = 100 * time.Millisecond
	// downKnown is how long after that the reads of others go to copies while one of
	// them asks, and downRecalled how long the node needs less proof than others. What
	// was found out earlier says nothing: it may have come back, with nobody to tell.
	downKnown    = time.Second
	downRecalled = 10 * time.Second
)

// What a request for the table has around it, so that it names the replicas. READWRITE follows in
// the same piece, so no request of anybody else is executed in between.
const (
	readOnly  = "*1\r\n$8\r\nREADONLY\r\n"
	readWrite = "*1\r\n$9\r\nREADWRITE\r\n"
)

var errDown = errors.New("the node did not answer lately, and no copy of the key could be had")

// isDown tells whether the node did not answer lately. From time to time it says no
// to one caller, who finds out.
func (e *endpoint) isDown(now time.Time) bool {
	until := e.down.Load()
	if until == 0 {
		return false
	}
	if c := e.conn.Load(); c != nil && !c.broken.Load() && !c.mute.Load() {
		e.answered()
		return false
	}
	switch at := now.UnixNano(); {
	case at < until:
		return true
	case at-until < int64(downKnown):
		return !e.down.CompareAndSwap(until, at+int64(downFor))
	case at-until >= int64(downRecalled):
		e.down.CompareAndSwap(until, 0)
	}
	return false
}

// wasDown tells whether the node did not answer when it was asked last, lately.
func (e *endpoint) wasDown(now time.Time) bool {
	until := e.down.Load()
	return until != 0 && now.UnixNano()-until < int64(downRecalled)
}

// markDown notes that the node is silent or gone, unless it has been heard of while
// somebody came to think so.
func (e *endpoint) markDown() {
	now := time.Now()
	if c := e.conn.Load(); c != nil && !c.broken.Load() && !c.mute.Swap(true) && c.silentFor(now) < silentAfter {
		c.mute.Store(false)
		return
	}
	e.down.Store(now.Add(downFor).UnixNano())
}

// isSilent tells whether there is reason to think that the node answers nobody:
// nothing has come from it for long, a dial has been under way for long, or it was so lately.
func (e *endpoint) isSilent(now time.Time) bool {
	if e.wasDown(now) {
		return true
	}
	if c := e.conn.Load(); c != nil && !c.broken.Load() {
		return c.silentFor(now) >= silentAfter
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.flight != nil && now.Sub(e.flight.begun) >= silentAfter
}

// Silent tells whether there is reason to think that the owner of a slot answers nobody.
func (r *Router) Silent(slot uint16) bool {
	e := r.table.Load().owner(slot)
	return e != nil && e.isSilent(time.Now())
}

// Refused tells whether a call failed because its node could not be reached at all:
// nobody listens there, nobody answered the dial, or the connection was ended at once. A deadline that passed while a
// connection was there, or is about to be, is not that.
func Refused(err error) bool {
	k := kindOf(err)
	return k == kindRefused || k == kindDial && (isNoRoute(err) || isCutShort(err))
}

// ReadsCopy tells whether reads of a slot with a ReplicaAge go to a replica at present, even if only writes have met the silence.
func (r *Router) ReadsCopy(slot uint16) bool {
	e := r.Table().owner(slot)
	return e != nil && e.isSilent(time.Now()) && r.HasCopy(slot)
}

// HasCopy tells whether reads of a slot could go to a replica.
func (r *Router) HasCopy(slot uint16) bool {
	o := op{slot: int(slot), read: true, replicaAge: time.Millisecond, now: time.Now()}
	return r.replicaFor(&o, r.Table().owner(slot)) != nil
}

// Unanswered tells whether a call failed by a timeout, a broken connection or a failed
// dial. A node that refuses a password has answered.
func Unanswered(err error) bool {
	k := kindOf(err)
	return Broke(err) || k == kindTimeout || k == kindRefused || k == kindDial && !errors.Is(err, errs.ErrAuth)
}

// Broke tells whether a call failed because its connection broke.
func Broke(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.kind == kindBroken
}

// isCutShort tells whether a connection ended before anything was said on it. The kernel
// accepts for a process that is ending, for as long as that takes, and a proxy for one
// that is gone.
func isCutShort(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// isUnreachable tells whether no connection to the node can be had, after one broke: its
// process is gone then, or the network. Otherwise it may just have given that one up.
func (e *endpoint) isUnreachable(ctx context.Context, until time.Time) bool {
	_, err := e.get(ctx, until)
	if kindOf(err) == kindTimeout {
		return ctx.Err() == nil && e.isSilent(time.Now())
	}
	return Refused(err)
}

// isNoRoute tells whether a dial failed because nobody answered it. A node that
// refuses a client in words is alive.
func isNoRoute(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, syscall.ETIMEDOUT) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// answered notes that the node answers.
func (e *endpoint) answered() {
	if e.down.Load() != 0 {
		e.down.Store(0)
	}
}

// replicaFor gives the node that a read may move to if the owner of its slot does not
// answer.
func (r *Router) replicaFor(o *op, owner *endpoint) *endpoint {
	if !o.read || o.slot < 0 || o.retried || r.o.NoRetry || o.replicaAge < time.Millisecond {
		return nil
	}
	e := r.table.Load().copyOf(uint16(o.slot))
	if e == nil || e == owner || e.down.Load() > o.now.UnixNano() {
		return nil
	}
	return e
}

// toCopy makes the next attempt one at a copy. It is the call's one retry, but
// none that the budget counts: it does not go to the node that is in trouble.
func (r *Router) toCopy(o *op, to *endpoint, cause *Error) {
	o.at, o.ask, o.retried = to, false, true
	o.copy, o.cause = true, cause
	r.stats.copies.Add(1)
}

// target returns where an attempt at a copy has to go: nil if the slot has another
// owner by now than the one that did not answer. The copy may be of that one's, and
// lack what it has acknowledged a moment ago.
func (r *Router) target(o *op) *endpoint {
	if !o.copy {
		return o.at
	}
	t := r.Table()
	owner, to := t.owner(uint16(o.slot)), t.copyOf(uint16(o.slot))
	switch {
	case owner != nil && owner.addr != o.cause.Addr:
		o.at, o.copy, o.cause = nil, false, nil
	case to != nil && to != owner:
		o.at = to
	}
	return o.at
}

// failOver moves a read to a copy if the owner of its slot could not be reached.
func (r *Router) failOver(o *op, res *Result) bool {
	if !o.read || o.slot < 0 || !Refused(res.Err) {
		return false
	}
	owner := r.table.Load().owner(uint16(o.slot))
	if owner == nil || owner.addr != res.Addr {
		return false
	}
	to := r.replicaFor(o, owner)
	var cause *Error
	if to == nil || !errors.As(res.Err, &cause) {
		return false
	}
	owner.markDown()
	r.toCopy(o, to, cause)
	return true
}

// afterCopy decides after an attempt at a copy. What it does not have, the owner
// may have: that is no answer.
func (r *Router) afterCopy(o *op, res *Result) bool {
	cause := o.cause
	o.copy, o.cause = false, nil
	switch {
	case res.Err != nil, res.Value.Kind == resp.Null:
	case res.Value.Kind != resp.Error:
		res.Copy = true
		return false
	default:
		text := string(res.Value.Str)
		verdict := replycode.Classify(commandOf(o.request), text)
		if !verdict.Repeatable() {
			return false // the caller's, as from the owner
		}
		if _, addr, ok := parseRedirect(text, res.Addr); ok && addr != cause.Addr {
			return r.afterReply(o, res) // it knows of another owner
		}
	}
	*res = Result{Addr: cause.Addr, Err: cause}
	return false
}

// sendCopies is sendAll for reads that copies may answer. A node whose copies are further behind than
// ageOf says answers MOVED, and so does a foreign server, which cannot tell.
func (c *Conn) sendCopies(cls []*call, reqs [][]byte, ageOf func(i int) time.Duration, until, now time.Time) error {
	all := make([]*call, 0, 2*len(cls))
	pieces := make([][]byte, 0, 2*len(cls))
	size := 0
	for i, req := range reqs {
		word := "next-replica=" + strconv.FormatInt(ageOf(i).Milliseconds(), 10)
		consent := resp.AppendCommandStrings(nil, "CLIENT", "CAPA", word)
		all = append(all, dropped(c.calls), cls[i])
		pieces = append(pieces, consent, req)
		size += len(consent) + len(req)
	}

	err := c.sendAll(all, pieces, size, until, now)
	if err != nil {
		for i := range cls {
			all[2*i].release()
		}
	}

	return err
}

// dropped is a call whose reply nobody waits for.
func dropped(p *callPool) *call {
	cl := p.get()
	cl.state.Store(abandoned)
	return cl
}

// tableReply asks for CLUSTER SLOTS with the nodes that keep copies.
func (c *Conn) tableReply(ctx context.Context, until time.Time) (resp.Value, error) {
	cls := []*call{dropped(c.calls), c.calls.get(), dropped(c.calls)}
	reqs := [][]byte{[]byte(readOnly), resp.AppendCommandStrings(nil, "CLUSTER", "SLOTS"), []byte(readWrite)}
	size := len(readOnly) + len(reqs[1]) + len(readWrite)
	if err := c.sendAll(cls, reqs, size, until, time.Now()); err != nil {
		for _, cl := range cls {
			cl.release()
		}
		return resp.Value{}, err
	}
	return c.await(ctx, cls[1], until)
}
