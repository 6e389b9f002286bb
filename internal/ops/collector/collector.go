// Package collector owns a node's part in the history of its cluster: it takes a row every second,
// has two other members keep it, keeps theirs, and gathers the rows of all members when somebody
// looks. It answers RING HISTORY and RING GAUGE.
//
// It never decides who is alive, and never changes anything in the node. Any goroutine may call it.
package collector

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

const (
	second = history.Second
	minute = history.Minute
	// onTime is how many ms late a row may be taken and still count as on the second.
	onTime       = 20
	maxGaugeName = 32
	maxGauge     = 1e15
)

// Options are what the service needs of its node.
type Options struct {
	ID, Addr, Cluster string
	Version           string // of ring-cache
	Replicas          int
	ReplicaMemory     float64 // see diagnose.Status
	AfterCrash        string
	TLS, Single       bool
	Unsharded         bool
	NoSystemd         bool         // as in diagnose.State
	Now               func() int64 // Unix ms
	SparedBound       func() int64 // see diagnose.Status; may be nil
	// CustomNames returns those of the node's eviction policy and placement, or "" for a built-in one. It may be nil.
	CustomNames func() (policy, placement string)
	// OwnCode returns the faults of those two. It may be nil.
	OwnCode func() diagnose.OwnCode
	// Waiting returns the value of diagnose.Status.Waiting. It may be nil.
	Waiting func() diagnose.Waiting
	// Standbys returns a new value of diagnose.Status.Standbys, without its time. It may be nil.
	Standbys func() *diagnose.Standbys
	// ExpectedMembers returns the fields of diagnose.Expected. It may be nil.
	ExpectedMembers func() (members int, sinceMS int64)
	// Login returns the value of diagnose.Status.Login. It may be nil.
	Login func() string
	// Members lists the members by ID, without figures. The list is never modified.
	Members func() []diagnose.Member
	// Sample reads the node's figures. Counts are totals, which may be reset.
	Sample   func(*history.Values)
	Changes  func() []controlapi.Change // that run at this node
	Record   func(event.Event)
	Links    func() []controlapi.Link   // as this node sees them; may be nil
	Fading   func() controlapi.Fading   // at this node; may be nil
	Withheld func() controlapi.Withheld // likewise
	Subjects []Subject
	// Ask asks another member about one of Topics.
	Ask func(ctx context.Context, addr, topic string, words ...string) (resp.Value, error)
}

// Service keeps the history of one node.
type Service struct {
	o        Options
	ctx      context.Context // ends with the node
	started  int64
	live     chan *viewer // each holds one, which belongs to whoever has taken it
	past     chan *viewer
	camera   camera
	standbys standbyWatch
	happened atomic.Int32 // rows that have yet to take snapshots because of an event

	mu              sync.Mutex
	store           history.Store
	gauges          [history.MaxGauges]struct{ value, at int64 } // value is 0 once it is in a row
	growth          struct{ value, at int64 }
	historyReplicas map[string]*historyReplica // by ID
	met             int64                      // when it first had a neighbour
	restores        int                        // how often its past has come back
	ordered         int64                      // when a user last ordered something
	duty            duty
	closed          bool
	calls           sync.WaitGroup
}

// New returns the service of a node that lives until ctx ends.
func New(ctx context.Context, o Options) *Service {
	s := &Service{o: o, ctx: ctx, started: o.Now(), historyReplicas: map[string]*historyReplica{}, live: make(chan *viewer, 1), past: make(chan *viewer, 1)}
	s.store.Own.Source = history.Source{ID: o.ID, Addr: o.Addr}
	s.camera.subjects = append([]Subject{{Kind: statusKind, Take: s.takeStatus, Every: 10 * second, OnEvent: true, OnMove: true}}, o.Subjects...)
	s.live <- new(viewer)
	s.past <- new(viewer)
	return s
}

