package diagnose

import (
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// summed is the number of series, from the first, that are added up for the cluster.
const summed = history.P99 + 1

// total is one second of the whole cluster. A gauge that was not set is -1.
type total struct {
	sec    int64
	v      [summed]float32
	gained float32 // slots that members began to serve
	slots  float32 // of the members that have a row
	coarse bool    // made of ten-second rows
}

// member is what is known of one node, on the corrected clock.
type member struct {
	Member
	clock  history.Clock
	track  history.Track
	last   history.Row
	bands  [history.NumSeries]*band // where memberTests has a test
	growth int64
	status Status
	// Set for each cluster report.
	present bool
	entered int64     // when it joined as a new node; 0: before the events begin
	exit    *sighting // its latest death or departure
	back    *sighting // its latest return or restart
}

// Analysis takes the rows and events of members as they arrive, and makes cluster reports of them.
type Analysis struct {
	members map[string]*member
	totals  []total // by second, modulo its length
	fed     int64   // the bands have seen the seconds before this one
	bands   [summed]band
	gauges  [history.MaxGauges]history.GaugeName // Since is when it was last set
	events  []*sighting                          // in order of time
	lastID  int64
	tidied  int64
}

// New returns an analysis that looks back for so many ms.
func New(lookBack int64) *Analysis {
	return &Analysis{members: map[string]*member{}, totals: make([]total, lookBack/second+60)}
}

func (a *Analysis) member(id, addr string) *member {
	m := a.members[id]
	if m == nil {
		m = &member{Member: Member{ID: id, Addr: addr}}
		for s, t := range memberTests {
			if t != nil {
				m.bands[s] = new(band)
			}
		}
		a.members[id] = m
	}
	return m
}

// Seen is when the rows of a node end; 0 if there are none.
func (a *Analysis) Seen(id string) int64 {
	if m := a.members[id]; m != nil {
		return m.last.End()
	}
	return 0
}

// Add takes rows and events on the clock of their source, and by how many bytes a day its memory
// grows. What it has been given before is skipped.
func (a *Analysis) Add(src history.Source, rows history.Rows, events []event.Event, growth int64) {
	m := a.member(src.ID, src.Addr)
	m.clock, m.growth = src.Clock, growth
	for raw := range rows {
		r := *raw
		// From here on all times are on this node's clock, so that the rows of different members line up.
		r.At -= src.Clock.Offset
		if overlap := m.last.End() - r.At; overlap > r.Span/2 {
			continue
		} else if overlap > 0 { // the offset is known better now
			r.At, r.Span = r.At+overlap, r.Span-overlap
		}
		reads := r.Value(history.Hits) + r.Value(history.Misses)
		for s := history.Commands; s < history.NumSeries; s++ {
			// An idle cache has no misses. Learning that would make the first traffic of the morning an
			// incident.
			if t := memberTests[s]; t != nil && (!t.needsReads || reads >= idleReads || m.bands[s].open()) {
				m.bands[s].feed(t, s.Kind(), r.At, r.End(), r.Value(s))
			}
		}
		a.sum(m, &r, &src)
		m.last = r
		m.track.Add(&m.last)
	}
	for _, e := range events {
		a.addEvent(&src, e)
	}
}

// Status is what a member says of itself beside rows and events, on its own clock.
type Status struct {
	Weight  *float64 `json:"weight,omitempty"` // nil: as in State.Members
	Changes []change `json:"changes,omitempty"`
	Links   []Link   `json:"links,omitempty"`

	Fading    controlapi.Fading   `json:"fading,omitzero"`
	Withheld  controlapi.Withheld `json:"withheld,omitzero"`
	StartedMS int64               `json:"started_ms,omitempty"` // of its process; 0 from earlier releases

	// SparedBound is the value of spared-collections while collections are near it, and otherwise 0.
	SparedBound int64 `json:"spared_bound,omitempty"`

	// Both are empty in the history of an early release.
	Version    string `json:"version,omitempty"`
	AfterCrash string `json:"after_crash,omitempty"`

	// Login is LoginNeeded or LoginOpen. It is empty up to release 0.2.0, and for a node without a port.
	Login string `json:"login,omitempty"`

	// Both are empty unless they are the program's own.
	Policy    string `json:"policy,omitempty"`
	Placement string `json:"placement,omitempty"`
	// OwnCode is what is wrong with them. It is missing up to release 0.2.0.
	OwnCode OwnCode `json:"own_code,omitzero"`

	// Waiting is missing up to release 0.2.0.
	Waiting Waiting `json:"waiting,omitzero"`

	// Standbys is nil unless the member is the primary of an unsharded cluster.
	Standbys *Standbys `json:"standbys,omitempty"`

	// Both are missing up to release 31a23990.
	Replicas      *int    `json:"replicas,omitempty"`
	ReplicaMemory float64 `json:"replica_memory,omitempty"` // a fraction; 0 where it does not apply
}

// SetStatus replaces the status of a member.
func (a *Analysis) SetStatus(src history.Source, st Status) { a.member(src.ID, src.Addr).status = st }

// at returns the total of a second; nil if no member has a row for it.
func (a *Analysis) at(sec int64) *total {
	if t := &a.totals[max(sec, 0)%int64(len(a.totals))]; t.sec == sec && sec > 0 {
		return t
	}
	return nil
}

func nearestSecond(ms int64) int64 { return (ms + second/2) / second }

// sum adds a row to the totals of its seconds.
func (a *Analysis) sum(m *member, r *history.Row, src *history.Source) {
	first, end := nearestSecond(r.At), nearestSecond(r.End())
	if first < a.fed { // it is late, so the bands start over
		a.fed, a.bands = 0, [summed]band{}
	}
	for sec := first; sec < end; sec++ {
		t := &a.totals[sec%int64(len(a.totals))]
		if t.sec > sec {
			continue
		} else if t.sec < sec {
			*t = total{sec: sec, v: [summed]float32{-1, -1, -1, -1, -1, -1, -1, -1}}
		}
		t.coarse = t.coarse || end-first > 5 && r.V[history.Stall] < 1e6
		for s := history.Commands; s < history.P99; s++ {
			t.v[s] += float32(r.V[s]) / float32(end-first)
		}
		// Percentiles cannot be added, so the cluster's is that of its worst member.
		t.v[history.P99] = max(t.v[history.P99], float32(r.V[history.P99]))
		t.slots += float32(max(r.V[history.Slots], m.last.V[history.Slots]))
		// What follows is known only for the end of a row.
		if sec < end-1 {
			continue
		}
		t.gained += float32(max(0, r.V[history.Slots]-m.last.V[history.Slots]))
		for i, g := range src.Gauges[:min(len(src.Gauges), history.MaxGauges)] {
			if r.V[i] != 0 && r.End()+src.Clock.Offset >= g.Since {
				a.setGauge(t, g.Name, r.Value(history.Series(i)))
			}
		}
	}
}

// setGauge merges gauges by name, because a sender may reach another node each time.
func (a *Analysis) setGauge(t *total, name string, v float64) {
	i := slices.IndexFunc(a.gauges[:], func(g history.GaugeName) bool { return g.Name == name })
	if i < 0 {
		i = slices.IndexFunc(a.gauges[:], func(g history.GaugeName) bool { return g.Since < t.sec*second-hour })
		if i < 0 {
			return
		}
		a.bands[i] = band{}
		for j := range a.totals {
			a.totals[j].v[i] = -1
		}
	}
	a.gauges[i], t.v[i] = history.GaugeName{Name: name, Since: max(a.gauges[i].Since, t.sec*second)}, float32(v)
}

// advance feeds the cluster's bands with the seconds that end by a time.
func (a *Analysis) advance(to int64) {
	end := nearestSecond(to)
	for a.fed = max(a.fed, end-int64(len(a.totals))); a.fed < end; a.fed++ {
		t := a.at(a.fed)
		for s := history.Series(0); t != nil && s < summed; s++ {
			test, b, until := clusterTests[s], &a.bands[s], (a.fed+1)*second
			from := until - second
			switch {
			case test == nil || t.v[s] < 0:
				continue
			case test.needsReads && t.v[history.Hits]+t.v[history.Misses] < idleReads && !b.open():
				continue
			case s.Kind() == history.Gauge && b.end > 0: // it changed at some time since it was last set
				from = b.end
			case t.coarse && until%history.CoarseStep != 0:
				continue
			case t.coarse:
				from = until - history.CoarseStep
			}
			v := t.v[s]
			if test.needsReads && t.slots > 0 { // or a member whose rows begin would look like a surge
				v *= max(1, ring.Slots/t.slots)
			}
			b.feed(test, s.Kind(), from, until, float64(v))
		}
	}
}

// sumOver adds a series of the cluster up, and finds its greatest second.
func (a *Analysis) sumOver(s history.Series, from, to int64) (sum, peak int64) {
	var all float64
	for sec := from / second; sec*second < to; sec++ {
		if t := a.at(sec); t != nil {
			all, peak = all+float64(t.v[s]), max(peak, int64(t.v[s]))
		}
	}
	return int64(math.Round(all)), peak
}

// mean is that of the seconds that are known.
func (a *Analysis) mean(s history.Series, from, to int64) float64 {
	var sum, seconds float64
	for sec := from / second; sec*second < to; sec++ {
		if t := a.at(sec); t != nil && t.v[s] >= 0 {
			sum, seconds = sum+float64(t.v[s]), seconds+1
		}
	}
	return sum / max(seconds, 1)
}

// horizon is the earliest time of which the analysis has rows.
func (a *Analysis) horizon(now int64) int64 { return now - int64(len(a.totals)-60)*second }

// tidy drops what is too old, once a minute.
func (a *Analysis) tidy(now int64) {
	if now-a.tidied < minute {
		return
	}
	a.tidied = now
	a.events = slices.DeleteFunc(a.events, func(e *sighting) bool { return e.AtMS < now-history.Day })
	for id, m := range a.members {
		m.track.Forget(a.horizon(now))
		m.track.Thin(now, func(int64) bool { return false })
		if !m.present && m.exit == nil && m.last.End() < a.horizon(now) {
			delete(a.members, id)
		}
	}
}
