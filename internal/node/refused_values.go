package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/keypattern"
	"github.com/ringcache/ringcache/stats"
)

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

// countRefused notes a value that is too large, and takes no lock. s is nil for embedded calls and forwarded commands.
func (n *Node) countRefused(s Session, db dbkey.DB, key string, size int64) {
	n.refusedValues.count.Add(1)
	line := []any{"key", keypattern.Redact(key), "size", size, "limit", n.eng.MaxValue()}
	var who controlapi.Refusal
	if s != nil {
		who = controlapi.Refusal{Client: fmt.Sprint(s.RemoteAddr()), ClientName: s.Name(), User: s.UserName()}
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
