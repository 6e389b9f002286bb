package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

const (
	maxEvents   = 1024
	shownEvents = 100
	// newsSpread is how far apart members may learn of the same thing.
	newsSpread = 15 * second
)

// sighting is an event with those who recorded it.
//
// Every member records a death or a join for itself. The list tells copies of one event from two
// events, and shows who stands alone with a claim (see credible).
type sighting struct {
	Event
	by []observer
}

type observer struct {
	node   string
	id, at int64 // of its record
}

func (a *Analysis) eventsAfter(at int64) int {
	return sort.Search(len(a.events), func(i int) bool { return a.events[i].AtMS > at })
}

// addEvent stores an event once, however many members report it.
func (a *Analysis) addEvent(src *history.Source, e event.Event) {
	w := observer{src.ID, e.ID, e.AtMS}
	e.AtMS -= src.Clock.Offset
	around := a.events[a.eventsAfter(e.AtMS-newsSpread):a.eventsAfter(e.AtMS+newsSpread)]
	if slices.ContainsFunc(around, func(o *sighting) bool { return slices.Contains(o.by, w) }) {
		return
	}
	if e.Code == event.Inherited && addHeir(around, e, w) {
		return
	}
	if e.Code == event.Migrate || e.Code == event.Stopping || e.Code == event.StopCancelled {
		e.Node, e.Addr = "", "" // each member says it of itself
	}
	for _, o := range around {
		if e.Code.Shared() && o.Code == e.Code && o.Node == e.Node && (e.Code == event.Joined || slices.Equal(o.Args, e.Args)) &&
			!slices.ContainsFunc(o.by, func(b observer) bool { return b.node == w.node }) {
			o.by = append(o.by, w)
			return
		}
	}
	says := e.Words()
	if e.Code == event.Migrate {
		says = migration(e.Arg(0))
	}
	if e.Addr != "" && (strings.HasPrefix(says.EN, "is ") || strings.HasPrefix(says.EN, "has ")) {
		says = say("{0} {1}", "{0} {1}", e.Addr, says)
	} else if e.Addr != "" {
		says = say("{0}: {1}", "{0}：{1}", e.Addr, says)
	}
	if e.User != "" {
		says = say("{0} (by user {1})", "{0}（操作者 {1}）", says, e.User)
	}
	a.lastID++
	e.ID = a.lastID
	a.events = slices.Insert(a.events, a.eventsAfter(e.AtMS), &sighting{Event{e, says}, []observer{w}})
	if len(a.events) > maxEvents {
		i := history.Expendable(len(a.events), func(i int) event.Code { return a.events[i].Code })
		a.events = slices.Delete(a.events, i, i+1)
	}
}

// migration words the arguments of RING MIGRATE.
func migration(order string) Words {
	var keys, bytes float64
	switch n, _ := fmt.Sscanf(order, "rate %g %g", &keys, &bytes); {
	case n == 2:
		return say("moves are limited to {0} keys and {1} a second", "迁移限速为每秒 {0} 个键、{1}", number(keys), amount(bytes, "B"))
	case n == 1:
		return say("moves are limited to {0} keys a second", "迁移限速为每秒 {0} 个键", number(keys))
	case order == "pause":
		return say("moves are paused", "迁移已暂停")
	case order == "resume":
		return say("moves are resumed", "迁移已继续")
	}
	return say("transfer of keys: {0}", "迁移设置：{0}", order)
}

// credible leaves out what only a member that was cut off says of the others: to it, they all died.
func (a *Analysis) credible() []*sighting {
	out := slices.Clone(a.events)
	for i, death := range a.events {
		// In a split each side declares the other dead. A death counts here only if two members saw it.
		if death.Code != event.Dead || len(death.by) < 2 {
			continue
		}
		until := death.AtMS + history.Day
		if j := slices.IndexFunc(a.events[i:], func(e *sighting) bool { return e.Code == event.Joined && e.Node == death.Node }); j >= 0 {
			until = a.events[i+j].AtMS + newsSpread
		}
		out = slices.DeleteFunc(out, func(e *sighting) bool {
			ofOthers := e.Code.Shared() || (e.Code == event.Inherited && e.Node != death.Node)
			return e.AtMS > death.AtMS-2*newsSpread && e.AtMS < until && len(e.by) == 1 && e.by[0].node == death.Node && ofOthers
		})
	}
	return out
}

// Events returns the latest events of all members, at most so many, oldest first.
func (a *Analysis) Events(most int) []Event { return latest(a.credible(), most) }

