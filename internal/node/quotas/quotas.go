// Package quotas owns how the quotas of key classes follow absent members. It works out which members the cluster
// has when nobody is away, and tells the engine which slots this node holds beyond its share of that cluster.
//
// It never decides who serves or which key stays. Any goroutine may use a Service.
package quotas

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/keyclass"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

const (
	// awaitedFor is how long a seat is kept unless it is forgotten. A cluster also shrinks by SIGTERM, and its quotas must
	// not stay above their settings for ever.
	awaitedFor = time.Hour
	// arrivalsTake is how long even a forgotten seat is kept, also after this node has got its own share. Only when the
	// keys and their replicas have arrived does it show whether a class needs the growth.
	arrivalsTake = time.Minute
)

// Options are what the service needs of its node.
type Options struct {
	ID       topology.NodeID
	Cluster  string
	DataDir  string // "": nothing is stored
	Replicas int
	Engine   *engine.Engine
	Members  *peer.Members
	Absent   *absence.Record
	// Place makes the View that these members would have.
	Place func([]topology.Member) (*topology.View, error)
	// Removed tells whether an operator has removed this node.
	Removed func() bool
	Now     func() time.Time
	Logger  *slog.Logger
}

// Service keeps the quotas of one node's engine in line with its Views.
type Service struct {
	ctx  context.Context
	o    Options
	news await.Signal // wakes run
	// growing is set from the beginning of an absence until the last of its keys has gone back.
	growing atomic.Bool

	mu       sync.Mutex // taken before a shard of the engine
	view     *topology.View
	absent   absence.List   // of view
	complete *topology.View // in which nobody is away, or nil
	pins     []ring.Pin     // of view, when complete was made

	hasShareSince time.Time // zero while this node joins, drains or has no weight

	// These belong to run.
	stored []seat
	asked  int // how many members; mostAsked once one has answered
}

// New reads the seats that the previous process has stored. The service ends with ctx.
func New(ctx context.Context, o Options) *Service {
	s := &Service{ctx: ctx, o: o, news: await.NewSignal()}
	s.stored = s.readSeats()
	o.Absent.Recall(unseen(s.stored, o.Now()), o.Now())

	return s
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	seatsTopic.Report(s.o.Members, s.seats)
	r.Hook(service.Hooks{Run: s.run, Tick: s.news.Notify})
}

// Follow takes the next View, after the record of absences and before any slot. Copies that take over from a dead owner count as own keys
// at once, and a full node would evict them within milliseconds.
func (s *Service) Follow(v *topology.View) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if v != s.view {
		s.growKeys()
		s.news.Notify()
	}
}

// run looks after each View and each second. It ends with the node.
func (s *Service) run() {
	for await.Receive(s.ctx, s.news) {
		s.askForSeats()
		s.review()
		s.storeSeats()
	}

	s.storeSeats()
}