// Run takes a row at each full second until the node ends.
func (s *Service) Run() {
	var before, totals history.Values
	s.o.Sample(&before)
	at, noticed := s.o.Now(), map[event.Code]int64{}
	for await.Sleep(s.ctx, time.Duration(second-s.o.Now()%second)*time.Millisecond) {
		now := s.o.Now()
		if s.o.Standbys != nil {
			s.standbys.note(s.o.Standbys(), now)
		}
		if now%second <= onTime {
			now -= now % second
		}
		if now-at < second/4 {
			continue
		}
		s.o.Sample(&totals)
		span := min(now-at, history.Day)
		r := history.Row{At: now - span, Span: span, V: totals}
		for i := range history.NumSeries {
			if i.Kind() == history.Count && totals[i] >= before[i] {
				r.V[i] -= before[i]
			}
		}
		s.notice(&r, noticed)
		s.takeSnapshots(&r) // first, so that a history replica which has the row has them too
		s.add(&r)
		s.send(now)
		s.dropIdleViewers(now)
		at, before = now, totals
	}
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.calls.Wait()
}

// start runs a call to another member in the background. The caller holds s.mu.
func (s *Service) start(call func()) {
	if !s.closed {
		s.calls.Go(call) // ends with s.ctx at the latest
	}
}

// notice records the events that follow from a row. A condition that lasts is recorded once.
func (s *Service) notice(r *history.Row, last map[event.Code]int64) {
	begins := func(code event.Code, pause int64) bool {
		quiet := r.End() - last[code]
		last[code] = r.End()
		return quiet > pause
	}
	if r.V[history.Evicted] > 0 && begins(event.MemoryFull, history.Hour) {
		s.o.Record(event.New(event.MemoryFull))
	}
	if diagnose.ShortOfMemory(r) && begins(event.MachineLow, minute) {
		s.o.Record(event.New(event.MachineLow, r.V[history.MachineFree]>>20))
	}
	if n := r.V[history.LoginsFailed]; n > 0 && begins(event.LoginsFailed, minute) {
		s.o.Record(event.New(event.LoginsFailed, n))
	}
}

func (s *Service) add(r *history.Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.gauges {
		r.V[i], s.gauges[i].value = s.gauges[i].value, 0
	}
	r.V[history.RTT] = s.roundTrip()
	s.store.Own.Add(r)
	if r.At/minute != r.End()/minute {
		s.store.Tidy(r.End())
	}
}

// AddEvent adds an event of this node to its history.
func (s *Service) AddEvent(e event.Event) {
	s.happened.Store(eventRows)
	if e.Code.Detail() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.store.Own.AddEvent(e)
	if e.User != "" {
		s.ordered = e.AtMS
	}
	s.spareAround(&e, 0)
}

// spareAround keeps the seconds around the failure of a member. The caller holds s.mu.
func (s *Service) spareAround(e *event.Event, offset int64) {
	if e.Code == event.Dead || e.Code == event.Restarted || e.Code == event.Health && e.Arg(0) == "degraded" {
		s.store.Spare(e.AtMS - offset)
	}
}

// P99 is the 99th percentile of commands in the worst of the last ten seconds.
func (s *Service) P99() (worst time.Duration) {
	now := s.o.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.store.Own.Rows(now-10*second, now) {
		worst = max(worst, time.Duration(r.V[history.P99])*time.Microsecond)
	}
	return worst
}

// SetGauge puts a figure from outside into the next row.
func (s *Service) SetGauge(name string, value float64) error {
	if name == "" || len(name) > maxGaugeName || event.Printable(name) != name {
		return fmt.Errorf("the name of a gauge must be 1 to %d bytes of printable text", maxGaugeName)
	}
	if !(value >= 0 && value <= maxGauge) {
		return fmt.Errorf("the value of a gauge must be a number from 0 to %g", maxGauge)
	}
	now := s.o.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	own, names := &s.store.Own, []string{}
	for _, g := range own.Gauges {
		names = append(names, g.Name)
	}
	i := slices.Index(names, name)
	if i < 0 {
		i = len(names)
		if i == history.MaxGauges {
			i = slices.IndexFunc(s.gauges[:], func(g struct{ value, at int64 }) bool { return g.at < now-history.Hour })
		}
		if i < 0 {
			return fmt.Errorf("this node has its limit of %d gauges (%s); a name is free an hour after its last value", len(names), strings.Join(names, ", "))
		}
		own.Gauges = slices.Replace(slices.Clone(own.Gauges), i, min(i+1, len(names)), history.GaugeName{Name: name, Since: now - onTime})
	}
	s.gauges[i].value, s.gauges[i].at = history.GaugeValue(value), now
	return nil
}
