package purge

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// A job is forgotten keepFor after its last poll, or sooner if there are maxJobs. maxWalking of them
	// walk at a time, and the others wait for their turn.
	keepFor    = time.Minute
	maxJobs    = 256
	maxWalking = 2
	// A pass ends pollWithin after the last poll, so that a deletion whose caller has gone does not remove
	// what is written long afterwards. For the same reason a pass begins only at a request that quotes
	// this node's clock from the last quoteWithin: a request may wait in a socket for minutes.
	pollWithin  = 10 * time.Second
	quoteWithin = 2 * time.Second
	// A pass rests after restEvery looks at a key, which take about 0.1 ms. It rests restShare times as
	// long as they took, within bounds, so it slows down on a machine that is short of processors.
	restEvery        = 1024
	restShare        = 4
	minRest, maxRest = 500 * time.Microsecond, 20 * time.Millisecond
	// It waits for the replicas, and then counts its slots as done, after so many slots or keys. So it
	// never is further ahead than their queues can hold.
	confirmSlots, confirmKeys = 1024, 2048
	// eventKeys is from how many keys on a pass is an event.
	eventKeys = 1000
)

// order identifies a job.
type order struct {
	id int64
	engine.Prefix
	dryRun bool
}

// job is this node's part of an order. Service.mu guards the fields that are not atomic.
type job struct {
	done    handoff.Set // slots that were purged here, wherever they are now
	walking bool
	passed  bool        // a pass has begun
	abandon *time.Timer // ends the running pass
	polled  time.Time
	ended   time.Time // of the last pass
	near    bool      // Options.NearCaches has said so at some poll

	keys, bytes, work atomic.Int64
	copying           atomic.Bool // it waits for the replicas
}

// part is a member's answer.
type part struct {
	Done    string `json:"done"` // ranges of slots
	Keys    int64  `json:"keys"`
	Bytes   int64  `json:"bytes"`
	Work    int64  `json:"work"`
	Walking bool   `json:"walking"`
	Copying bool   `json:"copying"`
	Near    bool   `json:"near"`
	QuietMS int64  `json:"quiet_ms"` // since its last pass
	// Clock, unless it is 0, is what a request has to quote for the next pass to begin.
	Clock int64 `json:"clock"`
}

// advance begins a pass if this node serves slots that the job has not done here, and says how far it is.
func (s *Service) advance(o order, user string, quoted int64) (part, error) {
	near := s.o.NearCaches()
	s.mu.Lock()
	defer s.mu.Unlock()
	j, known := s.jobs[o]
	if !known {
		if !s.makeRoom() {
			return part{}, resp.ReplyError(fmt.Sprintf("ERR %d deletions by prefix are running, the limit; try again later", maxJobs))
		}
		j = new(job)
		s.jobs[o] = j
	}
	j.polled, j.near = time.Now(), j.near || near
	var clock int64
	switch now := s.o.Engine.Now(); {
	case j.walking:
		j.abandon.Reset(pollWithin)
	case j.passed && !s.hasSlotsLeft(j):
	case now-quoted > quoteWithin.Milliseconds() || s.ctx.Err() != nil:
		clock = now
	default:
		ctx, cancel := context.WithCancel(s.ctx)
		j.walking, j.passed, j.abandon = true, true, time.AfterFunc(pollWithin, cancel)
		done := j.done
		s.wg.Go(func() { // ends after its slots, or with ctx
			defer cancel()
			s.pass(ctx, o, j, done, user)
		})
	}
	return part{Done: handoff.FormatRanges(j.done.Ranges()), Keys: j.keys.Load(), Bytes: j.bytes.Load(), Work: j.work.Load(), Clock: clock,
		Walking: j.walking || clock != 0, Copying: j.copying.Load(), Near: j.near, QuietMS: min(time.Since(j.ended), keepFor).Milliseconds()}, nil
}

