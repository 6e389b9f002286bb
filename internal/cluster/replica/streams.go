package replica

import (
	"cmp"
	"context"
	"hash/maphash"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Bounds of the streams of copies.
const (
	// gatherFor is how long changes gather before they are sent.
	gatherFor = time.Millisecond
	// sendWait is how long a receiver may take for a Batch.
	sendWait = time.Second
	// heartbeatEvery is how often an idle stream asks whether all is well.
	heartbeatEvery = time.Second
	// resendMin and maxResend are the pauses before a Batch is sent again.
	resendMin = 20 * time.Millisecond
	maxResend = time.Second
	// refusedWait is when a slot is offered again that the receiver refused.
	refusedWait = 250 * time.Millisecond
	// minFeed and maxFeed bound the changes that wait to be read, of all shards
	// together; between, there is one for each feedPer bytes of memory.
	minFeed = 8 << 10
	maxFeed = 128 << 10
	feedPer = 2 << 10
	// minShardFeed is the least of one shard.
	minShardFeed = 16
	// maxRead is how many events of a shard are read at once.
	maxRead = 512
)

// StreamOptions configure Streams.
type StreamOptions struct {
	Engine *engine.Engine
	// Origins lets copies begin from a reserve; nil: they never do.
	Origins Origins
	// Send hands a Batch to a receiver and returns its answer; a *GapError says
	// that the stream has to begin anew. addr is that of the last Plan, and b is borrowed.
	Send func(ctx context.Context, to handoff.Peer, addr string, b *Batch) (Ack, error)
	// Rate and Bytes bound, per second and receiver, what is sent because it is
	// there and not because it has changed; 0: DefaultCopyRate, DefaultCopyBytes.
	Rate, Bytes int
	// AfterMove returns a higher Rate, for all receivers together, while copies follow a move. It may be nil.
	AfterMove func() int
	// OnTheHalfSecond puts heartbeats there. Every member is awake then, and a wake-up costs more
	// than a heartbeat.
	OnTheHalfSecond bool
	Logger          *slog.Logger
}

// Defaults of StreamOptions.
const (
	DefaultCopyRate  = 20_000   // keys per second
	DefaultCopyBytes = 64 << 20 // bytes per second
)

// Streams keeps copies of the slots that this node serves at other nodes. Each
// receiver has a queue of changed keys, of which the present value is sent, in
// order, one Batch at a time; what was there before is sent between. A queue that
// overflows, and a feed that lost changes, cost the slots concerned their copies,
// and these are sent anew.
//
// Goroutines: one that reads the feeds while there is a receiver, and one for each
// receiver; all end at Close.
type Streams struct {
	o      StreamOptions
	eng    *engine.Engine
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	plan  atomic.Pointer[plan]
	final atomic.Bool // Flush has begun: the plan stays, and slots that are not served are sent too

	gathering atomic.Bool // gathered has been set, and the reader has not begun that pass yet
	gathered  *time.Timer

	// reading is held from when events are read until they are queued: after it was
	// held, what has changed before is in the queues. It comes after mu.
	reading   sync.Mutex
	collected []engine.Event // the buffer of Collect
	feedSize  atomic.Int64   // of one shard

	mu      sync.Mutex
	targets map[handoff.Peer]*target
	last    uint64          // stream number
	feeds   []*engine.Feed  // nil without receivers
	asked   uint64          // passes over the feeds that somebody waits for
	passed  uint64          // those that were made
	moved   await.Broadcast // notified at each acknowledgement and pass
	closed  bool

	missed missedChanges

	resyncs, lost atomic.Uint64
	reports       atomic.Uint64 // of writes that were not stored
	reads         recentReads
}

// plan says where the copies of a slot are kept. It is immutable.
type plan struct {
	slots [handoff.MaxSlots][topology.MaxReplicas]*target
	some  handoff.Set // slots with a target
	want  int         // copies of each slot

	receivers int
}

// noPlan has no receivers.
var noPlan plan

// Target is a node that may keep copies.
type Target struct {
	Peer handoff.Peer
	Addr string
	// Measures says that it has feature.KeptCopies: it takes lists of keys, and counts its copies.
	Measures bool
}

// NewStreams makes Streams without receivers.
func NewStreams(o StreamOptions) *Streams {
	o.Rate, o.Bytes = cmp.Or(o.Rate, DefaultCopyRate), cmp.Or(o.Bytes, DefaultCopyBytes)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	s := &Streams{o: o, eng: o.Engine, gathered: time.NewTimer(gatherFor), targets: map[handoff.Peer]*target{}}
	s.gathered.Stop()
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.plan.Store(&noPlan)
	s.eng.WhileShrinking(s.Collect)
	return s
}

// Close ends the streams; receivers keep what they have.
func (s *Streams) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.wg.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endFeeds()
}

