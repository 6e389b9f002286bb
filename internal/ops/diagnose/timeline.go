package diagnose

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

const (
	maxUnusual = 6 // curves
	maxTold    = 6 // events in a timeline
	// leadTime is how long before an incident something still belongs to its story.
	leadTime = 5 * minute
	// closeClocks is by how many ms clocks may differ for their rows to cover the same seconds.
	closeClocks = 20
)

// unusual returns the series that were out of their band after a time, earliest first: of each
// series one, by preference that of the cluster, or else of the node that the top finding names.
func (s *draft) unusual(after int64) (out []watched) {
	recent := func(b *band) bool {
		return b != nil && b.since != 0 && cmp.Or(b.until, b.end) >= after && (!b.slight || s.TopFinding.Incident() && b.accompanies(s.TopFinding.SinceMS))
	}
	for series := range history.NumSeries {
		var best watched
		for _, m := range s.all {
			if b := m.bands[series]; recent(b) && (best.band == nil || m.ID == s.TopFinding.Node || b.since < best.since && best.of.ID != s.TopFinding.Node) {
				best = m.watch(series)
			}
		}
		named := best.band != nil && best.of.ID == s.TopFinding.Node && series != history.Misses
		if series < summed && recent(&s.a.bands[series]) && !named {
			best = s.watch(series)
		}
		if best.band != nil {
			out = append(out, best)
		}
	}
	slices.SortStableFunc(out, func(a, b watched) int { return cmp.Compare(a.since, b.since) })
	return out[:min(len(out), maxUnusual)]
}

func (s *draft) title(w watched) Words {
	name, l := s.gaugeName(w.series), labels[w.series]
	title := Words{EN: cmp.Or(name, l.en), ZH: cmp.Or(name, l.zh)}
	if w.of != nil {
		return say("{0} on {1}", "{1} 的{0}", title, w.of.Addr)
	}
	return title
}

// departure is the moment at which a series left its band. The seconds of the cluster are made
// of rows that begin up to half a second apart, if the clocks differ.
func (s *draft) departure(w watched) Moment {
	unit := labels[w.series].unit
	at := Moment{AtMS: w.since, WithinMS: w.within, Text: say("{0}: from {1} to {2}", "{0}：{1} → {2}", s.title(w), amount(w.usual, unit), amount(w.peak, unit))}
	if w.of != nil {
		at.Node = w.of.ID
		return at
	}
	var skew int64
	for _, m := range s.all {
		phase := (m.clock.Offset%second + second) % second
		skew = max(skew, min(phase, second-phase))
	}
	at.AtMS, at.WithinMS = at.AtMS-skew, at.WithinMS+2*skew
	return at
}

// failure is the moment at which a member stopped: after the last row that it took in time, and
// before the next was due or somebody noticed.
//
// The verdict of membership comes seconds later. Dating the failure by it would put the misses before
// their cause.
func (s *draft) failure(m *member) Moment {
	noticed := s.AtMS
	switch {
	case m.Health == Silent:
	case m.present && m.back != nil && m.back.Code == event.Restarted:
		noticed = m.back.AtMS
	case m.exit != nil:
		noticed = m.exit.AtMS
	}
	at := Moment{AtMS: noticed - 2*newsSpread, Node: m.ID, Text: say("{0} stops answering", "{0} 停止响应", m.Addr)}
	var last int64
	for r := range m.track.Rows(min(noticed-minute, m.SeenMS-1), noticed) {
		last = r.End()
	}
	if e := s.find(event.Health, m.ID, at.AtMS, noticed); e != nil && e.Arg(0) == "dead" {
		noticed = e.AtMS - 1
	}
	if e := s.find(event.Health, m.ID, at.AtMS, noticed); e != nil && e.Arg(0) == "suspect" {
		noticed = e.AtMS
	}
	if last == 0 || last > noticed+s.ClockMS { // no rows, or it lived on behind a cut
		at.AtMS, at.WithinMS = noticed-silentAfter, silentAfter
	} else {
		at.AtMS, at.WithinMS = last, min(second, max(noticed-last, 0))
	}
	return at
}

// before reports whether one moment certainly came before another.
//
// A wrong order would send the operator to the wrong system, so any overlap, or what the clocks may be
// off by, makes the answer no.
func (s *draft) before(a, b Moment) bool { return a.AtMS+a.WithinMS+2*s.ClockMS <= b.AtMS }

