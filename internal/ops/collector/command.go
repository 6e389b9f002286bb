package collector

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// listedEvents bounds the reply to HISTORY EVENTS.
const listedEvents = 400

// Execute appends the reply to RING HISTORY or RING GAUGE. The caller has checked the arity.
func (s *Service) Execute(cmd *command.Command, args [][]byte, w *resp.Writer) {
	var err error
	if cmd.ID == command.RingHistory {
		err = s.history(args[2:], w)
	} else if value, bad := strconv.ParseFloat(strings.TrimSpace(string(args[3])), 64); bad != nil {
		err = s.SetGauge(string(args[2]), math.NaN())
	} else if err = s.SetGauge(string(args[2]), value); err == nil {
		w.Simple("OK")
	}
	if err != nil {
		w.Error("ERR " + err.Error())
	}
}

// forms lists the options of each form of HISTORY.
var forms = map[string][]string{
	"": {"NODE", "SINCE", "UNTIL", "STEP"}, "PICTURE": {"AT"}, "CURVES": {"NODE", "SINCE", "UNTIL"}, "EVENTS": {"SINCE", "UNTIL"},
}

// selection is the arguments of HISTORY.
type selection struct {
	form, node             string
	at, since, until, step int64
}

func parseSelection(args [][]byte, now int64) (sel selection, err error) {
	if len(args) > 0 && len(args[0]) > 0 && forms[strings.ToUpper(string(args[0]))] != nil {
		sel.form, args = strings.ToUpper(string(args[0])), args[1:]
	}
	times := map[string]int64{}
	for pair := range slices.Chunk(args, 2) {
		name := strings.ToUpper(string(pair[0]))
		if len(pair) < 2 || !slices.Contains(forms[sel.form], name) {
			expected := strings.Join(forms[sel.form], " or ") + ", with a value"
			if sel.form == "" {
				expected += "; or begin with PICTURE, CURVES or EVENTS"
			}
			return sel, fmt.Errorf("syntax error at %.32q: expected %s", pair[0], expected)
		}
		switch n, ok := resp.ParseInt(pair[1]); {
		case name == "NODE":
			sel.node = string(pair[1])
		case name == "STEP" && (!ok || n < 1 || n > 3600):
			return sel, fmt.Errorf("STEP %.32q must be 1 to 3600 seconds", pair[1])
		case name == "STEP":
			sel.step = n * second
		case !ok || n > now/2000 && n < now/500 || n > now*500 && n/2e6 < now: // seconds, microseconds, nanoseconds
			return sel, fmt.Errorf("%s %.32q must be Unix milliseconds, such as %d, or negative for milliseconds ago", name, pair[1], now)
		case n < 0:
			times[name] = max(now+n, 1)
		default:
			times[name] = max(n, 1)
		}
	}
	sel.at, sel.until = times["AT"], min(cmp.Or(times["UNTIL"], now), now)
	sel.since = sel.until - history.FineFor
	if sel.form == "EVENTS" {
		sel.since = 0
	}
	sel.since = cmp.Or(times["SINCE"], sel.since)
	if times["UNTIL"] != 0 && sel.since > times["UNTIL"] {
		return sel, fmt.Errorf("SINCE %d is after UNTIL %d", sel.since, times["UNTIL"])
	}
	sel.since = min(max(sel.since, now-history.Day), sel.until)
	return sel, nil
}

func (s *Service) history(args [][]byte, w *resp.Writer) error {
	sel, err := parseSelection(args, s.o.Now())
	var text []byte
	switch {
	case err != nil:
	case sel.form == "PICTURE":
		text, err = s.encodedClusterReport(sel.at)
	default:
		err = s.with(s.past, func(*viewer) (err error) { // one at a time
			switch sel.form {
			case "CURVES":
				text, err = s.curves(sel)
			case "EVENTS":
				text, err = s.events(sel)
			default:
				err = s.rows(sel, w)
			}
			return err
		})
	}
	if err == nil && text != nil {
		w.Bulk(text)
	}
	return err
}

// read gathers a piece of each node that matches, present or gone.
func (s *Service) read(members []diagnose.Member, q query, match func(id, addr string) bool) []*reply {
	found := map[string]*reply{}
	g := s.newGatherer(func(id, addr string) *query {
		if match != nil && !match(id, addr) {
			return nil
		}
		return new(q)
	}, func(r *reply) {
		if old := found[r.ID]; (match == nil || match(r.ID, r.Addr)) && (old == nil || len(old.Rows) < len(r.Rows)) {
			found[r.ID] = r
		}
	})
	g.lately = true
	g.gather(members, firstWait)
	return slices.SortedFunc(maps.Values(found), func(a, b *reply) int { return cmp.Compare(a.ID, b.ID) })
}

