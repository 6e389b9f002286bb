package top

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// Options say what to show.
type Options struct {
	Sort   string // one of Sorts
	Filter string // rows must contain it, in any case
	Lang   string // of the top finding and the events
	Color  bool
	Every  time.Duration   // between snapshots
	Access diagnose.Access // for the commands that findings suggest
}

type figures = diagnose.Figures

// nodeColumns are named as the figures in JSON and in Member.Unlike.
var nodeColumns = []struct {
	name, title string
	format      func(float64) string
	value       func(*figures) float64
}{
	{"commands", "CMD/S", short[float64], func(f *figures) float64 { return float64(f.Commands) }},
	{"hit_ratio", "HITS", percent, func(f *figures) float64 { return f.HitRatio }},
	{"misses", "MISS/S", short[float64], func(f *figures) float64 { return float64(f.Misses) }},
	{"p99_us", "P99", micros, func(f *figures) float64 { return float64(f.P99Us) }},
	{"memory", "MEMORY", percent, memoryShare},
	{"evicted", "EVICT/S", short[float64], func(f *figures) float64 { return float64(f.Evicted) }},
	{"cpu_percent", "CPU%", short[float64], func(f *figures) float64 { return float64(f.CPUPercent) }},
	{"keys", "KEYS", short[float64], func(f *figures) float64 { return float64(f.Keys) }},
	{"clients", "CLIENTS", short[float64], func(f *figures) float64 { return float64(f.Clients) }},
	{"errors", "ERR/S", short[float64], func(f *figures) float64 { return float64(f.Errors) }},
	{"bytes_out", "OUT/S", size[float64], func(f *figures) float64 { return float64(f.BytesOut) }},
	{"rtt_us", "RTT", micros, func(f *figures) float64 { return float64(f.RTTUs) }},
	{"slots", "SLOTS", func(n float64) string { return fmt.Sprint(n) }, func(f *figures) float64 { return float64(f.Slots) }},
}

func memoryShare(f *figures) float64 {
	return float64(f.Memory) / float64(max(f.MemoryLimit, f.Memory, 1))
}

// Sorts lists the orders of nodes. The first puts those in trouble first, and figures descend.
func Sorts() []string {
	names := []string{"health", "addr"}
	for _, c := range nodeColumns {
		names = append(names, c.name)
	}
	return names
}

// condition is a member's state in a word. The lower the rank, the sooner it needs a look.
func condition(m *diagnose.Member) (word string, rank int, st style) {
	switch {
	case m.Bygone():
		return m.Health, 4, dim
	case m.Health != "alive":
		return m.Health, 0, red
	case m.State != "active":
		return m.State, 2, normal
	case m.Old:
		return "no data", 2, dim
	case len(m.Unlike) > 0:
		return "unlike", 1, yellow
	}
	return "ok", 3, normal
}

// Select returns the snapshot with its lists filtered, and the members sorted.
func (o Options) Select(s Snapshot) *Snapshot {
	lacks := func(texts ...string) bool {
		return !strings.Contains(strings.ToLower(strings.Join(texts, " ")), strings.ToLower(o.Filter))
	}
	s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m diagnose.Member) bool {
		word, _, _ := condition(&m)
		return lacks(m.Addr, word, m.Zone, roleWord(&m))
	})
	s.HotKeys = slices.DeleteFunc(slices.Clone(s.HotKeys), func(k controlapi.HotKey) bool { return lacks(k.Key, k.State, k.Addr, k.Source) })
	s.Changes = slices.DeleteFunc(slices.Clone(s.Changes), func(c controlapi.Change) bool { return lacks(c.Kind, c.Addr, c.PeerAddr) })
	s.Events = slices.DeleteFunc(slices.Clone(s.Events), func(e diagnose.Event) bool { return lacks(e.Says.In(o.Lang)) })
	slices.SortStableFunc(s.Members, func(a, b diagnose.Member) int { return cmp.Compare(o.place(&a), o.place(&b)) })
	s.Sentence, s.Also = o.Access.InFinding(s.Sentence), slices.Clone(s.Also)
	for i := range s.Also {
		s.Also[i] = o.Access.InFinding(s.Also[i])
	}
	return &s
}

