package controlapi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// recallFor is how long a status mentions members and keys that were lost.
const recallFor = time.Hour

// Judge completes a status, whose View and SlotsOwned are set, with the sums and the
// verdict that follow from its members.
func (s *Status) Judge(nodes []Node, pinsDigest string) {
	degraded := false
	problem := func(format string, args ...any) {
		degraded = true
		s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
	}
	view := prevailing(nodes, s.View, func(f *Figures) string { return f.View })
	pins := prevailing(nodes, pinsDigest, func(f *Figures) string { return f.PinsDigest })
	for i := range nodes {
		e := &nodes[i]
		s.Members++
		switch e.State {
		case topology.Joining.String(), topology.Warming.String():
			s.Joining++
		case topology.Draining.String():
			s.Draining++
		}
		if e.Slots > 0 {
			s.Owners++
		}
		if e.Role == RolePrimary {
			s.Primary = e.Addr
		} else if (e.Role == RoleReplica) && (e.State == topology.Active.String()) {
			s.Standbys++
		}
		if e.Health != "alive" {
			s.Suspect++
			problem("%s is %s", e.Addr, e.Health)
		}
		if !e.Answers {
			s.Unreachable++
			problem("%s does not answer", e.Addr)
			continue
		}
		f := &e.Figures
		if f.View != view {
			problem("%s has view %s", e.Addr, f.View)
		} else if f.PinsDigest != pins {
			problem("%s knows other pins", e.Addr)
		}
		if f.UnsteadyMS > 0 {
			problem("%s has weight 0 because it fell silent and was replaced twice; it takes its slots back if it runs steadily for another %d s (steady-after)",
				e.Addr, f.UnsteadyMS/1000)
		}
		addFigures(s, f)
		if e.Role != RoleReplica { // its memory is no further room for keys
			s.Bytes += f.Bytes
			s.MemoryLimit += f.MemoryLimit
		}
		for _, addr := range f.Unreached {
			if slices.ContainsFunc(nodes, func(o Node) bool { return o.Addr == addr && o.Answers }) {
				problem("%s cannot reach %s", e.Addr, addr)
			}
		}
		for _, note := range []string{weightNote(e), MemoryNote(e, nodes)} {
			if note != "" {
				s.Notes = append(s.Notes, note)
			}
		}
	}
	s.judgeCopies(nodes)
	s.judgeRules(nodes)
	s.Classes = ClassesOf(nodes).Classes
	s.Notes = append(s.Notes, OvercommitNotes(nodes)...)
	s.noteGoneSeeds(nodes)
	s.noteShortWaits(nodes)
	if s.SlotsOwned < ring.Slots {
		problem("%d slots have no owner", ring.Slots-s.SlotsOwned)
	}
	s.Withheld.SetShare(s.Keys)
	s.HitRatio = ratio(s.HitsPerSecond, s.MissesPerSecond)
	s.State = StateOK
	moving := s.Joining+s.Draining+s.SlotsOpening+s.SlotsReleasing+s.Changes > 0 || s.SlotsServed < ring.Slots && s.Unreachable == 0
	switch {
	case degraded:
		s.State = StateDegraded
	case moving:
		s.State = StateChanging
	}
	if moving {
		s.Problems = append(s.Problems, fmt.Sprintf("%d nodes are joining, %d leaving; %d slots of %d are served, %d wait for agreement; %d changes run",
			s.Joining, s.Draining, s.SlotsServed, ring.Slots, s.SlotsOpening, s.Changes))
	}
}

// prevailing returns what the members are compared with. That is the asked member's own value, unless
// most have another: then it is the one to be named, and not all the others.
func prevailing(nodes []Node, own string, of func(*Figures) string) string {
	votes := map[string]int{}
	for i := range nodes {
		if nodes[i].Answers {
			votes[of(&nodes[i].Figures)]++
		}
	}

	for value, count := range votes {
		// If nobody has own any more, it has changed during the question, and the status is out of date.
		if 2*count > len(nodes) && votes[own] > 0 {
			return value
		}
	}

	return own
}

func addFigures(s *Status, f *Figures) {
	s.SlotsServed += f.Serving
	s.SlotsOpening += f.Opening
	s.SlotsReleasing += f.Releasing
	s.Keys += f.Keys
	s.Withheld.Add(f.Withheld)
	s.Copies.Add(f.Copies)
	s.CommandsPerSecond += f.CommandsPerSecond
	s.HitsPerSecond += f.HitsPerSecond
	s.MissesPerSecond += f.MissesPerSecond
	s.Changes += f.ChangesOpen
	s.Paused = s.Paused || f.Paused
}

