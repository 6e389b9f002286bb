package node

import (
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node/footprint"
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

// newRoom makes the place where large buffers ask for memory.
func (n *Node) newRoom() *footprint.Room {
	o := footprint.RoomOptions{Grant: sessionGrant, Unused: n.eng.Unused, Most: n.eng.MostOutside,
		SetOutside: func(bytes int64) { _ = n.eng.SetOutside(max(bytes, n.spared.bytes())) }} // what is refused after Close concerns nobody
	if n.o.WholeProcess {
		o.Grant, o.RuntimeGrant = sessionGrant-peakMargin, RuntimeGrant-peakMargin
	}
	return footprint.NewRoom(o)
}

// Room is for a second server in the node's process. It is nil before Attach.
func (n *Node) Room() *footprint.Room { return n.room }

// memoryLoop takes memory from the entries for what else the process holds. While nothing
// changes it sleeps. It ends with n.ctx.
func (n *Node) memoryLoop() {
	meter := footprint.New(RuntimeGrant, n.room.Held)
	n.front.WatchBuffers(n.memoryChanged)
	if n.o.WholeProcess {
		footprint.AfterCollections(n.ctx.Done(), n.memoryChanged.Notify)
	}
	for last := int64(-1); await.Sleep(n.ctx, memoryEvery); {
		changed := len(n.memoryChanged) > 0 && await.Receive(n.ctx, n.memoryChanged)
		n.track.Purge()
		buffers, unused := n.introspect.Sessions().BufferBytes, n.eng.Unused()
		outside := footprint.Round(buffers - sessionGrant)
		if n.o.WholeProcess {
			meter.Tidy(unused)
			outside = max(meter.Excess(buffers, n.eng.Vacant()), n.listRoom(), n.spared.bytes())
		}
		// Half of the grant: the heap takes more than its buffers have.
		n.front.SetHeadroom(sessionGrant/2 + max(0, unused-outside))
		again := n.room.Settle(outside) || n.spared.bytes() > 0
		if !changed && !again && unused == last {
			await.Within(n.ctx, meter.Patience(), n.memoryChanged)
		}
		last = unused
	}
}
