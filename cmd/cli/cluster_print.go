package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// bytesText writes a size with one digit behind the point.
func bytesText(n int64) string {
	f := float64(n)
	for _, unit := range []string{"b", "kb", "mb", "gb"} {
		if f < 1024 {
			if unit == "b" {
				return fmt.Sprintf("%db", n)
			}
			return fmt.Sprintf("%.1f%s", f, unit)
		}
		f /= 1024
	}
	return fmt.Sprintf("%.1ftb", f)
}

// memoryText is what is taken, of how much if there is a limit.
func memoryText(used, limit int64) string {
	if limit <= 0 {
		return bytesText(used)
	}
	return bytesText(used) + " of " + bytesText(limit)
}

func percentText(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) }

func shortID(id string) string { return id[:min(len(id), 8)] }

func yes(v bool, text string) string {
	if v {
		return text
	}
	return ""
}

func statusTable(w io.Writer, s controlapi.Status) {
	fmt.Fprintf(w, "cluster\t%s\n", s.Cluster)
	fmt.Fprintf(w, "state\t%s\n", s.State)
	for _, p := range s.Problems {
		fmt.Fprintf(w, "\t%s\n", p)
	}
	f := s.Finding
	// "unknown" is said of a node's first second, before it has any history. The lines below need none.
	if f.Rule != "" && f.Rule != "ok" && f.Rule != "unknown" {
		fmt.Fprintf(w, "finding\t%s: %s\n", f.Level, pasteable(w, f.Title))
	}
	if s.State == controlapi.StateOK && (f.Level == diagnose.Warning || f.Level == diagnose.Critical) {
		fmt.Fprintln(w, pasteable(w, "\tthe state is ok because all slots are served, but this needs attention; `ringcache top` says what to do"))
	}
	for _, text := range s.Notes {
		fmt.Fprintf(w, "note\t%s\n", pasteable(w, text))
	}
	troubleLines(w, &s)
	if s.Primary != "" {
		fmt.Fprintf(w, "members\t%d, unsharded: %s is the primary, and %d can take over\n", s.Members, s.Primary, s.Standbys)
	} else {
		fmt.Fprintf(w, "members\t%d, %d own slots\n", s.Members, s.Owners)
	}
	fmt.Fprintf(w, "slots\t%d owned, %d served\n", s.SlotsOwned, s.SlotsServed)
	fmt.Fprintf(w, "view\t%s, epoch %d\n", s.View, s.Epoch)
	fmt.Fprintf(w, "keys\t%d\n", s.Keys)
	fmt.Fprint(w, yes(s.Changes > 0, "moving\tkeys that have yet to move are served, but not counted\n"))
	copiesLine(w, s.Copies)
	if refill := s.Copies.Refill(); refill != "" {
		fmt.Fprintf(w, "refill\t%s\n", refill)
	}
	fmt.Fprintf(w, "memory\t%s (entries and replicas, without buffers)\n", memoryText(s.Bytes, s.MemoryLimit))
	classLines(w, s.Classes)
	fmt.Fprintf(w, "commands\t%.0f/s\n", s.CommandsPerSecond)
	fmt.Fprintf(w, "reads\t%.0f hits/s, %.0f misses/s%s\n", s.HitsPerSecond, s.MissesPerSecond,
		yes(s.HitsPerSecond+s.MissesPerSecond > 0, ", "+percentText(s.HitRatio)+" hits"))
	fmt.Fprintf(w, "pins\t%d slots\n", s.Pins)
	fmt.Fprintf(w, "changes\t%d%s\n", s.Changes, yes(s.Paused, ", paused"))
}

// copiesLine prints the shares that were measured, if any.
func copiesLine(w io.Writer, c controlapi.Copies) {
	if c.OfKeys() < 0 {
		return
	}

	fmt.Fprintf(w, "copies\t%s of the keys%s have one\n", percentText(c.OfKeys()),
		yes(c.OfReads() >= 0, " and "+percentText(c.OfReads())+" of the reads"))
}

// withheldText describes the saved entries that read as absent; "" if there are none.
func withheldText(s *controlapi.Status) string {
	const advice = "; see `ringcache cluster trust --help`"

	switch {
	case s.Withheld.Slots > 0:
		return s.Withheld.String() + advice
	}

	return ""
}

