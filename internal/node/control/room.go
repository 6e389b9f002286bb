package control

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/lib/bytesize"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// A member whose policy may not evict has to drop the keys that arrive when it is full. So an order that moves slots
// is refused unless each member that gains some has room for them.

var (
	roomTopic      = peer.Topic[peer.None, memberRoom]{Name: "ROOM"}
	protectedTopic = peer.Topic[int, string]{Name: "PROTECTED", Wait: countWait} // the question is an engine.Protection
)

// countWait is for a member that reads all its records.
const countWait = 30 * time.Second

type memberRoom struct {
	Policy   string            `json:"policy"`
	Protects engine.Protection `json:"protects"`
	Bytes    int64             `json:"bytes"`
}

func (s *Service) handleRoomQuestions() {
	eng := s.o.Engine
	roomTopic.Report(s.o.Members, func() memberRoom { return memberRoom{eng.Policy(), eng.Protects(), eng.RoomUnder(eng.MaxBytes())} })
	protectedTopic.Handle(s.o.Members, func(p int) (string, error) {
		packed, err := binary.Append(nil, binary.BigEndian, eng.ProtectedBytes(engine.Protection(p))[:])
		return string(packed), err
	})
}

// checkRoomWith is checkRoom for a change of one member.
func (s *Service) checkRoomWith(name string, change func(*topology.Member)) error {
	m, err := controlapi.FindMember(s.node.View(), name)
	if err != nil {
		return err
	}

	members := slices.Clone(s.node.View().Members())
	for i := range members {
		if members[i].ID == m.ID {
			change(&members[i])
		}
	}

	return s.checkRoom(members, s.pins.Records())
}

// checkRoom fails if keys would be dropped once these members have finished their changes, with these pins.
func (s *Service) checkRoom(members []topology.Member, pins []topology.PinRecord) error {
	now := s.node.View()
	rooms := roomTopic.AskAll(s.o.Members, now, peer.None{})
	protects := func(r peer.Result[memberRoom]) bool {
		return (r.Err == nil) && (r.Answer.Protects != engine.ProtectsNone)
	}
	if !slices.ContainsFunc(rooms, protects) {
		return nil
	}

	next, err := settledView(now, members, pins)
	if err != nil {
		return err
	}

	var faults []string
	protected := map[engine.Protection]*[ring.Slots]int64{}
	for i, answer := range rooms {
		m := now.Member(i)
		room := answer.Answer

		if !protects(answer) { // a silent member fails gatherProtected
			continue
		}

		if protected[room.Protects] == nil {
			if protected[room.Protects], err = s.gatherProtected(now, room.Protects); err != nil {
				return err
			}
		}

		before := bytesOf(now, m.ID, protected[room.Protects])
		after := bytesOf(next, m.ID, protected[room.Protects])
		if (after > before) && (after > room.Bytes) {
			faults = append(faults, fmt.Sprintf("%s would own %s of keys that its policy %s never evicts, and has room for %s",
				m.Addr(), bytesize.Format(after), room.Policy, bytesize.Format(room.Bytes)))
		}
	}

	if len(faults) > 0 {
		return fmt.Errorf("nothing was changed, since keys would be dropped: %s; "+
			"first add a node, raise max-memory, delete keys, or set a policy that evicts", strings.Join(faults, "; "))
	}

	return nil
}

// settledView places the slots as they will be when all drains, joins and changes of weights have ended.
func settledView(now *topology.View, members []topology.Member, pins []topology.PinRecord) (*topology.View, error) {
	members = slices.DeleteFunc(slices.Clone(members), func(m topology.Member) bool { return m.State == topology.Draining })
	for i := range members {
		if m := &members[i]; m.State == topology.Warming {
			m.State = topology.Active
			m.Progress = 0
			m.OldWeight = 0
		}
	}

	return topology.NewView(now.Params(), now.Placement(), members, topology.ResolvePins(pins, members))
}

// gatherProtected adds up the members' bytes for each slot. One that is moving has its entries on two of them.
func (s *Service) gatherProtected(v *topology.View, p engine.Protection) (*[ring.Slots]int64, error) {
	sums := new([ring.Slots]int64)
	for i, answer := range protectedTopic.AskAll(s.o.Members, v, int(p)) {
		if (answer.Err != nil) || (len(answer.Answer) != 8*ring.Slots) {
			return nil, errSilent(v.Member(i))
		}

		packed := []byte(answer.Answer)
		for slot := range sums {
			sums[slot] += int64(binary.BigEndian.Uint64(packed[8*slot:]))
		}
	}

	return sums, nil
}

func bytesOf(v *topology.View, id topology.NodeID, bySlot *[ring.Slots]int64) (sum int64) {
	for slot := range uint16(ring.Slots) {
		if v.OwnerID(slot) == id {
			sum += bySlot[slot]
		}
	}

	return sum
}

func errSilent(m *topology.Member) error {
	return replyError(replycode.Unavailable + " nothing was changed: " + m.Addr() + " did not answer, so it is unknown whether all keys would fit; try again")
}
