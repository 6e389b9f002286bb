package proxy

import (
	"context"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/protection"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// client is the proxy's state of a session.
type client struct {
	p    *Proxy
	s    *server.Session
	id   uint64 // of the session; 0 for the calls of the proxy itself
	loop *loopState

	// Owned by the goroutine that drives the session.
	account *account
	pass    time.Time
	arrived time.Duration // pass, since Proxy.started
	tracker *tracker
	// sentWatch holds from WATCH, even a refused one, to the end of the transaction.
	sentWatch bool

	// Guarded by the loop.
	pipe     *respclient.Pipeline // of the requests in flight
	inFlight int
	writing  int           // those of them that may write
	storing  int           // those that a message must not overtake
	storedAt time.Duration // when the last of those was answered without a failure
	drained  sync.Cond     // inFlight or storing has reached 0
	queue    []job
	running  bool // a goroutine works on the queue; new commands join it
	leaving  bool
	patience *protection.Patience // nil until one of its reads was told to wait
	habits   habits
	sending  map[digest]struct{}     // scripts whose sources may be in flight; see awaitsScript
	unblock  context.CancelCauseFunc // ends the blocking command

	largeInFlight int // reads that are known to be large

	// Owned by that goroutine while it runs, otherwise guarded by the loop.
	watch    *watch
	progress time.Duration // when it last finished a command without a failure
}

// job is a queued command. The zero value ends the client's watches.
type job struct {
	Command
	kind kind
	r    *request
}

func (p *Proxy) clientOf(s server.Client) *client {
	c, ok := s.Attachment().(*client)
	if !ok {
		session := s.(*server.Session)
		c = &client{p: p, s: session, id: session.ID(), loop: p.loops[session.LoopIndex()], account: p.own}
		c.drained.L = c.loop
		s.SetAttachment(c)
	}
	return c
}

// enqueue is called with the loop locked. The session's limit of commands in flight bounds the queue.
func (c *client) enqueue(j job) {
	c.queue = append(c.queue, j)
	if !c.running {
		c.running = true
		c.p.wg.Go(c.work) // ends when the queue is empty
	}
}

// forget ends the watches, after the commands so far.
func (c *client) forget() {
	c.sentWatch = false
	c.loop.Lock()
	defer c.loop.Unlock()
	if n := len(c.queue); (c.running || c.watch != nil) && (n == 0 || c.queue[n-1].r != nil) {
		c.enqueue(job{})
	}
}

// leave ends blocking commands, now and later. The others wait through no failover.
func (c *client) leave() {
	c.loop.Lock()
	defer c.loop.Unlock()
	if !c.leaving && (c.inFlight > 0) {
		c.pipe.Shorten(c.id, c.p.extraWait())
	}
	c.leaving = true
	if c.unblock != nil {
		c.unblock(errLeaving)
	}
}

// work executes the queue in order.
func (c *client) work() {
	for jobs := c.take(); len(jobs) > 0; jobs = c.take() {
		for len(jobs) > 0 {
			j, n := &jobs[0], 1
			switch u, direct := c.p.route(); {
			case j.r == nil:
				c.unwatch()
			case direct || j.kind == local || j.kind == purging || j.kind == blocking:
				if !direct && j.kind == blocking && u.side == Old && j.Spec.Flags.Has(command.Write) {
					c.claimKeys(j)
				}
				// Waiting behind one's own commands, such as BLPOP, is not the upstream's fault.
				j.r.call.Deadline = max(j.r.began, c.progress) + c.p.o.Timeout
				c.execute(u, j)
			default:
				n = c.runPlan(jobs)
			}
			clear(jobs[:n])
			jobs = jobs[n:]
		}
	}
}

// take returns the queue. When it is empty, the goroutine ends under the same lock, so no command can
// slip in unseen. It flushes because no event loop does that for what this goroutine has submitted.
func (c *client) take() (jobs []job) {
	c.loop.Lock()
	defer c.loop.Unlock()
	c.loop.Flush()
	jobs, c.queue, c.running = c.queue, nil, len(c.queue) > 0
	return jobs
}

// execute starts a command on the shared connections if it can. Otherwise it waits for the earlier ones,
// and runs it to its end.
func (c *client) execute(u *upstream, j *job) {
	r := j.r
	sh, err := u.shape.Load(), error(nil)
	if j.kind != local {
		sh, err = u.awaitShape(c.p.started.Add(r.call.Deadline))
	}
	if err == nil && j.kind != local && c.awaitStores(sh, &j.Command) {
		r.call.Deadline = time.Since(c.p.started) + c.p.o.Timeout
	}
	if err == nil && c.tryStart(u, j) {
		return
	}
	// The time spent behind its own earlier commands does not count against this one. With those ended,
	// it may fit the shared connections after all.
	if c.awaitInFlight() {
		r.call.Deadline = time.Since(c.p.started) + c.p.o.Timeout
	}
	refusal := ""
	if err == nil {
		refusal = c.prepare(u, sh, j)
	}
	if err == nil && refusal == "" && c.tryStart(u, j) {
		if j.hasStages() {
			c.awaitInFlight()
		}
		return
	}
	ctx, cancel := context.WithDeadline(c.p.ctx, c.p.started.Add(r.call.Deadline))
	defer cancel()
	r.call.Written = time.Since(c.p.started)
	r.beginWrite(&j.Command)
	switch {
	case err != nil:
		r.fail(unavailable(err))
	case refusal != "":
		r.fail(refusal)
	case j.kind == local:
		c.p.answerLocally(ctx, u, j)
	case j.kind == everywhere && sh.cluster:
		r.answer(u.everywhere(ctx, j))
	case j.kind == scanning && sh.cluster:
		r.answer(u.scan(ctx, j))
	case r.renamesAcrossSlots(sh, &j.Command):
		r.answer(c.rename(ctx, u, j))
	case j.sweeps(sh):
		r.disown(&j.Command)
		r.answer(c.sweep(u, j))
	case j.kind == purging:
		c.deleteByPrefix(u, j)
	case j.Spec.ID == command.Exec && c.watch == nil && c.mayRoam(r, sh, &j.Command):
		r.disown(&j.Command)
		c.transactRoaming(u, j)
	case j.kind == roaming:
		r.disown(&j.Command)
		c.roam(u, j)
	default:
		r.disown(&j.Command)
		c.runDedicated(ctx, u, j)
	}
	r.endWrite()
	c.p.near.Ran(j.Args)
	for _, queued := range j.Queued {
		c.p.near.Ran(queued.Args)
	}
	c.finish(r)
}

func (c *client) tryStart(u *upstream, j *job) bool {
	c.loop.Lock()
	defer c.loop.Unlock()
	return c.start(j.r, u, &j.Command, j.kind)
}

// awaitInFlight waits for the requests on shared connections, and reports whether there were any.
func (c *client) awaitInFlight() (waited bool) {
	c.loop.Lock()
	defer c.loop.Unlock()
	c.loop.Flush()
	for ; c.inFlight > 0; waited = true {
		c.drained.Wait()
	}
	return waited
}

// finish ends a request that the goroutine has answered.
func (c *client) finish(r *request) {
	now := time.Since(c.p.started)
	// A failure gives the next command no new time. Otherwise a long pipeline to a dead node would wait
	// for one timeout after the other.
	if !r.hasFailed() || now > r.call.Deadline+c.p.o.Timeout {
		c.progress = now
	}
	c.loop.Lock()
	defer c.loop.Unlock()
	r.finish(now)
}