// troubleLines prints what may be amiss in any state.
func troubleLines(w io.Writer, s *controlapi.Status) {
	if n := s.Fading.Slots; n > 0 {
		fmt.Fprintf(w, "fading\t%d slots: entries that may be old go within ten minutes\n", n)
	}
	if text := withheldText(s); text != "" {
		fmt.Fprintf(w, "withheld\t%s\n", text)
	}
	if n := s.Fading.AgeingSlots; n > 0 {
		fmt.Fprintf(w, "fading\t%d slots: entries that a linked cluster may have changed go within ten minutes\n", n)
	}
	for _, l := range s.Losses {
		where := strings.Join(l.Addrs[:min(len(l.Addrs), 3)], ", ") + yes(len(l.Addrs) > 3, " and others")
		fmt.Fprintf(w, "lost\t%d keys%s, last at %s: %s\n", l.Keys, yes(where != "", " on "+where), time.UnixMilli(l.AtMS).Format(time.TimeOnly), l.Text)
	}
	for _, l := range s.Links {
		if l.State == controlapi.LinkUp {
			continue
		}
		heard := (time.Duration(l.HeardMS) * time.Millisecond).Round(time.Second)
		fmt.Fprintf(w, "link\t%s is %s, not heard for %v; it is owed %d keys%s%s\n", l.Name, l.State, heard, l.OwedKeys,
			yes(l.OwedSlots > 0, fmt.Sprintf(" and the ageing of %d slots", l.OwedSlots)), yes(l.Problem != "", ": "+l.Problem))
	}
}