// Plan says where copies are kept from now on: to gives, for a slot, indexes into
// targets. Slots without any, or that are not served, end where they were kept.
// want is how many copies there should be of each slot.
func (s *Streams) Plan(targets []Target, want int, to func(slot uint16, room []int) []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.final.Load() {
		return
	}
	next := &plan{want: want}
	wanted := map[handoff.Peer]*wants{}
	var room [topology.MaxReplicas]int
	for slot := range uint16(handoff.MaxSlots) {
		for place, j := range to(slot, room[:0]) {
			p := targets[j].Peer
			if wanted[p] == nil {
				wanted[p] = new(wants)
			}
			wanted[p].slots.Add(slot)
			if place > 0 {
				wanted[p].seconds.Add(slot)
			}
			next.some.Add(slot)
			next.slots[slot][place] = s.target(targets[j])
		}
	}
	if len(wanted) > 0 && s.feeds == nil && !s.beginFeeds() {
		return
	}
	next.receivers = len(wanted)
	// Before any slot is opened: a change that is read later finds its way.
	s.plan.Store(next)
	for p, t := range s.targets {
		if wanted[p] == nil {
			t.abandon() // its copies there are dropped by the receiver's own View
			delete(s.targets, p)
			continue
		}
		t.want(wanted[p])
	}
	if len(wanted) == 0 {
		s.endFeeds()
	}
	s.moved.Notify()
}

// target finds or makes the queue of a receiver. mu is held.
func (s *Streams) target(to Target) *target {
	t := s.targets[to.Peer]
	if t == nil {
		s.last++
		t = &target{s: s, peer: to.Peer, stream: s.last, kick: await.NewSignal()}
		t.ctx, t.cancel = context.WithCancel(s.ctx)
		t.seen.seed = maphash.MakeSeed()
		s.targets[to.Peer] = t
		s.wg.Go(t.run) // ends with t.ctx
	}
	if known := t.addr.Load(); known == nil || *known != to.Addr { // Plan comes here for every slot
		t.addr.Store(new(to.Addr))
	}
	if to.Measures { // a process never loses a feature
		t.measures.Store(true)
	}
	return t
}

// beginFeeds subscribes to the changes of the engine.
func (s *Streams) beginFeeds() bool {
	shards := s.eng.Shards()
	total := int64(maxFeed)
	if limit := s.eng.Stats().MaxBytes; limit > 0 {
		total = min(max(limit/feedPer, minFeed), maxFeed)
	}
	s.feedSize.Store(max(total/int64(shards), minShardFeed))
	feeds, err := s.eng.SubscribeAll(int(s.feedSize.Load()), s.wake)
	if err != nil {
		s.o.Logger.Warn("no copies are kept", "error", err)
		return false
	}
	// Storing a copy of another node is a change too, and must not wake the reader. It would drop
	// the same changes, by the plan of a moment later.
	for _, f := range feeds {
		f.ForReserves()
		f.Only(func(slot uint16) bool { return s.plan.Load().some.Has(slot) })
	}
	engine.AllowBursts(feeds)
	s.feeds = feeds
	s.eng.SampleHits(true)
	s.wg.Go(func() { s.read(feeds) }) // ends with the feeds, or at Close
	return true
}

// endFeeds runs under mu.
func (s *Streams) endFeeds() {
	for _, f := range s.feeds {
		f.Close()
	}
	s.feeds = nil
	s.eng.SampleHits(false)
	s.wake() // the reader looks whether it is still wanted
}