// review renews the growth, and ends it when there is nothing left to grow for.
func (s *Service) review() {
	if !s.growing.Load() {
		s.mu.Lock()
		defer s.mu.Unlock()

		if !s.growing.Load() { // classes that were set as it ended may have inherited it
			s.o.Engine.EndGrowth()
		}
		return
	}

	s.mu.Lock()
	s.releaseSeats()
	hasGuests := s.growKeys()
	view := s.view
	complete := s.complete
	s.mu.Unlock()

	// Successors cost a placement for each member, for which no View must wait.
	if complete != nil && s.growCopies(view, complete) {
		hasGuests = true
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if view == s.view && !hasGuests && !slices.ContainsFunc(s.absent, hasSeat) {
		s.growing.Store(false)
		s.complete = nil
		s.o.Engine.EndGrowth()
	}
}

// growKeys reads the record of absences, and sets the quotas for the node's own keys. It runs under mu.
func (s *Service) growKeys() (hasGuests bool) {
	s.view, s.absent = s.o.Absent.Read()
	v := s.view
	s.noteShare(v)
	if slices.ContainsFunc(s.absent, hasSeat) {
		s.growing.Store(true)
	}
	if !s.growing.Load() || !s.o.Engine.HasKeyClasses() {
		s.complete = nil
		return false
	}

	s.placeComplete()
	self, usualSelf, found := s.indexes(v, s.complete)
	if !found {
		return false
	}

	complete := s.complete
	return s.o.Engine.GrowQuotas(engine.Growth{
		Times:  float64(v.OwnedBy(self)) / float64(max(complete.OwnedBy(usualSelf), 1)),
		Usual:  func(slot uint16) bool { return complete.Owner(slot) == usualSelf },
		Coming: func(slot uint16) bool { return v.Owner(slot) == self },
	})
}

// noteShare runs under mu. v may be nil.
func (s *Service) noteShare(v *topology.View) {
	hasShare := false
	if v != nil {
		self, found := v.Index(s.o.ID)
		hasShare = found && absence.HasShare(v.Member(self))
	}

	if !hasShare {
		s.hasShareSince = time.Time{}
	} else if s.hasShareSince.IsZero() {
		s.hasShareSince = s.o.Now()
	}
}

// placeComplete makes the View in which nobody is away, unless the last one still holds.
func (s *Service) placeComplete() {
	members := completeMembers(s.view, s.absent)
	if s.complete != nil && slices.Equal(members, s.complete.Members()) && slices.Equal(s.pins, s.view.Pins()) {
		return
	}

	var err error
	s.pins = s.view.Pins()
	s.complete, err = s.o.Place(members)
	if err != nil {
		s.o.Logger.Debug("the quotas of key classes cannot follow the absent members", "error", err)
	}
}

// indexes finds this node in both Views. It is not in the complete one during its first join.
func (s *Service) indexes(v, complete *topology.View) (self, usualSelf int, found bool) {
	if complete == nil {
		return 0, 0, false
	}

	self, inView := v.Index(s.o.ID)
	usualSelf, inComplete := complete.Index(s.o.ID)

	return self, usualSelf, inView && inComplete
}

// growCopies is growKeys for the quotas of replicas.
func (s *Service) growCopies(v, complete *topology.View) (hasGuests bool) {
	self, usualSelf, found := s.indexes(v, complete)
	if !found {
		return false
	}

	// A member may hold replicas for owners that ask for some, even if it asks for none itself.
	replicas := max(s.o.Replicas, 1)
	var usual [ring.Slots]bool
	var room [topology.MaxReplicas]int
	for slot := range uint16(ring.Slots) {
		usual[slot] = slices.Contains(complete.Successors(room[:0], slot, replicas), usualSelf)
	}

	held := replicatedSlots(v, self, replicas)
	return s.o.Engine.GrowQuotas(engine.Growth{
		Copies:       true,
		Times:        held / max(replicatedSlots(complete, usualSelf, replicas), 1),
		CopiesPerKey: held / float64(max(v.OwnedBy(self), 1)),
		Usual:        func(slot uint16) bool { return usual[slot] },
	})
}

// replicatedSlots estimates of how many slots a member holds a replica.
func replicatedSlots(v *topology.View, member, replicas int) float64 {
	owned := make([]float64, v.Len())
	for i := range owned {
		owned[i] = float64(v.OwnedBy(i))
	}

	return keyclass.HeldReplicas(owned, owned, replicas)[member]
}

// releaseSeats gives up the seats of members that are forgotten or stay away, as soon as that costs no class a key.
func (s *Service) releaseSeats() {
	exceedsUsual := false
	needsGrowth := false
	for _, c := range s.o.Engine.KeyClasses() {
		keys := c.Bytes > c.UsualQuota
		replicas := c.ReplicaBytes > c.UsualReplicaQuota
		exceedsUsual = exceedsUsual || keys || replicas

		// A class beyond its grown quota loses keys anyway, and would never let go.
		needsGrowth = needsGrowth || (keys && c.Bytes <= c.Quota) || (replicas && c.ReplicaBytes <= c.ReplicaQuota)
	}

	now := s.o.Now()
	keysAreHere := !s.hasShareSince.IsZero() && now.Sub(s.hasShareSince) >= arrivalsTake
	s.o.Absent.ReleaseSeats(func(e absence.Entry) bool {
		away := now.Sub(e.Since)

		return (away >= awaitedFor && !needsGrowth) || (e.Forgotten && away >= arrivalsTake && keysAreHere && !exceedsUsual)
	})
}
