package handoff

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Bounds of the asking.
const (
	adoptWait      = timing.Slow            // how long new targets wait for the answers under way
	remindInterval = 500 * time.Millisecond // how often the owner of lost slots is reminded
	// choreRestFactor is the least such interval over what its chores took, up to maxRest. They go through all slots
	// that are moving, under the lock that every answer needs.
	choreRestFactor = 16
)

// Sender sends one Ask to its member and waits for the answer.
type Sender func(ctx context.Context, a Ask) (Answer, error)

// Log is the engine's change log.
type Log interface {
	Now() int64
	Lists() bool
	ListChanges(on bool)
	ListUntil(changes uint64)
	Listed() (keys, most int64, changes uint64)
	TrimChanges(before Stamp)
}

// recordedLog is the reconcile.Log of a Runner: the engine's, with the histories and the logs of the followers.
type recordedLog struct {
	Log
	b *Barrier
}

// ListChanges lets a list begin with what the followers have not confirmed. One of them may be about to take over.
func (l recordedLog) ListChanges(on bool) {
	begins := on && !l.Lists()
	l.Log.ListChanges(on)
	if begins {
		l.b.listUnconfirmed(new(l.b.served()))
	}
}

func (l recordedLog) TrimChanges(before int64) {
	stamp := l.b.slots.Stamps().StampOf(before)
	l.Log.TrimChanges(stamp)
	l.b.trimHistories(stamp)
}

// RunnerOptions configure a Runner.
type RunnerOptions struct {
	Self   Peer
	Slots  Slots
	Log    Log  // of the engine behind Slots, with its clock
	Seeded bool // see reconcile.NewRecorder
	// Seeds are where the node looks for its cluster; see reconcile.Recorder.Seek.
	Seeds []string
	// ServeUnverified lets entries from a warm file fade where they would be withheld.
	ServeUnverified bool
	// Linked tells whether the cluster may take values from another; nil: never. It must not block.
	Linked func() bool
	// TookOver hears of a slot whose copies take their owner's place without its seal; it may be nil. It must not block.
	TookOver func(slot uint16)
	// Unsharded says that all keys are in one slot, and that one member owns all slots.
	Unsharded bool
	// FadeCopies ends copies within ten minutes after they have taken over from a process that crashed.
	FadeCopies bool
	// HasClasses tells whether any keys are declared, whose copies must not wait; nil: never. It must not block.
	HasClasses func() bool
	// Replicated says that the node keeps copies of its slots at others.
	Replicated bool

	// HoldsCopies tells whether this node is to keep the replica of a slot; nil: never. It must not block.
	HoldsCopies func(owner Peer, slot uint16) bool
	// ReturnWithin is how long a member that saves may take to be back; nil or 0: the usual times hold. It must not block.
	ReturnWithin func() time.Duration
	// IsBeingRemoved tells whether a draining member has said that it leaves for good; nil: none has. It must not block.
	IsBeingRemoved func(*topology.Member) bool
	// Peers is the node's estimate of the others; nil: one of the Runner's own.
	Peers *timing.Peers

	// Census hears of each slot that is gained; it may be nil. It must not call the Runner.
	Census func(Census)
	Send   Sender
	Logger *slog.Logger
}

// Runner owns a Barrier: it serialises its events, sends its Asks and repeats
// them until they are agreed to or void. It runs one goroutine per Ask (at most
// one for each member of the View) and one for reminders; all end at Close.
type Runner struct {
	o      RunnerOptions
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	b      *Barrier
	rec    *reconcile.Recorder
	closed bool
	void   context.CancelFunc // ends the Asks of the current targets
	askCtx context.Context
	flying map[uint64]Ask // Asks that are under way, to members that have not failed
	quiet  int            // callers of Quiesce that have not resumed
	taking bool           // a last Ask has left for slots that are not open yet

	holdingSince time.Time // when the givers were first asked to give the present step up
	released     Set       // for which last Asks have left, so nobody may be serving them

	standIns   atomic.Pointer[[]standIn] // nil: no steps are taken
	opening    opening
	waits      waits
	agreements map[uint64]datedAsk // by ID; see renewAgreements
	promises   promises

	changed await.Broadcast // notified, under mu, whenever bits or targets change
}

