package node

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// compare looks for what a peer's View knows better: members unknown here are
// contacted, members that it lacks are dialled at once; where its pins differ, they
// are exchanged. It never blocks.
func (h *handovers) compare(from topology.NodeID, encoded []byte) {
	if h.n.membership() == nil {
		return
	}
	_, members, pins, err := topology.DecodeView(encoded)
	if err != nil {
		h.n.log.Debug("a peer's view", "error", err)
		return
	}
	own := h.n.View()
	if !slices.Equal(pins, own.Pins()) {
		h.n.control.PinsDiffer(from)
	}
	h.catchUp(from, encoded, members)
	theirs := make(map[topology.NodeID]bool, len(members))
	starting := 0
	for i := range members {
		theirs[members[i].ID] = true
		if members[i].State == topology.Joining {
			starting++
		}
	}
	if starting > fewStarting { // both are gathering news, so whom either lacks is no sign of a death or a split
		return
	}
	for i := range members {
		if _, known := own.Index(members[i].ID); !known && !h.n.hasNewsOf(members[i].ID) {
			h.n.meet(members[i].Addr())
		}
	}
	for _, m := range own.Members() {
		if !theirs[m.ID] && m.ID != h.n.id {
			h.n.membership().Out(m.ID, from)
		}
	}
}

// Gossip can miss a member. Until the next full exchange, seconds later, two members then
// disagree about owners, and a slot waits for both. A node notices that when it answers
// RC.RELEASE, and if it lasts, exchanges its whole state with the asker.
const (
	// differsFor is longer than news are on their way in the largest cluster: there
	// thousands answer one node, and few of them may come back to it.
	differsFor = 2 * time.Second
	differsGap = 3 * time.Second // without such a question for so long, it is over; a slow asker pauses for two
)

// difference is since when a member asks by a View with other entries than this node's.
type difference struct {
	mu          sync.Mutex
	seed        maphash.Seed // made at first use
	view        uint64       // the last such View
	since, last time.Time
}

// lasts notes a question by a View, encoded, that has another entry of somebody, and
// tells whether it has been that View for long; then it begins to count anew.
func (d *difference) lasts(encoded []byte, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.since.IsZero() {
		d.seed = maphash.MakeSeed()
	}
	view := maphash.Bytes(d.seed, encoded)
	if view != d.view || now.Sub(d.last) >= differsGap {
		d.since = now // what was missed before has come, or there is something newer
	}
	d.view, d.last = view, now
	if now.Sub(d.since) < differsFor {
		return false
	}
	d.since = now
	return true
}

// catchUp is called with a peer's View, encoded, and its members while it disagrees
// with this node.
func (h *handovers) catchUp(from topology.NodeID, encoded []byte, theirs []topology.Member) {
	own, differs := h.n.View(), false
	var sender *topology.Member
	for i := range theirs {
		m := &theirs[i]
		if m.ID == from {
			sender = m
		}
		if j, known := own.Index(m.ID); known {
			o := own.Member(j)
			differs = differs || o.Boot != m.Boot || o.Sequence != m.Sequence
		}
	}
	if !differs || (sender == nil) || (sender.Gossip == "") || !h.differs.lasts(encoded, time.Now()) {
		return
	}

	// Gossip checks no password. So a process that is no member here, such as the successor of one that has
	// crashed, is contacted as a seed is.
	if i, known := own.Index(from); known && (own.Member(i).Boot == sender.Boot) {
		h.n.membership().Exchange(sender.Gossip)
	} else {
		h.n.meet(sender.Addr())
	}
}
