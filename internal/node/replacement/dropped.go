package replacement

import (
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// droppedFor is how long a silent member may return: as long as membership looks for it.
const droppedFor = time.Hour

// droppedMembers are the latest that this node has taken for dead, and that may be running beyond a cut.
type droppedMembers struct {
	mu   sync.Mutex
	list []droppedMember // the latest first, at most maxWitnesses
}

type droppedMember struct {
	topology.Member
	at      time.Time
	refused bool
}

// note follows a change of the View. silent says that no peer has answered lately. It returns the addresses of the
// members that are back.
func (d *droppedMembers) note(old, next *topology.View, members []membership.Peer, now time.Time, silent bool) (returned []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	// A refusal may come from a firewall around this node. That is ruled out while some member stays and is well.
	accompanied := !silent && 1 < count(members, membership.Alive)
	d.list = slices.DeleteFunc(d.list, func(m droppedMember) bool {
		_, back := next.Index(m.ID)
		if back {
			returned = append(returned, m.Addr())
		}
		ended := m.refused && now.Sub(m.at) > timing.Spell

		return back || (accompanied && (ended || now.Sub(m.at) > droppedFor))
	})

	for _, p := range members {
		_, was := old.Index(p.ID)
		if _, stays := next.Index(p.ID); was && !stays && p.Health == membership.Dead {
			d.list = slices.Insert(d.list, 0, droppedMember{p.Member, now, p.Refused})
		}
	}
	d.list = d.list[:min(len(d.list), maxWitnesses)]

	return returned
}

func (d *droppedMembers) any() bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	return len(d.list) > 0
}

func (d *droppedMembers) members() (members []topology.Member) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, m := range d.list {
		members = append(members, m.Member)
	}

	return members
}
