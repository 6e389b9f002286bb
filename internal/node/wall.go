package node

import (
	"time"

	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/stats"
)

// registerWallClock reports the wall clock, and its steps.
func (n *Node) registerWallClock(r *service.Registry) {
	var logged time.Duration
	lead := func() time.Duration { return time.Duration(n.wall.Lead()) * time.Millisecond }

	r.Hook(service.Hooks{
		Figures: func(st *stats.Node, _ info.Selection) { st.Server.Time = st.Server.Time.Add(-lead()) },
		Tick: func() {
			if step := logged - lead(); step.Abs() >= time.Second {
				logged -= step
				n.log.Warn("the wall clock was set; new absolute deadlines follow it, and stored keys keep the rest of their TTLs", "by", step.String())
			}
		},
	})
}
