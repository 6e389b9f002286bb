package respclient

import (
	"context"
	"sync"
	"time"
)

// One connection is given at most this much of a batch at a time; the next part
// follows when the replies are in. So a batch alone never fills a connection.
const (
	batchRequests = 512
	batchBytes    = 1 << 20
)

// batch is one CallAll under way. Each index of ops and out belongs to one
// goroutine at a time.
type batch struct {
	r    *Router
	ctx  context.Context
	lag  *lagMeter
	reqs []Request
	ops  []op
	out  []Result
}

// CallAll sends all requests, grouped by owner, pipelined per connection and to all
// owners at once, under one total deadline. Redirects and the one retry apply to
// each request. out[i] is the outcome of reqs[i]: a silent node costs its own
// requests and no others.
func (r *Router) CallAll(ctx context.Context, reqs []Request) []Result {
	b := &batch{r: r, ctx: ctx, reqs: reqs, ops: make([]op, len(reqs)), out: make([]Result, len(reqs))}
	r.stats.calls.Add(uint64(len(reqs)))
	r.retries.earn(int64(len(reqs)))
	var timing Request
	if len(reqs) > 0 {
		timing = Request{Tolerant: reqs[0].Tolerant, Timeout: reqs[0].Timeout}
	}
	first := r.newOp(ctx, timing)
	b.lag = first.lag
	all := make([]int, len(reqs))
	for i, q := range reqs {
		b.ops[i] = first
		b.ops[i].request, b.ops[i].slot, b.ops[i].read = q.Bytes, q.Slot, q.Read
		b.ops[i].replicaAge = q.ReplicaAge
		r.expect(&b.ops[i])
		all[i] = i
		r.tellLocal(q.Slot)
	}
	b.run(all)
	for i := range b.out {
		if err := b.out[i].Err; err != nil {
			r.failed(ctx, err)
		}
	}
	return b.out
}

// part is what one endpoint gets: indexes into the batch.
type part struct {
	e    *endpoint
	idx  []int
	lone bool // with ASKING: one by one
	copy bool // to copies
}

// run performs one round for some requests, then whatever follows for each of
// its groups. The depth is bounded by MaxRedirects, the one retry
// and, where servers say TRYAGAIN, the pauses before each repetition.
func (b *batch) run(idx []int) {
	parts := b.group(idx)
	if len(parts) == 1 {
		b.runPart(parts[0])
		return
	}
	var wg sync.WaitGroup
	for _, p := range parts {
		wg.Go(func() { b.runPart(p) }) // ends with the deadline of the batch; at most one per node
	}
	wg.Wait()
}

// group sorts requests by the endpoint that they go to.
func (b *batch) group(idx []int) []*part {
	var parts []*part
	type place struct {
		e    *endpoint
		copy bool
	}
	plain := map[place]*part{}
	for _, i := range idx {
		o := &b.ops[i]
		e := b.r.target(o)
		if e == nil {
			e = b.r.pick(o.slot)
			if e != nil {
				if to := b.r.replicaFor(o, e); to != nil && e.isDown(o.now) {
					b.r.toCopy(o, to, &Error{Addr: e.addr, Err: errDown, kind: kindDial})
					e = to
				}
			}
		}
		if o.ask {
			if n := len(parts); n == 0 || !parts[n-1].lone {
				parts = append(parts, &part{lone: true})
			}
			parts[len(parts)-1].idx = append(parts[len(parts)-1].idx, i)
			continue
		}
		p := plain[place{e, o.copy}]
		if p == nil {
			p = &part{e: e, copy: o.copy}
			plain[place{e, o.copy}] = p
			parts = append(parts, p)
		}
		p.idx = append(p.idx, i)
	}
	return parts
}

// runPart sends a group and follows what its replies ask for.
func (b *batch) runPart(p *part) {
	var follow []int
	settle := func(i int) {
		if b.r.again(&b.ops[i], &b.out[i]) {
			follow = append(follow, i)
		}
	}
	switch {
	case p.lone, p.e != nil && b.r.IsLocal(p.e.addr):
		for _, i := range p.idx {
			b.out[i] = b.r.attempt(b.ctx, &b.ops[i], b.reqs[i].Bytes)
			settle(i)
		}
	case p.e == nil:
		for _, i := range p.idx {
			b.out[i] = Result{Err: &Error{Err: errNoOwner, kind: kindNoOwner}}
			settle(i)
		}
	default:
		for rest := p.idx; len(rest) > 0; {
			n := b.window(rest)
			b.pipeline(p, rest[:n])
			for _, i := range rest[:n] {
				settle(i)
			}
			if d := b.r.Distance(); d > 0 && b.out[rest[n-1]].Err == nil { // each window is a round trip
				for _, i := range rest[n:] {
					b.ops[i].until = b.ops[i].until.Add(d)
				}
			}
			rest = rest[n:]
		}
	}
	follow = b.holdAll(follow)
	if len(follow) > 0 {
		b.run(follow)
	}
}

// window says how many of the requests go out together.
func (b *batch) window(idx []int) int {
	size := 0
	expected := 0
	for n, i := range idx {
		size += len(b.reqs[i].Bytes)
		if n == batchRequests || (n > 0 && size > batchBytes) || expected >= maxOwed {
			return n
		}
		expected += b.ops[i].expected
	}
	return len(idx)
}

