package node

import (
	"github.com/ringcache/ringcache/internal/node/hotspot"
	"github.com/ringcache/ringcache/internal/node/introspect"
	"github.com/ringcache/ringcache/internal/node/service"
)

func (n wiring) openHotspots() service.Service {
	n.hotspots = hotspot.New(n.ctx, hotspot.Options{ID: n.id, Addr: n.self.m.Addr(), Rules: n.rules.hotKeys, Node: n.Node, Engine: n.eng, Control: n.control,
		Members: n.asker, Shared: n.shared, Detector: n.detector, CPUTime: introspect.CPUTime, Now: n.clock.Now,
		Connections: func() int { return int(n.introspect.Sessions().Connected) }})

	return n.hotspots
}
