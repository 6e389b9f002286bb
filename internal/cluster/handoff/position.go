package handoff

import (
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/protocol/changes"
)

// position says up to which stamp the copies of one process have its changes. One goroutine at a time moves it,
// and any may read it.
type position struct {
	all atomic.Int64 // of every slot
	// further has a later one for some slots. The sender reads its shards one by one, and a slot is in the shard
	// that its lowest bits name.
	further atomic.Pointer[[]atomic.Int64]
}

func (p *position) of(slot uint16) changes.Stamp {
	stamp := p.all.Load()
	if shards := p.further.Load(); shards != nil {
		stamp = max(stamp, (*shards)[int(slot)&(len(*shards)-1)].Load())
	}

	return changes.Stamp(stamp)
}

func advance(word *atomic.Int64, stamp changes.Stamp) { word.Store(max(word.Load(), int64(stamp))) }

// Advance says that the copies of a process have all of its changes up to a stamp.
func (c *Copies) Advance(p Peer, stamp changes.Stamp) {
	if tag := c.find(p); tag != 0 {
		advance(&c.copierOf(tag).position.all, stamp)
	}
}

// AdvanceShard is Advance for the slots whose bits under the mask are those of shard.
func (c *Copies) AdvanceShard(p Peer, shard, mask uint16, stamp changes.Stamp) {
	tag := c.find(p)
	if tag == 0 {
		return
	}

	further := &c.copierOf(tag).position.further
	if shards := further.Load(); (shards == nil) || (len(*shards) != int(mask)+1) {
		further.Store(new(make([]atomic.Int64, int(mask)+1)))
	}
	advance(&(*further.Load())[shard&mask], stamp)
}

// Position returns up to which stamp the copy of a slot has the changes of the process that it follows; 0 if there is none.
func (c *Copies) Position(slot uint16) changes.Stamp {
	if tag := c.word(slot).sender; tag != 0 {
		return c.copierOf(tag).position.of(slot)
	}
	return 0
}