func latest(events []*sighting, most int) []Event {
	out := make([]Event, 0, min(most, len(events)))
	for _, e := range events[len(events)-cap(out):] {
		out = append(out, e.Event)
	}
	return out
}

// find returns the latest event of a code between two times; node "" is any. It may be nil.
func (s *draft) find(code event.Code, node string, from, to int64) *sighting {
	for _, e := range slices.Backward(s.events) {
		if e.AtMS < from {
			break
		}
		if e.Code == code && e.AtMS <= to && (node == "" || e.Node == node) {
			return e
		}
	}
	return nil
}

// byPerson reports whether a user changed something.
func (e *sighting) byPerson() bool { return e.User != "" && e.Kind != "login" }

const (
	maxSummaries = 16
	quietFor     = 3 // seconds without a moving slot or key end a change
	// firstSlotsWithin is how long after its join a member may get its first slots for that reason.
	firstSlotsWithin = 2 * minute
)

var changeNames = map[string]Words{
	"join": {EN: "{0} joins", ZH: "{0} 加入集群"}, "drain": {EN: "{0} drains", ZH: "{0} 迁出"},
	"weight": {EN: "{0} changes its weight", ZH: "{0} 调整权重"}, "pin": {EN: "Slots are pinned", ZH: "固定槽"},
}

func (r *ChangeSummary) title() Words {
	if r.Unpin {
		return say("Slots are unpinned", "取消固定槽")
	}
	return changeNames[r.Kind].With(r.Addr)
}

// opens says which change an event begins, if any, which code orders it, and whether a later
// event marks its end.
func (e *sighting) opens() (kind string, order event.Code, gradual bool) {
	switch {
	case e.Code == event.Joined:
		return "join", "", e.Arg(0) != "active"
	case e.Code == event.State && e.Arg(0) == "draining":
		return "drain", event.Drain, true
	case e.Code == event.WeightBegan, e.Code == event.WeightChanged:
		return "weight", event.WeightOrdered, e.Code == event.WeightBegan
	case e.Kind == "pins":
		return "pin", "", false
	}
	return "", "", false
}

func (e *sighting) closes() bool {
	return e.Code == event.State && e.Arg(0) == "active" || slices.Contains([]event.Code{event.Left, event.Dead, event.Restarted, event.WeightReached}, e.Code)
}

// summaries sums up the latest changes of which the analysis has rows.
func (s *draft) summaries() []ChangeSummary {
	out := []ChangeSummary{}
	for i, e := range slices.Backward(s.events) {
		if e.AtMS < s.a.horizon(s.AtMS) || len(out) == maxSummaries {
			break
		}
		kind, order, gradual := e.opens()
		if kind == "" {
			continue
		}
		r := ChangeSummary{Kind: kind, Unpin: e.Code == event.Unpinned, Node: e.Node, Addr: e.Addr, User: e.User, BeganMS: e.AtMS, EndedMS: e.AtMS}
		if o := s.find(order, e.Node, e.AtMS-10*minute, e.AtMS+second); o != nil {
			r.User = o.User
		}
		if gradual {
			if j := slices.IndexFunc(s.events[i:], func(o *sighting) bool { return o.Node == e.Node && o.closes() }); j >= 0 {
				r.EndedMS = s.events[i+j].AtMS
			} else if s.Past || slices.ContainsFunc(s.Changes, func(c change) bool { return c.Node == e.Node }) {
				r.EndedMS = s.AtMS
			}
		}
		if kind == "join" && !s.awaitFirstSlots(&r) {
			continue
		}
		limit := s.AtMS/second + 1
		if n := len(out); n > 0 && out[n-1].BeganMS/second > r.EndedMS/second {
			limit = out[n-1].BeganMS / second
		}
		s.measure(&r, limit)
		out = append(out, r)
	}
	return out
}

// awaitFirstSlots lets a join last until its member serves slots. A node calls itself active before the others
// have agreed, which can take long on a busy machine. It returns false if nothing can be said of the join: only the
// member's own rows have its slots and keys, and without them all figures would read as 0.
func (s *draft) awaitFirstSlots(r *ChangeSummary) bool {
	m := s.a.members[r.Node]
	if m == nil || m.SeenMS <= r.BeganMS {
		return false
	}
	if (m.Weight == 0 && m.present) || s.unsharded { // there a node joins as a replica
		return true
	}

	until := min(s.AtMS, r.EndedMS+firstSlotsWithin)
	for _, e := range s.events {
		if e.AtMS > r.EndedMS && e.Node == r.Node && e.closes() {
			until = min(until, e.AtMS)
		}
	}

	for row := range m.track.Rows(r.BeganMS, until) {
		if row.V[history.Slots] > 0 {
			r.EndedMS = max(r.EndedMS, row.End()-second)
			return true
		}
	}

	if until == s.AtMS {
		r.EndedMS = s.AtMS // it is still under way
	}

	return true
}

