package node

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/stats"
)

const maxLoggedKey = 128 // bytes

// refusedValues counts the values above max-value. They are noticed under a slot's lock or on an
// event loop, so a goroutine writes the log.
type refusedValues struct {
	n     *Node
	count atomic.Uint64
	lines chan []any // capacity 1; more are dropped
}

// Register implements service.Service.
func (v *refusedValues) Register(r *service.Registry) {
	r.Hook(service.Hooks{Run: v.logRefusedValues, Figures: func(st *stats.Node, _ info.Selection) {
		st.Keys.Refused = v.count.Load()
		st.Keys.Large = v.n.eng.LargeValues()
	}})
}

// ValueRefused notes a value that is too large; see server.Handler. s is nil for embedded calls
// and forwarded commands.
func (n *Node) ValueRefused(s Session, key string, size int64) {
	slot := ring.SlotString(key)
	tx, why := n.lock(slot, false)
	if tx == nil && why == notServed && n.ctx.Err() == nil {
		// The client is not redirected, so only this node can tell RING WHY.
		tx = n.eng.LockAny(slot)
	}
	if tx != nil {
		tx.Select(dbOf(s))
		tx.Rejected([]byte(key), engine.CauseTooLarge)
		tx.Unlock()
	}
	n.countRefused(s, dbOf(s), key, size)
}

// countRefused is the part of ValueRefused that takes no lock.
func (n *Node) countRefused(s Session, db dbkey.DB, key string, size int64) {
	n.refusedValues.count.Add(1)
	line := []any{"key", strings.Clone(key[:min(len(key), maxLoggedKey)]), "size", size, "limit", n.eng.MaxValue()}
	var who controlapi.Refusal
	if s != nil {
		who = controlapi.Refusal{Client: fmt.Sprint(s.RemoteAddr()), ClientName: s.Name(), User: userOf(s)}
		line = append(line, "client", who.Client, "client_name", who.ClientName)
	}
	n.hotspots.Refused(dbkey.NameString(db, key), size, who)
	select {
	case n.refusedValues.lines <- line:
	default:
	}
}

// logRefusedValues writes at most one line a second. It ends with the node.
func (v *refusedValues) logRefusedValues() {
	lines := v.lines
	var pause <-chan time.Time
	for {
		select {
		case line := <-lines:
			v.n.log.Warn("refused a value above max-value", append(line, "total", v.count.Load())...)
			lines, pause = nil, time.After(time.Second)
		case <-pause:
			lines = v.lines
		case <-v.n.ctx.Done():
			return
		}
	}
}
