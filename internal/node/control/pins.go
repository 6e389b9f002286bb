package control

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// Pins returns the pins of a View of these members.
func (s *Service) Pins(members []topology.Member) []ring.Pin {
	records := s.pins.Records()
	return topology.ResolvePins(records, members)
}

var errUnshardedPin = errors.New("this cluster has placement unsharded, so all keys have one owner and none can be pinned; " +
	"to keep a node from owning them, give it weight 0")

// PinnedHere tells whether a slot is pinned to this node.
func (s *Service) PinnedHere() bool {
	records := s.pins.Records()
	return slices.ContainsFunc(records, func(r topology.PinRecord) bool { return slices.Contains(r.Nodes, s.o.ID) })
}

// pin pins slots to nodes, unpins the freed ones, and adopts the View that follows.
func (s *Service) pin(slots []uint16, nodes []topology.NodeID, group string, freed []uint16) error {
	var changed ring.SlotSet
	for _, slot := range slices.Concat(slots, freed) {
		changed.Add(slot)
	}

	planned := slices.DeleteFunc(slices.Clone(s.pins.Records()), func(r topology.PinRecord) bool { return changed.Has(r.Slot) })
	for _, slot := range slots {
		planned = append(planned, topology.PinRecord{Slot: slot, Nodes: nodes})
	}
	if err := s.checkRoom(s.node.View().Members(), planned); err != nil {
		return err
	}

	if len(freed) > 0 {
		s.pins.write(freed, nil, "")
	}
	if len(slots) > 0 {
		s.pins.write(slots, nodes, group)
	}
	s.node.Rebuild(true)

	return nil
}

// listPins lists the pins with those who own the slots now.
func (s *Service) listPins() []controlapi.Pin {
	records := s.pins.Records()
	v := s.node.View()
	out := []controlapi.Pin{}
	for i := range records {
		r := &records[i]
		if len(r.Nodes) == 0 {
			continue
		}
		p := controlapi.Pin{Slot: int(r.Slot), Group: r.Group, By: r.Writer.String(), AtMS: int64(r.Stamp)}
		for _, id := range r.Nodes {
			p.Nodes = append(p.Nodes, id.String())
		}
		if m := v.OwnerMember(r.Slot); m != nil {
			p.Owner = m.ID.String()
		}
		out = append(out, p)
	}
	return out
}

// slotList reads "5" or "5-9".
func slotList(text string) (first, last uint16, ok bool) {
	if from, to, ranged := strings.Cut(text, "-"); ranged {
		return slotRange(from, to)
	}
	return slotRange(text, text)
}

// pinRange answers PIN <slots> <node>.
func (s *Service) pinRange(user, list, name string) error {
	if s.node.View().Unsharded() {
		return errUnshardedPin
	}

	first, last, ok := slotList(list)
	if !ok {
		return errSlotList
	}
	m, err := controlapi.FindMember(s.node.View(), name)
	if err != nil {
		return err
	}
	var slots []uint16
	for slot := first; slot <= last; slot++ {
		slots = append(slots, slot)
	}
	if err := s.pin(slots, []topology.NodeID{m.ID}, "", nil); err != nil {
		return err
	}
	s.record(m, event.New(event.Pinned, first, last).By(user))
	s.o.Logger.Info("slots pinned by a client", "first", first, "last", last, "to", m.Addr())
	return nil
}

// unpinRange answers UNPIN <slots> with the number of slots that were pinned.
func (s *Service) unpinRange(user, list string) (int, error) {
	first, last, ok := slotList(list)
	if !ok {
		return 0, errSlotList
	}
	return s.unpin(user, slices.DeleteFunc(s.pins.slots(""), func(slot uint16) bool { return slot < first || slot > last }))
}

func (s *Service) unpin(user string, slots []uint16) (int, error) {
	if len(slots) > 0 {
		if err := s.pin(nil, nil, "", slots); err != nil {
			return 0, err
		}
		s.record(nil, event.New(event.Unpinned, len(slots)).By(user))
		s.o.Logger.Info("slots unpinned by a client", "slots", len(slots))
	}
	return len(slots), nil
}

// group answers GROUP <name> <node>[,<node>...] <tag> [<tag> ...] with the number
// of slots that the tags lie in. It replaces a group of the same name.
func (s *Service) group(user, name, members string, tags []string) (int, error) {
	if s.node.View().Unsharded() {
		return 0, errUnshardedPin
	}

	var nodes []topology.NodeID
	var faults []string
	for text := range strings.SplitSeq(members, ",") {
		m, err := controlapi.FindMember(s.node.View(), text)
		if err != nil {
			faults = append(faults, err.Error())
			continue
		}
		nodes = append(nodes, m.ID)
	}
	r := topology.PinRecord{Group: name, Nodes: nodes}
	if err := r.Validate(); err != nil {
		faults = append(faults, strings.TrimPrefix(err.Error(), "pin of slot 0: "))
	}
	if name == "" {
		faults = append(faults, "a group needs a name")
	}
	if len(faults) > 0 {
		return 0, errors.New(strings.Join(faults, "; "))
	}
	taken := map[uint16]bool{}
	for _, tag := range tags {
		taken[ring.Slot([]byte(tag))] = true
	}
	slots := slices.Sorted(maps.Keys(taken))
	gone := slices.DeleteFunc(s.pins.slots(name), func(slot uint16) bool { return taken[slot] })
	if err := s.pin(slots, nodes, name, gone); err != nil {
		return 0, err
	}
	s.record(nil, event.New(event.Grouped, name, len(slots), len(nodes)).By(user))
	s.o.Logger.Info("group of nodes set by a client", "group", name, "slots", len(slots), "nodes", len(nodes))
	return len(slots), nil
}

// ungroup answers UNGROUP <name> with the number of slots that the group had.
func (s *Service) ungroup(user, name string) (int, error) {
	if name == "" {
		return 0, errors.New("a group has a name")
	}
	return s.unpin(user, s.pins.slots(name))
}

// propose adds PIN <slots> <node> and UNPIN <slots> to the changes that operate can plan.
func (s *Service) propose(v *topology.View, args []string) (*controlapi.Proposal, error) {
	pinning := strings.EqualFold(args[0], "PIN") && len(args) == 3
	if !pinning && !(strings.EqualFold(args[0], "UNPIN") && len(args) == 2) {
		return controlapi.Planner{Cluster: s.o.Cluster, View: v, Place: s.node.Place}.Propose(args)
	}
	first, last, ok := slotList(args[1])
	if !ok {
		return nil, errSlotList
	}
	pins := slices.DeleteFunc(slices.Clone(v.Pins()), func(p ring.Pin) bool { return first <= p.Slot && p.Slot <= last })
	if pinning {
		m, err := controlapi.FindMember(v, args[2])
		if err != nil {
			return nil, err
		}
		for slot, id := first, m.ID.String(); slot <= last; slot++ {
			pins = append(pins, ring.Pin{Slot: slot, Node: id})
		}
	}
	next, err := topology.NewView(v.Params(), v.Placement(), v.Members(), pins)
	return controlapi.Between(strings.ToLower(strings.Join(args, " ")), v, next), err
}