// readNode asks a node itself, and if that fails everybody else.
func (s *Service) readNode(name string, q query) (*reply, error) {
	match := func(id, addr string) bool { return addr == name || strings.HasPrefix(id, strings.ToLower(name)) }
	var named, others []diagnose.Member
	for _, m := range s.o.Members() {
		if match(m.ID, m.Addr) {
			named = append(named, m)
		} else {
			others = append(others, m)
		}
	}
	found := s.read(named, q, func(id, _ string) bool { return len(named) > 0 && id == named[0].ID })
	if len(found) == 0 {
		found = s.read(others, q, match)
	}
	switch {
	case len(named) > 1 || len(found) > 1:
		return nil, fmt.Errorf("%.64q fits several nodes: give more of the ID", name)
	case len(found) == 0:
		return nil, fmt.Errorf("no member has a history of %.64q: give a node ID, the beginning of one, or host:port", name)
	}
	return found[0], nil
}

func (s *Service) curves(sel selection) ([]byte, error) {
	q := query{From: sel.since, To: sel.until, Step: diagnose.StepFor(sel.since, sel.until)}
	of := func(r *reply) []diagnose.Curve {
		rows := history.Decode(r.Rows)
		if s.o.Unsharded && (sel.node == "") {
			rows = diagnose.ForUnshardedSum(rows)
		}
		return diagnose.Curves(r.Source, rows, q.From, q.To)
	}
	if sel.node != "" {
		r, err := s.readNode(sel.node, q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(diagnose.WithHitRatio(of(r)))
	}
	sum := []diagnose.Curve{}
	for _, r := range s.read(s.o.Members(), q, nil) {
		sum = diagnose.AddCurves(sum, of(r))
	}
	return json.Marshal(diagnose.WithHitRatio(sum))
}

func (s *Service) events(sel selection) ([]byte, error) {
	a, members := diagnose.New(0), s.o.Members()
	for _, r := range s.read(members, query{From: sel.until, To: sel.until, Before: sel.until - sel.since, Events: eventsEach(len(members))}, nil) {
		a.Add(r.Source, history.Decode(nil), r.Events, 0)
	}
	return json.Marshal(a.Events(listedEvents))
}

func (s *Service) rows(sel selection, w *resp.Writer) error {
	r, err := s.readNode(cmp.Or(sel.node, s.o.ID), query{From: sel.since, To: sel.until, Step: sel.step})
	if err != nil {
		return err
	}
	h := controlapi.History{Node: r.ID, Addr: r.Addr, OffsetMS: r.Clock.Offset, ClockMS: r.Clock.Error, Columns: []string{"at_ms", "span_ms"}, Gone: s.Gone()}
	for i := history.Commands; i < history.NumSeries; i++ {
		h.Columns = append(h.Columns, i.String())
	}
	for _, g := range r.Gauges[:min(len(r.Gauges), history.MaxGauges)] {
		h.Gauges = append(h.Gauges, controlapi.Gauge{Name: g.Name})
	}
	for row := range history.Decode(r.Rows) {
		at := row.At - h.OffsetMS
		h.Rows = append(h.Rows, append([]int64{at, row.Span}, row.V[history.Commands:]...))
		for i := range h.Gauges {
			g := &h.Gauges[i]
			if row.V[i] != 0 && row.End() >= r.Gauges[i].Since {
				g.AtMS, g.Values = append(g.AtMS, at), append(g.Values, row.Value(history.Series(i)))
			}
		}
	}
	controlapi.Write(w, h)
	return nil
}

// Gone lists the members that went within a day and are not back, latest first, as this node and
// those whose tracks it keeps have seen it.
func (s *Service) Gone() (out []controlapi.Gone) {
	listed, now := map[string]bool{}, s.o.Now()
	for _, m := range s.o.Members() {
		listed[m.ID] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.store.All() {
		for _, e := range slices.Backward(k.Events(now+k.Clock.Offset-history.Day, math.MaxInt64)) {
			if (e.Code == event.Dead || e.Code == event.Left) && !listed[e.Node] {
				listed[e.Node] = true
				out = append(out, controlapi.Gone{Node: e.Node, Addr: e.Addr, AtMS: e.AtMS - k.Clock.Offset, Dead: e.Code == event.Dead})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b controlapi.Gone) int { return cmp.Compare(b.AtMS, a.AtMS) })
	return out
}