// tell adds curves, timeline and order to the top finding.
func (s *draft) tell() {
	f := &s.TopFinding
	since, subject := cmp.Or(f.SinceMS, s.AtMS), s.a.members[f.Node]
	unusual := s.unusual(since - minute)
	from := s.AtMS
	for _, m := range s.all {
		first, _ := m.track.Span()
		from = min(from, cmp.Or(first, from))
	}
	from = max(min(from, s.AtMS-minute), min(s.AtMS-history.FineFor, since-leadTime))
	for _, w := range unusual {
		s.Timeline = append(s.Timeline, s.departure(w))
	}
	if f.Incident() {
		s.tellEvents(since)
	}
	if f.Rule == "twin_unheard" {
		s.Timeline = append(s.Timeline, Moment{AtMS: since, WithinMS: second, Text: say("News from the other cluster stops", "对端集群的消息中断")})
	}
	if f.Incident() && subject != nil {
		began := Moment{AtMS: since, WithinMS: max(second, subject.last.Span)}
		if slices.Contains([]string{"out", "silent", "returned"}, f.Rule) {
			began = s.failure(subject)
			s.Timeline = append(s.Timeline, began)
		}
		s.order(began)
	}
	slices.SortStableFunc(s.Timeline, func(a, b Moment) int { return cmp.Compare(a.AtMS+a.WithinMS, b.AtMS+b.WithinMS) })
	for i := range s.Timeline {
		at := &s.Timeline[i]
		at.Mark = string(rune('A' + i))
		if i > 0 && !s.before(s.Timeline[i-1], *at) {
			late := max(0, s.Timeline[i-1].AtMS-at.AtMS) // keep the times in order
			at.SameTime, at.AtMS, at.WithinMS = true, at.AtMS+late, at.WithinMS-late
		}
	}
	for _, w := range unusual {
		c, text := s.curve(w, from), s.departure(w).Text
		c.SinceMS, c.Low, c.High = w.since, rounded(max(0, w.usual-w.width)), rounded(w.usual+w.width)
		c.Mark = s.Timeline[slices.IndexFunc(s.Timeline, func(at Moment) bool { return at.Text == text })].Mark
		s.Curves = append(s.Curves, c)
	}
	slices.SortStableFunc(s.Curves, func(a, b Curve) int { return cmp.Compare(a.Mark, b.Mark) })
	for _, w := range append(s.gauges(), s.watch(history.Commands), s.watch(history.Misses), s.watch(history.P99)) {
		if !slices.Contains(unusual, w) {
			s.Curves = append(s.Curves, s.curve(w, from))
		}
	}
	s.Curves = append(s.Curves, hitRatio(s.curve(s.watch(history.Hits), from), s.curve(s.watch(history.Misses), from)))
}

// tellEvents adds the events that are nearest to the beginning of an incident.
func (s *draft) tellEvents(since int64) {
	var told []Moment
	for _, e := range s.events {
		notable := e.byPerson() || e.Kind == "memory" || e.Code == event.HotKey || e.Kind == "member" && (e.Code != event.Joined || e.AtMS > since)
		if notable && e.AtMS >= since-leadTime {
			told = append(told, Moment{AtMS: e.AtMS, Node: e.Node, Text: e.Says})
		}
	}
	slices.SortStableFunc(told, func(a, b Moment) int {
		return cmp.Compare(max(a.AtMS-since, since-a.AtMS), max(b.AtMS-since, since-b.AtMS))
	})
	s.Timeline = append(s.Timeline, told[:min(len(told), maxTold)]...)
}

// order says whether a node's trouble or the database's load came first.
func (s *draft) order(node Moment) {
	if d := s.database; d.since == 0 || d.since > node.AtMS+leadTime || cmp.Or(d.until, s.AtMS) < node.AtMS-minute || d.slight && !d.accompanies(node.AtMS) {
		return
	}
	load := s.departure(s.database)
	// Misses that were still as usual in the second of a death came after it.
	nextSecond := s.database.series == history.Misses && s.TopFinding.Level == Critical && s.ClockMS <= closeClocks && node.AtMS+node.WithinMS <= load.AtMS+closeClocks
	switch {
	case s.before(node, load), nextSecond, s.TopFinding.Cause == "flush" && s.database.series == history.Misses && s.database.near(node.AtMS, second):
		s.First, s.Order = "node", say("The node's trouble came first; the database's load followed.", "先是节点出现问题，随后数据库负载上升。")
	case s.before(load, node) && s.followsTraffic(s.database, node.AtMS):
		// The database is not to blame. But traffic goes up and down all day, so no sentence hints that it is.
		s.First = "traffic"
	case s.before(load, node):
		s.First, s.Order = "database", say("The database's load rose first, {0} before the node's trouble.", "数据库负载先上升，{0}后节点才出现问题。", duration(node.AtMS-load.AtMS))
	default:
		s.First, s.Order = "same_time", say("The node's trouble and the database's load began at the same time, as far as can be told.", "在可分辨的精度内，节点问题与数据库负载上升同时发生。")
	}
}

// followsTraffic reports whether a series has risen, up to a time, only because clients read more.
func (s *draft) followsTraffic(w watched, until int64) bool {
	around := func(series history.Series) (before, after float64) {
		return s.a.mean(series, w.since-leadTime, w.since), s.a.mean(series, w.since, until)
	}
	hitsBefore, hits := around(history.Hits)
	loadBefore, load := around(w.series)

	return keptPace(hitsBefore, hits, loadBefore, load)
}

// keptPace reports whether the hits have grown, and a load not much faster.
func keptPace(hitsBefore, hits, loadBefore, load float64) bool {
	return hits > 1.2*hitsBefore && hits*loadBefore > 0.7*load*hitsBefore
}

// accompanies reports whether an episode was under way at a time, or began soon after.
func (e *episode) accompanies(at int64) bool { return e.until >= at && e.since < at+minute }
