package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/transport/respclient"
)

const (
	// dedicatedIdle is how long an unused dedicated connection is kept, and dedicatedTrusted how long it is taken to
	// work without a test.
	dedicatedIdle    = 30 * time.Second
	dedicatedTrusted = 100 * time.Millisecond
)

var (
	errLeaving  = errors.New("the connection is being closed")
	errSlotLeft = errors.New("the slot has a new owner")
	errNoConn   = errors.New("all connections for WATCH and blocking commands are in use")
)

// connPool has the connections that a client has to itself for a while.
//
// WATCH is state of a connection, and a blocking command holds up all behind it, so neither can use
// the shared ones.
type connPool struct {
	taken chan struct{} // a token for each connection in use

	mu   sync.Mutex
	idle []*dedicatedConn // oldest first
}

type connKey struct {
	u     *upstream
	as    *account
	addr  string
	proto int
}

type dedicatedConn struct {
	*respclient.Exclusive
	key    connKey
	since  time.Time // it is idle
	broken bool
}

// get waits for a connection until ctx ends. put must follow.
func (ps *connPool) get(ctx context.Context, key connKey) (*dedicatedConn, error) {
	select {
	case ps.taken <- struct{}{}:
	case <-ctx.Done():
		if len(ps.taken) < cap(ps.taken) {
			return nil, ctx.Err()
		}
		return nil, errNoConn
	}
	if p := ps.reuse(key); p != nil {
		// A server may have closed it meanwhile. A real command that fails there could not be repeated,
		// since nobody would know whether it ran.
		if p.key == key && time.Since(p.since) > dedicatedTrusted {
			if _, err := p.do(ctx, resp.AppendCommandStrings(nil, "PING"), 0); errors.Is(err, respclient.ErrReplaced) {
				ps.put(p)
				return nil, &respclient.Error{Addr: key.addr, Err: respclient.ErrReplaced}
			}
		}
		if p.key == key && !p.broken {
			return p, nil
		}
		p.Close()
	}
	ctx, stop := key.u.untilReplaced(ctx, key.addr, suspectEvery) // nothing has been sent, so there is nothing to wait for
	defer stop()
	x, err := respclient.DialExclusive(ctx, key.addr, key.u.connOptions(&key.as.credentials, key.proto))
	if err != nil {
		<-ps.taken
		return nil, err
	}
	return &dedicatedConn{Exclusive: x, key: key}, nil
}

// reuse takes an idle connection that fits or, if there is no room for a new one, the oldest.
func (ps *connPool) reuse(key connKey) *dedicatedConn {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for i, p := range slices.Backward(ps.idle) {
		if p.key == key || i == 0 && len(ps.idle)+len(ps.taken) > cap(ps.taken) {
			ps.idle = slices.Delete(ps.idle, i, i+1)
			return p
		}
	}
	return nil
}

func (ps *connPool) put(p *dedicatedConn) {
	if p.broken {
		p.Close()
	} else {
		p.Trim()
		ps.mu.Lock()
		p.since, ps.idle = time.Now(), append(ps.idle, p)
		ps.mu.Unlock()
	}
	<-ps.taken
}

func (ps *connPool) closeIdle(age time.Duration) {
	var old []*dedicatedConn
	ps.mu.Lock()
	for len(ps.idle) > 0 && time.Since(ps.idle[0].since) >= age {
		old, ps.idle = append(old, ps.idle[0]), slices.Delete(ps.idle, 0, 1)
	}
	ps.mu.Unlock()
	for _, p := range old {
		p.Close()
	}
}

// do is Exclusive.Do until ctx ends or the node is replaced.
func (p *dedicatedConn) do(ctx context.Context, req []byte, skip int32) ([]byte, error) {
	ctx, stop := p.key.u.untilReplaced(ctx, p.Addr, respclient.ReplacedAfter)
	defer stop()

	return p.doBlocking(ctx, req, skip)
}

// doBlocking is do for a command whose silence says nothing about its node.
func (p *dedicatedConn) doBlocking(ctx context.Context, req []byte, skip int32) ([]byte, error) {
	stop := context.AfterFunc(ctx, func() { p.Close() })
	reply, err := p.Do(req, int(skip), time.Time{})
	p.broken = !stop() || err != nil
	if err != nil && ctx.Err() != nil {
		err = &respclient.Error{Addr: p.Addr, Sent: true, Err: context.Cause(ctx)}
	}
	return reply, err
}

// watch is a client's WATCH, which lives on a dedicated connection.
type watch struct {
	*dedicatedConn
	slot int
	lost bool // not all keys are watched any more, so EXEC must fail
}

// check finds out whether the node has closed the connection while the client was thinking. If EXEC met
// that, nobody would know whether it ran.
func (w *watch) check(ctx context.Context) {
	if !w.lost && time.Since(w.since) > dedicatedTrusted {
		_, err := w.do(ctx, resp.AppendCommandStrings(nil, "PING"), 0)
		w.lost = err != nil
		w.since = time.Now()
	}
}