func nodesTable(w io.Writer, nodes []controlapi.Node) {
	fmt.Fprintln(w, "ID\tADDR\tSTATE\tHEALTH\tWEIGHT\tSLOTS\tSHARE\tKEYS\tMEMORY\tCOMMANDS/S\tMISSES/S\tCLIENTS\tUP\tZONE\tVERSION")
	for i := range nodes {
		n := &nodes[i]
		state := n.State
		if n.Progress > 0 {
			state += " " + percentText(n.Progress)
		}
		if n.Role != "" {
			state += " " + n.Role
		}
		health := n.Health
		if n.Degraded != "no" && n.Degraded != "" {
			health += " (" + n.Degraded + ")"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%.2f", shortID(n.ID), n.Addr, state, health, weightText(n), n.Slots, n.Share)
		f := &n.Figures
		if !n.Answers {
			fmt.Fprintf(w, "\tno answer\t\t\t\t\t\t%s\t\n", n.Zone)
			continue
		}
		fmt.Fprintf(w, "\t%d\t%s\t%.0f\t%.0f\t%d\t%s\t%s\t%s\n", f.Keys, memoryText(f.Bytes, f.MemoryLimit), f.CommandsPerSecond, f.MissesPerSecond, f.Clients,
			(time.Duration(f.UptimeMS) * time.Millisecond).Round(time.Second), n.Zone, cmp.Or(f.Version, "earlier"))
	}
}

// weightText is the weight, on the way to another one both, and whether it is not
// that of the configuration.
func weightText(n *controlapi.Node) string {
	text := fmt.Sprintf("%g", n.Weight)
	if n.OldWeight != n.Weight && n.Progress > 0 {
		text = fmt.Sprintf("%g->%g", n.OldWeight, n.Weight)
	}
	if o := n.Figures.WeightOrigin; o == controlapi.WeightSet || o == controlapi.WeightKept {
		text += " (" + o + ")"
	}
	return text
}

func slotsTable(w io.Writer, ranges []controlapi.SlotRange) {
	fmt.Fprintln(w, "SLOTS\tOWNER\tKEYS\tBYTES\t")
	for _, r := range ranges {
		owner := cmp.Or(r.Addr, "nobody")
		var notes []string
		if r.Pinned {
			notes = append(notes, "pinned")
		}
		if n := r.Last - r.First + 1; r.Served < n {
			notes = append(notes, fmt.Sprintf("%d of %d served by the owner", r.Served, n))
		}
		fmt.Fprintf(w, "%d-%d\t%s\t%d\t%s\t%s\n", r.First, r.Last, owner, r.Keys, bytesText(r.Bytes), strings.Join(notes, ", "))
	}
}

func pinsTable(w io.Writer, pins []controlapi.Pin) {
	fmt.Fprintln(w, "SLOT\tPINNED TO\tOWNER\tGROUP\tSINCE")
	for _, p := range pins {
		to := make([]string, len(p.Nodes))
		for i, id := range p.Nodes {
			to[i] = shortID(id)
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", p.Slot, strings.Join(to, ","), shortID(p.Owner), p.Group, timeText(p.AtMS))
	}
}

func timeText(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02 15:04:05") }

func eventsTable(w io.Writer, events []controlapi.Event) {
	fmt.Fprintln(w, "TIME\tKIND\tNODE\tWHAT")
	for i := range events {
		fmt.Fprintln(w, eventLine(&events[i], "\t"))
	}
}

func eventLine(e *controlapi.Event, sep string) string {
	node := cmp.Or(e.Addr, "-")
	return strings.Join([]string{time.UnixMilli(e.AtMS).Format("2006-01-02 15:04:05.000"), e.Kind, node, e.Text + yes(e.User != "", " (by user "+e.User+")")}, sep)
}

func planTable(w io.Writer, p controlapi.Plan) {
	fmt.Fprintf(w, "change\t%s%s\n", p.Change, yes(!p.Exact, " (an estimate: the slots depend on the IDs of the new nodes)"))
	fmt.Fprintf(w, "moves\t%d slots, %d keys (%s), %s\n", p.Slots, p.Keys, percentText(p.Share), bytesText(p.Bytes))
	o := &p.Origin
	if p.KeysLimit > 0 || p.BytesLimit > 0 {
		fmt.Fprintf(w, "duration\t%s at %.0f keys/s and %s/s from each source%s\n", (time.Duration(p.DurationMS) * time.Millisecond).Round(100*time.Millisecond), p.KeysLimit, bytesText(int64(p.BytesLimit)),
			yes(p.Adaptive, " (an estimate: the pace follows the latency of requests)"))
	} else {
		fmt.Fprintf(w, "duration\tat once: keys do not follow their slots\n")
	}
	fmt.Fprintf(w, "origin\t%.1f misses/s now, %.1f expected meanwhile, %.1f at worst (%.1f reads/s are for what moves)\n", o.Now, o.Expected, o.Worst, o.Moving)
	if o.ByCurve {
		fmt.Fprintf(w, "afterwards\t%.1f misses/s: the hit ratio goes from %s to %s, by the miss-ratio curves\n", o.After, ratioText(o.HitRatioNow), ratioText(o.HitRatioAfter))
	}
	if p.KeysEvicted > 0 {
		fmt.Fprintf(w, "no room\tfor about %d keys, the coldest first: reads of them would miss\n", p.KeysEvicted)
	}
	for _, text := range p.Warnings {
		fmt.Fprintf(w, "warning\t%s\n", pasteable(w, text))
	}
	for _, text := range p.Notes {
		fmt.Fprintf(w, "note\t%s\n", pasteable(w, text))
	}
	fmt.Fprintln(w, "\nNODE\tSLOTS\tAFTER\tKEYS\tAFTER\tBYTES\tAFTER")
	for _, n := range p.Nodes {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%s\t%s\n", n.Addr, n.SlotsBefore, n.SlotsAfter, n.KeysBefore, n.KeysAfter, bytesText(n.BytesBefore), bytesText(n.BytesAfter))
	}
	if len(p.Moves) == 0 {
		return
	}
	fmt.Fprintln(w, "\nFROM\tTO\tSLOTS\tKEYS\tBYTES")
	for _, m := range p.Moves {
		to := cmp.Or(m.ToAddr, "nobody")
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\n", m.FromAddr, to, m.Slots, m.Keys, bytesText(m.Bytes))
	}
}

// changeLines are the bars of changes.
func changeLines(changes []controlapi.Change) (lines []string) {
	for i := range changes {
		c := &changes[i]
		name := c.Kind + " " + c.Addr
		if c.PeerAddr != "" {
			name += " with " + c.PeerAddr
		}
		var parts []string
		if c.Slots > 0 {
			parts = append(parts, fmt.Sprintf("%d of %d slots", c.Done, c.Slots))
		}
		if c.Keys > 0 || c.Left > 0 {
			parts = append(parts, fmt.Sprintf("%d keys", c.Keys), bytesText(c.Bytes), fmt.Sprintf("%.0f keys/s", c.Rate))
		}
		switch {
		case c.Paused:
			parts = append(parts, "paused")
		case c.WaitsFor != "":
			parts = append(parts, "waits for "+c.WaitsFor)
		case c.ETAMS >= 0 && c.Percent < 100:
			parts = append(parts, (time.Duration(c.ETAMS)*time.Millisecond).Round(time.Second).String()+" left")
		}
		lines = append(lines, barLine(name, c.Percent/100, strings.Join(parts, ", ")))
	}
	return lines
}

// watcher shows changes as bars, or without a terminal as a line for every ten per cent.
type watcher struct {
	bars    *bars
	out     io.Writer
	asJSON  bool
	running int
	tenths  map[string]int
}

func (w *watcher) look(changes []controlapi.Change) error {
	w.running = len(changes)
	seen := map[string]int{}
	for i := range changes {
		c := &changes[i]
		tenth := int(c.Percent / 10)
		seen[c.ID] = tenth
		if before, known := w.tenths[c.ID]; known && before == tenth {
			continue
		}
		switch {
		case w.asJSON:
			if err := json.NewEncoder(w.out).Encode(c); err != nil {
				return err
			}
		case !w.bars.terminal:
			if _, err := fmt.Fprintln(w.out, c.ID+" "+changeLines(changes[i : i+1])[0]); err != nil {
				return err
			}
		}
	}
	w.tenths = seen
	if !w.asJSON {
		w.bars.show(changeLines(changes))
	}
	return nil
}