func (s *Service) hasSlotsLeft(j *job) bool {
	for slot := range uint16(engine.Slots) {
		if !j.done.Has(slot) && s.o.Engine.Serving(slot) {
			return true
		}
	}
	return false
}

// makeRoom forgets the jobs that nobody asks about, and reports whether another fits. mu is held.
func (s *Service) makeRoom() bool {
	var oldest order
	for o, j := range s.jobs {
		switch {
		case j.walking:
		case time.Since(j.polled) > keepFor:
			delete(s.jobs, o)
		case oldest == order{} || j.polled.Before(s.jobs[oldest].polled):
			oldest = o
		}
	}
	if len(s.jobs) >= maxJobs {
		delete(s.jobs, oldest)
	}
	return len(s.jobs) < maxJobs
}

// pass purges the served slots that are not in done.
func (s *Service) pass(ctx context.Context, o order, j *job, done handoff.Set, user string) {
	w := &walk{ctx: ctx, s: s, job: j, dryRun: o.dryRun}
	if !o.dryRun {
		ended := s.o.Purging(o.Prefix)
		defer ended()
	}
	if w.awaitTurn() {
		w.purger = s.o.Engine.NewPurger(engine.PurgeOptions{Prefix: o.Prefix, DryRun: o.dryRun, Pause: w.pause})
		w.rested = time.Now()
		w.slots(&done)
		<-s.turns
	}
	if w.keys >= eventKeys && !o.dryRun {
		s.o.Record(event.New(event.Purged, w.keys).By(user))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	j.abandon.Stop()
	j.walking, j.ended = false, time.Now()
}

// walk is the state of one pass.
type walk struct {
	ctx    context.Context
	s      *Service
	job    *job
	purger *engine.Purger
	dryRun bool

	finished    []uint16 // slots that the replicas have yet to confirm
	confirmed   int64    // keys at the last confirmation
	keys, bytes int64    // that the job has been told of
	unrested    int
	rested      time.Time // when the last rest ended
}

// awaitTurn waits until fewer than maxWalking passes walk. Waiting for others counts as work.
func (w *walk) awaitTurn() bool {
	for {
		select {
		case w.s.turns <- struct{}{}:
			return true
		case <-time.After(time.Second):
			w.job.work.Add(1)
		case <-w.ctx.Done():
			return false
		}
	}
}

func (w *walk) slots(done *handoff.Set) {
	for slot := range uint16(engine.Slots) {
		if done.Has(slot) || !w.purger.Has(slot) {
			continue
		}
		if w.purger.Slot(slot) {
			w.finished = append(w.finished, slot)
		}
		if w.ctx.Err() != nil || len(w.finished) >= confirmSlots && !w.confirm() {
			return
		}
	}
	w.confirm()
}

// pause is called between the holds of the purger.
func (w *walk) pause(work int) bool {
	w.unrested += work
	if w.unrested < restEvery {
		return true
	}
	rest := min(max(restShare*time.Since(w.rested), minRest), maxRest)
	defer func() { w.rested = time.Now() }()
	w.report()
	if w.keys-w.confirmed >= confirmKeys && !w.confirm() {
		return false
	}
	return await.Sleep(w.ctx, rest)
}

// report adds to the job's figures what was done since the last time.
func (w *walk) report() {
	w.job.keys.Add(w.purger.Keys - w.keys)
	w.job.bytes.Add(w.purger.Bytes - w.bytes)
	w.job.work.Add(int64(w.unrested))
	w.keys, w.bytes, w.unrested = w.purger.Keys, w.purger.Bytes, 0
}

// confirm waits for the replicas, and then counts the finished slots as done.
func (w *walk) confirm() bool {
	w.report()
	if !w.dryRun {
		w.job.copying.Store(true)
		defer w.job.copying.Store(false)
		if !w.s.o.CopiesCaughtUp(w.ctx) {
			return false
		}
	}
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	for _, slot := range w.finished {
		w.job.done.Add(slot)
	}
	w.finished, w.confirmed = w.finished[:0], w.keys
	return true
}
