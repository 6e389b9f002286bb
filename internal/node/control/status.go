package control

import (
	"sync"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/stats"
)

// status answers STATUS.
func (s *Service) status() controlapi.Status {
	v, events := s.node.View(), s.events.since(0, maxEvents)
	st := controlapi.Status{Cluster: s.o.Cluster, View: hex(v.Hash()), Epoch: int64(v.Epoch()), SlotsOwned: v.Owned(), Pins: len(s.pins.slots(""))}
	var absent []controlapi.Absent
	var wg sync.WaitGroup
	wg.Go(func() { s.o.Summarize(&st) })  // ends with one round of questions
	wg.Go(func() { absent = s.absent() }) // ends within knockWait
	var settings toldSettings
	wg.Go(func() { settings = s.askSettings(v.Members()) }) // ends with one round of questions
	nodes := s.probedNodes()
	wg.Wait()
	digest := s.pins.Digest()
	st.Absent = absent
	st.Judge(nodes, hex(digest))
	st.NoteClasses()
	st.NoteDifferences(s.differences(nodes, settings))
	st.Recall(nodes, events, s.o.Now())
	return st
}

// Nodes lists all members, in the order of the View.
func (s *Service) Nodes() []controlapi.Node {
	state := s.node.State()

	return s.nodesOf(state, figuresTopic.AskAll(s.o.Members, state.View, nil))
}

// askedAtStart is the largest cluster in which a starting node asks all members for their figures.
// In a larger one that starts together, the connections for that would cost more than the start.
const askedAtStart = 8

// NotesAtStart returns the notes on overcommitted machines in a small cluster. The status has them at any size.
func (s *Service) NotesAtStart() []string {
	if s.node.View().Len() > askedAtStart {
		return nil
	}

	return controlapi.OvercommitNotes(s.Nodes())
}

// probedNodes is Nodes for which each member also tries its connections to the others. While one is
// frozen, all the healthy ones need ProbeWait for that, which must not count against them.
func (s *Service) probedNodes() []controlapi.Node {
	state := s.node.State()

	return s.nodesOf(state, reachTopic.AskAll(s.o.Members, state.View, "REACH"))
}

// nodesOf joins the members' answers to FIGURES with what this node knows of them.
func (s *Service) nodesOf(state State, answers []peer.Result[controlapi.Figures]) []controlapi.Node {
	v, peers := state.View, byID(state.Peers)
	total := 0.0
	for _, m := range v.Members() {
		total += m.PresentWeight()
	}
	nodes := []controlapi.Node{}
	for i, reply := range answers {
		m := v.Member(i)
		e := controlapi.Node{ID: m.ID.String(), Addr: m.Addr(), Zone: m.Zone, Self: m.ID == s.o.ID, State: m.State.String(),
			Health: membership.Alive.String(), Degraded: "no", Weight: m.Weight, OldWeight: m.Weight, Progress: m.Progress, Slots: v.OwnedBy(i)}
		if m.Weighing() {
			e.OldWeight = m.OldWeight
		}
		if p := peers[m.ID]; p != nil {
			e.Health, e.Degraded, e.RTTUs = HealthWord(p), degradedWord(p), p.RTT.Microseconds()
		}
		if fair := ring.Slots * m.PresentWeight(); fair > 0 {
			e.Share = float64(e.Slots) * total / fair
		}
		if v.Unsharded() {
			e.Role = controlapi.RoleReplica
			if e.Slots > 0 {
				e.Role = controlapi.RolePrimary
				e.Share = 1 // all slots are its fair share
			}
		}
		e.Figures = reply.Answer
		e.Answers = reply.Err == nil
		nodes = append(nodes, e)
	}
	return nodes
}