func ratio(hits, misses float64) float64 {
	if hits+misses <= 0 {
		return 1
	}
	return hits / (hits + misses)
}

// weightNote says where a member's weight comes from if that is not its configuration;
// "" otherwise, and where it does not tell.
func weightNote(e *Node) string {
	f := &e.Figures
	switch f.WeightOrigin {
	case WeightKept:
		return fmt.Sprintf("%s has weight %g, set at run time and kept in its data directory; its configuration says %g", e.Addr, e.Weight, f.WeightConfigured)
	case WeightSet:
		return fmt.Sprintf("%s has weight %g, set at run time, until it restarts; its configuration says %g", e.Addr, e.Weight, f.WeightConfigured)
	}
	return ""
}

// MemoryNote warns of a member that has less than two thirds of the memory per
// weight that the median member has, and says which weight would fit.
func MemoryNote(e *Node, nodes []Node) string {
	if e.Role != "" {
		return smallReplicaNote(e, nodes)
	}

	var perWeight []float64
	for i := range nodes {
		if n := &nodes[i]; n.Weight > 0 && n.Figures.MemoryLimit > 0 {
			perWeight = append(perWeight, float64(n.Figures.MemoryLimit)/n.Weight)
		}
	}
	if len(perWeight) == 0 || e.Figures.MemoryLimit == 0 {
		return ""
	}
	slices.Sort(perWeight)
	fits := float64(e.Figures.MemoryLimit) / perWeight[len(perWeight)/2]
	if fits >= e.Weight*2/3 {
		return ""
	}
	return fmt.Sprintf("%s has too little memory for weight %g and will evict before the others: run `ringcache cluster weight %[1]s %.2[3]g`, or set weight to auto on every node", e.Addr, e.Weight, fits)
}

// smallReplicaNote is MemoryNote for an unsharded cluster, in which every member holds all keys, whatever its weight.
func smallReplicaNote(e *Node, nodes []Node) string {
	i := slices.IndexFunc(nodes, func(n Node) bool { return n.Role == RolePrimary })
	if (i < 0) || (e.Figures.MemoryLimit == 0) || (e.Figures.MemoryLimit >= nodes[i].Figures.MemoryLimit*9/10) {
		return ""
	}

	return fmt.Sprintf("%s has less memory than the primary, %s, and cannot hold all of its keys: give all nodes the same max-memory",
		e.Addr, nodes[i].Addr)
}

// Recall adds what the latest events say of members that died and are not back, and
// of keys that a drain dropped. now is in ms.
func (s *Status) Recall(nodes []Node, events []Event, now int64) {
	accounted := map[string]bool{} // by ID and by address: is a member, or has a later event
	for i := range nodes {
		accounted[nodes[i].ID], accounted[nodes[i].Addr] = true, true
	}
	for _, e := range slices.Backward(events) {
		age := (time.Duration(now-e.AtMS) * time.Millisecond).Round(time.Second)
		switch {
		case age > recallFor:
			return
		case e.Kind == EventLoss:
			s.Notes = append(s.Notes, fmt.Sprintf("%v ago, %s %s", age, cmp.Or(e.Addr, "a member"), e.Text))
		case e.Kind == "member", e.Code == event.Forgotten:
			if e.Text == TextDead && !accounted[e.Node] && !accounted[e.Addr] {
				s.Lost = append(s.Lost, e.Addr)
				s.Notes = append(s.Notes, fmt.Sprintf("%s was lost %v ago: it was taken for dead and has not come back", e.Addr, age))
			}
			accounted[e.Node], accounted[e.Addr] = true, true
		}
	}
}

// moving tells whether slots or keys are on their way to or from a member.
func (e *Node) moving() bool {
	return e.State != topology.Active.String() || e.Figures.Opening+e.Figures.Releasing+e.Figures.ChangesOpen > 0
}

// Unreplicated says why the death of a member would lose keys in spite of copies; ""
// if it would not.
func Unreplicated(nodes []Node) string {
	for i := range nodes {
		switch e := &nodes[i]; {
		case !e.Answers:
			return e.Addr + " does not answer"
		case e.moving() || e.Figures.View != nodes[0].Figures.View:
			return e.Addr + " is moving slots or keys"
		case e.Figures.CopiesMissing > 0:
			why := fmt.Sprintf("%s is still copying %d slots", e.Addr, e.Figures.CopiesMissing)
			if refill := e.Figures.Copies.Refill(); refill != "" {
				why += ": " + refill
			}
			return why
		}
	}
	return ""
}