// sumOver adds up a counter in the member's rows around two times.
func (m *member) sumOver(series history.Series, from, to int64) (sum int64) {
	for row := range m.track.Rows(from-second, to+second) {
		sum += row.V[series]
	}
	return sum
}

// measure extends a summary until nothing moves any more, or until the second in which the next
// change begins, and fills in its figures.
func (s *draft) measure(r *ChangeSummary, limit int64) {
	for sec := r.BeganMS / second; sec <= r.EndedMS/second+quietFor && sec < limit; sec++ {
		if t := s.a.at(sec); t != nil && t.gained+t.v[history.MovedKeys] > 0 {
			r.Slots, r.EndedMS = r.Slots+int64(t.gained), max(r.EndedMS, sec*second)
		}
	}
	to := min(r.EndedMS+quietFor*second, limit*second)
	if m := s.a.members[r.Node]; m != nil && m.SeenMS > 0 && r.Kind != "pin" { // exact even if changes overlap
		var before, after int64
		for row := range m.track.Rows(r.BeganMS-2*history.CoarseStep, r.BeganMS) {
			before = row.V[history.Slots]
		}
		after = m.track.At(min(to, m.SeenMS) - 1).V[history.Slots]
		if after == 0 && r.Kind == "join" { // the next change began before its first row with slots
			after = m.track.At(min(r.EndedMS+quietFor*second, m.SeenMS) - 1).V[history.Slots]
		}
		switch {
		case r.Kind == "join":
			before = 0
		case r.Kind == "drain" && r.EndedMS < s.AtMS:
			after = 0
		}
		r.Slots = max(after-before, before-after)
	}
	r.Keys, _ = s.a.sumOver(history.MovedKeys, r.BeganMS, to)
	r.Bytes, _ = s.a.sumOver(history.MovedBytes, r.BeganMS, to)
	if m := s.a.members[r.Node]; m != nil && m.SeenMS > 0 && r.Kind == "join" { // without what other changes move meanwhile
		r.Keys = min(r.Keys, m.sumOver(history.MovedKeys, r.BeganMS, to))
		r.Bytes = min(r.Bytes, m.sumOver(history.MovedBytes, r.BeganMS, to))
	}
	r.Dropped, _ = s.a.sumOver(history.Dropped, r.BeganMS, to)
	_, r.MissesPeak = s.a.sumOver(history.Misses, r.BeganMS, to)
	start := r.BeganMS / second * second
	r.MissesBefore = int64(s.a.mean(history.Misses, start-10*second, start))
	readsBefore := s.a.mean(history.Hits, start-10*second, start) + float64(r.MissesBefore)
	for sec := start / second; sec*second < to; sec++ {
		if t := s.a.at(sec); t != nil && float64(t.v[history.Hits]+t.v[history.Misses]) > 2*readsBefore+idleReads {
			r.TrafficRose = true
		}
	}
	if r.EndedMS >= s.AtMS-2*second || slices.ContainsFunc(s.Changes, func(c change) bool { return c.BeganMS >= r.BeganMS && c.BeganMS <= to }) {
		r.EndedMS = 0
	}
	cost := say("Misses: {0}/s before, {1}/s at most.", "未命中：此前每秒 {0} 次，最高每秒 {1} 次。", number(r.MissesBefore), number(r.MissesPeak))
	if r.TrafficRose {
		cost = say("Reads began or doubled meanwhile, so misses cannot be compared.", "期间读流量开始或翻倍，未命中次数无法比较。")
	}
	r.Text = say("{0}: {1} slots and {2} keys ({3}) moved in {4}, {5} keys dropped. {6}", "{0}：{4}内迁移了 {1} 个槽、{2} 个键（{3}），丢弃 {5} 个键。{6}",
		r.title(), number(r.Slots), number(r.Keys), amount(float64(r.Bytes), "B"), duration(cmp.Or(r.EndedMS, s.AtMS)-r.BeganMS), number(r.Dropped), cost)
}