// largeBytes is what the large reads of a window will bring. It is 0 if there is a write among them, which stays where it is
// and keeps the reads around it in order.
func (b *batch) largeBytes(idx []int) (bytes int) {
	for _, i := range idx {
		if !b.ops[i].read {
			return 0
		}
		bytes += b.ops[i].expected
	}

	return bytes
}

// holdAll waits once for what the requests have to wait for, and returns those
// that may go on.
func (b *batch) holdAll(idx []int) []int {
	if len(idx) == 0 {
		return nil
	}
	longest := idx[0]
	for _, i := range idx {
		if o := &b.ops[i]; o.await != nil || o.pause > b.ops[longest].pause {
			longest = i
			if o.await != nil {
				break
			}
		}
	}
	if !b.r.ready(b.ctx, &b.ops[longest], &b.out[longest]) {
		for _, i := range idx {
			giveUp(b.ctx, &b.out[i])
		}
		return nil
	}
	now := time.Now()
	for _, i := range idx {
		b.ops[i].now = now
	}
	return idx
}

// by is until when the requests of a part wait for their owner before all of them
// move to copies; until, if some of them cannot.
func (b *batch) by(p *part, idx []int, until time.Time) (by time.Time, all bool) {
	for _, i := range idx {
		if p.copy || b.r.replicaFor(&b.ops[i], p.e) == nil {
			return until, false
		}
	}
	now := b.ops[idx[0]].now
	return now.Add(until.Sub(now) / 2), true
}

// pipeline sends requests to one endpoint in one go and collects the replies.
func (b *batch) pipeline(p *part, idx []int) {
	e := p.e
	until := b.ops[idx[0]].until
	large := b.largeBytes(idx)
	via := e.laneFor(large, large > 0 && b.r.replicaFor(&b.ops[idx[0]], e) != nil)
	if !via.owe(b.ctx, large, until) {
		for _, i := range idx {
			b.out[i] = Result{Addr: e.addr, Err: endError(b.ctx, e.addr, false)}
		}
		return
	}
	cls := make([]*call, len(idx))
	reqs := make([][]byte, len(idx))
	size := 0
	for n, i := range idx {
		cls[n] = b.r.pool.calls.get()
		b.r.weigh(cls[n], &b.ops[i], via)
		reqs[n] = b.reqs[i].Bytes
		size += len(reqs[n])
		b.ops[i].at = nil
	}
	by, movable := b.by(p, idx, until)
	err := b.sendAll(p, idx, via, cls, reqs, size, until, by)
	if err != nil && movable && kindOf(err) == kindTimeout && b.ctx.Err() == nil && !via.isSilent(time.Now()) {
		by, movable = until, false
		err = b.sendAll(p, idx, via, cls, reqs, size, until, by)
	}
	if err != nil {
		for n, i := range idx {
			cls[n].release()
			b.out[i] = Result{Addr: e.addr, Err: err}
			if movable && kindOf(err) == kindTimeout && b.ctx.Err() == nil {
				b.out[i] = b.move(i, e, false)
			}
		}
		return
	}
	late := false
	for n, i := range idx {
		cl := cls[n]
		done := !late && b.lag.wait(b.ctx, cl, by)
		if !done && !late && movable && b.ctx.Err() == nil && !via.isSilent(time.Now()) {
			by, movable = until, false
			done = b.lag.wait(b.ctx, cl, by)
		}
		if !done && cl.abandon() {
			late = true
			if movable && b.ctx.Err() == nil {
				b.out[i] = b.move(i, e, true)
				continue
			}
			b.out[i] = Result{Addr: e.addr, Err: endError(b.ctx, e.addr, true)}
			continue
		}
		b.out[i] = finishedCall(cl, e)
		if movable && b.out[i].Err != nil && kindOf(b.out[i].Err) == kindBroken && e.isUnreachable(b.ctx, until) {
			b.ops[i].lost = true
			b.out[i] = b.move(i, e, true)
		}
	}
}

// move makes the next attempt of a read one at a copy, if there still is one.
func (b *batch) move(i int, e *endpoint, sent bool) Result {
	if to := b.r.replicaFor(&b.ops[i], e); to != nil {
		return b.r.leave(&b.ops[i], e, to, sent)
	}
	return Result{Addr: e.addr, Err: endError(b.ctx, e.addr, sent)}
}

// sendAll gives requests to a working connection, for which it waits until by; one
// that broke between the look and the send is replaced once.
func (b *batch) sendAll(p *part, idx []int, e *endpoint, cls []*call, reqs [][]byte, size int, until, by time.Time) error {
	for again := true; ; again = false {
		if _, ahead := b.lag.extend(until); !ahead || b.ctx.Err() != nil {
			return endError(b.ctx, e.addr, false)
		}
		c, err := b.lag.connect(b.ctx, e, by)
		if err != nil {
			return err
		}
		if p.copy {
			err = c.sendCopies(cls, reqs, func(i int) time.Duration { return b.ops[idx[i]].replicaAge }, until, time.Now())
		} else {
			err = c.sendAll(cls, reqs, size, until, time.Now())
		}
		if err == nil || !again || kindOf(err) != kindRetired {
			return err
		}
	}
}
