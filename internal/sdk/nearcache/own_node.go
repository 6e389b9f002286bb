package nearcache

import (
	"math/rand/v2"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/hotkey"
)

// The values of a node in this process are near already, so they are neither kept nor tracked. Its hot
// keys matter only to those who allow them an age (aged.go), which spares the database.

// Reporter is HOTKEYS REPORT without a connection.
type Reporter func(client uint64, db int, counts []hotkey.Count) []hotkey.Notice

// Own reports whether the key's owner is in this process.
func (k *Key) Own() bool {
	return k.c.o.ReportLocally != nil && k.c.o.Router.IsLocal(k.c.owner(k.slot))
}

// followOwnNode exchanges counts for notices as long as somebody reads from the node.
func (p *peer) followOwnNode() {
	c := p.c
	id := rand.Uint64() | 1<<63 // no session has it

	for p.wanted() && c.now()-p.lastUsed < restAfter {
		asked := c.now()
		notices := c.o.ReportLocally(id, c.o.Link.DB, c.unseen(p.owns, hotkey.Window))
		c.announceAll(notices, p.owns, asked)
		await.Sleep(c.ctx, hotkey.Window)
	}
}