// place is a member's sort key. Members arrive in the order of their addresses.
func (o Options) place(m *diagnose.Member) float64 {
	_, rank, _ := condition(m)
	if o.Sort == "health" {
		return float64(rank)
	}
	for _, c := range nodeColumns {
		if c.name == o.Sort && hasFigures(m) {
			return -c.value(&m.Figures)
		}
	}
	return 1
}

func hasFigures(m *diagnose.Member) bool { return !m.Old && m.State != "" }

func (t *table) add(id string, st style, cells ...string) {
	for i := range cells {
		cells[i] = clean(cells[i])
	}
	t.rows = append(t.rows, row{id, cells, st})
}

// tables are the sections below the top finding.
func (o Options) tables(all *Snapshot) []table {
	s := o.Select(*all)
	hot := table{name: "hot keys", columns: []column{{"HOT KEY", 0}, {"STATE", 0}, {"WANTED/S", 6}, {"READS/S", 6}, {"WRITES/S", 6},
		{"OWNER", 0}, {"SHARE", 5}, {"BYTES/S", 6}, {"LEVEL", 4}, {"SLOT", 5}, {"SOURCE", 0}}}
	for _, k := range s.HotKeys {
		hot.add(k.Source+" "+k.Key, normal, event.Printable(k.Key), k.State, short(k.WantedReads), short(k.OwnerReads), short(k.Writes),
			k.Addr, percent(k.Share), size(k.Bytes), k.Level, fmt.Sprint(k.Slot), k.Source)
	}
	moves := table{name: "moves", columns: []column{{"MOVE", 0}, {"NODE", 0}, {"DONE", 6}, {"SLOTS", 6}, {"KEYS/S", 6}, {"LEFT", 7}, {"WITH", 0}}}
	for _, c := range s.Changes {
		slots, rate, left := fmt.Sprint(c.Slots), short(c.Rate), "?"
		if c.Slots == 0 { // a join, drain or new weight: its transfers have rows of their own
			slots, rate = "-", "-"
		}
		switch {
		case c.Paused:
			left = "paused"
		case c.WaitsFor != "":
			left = "waits"
		case c.ETAMS >= 0:
			left = (time.Duration(c.ETAMS) * time.Millisecond).Round(time.Second).String()
		}
		moves.add(c.ID, normal, c.Kind, c.Addr, percent(c.Percent/100), slots, rate, left, cmp.Or(c.PeerAddr, c.WaitsFor))
	}
	events := table{name: "events", columns: []column{{"TIME", 0}, {"EVENT", 0}}}
	for _, e := range slices.Backward(s.Events) {
		events.add(fmt.Sprint(e.ID, e.Text), normal, clock(e.AtMS, s.AtMS), e.Says.In(o.Lang))
	}
	withRoles := slices.ContainsFunc(all.Members, func(m diagnose.Member) bool { return m.Role != "" })
	return []table{nodeTable(s.Members, withRoles), hot, moves, events}
}

// roleWord is "" unless the member belongs to an unsharded cluster.
func roleWord(m *diagnose.Member) string {
	switch m.Replica {
	case diagnose.ReplicaFilling:
		return "filling"
	case diagnose.ReplicaNone:
		return "spare"
	}

	return m.Role
}

func nodeTable(members []diagnose.Member, withRoles bool) table {
	t := table{name: "nodes", columns: []column{{"NODE", 0}, {"STATE   ", 0}}}
	if withRoles {
		t.columns = append(t.columns, column{"ROLE", 0})
	}
	for _, c := range nodeColumns {
		t.columns = append(t.columns, column{c.title, 6})
	}
	t.columns = append(t.columns, column{"ZONE", 0}, column{"ID", 0}, column{"VERSION", 0})
	for _, m := range members {
		word, _, st := condition(&m)
		cells := []string{m.Addr, word}
		if withRoles {
			cells = append(cells, cmp.Or(roleWord(&m), "-"))
		}
		for _, c := range nodeColumns {
			text := c.format(c.value(&m.Figures))
			if !hasFigures(&m) || c.name == "hit_ratio" && m.Figures.Hits+m.Figures.Misses == 0 {
				text = "-"
			} else if slices.Contains(m.Unlike, c.name) {
				text = "*" + text
			}
			cells = append(cells, text)
		}
		t.add(m.ID, st, append(cells, m.Zone, fmt.Sprintf("%.8s", m.ID), m.Version)...)
	}
	return t
}