// NewRunner starts a Runner for a node that serves nothing yet.
func NewRunner(o RunnerOptions) *Runner {
	o.Peers = cmp.Or(o.Peers, timing.NewPeers())
	now := func() time.Time { return time.UnixMilli(o.Log.Now()) }
	r := &Runner{o: o, flying: map[uint64]Ask{}, agreements: map[uint64]datedAsk{},
		b: NewBarrier(o.Self, o.Slots, MaxSlots, now)}
	r.rec = reconcile.NewRecorder(recordedLog{o.Log, r.b}, o.Seeded)
	r.b.opening, r.b.serveUnverified = r.changed.Notify, o.ServeUnverified
	r.b.doubting, r.b.borrowing = r.rec.Doubt, r.rec.Borrow
	r.b.claiming = r.rec.Claim
	r.b.awaiting = r.rec.AwaitSaver
	r.b.o = o
	r.rec.Seek(o.Seeds)
	if r.o.Logger == nil {
		r.o.Logger = slog.New(slog.DiscardHandler)
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.askCtx, r.void = context.WithCancel(r.ctx)
	r.wg.Go(r.remindLoop) // ends when r.ctx is done
	return r
}

// Adopt takes the targets of a new View: earlier questions are cancelled, new
// ones are sent. suspects says that a member is suspected. then runs under the writer lock, before anything else can
// change bits or targets; it must not block.
func (r *Runner) Adopt(t *Targets, suspects bool, then func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	if r.b.cur == nil || r.b.cur.Hash != t.Hash {
		r.void()
		r.askCtx, r.void = context.WithCancel(r.ctx)
		clear(r.flying)
		clear(r.agreements)
		r.taking = false
		r.rec.Found(t.addrs())
		r.rec.Members(t.owners())
	}
	r.rec.Suspect(suspects || t.anyLeaves())
	r.b.seeking = r.rec.Seeking()
	r.b.holders.suspects = suspects
	asks := r.b.Adopt(t)
	if r.o.Unsharded && t.leaves(r.o.Self.ID) && r.b.lost.Has(0) && !suspects && !wasAway(r.b) {
		r.rec.Lighten()
	}
	if !r.b.lost.Empty() {
		r.rec.Claim()
		r.b.listUnconfirmed(&r.b.lost)
	}
	r.publishSteps()
	r.opening.note(r.b)
	r.noteWaits()
	then()
	r.changed.Notify()
	r.start(asks)
}

// wasAway tells whether copies may have taken the place of a node lately.
func wasAway(b *Barrier) bool {
	now := b.now()
	return b.rechecking || (now.Sub(b.rechecked) < KeepFor) || (now.Sub(b.healed) < KeepFor)
}

// Quiesce lets the Asks under way end, for adoptWait at most, and sends none until resume is
// called. New targets would void their answers, although those may have given slots up.
func (r *Runner) Quiesce() (resume func()) {
	ctx, cancel := context.WithTimeout(r.ctx, adoptWait)
	defer cancel()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.quiet++
	r.waitWhile(ctx, func() bool { return len(r.flying) > 0 })

	clear(r.flying) // nobody waits for these again
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.quiet--
		r.changed.Notify()
	}
}

// Pause is Quiesce for a process that is about to save. It first completes a takeover that has
// begun: members have exported entries for it, which no warm file would hold.
func (r *Runner) Pause(ctx context.Context) (resume func()) {
	for {
		resume = r.Quiesce()
		var taking bool
		r.With(func(*Barrier) { taking = r.taking })
		if !taking || ctx.Err() != nil {
			return resume
		}
		resume()
		await.Sleep(ctx, repeatMin)
	}
}

// waitWhile is called under mu, and gives it up while it waits.
func (r *Runner) waitWhile(ctx context.Context, cond func() bool) {
	for ; cond() && ctx.Err() == nil; r.mu.Lock() {
		changed := r.Changed()
		r.mu.Unlock()
		await.Receive(ctx, changed)
	}
}

// depart notes that an Ask leaves; false if it is void.
func (r *Runner) depart(ctx context.Context, a Ask, awaited bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waitWhile(ctx, func() bool { return r.quiet > 0 })
	if ctx.Err() != nil || a.ID != 0 && !r.b.isPending(a) {
		return false
	}
	if awaited && a.ID != 0 {
		r.flying[a.ID] = a
	}
	if a.Last && a.ID != 0 && (!r.taking || r.holdingSince.IsZero()) {
		r.holdingSince = time.Now()
	}
	if a.Last {
		r.released.AddRanges(a.Ranges...)
		r.publishSteps()
	}
	r.taking = r.taking || a.Last && a.ID != 0 && !r.b.gained.Empty()
	return true
}