// runDedicated executes a command on a connection of its own.
func (c *client) runDedicated(ctx context.Context, u *upstream, j *job) {
	sh, id, slot := u.shape.Load(), j.Spec.ID, noKeys
	watched := c.watch != nil && (id == command.Watch || id == command.Exec)
	if sh.sharded() {
		if watched {
			slot = c.watch.slot
		}
		slot = j.slot(new([]int), slot)
	}
	j.r.convert = j.r.proto == 3 && !sh.resp3
	switch {
	case id == command.Unwatch:
		j.r.pass([]byte("+OK\r\n"))
	case slot == crossSlot:
		j.r.failAcrossSlots()
	case watched:
		c.runWatched(ctx, u, j)
	default:
		switch p, err := c.follow(ctx, u, j, uint16(max(slot, 0))); {
		case errors.Is(err, errNoConn):
			j.r.fail(fmt.Sprintf(replycode.Busy+" %v, limit %d; raise links", err, c.p.o.MaxDedicated))
		case err != nil:
			j.r.fail(unavailable(err))
		case id == command.Watch && j.r.reply.Buf[0] == '+':
			p.since = time.Now()
			c.watch = &watch{dedicatedConn: p, slot: slot}
		default:
			p.broken = p.broken || sh.fragile && j.r.reply.Buf[0] == '-'
			c.p.dedicated.put(p)
		}
	}
	if id == command.Exec || id == command.Unwatch {
		c.unwatch()
	}
}

// follow sends a command to the owner of its slot, follows redirects, and sets the reply. It
// returns the connection that answered.
func (c *client) follow(ctx context.Context, u *upstream, j *job, slot uint16) (*dedicatedConn, error) {
	var next respclient.Refusal
	for n, table := 1, u.table(u.shape.Load()); ; n++ {
		addr := cmp.Or(next.Ask, next.Moved, u.owner(slot))
		// A blocking command has no deadline, so it may outlast the hang.
		if err := u.breakers.Check(addr); err != nil && j.kind != blocking {
			return nil, err
		}
		p, err := c.p.dedicated.get(ctx, connKey{u, j.r.account, addr, j.r.proto})
		if err == nil {
			var again bool
			if err = c.attempt(ctx, p, j, slot, next.Ask != ""); err == nil {
				next, again = table.Refusal(p.Addr, j.r.reply.Buf)
				if !again {
					return p, nil
				}
				err = next.Cause
			}
			c.p.dedicated.put(p)
			// The connection broke, so the command may have run. Only WATCH is safe to repeat.
			if !again && j.Spec.ID != command.Watch {
				return nil, err
			}
			if j.kind == blocking && ctx.Err() != nil && n == 1 { // redirected after it had waited
				more, cancel := context.WithTimeout(c.p.ctx, c.p.o.Timeout)
				defer cancel()
				return c.follow(more, u, j, slot)
			}
		} else {
			next = respclient.Refusal{}
			_ = u.refresh(ctx, 0) // the next attempt tells
		}
		if !await.Sleep(ctx, next.Pause(n)) || ctx.Err() != nil {
			u.breakers.Overdue(addr)
			return nil, err
		}
	}
}

// attempt sends a command once and sets the reply.
func (c *client) attempt(ctx context.Context, p *dedicatedConn, j *job, slot uint16, asking bool) error {
	req, skip := j.encode(nil)
	if asking {
		req, skip = append(resp.AppendCommandStrings(nil, "ASKING"), req...), skip+1
	}
	do := p.do
	if j.kind == blocking {
		do = p.doBlocking
		var cancel context.CancelCauseFunc
		ctx, cancel = c.block(p.key.u, slot)
		defer cancel(nil)
		c.p.blocked.Add(1)
		defer c.p.blocked.Add(-1)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	reply, err := do(ctx, req, skip)
	if err == nil {
		j.r.pass(reply)
	}
	return err
}

// block returns the context of a blocking command. It has no deadline, but ends when the client
// leaves, or when the slot has moved and its node fails to say so.
func (c *client) block(u *upstream, slot uint16) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(c.p.ctx)
	owner := u.owner(slot)
	c.p.wg.Go(func() { // ends with ctx
		await.Every(ctx, minStall, func() {
			if u.owner(slot) != owner {
				cancel(errSlotLeft)
			}
		})
	})
	c.loop.Lock()
	defer c.loop.Unlock()
	c.unblock = cancel
	if c.leaving {
		cancel(errLeaving)
	}
	return ctx, cancel
}

// runWatched executes a further WATCH, or EXEC, where the keys are watched. If that connection or its
// slot is gone, EXEC answers as if a key had changed, so that the client starts again.
func (c *client) runWatched(ctx context.Context, u *upstream, j *job) {
	w, exec := c.watch, j.Spec.ID == command.Exec
	w.check(ctx)
	w.follow(ctx, j.r.account)
	w.lost = w.lost || w.key != connKey{u, j.r.account, w.Addr, j.r.proto}
	if !w.lost {
		if err := c.attempt(ctx, w.dedicatedConn, j, 0, false); err != nil {
			w.lost = true
			j.r.fail(unavailable(err))
			return
		}
		_, w.lost = u.table(u.shape.Load()).Refusal(w.Addr, j.r.reply.Buf)
	}
	switch {
	case w.lost && exec:
		j.r.answer(resp.Value{})
	case w.lost:
		j.r.pass([]byte("+OK\r\n"))
	case exec && j.r.reply.Buf[0] != '-':
		c.p.dedicated.put(w.dedicatedConn)
		c.watch = nil
	}
}

// unwatch gives the connection of a WATCH back.
func (c *client) unwatch() {
	if c.watch == nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.p.ctx, c.p.nodeWait)
	defer cancel()
	p := c.watch.dedicatedConn
	if reply, err := p.do(ctx, resp.AppendCommandStrings(nil, "UNWATCH"), 0); err != nil || reply[0] != '+' {
		p.broken = true
	}
	c.p.dedicated.put(p)
	c.watch = nil
}