// topFinding says what is wrong and what to do, and then the rest, which a small screen cuts off.
func (o Options) topFinding(s *Snapshot, width int) (lines []line) {
	say := func(st style, text string) {
		if text != "" {
			lines = append(lines, wrap(text, st, width)...)
		}
	}
	f := o.Access.InFinding(s.Sentence)
	title := strings.ToUpper(f.Level) + ": " + f.Title.In(o.Lang)
	if f.SinceMS > 0 {
		title += diagnose.Words{EN: " (since {0})", ZH: "（自 {0} 起）"}.With(clock(f.SinceMS, s.AtMS)).In(o.Lang)
	}
	say(cmp.Or(map[string]style{diagnose.OK: green, diagnose.Warning: yellow, diagnose.Critical: red}[f.Level], bold), title)
	details := f.Details
	if len(details) > 0 {
		say(normal, details[0].In(o.Lang))
		details = details[1:]
	}
	for i, step := range f.Steps {
		say(normal, fmt.Sprintf("%d. %s", i+1, step.Text.In(o.Lang)))
		if step.Command != "" {
			lines = append(lines, wrapCommand(step.Command, width)...)
		}
		if note := o.Access.PasswordNote(step.Command).In(o.Lang); note != "" {
			say(dim, "   "+note)
		}
	}
	for _, d := range details {
		say(normal, d.In(o.Lang))
	}
	say(normal, s.Order.In(o.Lang))
	if len(s.Timeline) > 0 {
		say(dim, diagnose.Words{EN: "What changed, earliest first:", ZH: "变化（按时间先后）："}.In(o.Lang))
	}
	for _, m := range s.Timeline {
		at := clock(m.AtMS, s.AtMS)
		if m.SameTime {
			at = diagnose.Words{EN: "at the same time:", ZH: "同时："}.In(o.Lang)
		}
		say(normal, m.Mark+"  "+at+" "+m.Text.In(o.Lang))
	}
	for _, also := range s.Also {
		say(normal, "- "+o.Access.InText(also.Title.In(o.Lang)))
	}
	if s.HotError != "" {
		say(dim, "Hot keys are not shown: "+s.HotError)
	}
	return lines
}

func (s *Snapshot) totals() line {
	t := &s.Total
	return line{fmt.Sprintf("%s  nodes %d  cmd/s %s  miss/s %s  keys %s  memory %s  %s%s", clock(s.AtMS, s.AtMS),
		s.present(), short(t.Commands), short(t.Misses), short(t.Keys), percent(memoryShare(t)), copied(t.Copies), clean(s.Cluster)), normal}
}

// copied is the part of the totals that gives the measured shares, if any.
func copied(c controlapi.Copies) string {
	switch {
	case c.OfKeys() < 0:
		return ""
	case c.OfReads() < 0:
		return "copied keys " + percent(c.OfKeys()) + "  "
	}

	return "copied keys " + percent(c.OfKeys()) + " reads " + percent(c.OfReads()) + "  "
}

// Text is a snapshot for a file or a pipe: no column is left out, and there are no escape sequences.
func (o Options) Text(s *Snapshot) string {
	const unlimited, latestEvents = 1 << 20, 10
	lines := append(o.topFinding(s, unlimited), line{}, s.totals())
	for _, t := range o.tables(s) {
		if t.name == "events" {
			t.rows = t.rows[:min(len(t.rows), latestEvents)]
		}
		if len(t.rows) > 0 {
			lines = append(append(lines, line{}), t.lines(unlimited, 0, len(t.rows), -1)...)
		}
	}
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.text + "\n")
	}
	return b.String()
}
