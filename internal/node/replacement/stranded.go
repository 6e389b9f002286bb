package replacement

import (
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A stranded node has started without reaching any of its seeds: a new pod that the network policy does not admit
// yet, or a node that restarts during a cut. It soon serves all slots by itself, without their keys or with old ones.
// No witness has ever had it, so none is asked. When it finds the members, it stops serving until they have agreed,
// as a node that joins would.

// strandedFor is as long as /readyz?refilled keeps clients away from such a node.
const strandedFor = time.Minute

func (m *machine) takeSeeds(failed bool) {
	switch {
	case failed && !m.hasMembers() && ((m.state == connected) || (m.state == stranded)):
		m.enter(stranded)
	case m.state == stranded:
		m.enter(connected)
	}
}

func (m *machine) isNewlyStranded(now time.Time) bool {
	return (m.state == stranded) && (now.Sub(m.entered) < strandedFor)
}

// meet has a stranded node yield to the members of its next View, if they are a running cluster and do not join it.
func (m *machine) meet(members []topology.Member) {
	running := 0
	for _, member := range members {
		if (member.ID != m.self) && (member.State != topology.Joining) {
			running++
		}
	}

	// A node that has long been alone may be the one with the clients, so it does not yield to a single other.
	if ((running > 1) && (m.state == stranded)) || ((running == 1) && m.isNewlyStranded(m.now)) {
		m.emit(effect{kind: doStartAfresh})
	}
}