// Release answers a RELEASE of a member. It never blocks on I/O.
func (r *Runner) Release(q Request) Answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed && !r.b.retired { // what it holds may be on its way into the warm file
		return Answer{Why: stopping}
	}
	a, asks := r.b.Release(q)
	r.start(asks)
	if q.Which && !r.b.retired && (a.Ready || a.Agreed) {
		a.Serves = r.b.servedFor(q.From.ID)
	}
	if a.Long {
		r.promises.give(q.From.ID)
	}
	a.Stamp = r.b.stamp()
	if a.Report != nil {
		a.Report.Absent = r.rec.Absent()
	}
	if a.Agreed {
		r.changed.Notify()
	}
	return a
}

// Recheck is Barrier.Recheck.
func (r *Runner) Recheck(stood time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.rec.Recheck()
		asks := r.b.Recheck(stood)
		r.opening.note(r.b)
		r.start(asks)
		r.changed.Notify()
	}
}

// Taken drops what is left of slots that a process need not take any more.
func (r *Runner) Taken(by Export, ranges, full []Range) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.b.Taken(by, ranges, full)
	r.changed.Notify()
}

// change is With for what may change exports or serving bits.
func (r *Runner) change(fn func(*Barrier)) {
	r.mu.Lock()
	defer r.mu.Unlock()

	fn(r.b)
	r.changed.Notify()
}

// DropExported drops all content that is kept for other nodes.
func (r *Runner) DropExported() { r.change((*Barrier).DropExported) }

// Flushed is Barrier.Flushed.
func (r *Runner) Flushed() { r.change((*Barrier).Flushed) }

// FlushingDB is Barrier.FlushingDB.
func (r *Runner) FlushingDB(db engine.DB) { r.change(func(b *Barrier) { b.FlushingDB(db) }) }

// Counts returns the figures of the barrier.
func (r *Runner) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.Counts()
}

// AllAgree tells whether the targets are those of a View, and no Ask to one of their members is open.
func (r *Runner) AllAgree(view uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return (r.b.cur != nil) && (r.b.cur.Hash == view) && (len(r.b.pending) == 0)
}

// Retire gives up every slot for good.
func (r *Runner) Retire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.void()
	r.b.Retire()
	r.changed.Notify()
}

// Changed returns a channel that is closed at the next change of serving bits or targets.
func (r *Runner) Changed() <-chan struct{} { return r.changed.Changed() }

// Progress returns how many slots wait to be opened here and how many are still
// served for another owner.
func (r *Runner) Progress() (gained, lost int) {
	c := r.Counts()
	return c.Gained, c.Lost
}

// Close ends every goroutine. Serving bits stay as they are.
func (r *Runner) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.cancel()
	r.wg.Wait()
}

func (r *Runner) remindLoop() {
	ticked := r.o.Log.Now()
	for every := remindInterval; await.AlignedTick(r.ctx, every); {
		r.mu.Lock()
		began := time.Now()

		// After a standstill this may run before Recheck, and would trim the changes that the return has to know.
		now := r.o.Log.Now()
		if (now-ticked > (every + agreementLife).Milliseconds()) && (r.b.cur != nil) && (len(r.b.cur.Members) > 1) {
			r.rec.Recheck()
		}
		ticked = now

		every = remindInterval
		if r.b.cur != nil && len(r.b.cur.Members) == 1 {
			every = time.Second // there is nobody to remind
		}
		if !r.closed {
			r.start(r.b.Reminders())
			r.start(r.b.askPartialAgain())
			dropped, since := r.b.Tick()
			if r.b.awaitsMoves() {
				r.rec.Moving()
			}
			if !r.b.lost.Empty() {
				r.rec.Claim()
			}
			r.rec.Tick(since)
			r.noteWaits()
			if dropped {
				r.changed.Notify()
			}
		}
		r.mu.Unlock()

		every = max(every, min(choreRestFactor*time.Since(began), maxRest).Truncate(remindInterval))
	}
}