// wake makes the reader pass over the feeds within gatherFor. The writer sets the timer itself:
// waking the reader for that would cost a thread's wake-up for every Batch.
func (s *Streams) wake() {
	if !s.gathering.Load() && !s.gathering.Swap(true) {
		s.gathered.Reset(gatherFor)
	}
}

// read gives changes to the queues.
func (s *Streams) read(feeds []*engine.Feed) {
	var events []engine.Event
	for await.Receive(s.ctx, s.gathered.C) {
		s.gathering.Store(false) // before the pass: what that misses brings about another
		s.mu.Lock()
		pass, mine := s.asked, len(s.feeds) > 0 && s.feeds[0] == feeds[0]
		s.mu.Unlock()
		if !mine {
			s.wake() // for the reader of the feeds that took their place
			return
		}
		for shard, f := range feeds {
			if f.Fresh() {
				s.reading.Lock()
				events = s.readFeed(shard, f, events)
				s.reading.Unlock()
			}
		}
		s.mu.Lock()
		for _, t := range s.targets {
			t.kickIfDue()
		}
		if s.passed < pass {
			s.passed = pass
			s.moved.Notify()
		}
		s.mu.Unlock()
	}
}

// Resync makes the copies of a slot begin anew: it has entries that they were never sent.
func (s *Streams) Resync(slot uint16) {
	for _, t := range s.plan.Load().slots[slot] {
		if t != nil {
			t.resync(slot)
		}
	}
}

// readFeed empties the feed of one shard. reading is held.
func (s *Streams) readFeed(shard int, f *engine.Feed, events []engine.Event) []engine.Event {
	for {
		var lost uint64
		events, lost = f.Read(events[:0], maxRead)
		p := s.plan.Load() // after the events: see Plan
		if lost > 0 {
			s.lost.Add(lost)
			s.eachSlot(shard, p, func(slot uint16, t *target) { t.resync(slot) })
		}
		now := s.eng.Now()
		for i := range events {
			ev := &events[i]
			if ev.Kind == engine.EventFlush || ev.Kind == engine.EventFlushDB {
				s.eachSlot(shard, p, func(slot uint16, t *target) { t.push(change{kind: recordClear, slot: slot, key: ev.Key, at: now}) })
				continue
			}
			sameValue := ev.Kind == engine.EventTTL || ev.Kind == engine.EventEvict
			for _, t := range p.slots[ev.Slot] {
				if t != nil {
					t.push(change{kind: recordSet, sameValue: sameValue, slot: ev.Slot, key: ev.Key, at: now})
				}
			}
		}
		if len(events) < maxRead {
			return events
		}
	}
}

// eachSlot calls fn for the slots of a shard and where their copies are.
func (s *Streams) eachSlot(shard int, p *plan, fn func(slot uint16, t *target)) {
	for slot := shard; slot < handoff.MaxSlots; slot += s.eng.Shards() {
		for _, t := range p.slots[slot] {
			if t != nil {
				fn(uint16(slot), t)
			}
		}
	}
}

func (s *Streams) all() []*target {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.targets))
}

// TargetFigures are those of one receiver.
type TargetFigures struct {
	Peer         handoff.Peer
	Addr         string
	Slots, Full  int    // that it should have copies of; that it was sent all copies of
	LagKeys      uint64 // changes that it has not acknowledged
	LagMs        int64  // age of the oldest of them
	Sent, Filled uint64 // values and deletions; of these, of what was there before
	Keys         Share  // of the slots of which it is the first holder
}

// StreamFigures are those of Streams.
type StreamFigures struct {
	Targets []TargetFigures
	Resyncs uint64 // slots whose copies had to be sent anew
	Lost    uint64 // changes that nobody read in time

	Keys, Reads Share // census.go
}

// Figures returns how far the receivers are.
func (s *Streams) Figures() StreamFigures {
	f := StreamFigures{Resyncs: s.resyncs.Load(), Lost: s.lost.Load()}
	for _, t := range s.all() {
		f.Targets = append(f.Targets, t.figures())
	}
	f.Keys, f.Reads = s.shares(f.Targets)
	return f
}