// figures are what this node reports about itself.
func (s *Service) figures(probe bool) controlapi.Figures {
	state, st, r, moved := s.node.State(), s.o.Engine.Stats(), s.changes.rates(), s.o.Transfer.Figures()
	keysLimit, bytesLimit := s.o.Transfer.Limits()
	digest := s.pins.Digest()
	f := controlapi.Figures{
		View: hex(state.View.Hash()), PinsDigest: hex(digest), ChangesOpen: len(s.OwnChanges()), UptimeMS: s.o.Now() - s.started,
		Keys: st.ServedKeys, Bytes: st.Bytes, MemoryLimit: st.MaxBytes, Clients: state.Sessions.Connected,
		CommandsPerSecond: r.commands, HitsPerSecond: r.hits, MissesPerSecond: r.misses,
		Transfers: true, Paused: s.o.Transfer.Paused(), KeysLimit: float64(keysLimit), BytesLimit: float64(bytesLimit),
		MovedKeys: int64(moved.Moved + moved.Pulled), MovedBytes: int64(moved.MovedBytes),
		WeightOrigin: s.o.Weight.origin(), WeightConfigured: s.o.Weight.configured, WeightKeeps: s.o.Weight.path != "",
	}
	f.Opening, f.Releasing = s.o.Barrier.Progress()
	f.Serving = st.ServedSlots
	s.node.FillFigures(&f, probe)
	return f
}

// fillStats adds the peers, pins, rates and running changes to the figures of the node.
func (s *Service) fillStats(st *stats.Node, want info.Selection) {
	if !want["Cluster"] && !want["Peers"] {
		return
	}

	m, r := &st.Member, s.changes.rates()
	m.HitsPerSec, m.MissesPerSec, m.Pins = r.hits, r.misses, len(s.pins.slots(""))
	m.MembersLost = s.lost.Load()
	for _, c := range s.OwnChanges() {
		m.Changes = append(m.Changes, stats.Change{ID: c.ID, Kind: c.Kind, Percent: c.Percent, Slots: c.Slots, SlotsDone: c.Done,
			Keys: c.Keys, Bytes: c.Bytes, KeysLeft: c.Left, KeysPerSec: c.Rate, Remaining: millis(c.ETAMS)})
	}
	for _, p := range s.node.State().Peers {
		if p.ID != s.o.ID {
			st.Peers = append(st.Peers, stats.Peer{ID: p.ID.String(), Addr: p.Addr(), State: p.State.String(), Health: p.Health.String(),
				Degraded: degradedWord(&p), RTT: p.RTT, DialRTT: p.DialRTT})
		}
	}
}

func byID(peers []membership.Peer) map[topology.NodeID]*membership.Peer {
	index := make(map[topology.NodeID]*membership.Peer, len(peers))
	for i := range peers {
		index[peers[i].ID] = &peers[i]
	}
	return index
}

// HealthWord is the health of a peer as operators see it: one that lives and serves
// badly is degraded.
func HealthWord(p *membership.Peer) string {
	if p.Health == membership.Alive && (p.Degraded || p.Failing) {
		return "degraded"
	}
	return p.Health.String()
}

// degradedWord says who finds a peer degraded: the peer itself, our requests, or both.
func degradedWord(m *membership.Peer) string {
	switch {
	case m.Degraded && m.Failing:
		return "both"
	case m.Degraded:
		return "self"
	case m.Failing:
		return "requests"
	}
	return "no"
}

// slots answers SLOTS [first [last]].
func (s *Service) slots(args []string) (any, error) {
	if len(args) > 2 {
		return nil, errSyntax
	}
	first, last, ok := uint16(0), uint16(ring.Slots-1), true
	if len(args) > 0 {
		first, last, ok = slotRange(args[0], args[len(args)-1])
	}
	if !ok {
		return nil, errBadSlot
	}
	pinned := map[uint16]bool{}
	for _, slot := range s.pins.slots("") {
		pinned[slot] = true
	}
	v := s.node.View()
	return s.gatherSlots(v, slotsTopic).Ranges(v, first, last, pinned), nil
}

func slotRange(from, to string) (first, last uint16, ok bool) {
	a, okA := resp.ParseInt([]byte(from))
	b, okB := resp.ParseInt([]byte(to))
	return uint16(a), uint16(b), okA && okB && 0 <= a && a <= b && b < ring.Slots
}

// packSlots lists the served slots with what they hold.
func (s *Service) packSlots() (out []byte) {
	for slot := range uint16(ring.Slots) {
		if s.o.Engine.Serving(slot) {
			st := s.o.Engine.SlotStats(slot)
			out = controlapi.AppendSlot(out, slot, st.Keys, st.Bytes)
		}
	}
	return out
}

// plan answers PLAN.
func (s *Service) plan(args []string) (any, error) {
	v := s.node.View()
	p, err := s.propose(v, args)
	if err != nil {
		return nil, err
	}
	return p.WithCurves(s.sizing().Nodes).Plan(s.Nodes(), s.gatherSlots(v, slotsTopic)), nil
}
