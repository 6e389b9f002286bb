package node

import (
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/footprint"
	"github.com/ringcache/ringcache/internal/node/service"
)

// One limit for the process: what sessions hold, and in a process of its own
// whatever the Go runtime holds, takes memory from the entries when it is more
// than what every process is granted beside the limit.
const (
	// memoryEvery is how often memory beside the entries is looked at while it changes.
	memoryEvery = 100 * time.Millisecond
	// sessionGrant and RuntimeGrant are the bytes beside the limit, of session
	// buffers and of the whole Go runtime. With the program itself, about 20 MiB,
	// the process stays within 48 MiB of its limit.
	sessionGrant = 16 << 20
	RuntimeGrant = 28 << 20
	// peakMargin is what a process of its own keeps clear of that bound when it makes a large
	// buffer, for the garbage of the command.
	peakMargin = 4 << 20
)

// memory takes room from the entries for what else the process holds.
type memory struct {
	n       *Node
	room    *footprint.Room // nil without a Front
	changed await.Signal    // wakes memoryLoop
	spared  spared          // memory_list.go
	crowd   crowd           // memory_clients.go
	scripts *footprint.Work // nil without a Front
}

// Register implements service.Service.
func (m *memory) Register(r *service.Registry) {
	r.Hook(service.Hooks{RunWithServer: m.memoryLoop, SessionClosed: func(Session) { m.changed.Notify() }})
}

// newRoom makes the place where large buffers ask for memory.
func (m *memory) newRoom() *footprint.Room {
	o := footprint.RoomOptions{Grant: sessionGrant, Unused: m.n.eng.Unused, Vacant: m.n.eng.Vacant, Most: m.n.eng.MostOutside,
		SetOutside: m.setOutside}
	if m.n.o.WholeProcess {
		o.Grant, o.RuntimeGrant = sessionGrant-peakMargin, RuntimeGrant-peakMargin
	}
	room := footprint.NewRoom(o)

	m.scripts = footprint.NewWork(RuntimeGrant-peakMargin, room.Held)
	if m.n.o.WholeProcess {
		m.n.scriptHost.Room = scriptRoom{m.scripts, m}
	}
	return room
}

func (m *memory) setOutside(bytes int64) {
	// The measure of the runtime includes the dictionaries, for which the engine has made room already.
	if m.n.o.WholeProcess {
		bytes -= m.n.eng.DictionaryBytes()
	}

	_ = m.n.eng.SetOutside(max(bytes, m.spared.bytes(), m.scripts.Claimed())) // what is refused after Close concerns nobody
}

// Room is for a second server in the node's process. It is nil before Attach.
func (n *Node) Room() *footprint.Room { return n.memory.room }

// memoryLoop takes memory from the entries for what else the process holds. While nothing
// changes it sleeps. It ends with the node.
func (m *memory) memoryLoop() {
	meter := footprint.New(RuntimeGrant, m.room.Held)
	m.n.front.WatchBuffers(m.changed)
	if m.n.o.WholeProcess {
		footprint.AfterCollections(m.n.ctx.Done(), m.changed.Notify)
	}
	for last := int64(-1); await.Sleep(m.n.ctx, memoryEvery); {
		changed := len(m.changed) > 0 && await.Receive(m.n.ctx, m.changed)
		m.n.track.Purge()
		buffers, unused := m.n.introspect.Sessions().BufferBytes, m.n.eng.Unused()
		outside := footprint.Round(buffers - sessionGrant)
		if m.n.o.WholeProcess {
			m.scripts.Settle()
			meter.Tidy(unused)
			outside = max(meter.Excess(buffers, m.n.eng.Vacant()), m.listRoom(), m.spared.bytes(), m.crowdRoom())
		}
		// Half of the grant: the heap takes more than its buffers have.
		m.n.front.SetHeadroom(sessionGrant/2 + max(0, unused-outside))
		again := m.room.Settle(outside) || m.spared.bytes() > 0 || m.scripts.Claimed() > 0 || m.crowd.growing
		m.boundTracking(max(0, unused-outside))
		if !changed && !again && unused == last {
			await.Within(m.n.ctx, meter.Patience(), m.changed)
		}
		last = unused
	}
}
