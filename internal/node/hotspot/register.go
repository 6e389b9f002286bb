package hotspot

import (
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/stats"
)

// Members ask each other under one name. The first word says which answer is wanted.
var (
	hotTopic      = peer.Topic[[]string, any]{Name: "HOT"}
	partTopic     = peer.Topic[[]string, part]{Name: hotTopic.Name}
	bigTopic      = peer.Topic[[]string, controlapi.Big]{Name: hotTopic.Name}
	decisionTopic = peer.Topic[keyOrder, decision]{Name: hotTopic.Name}
)

// keyOrder is an operator's APPROVE or COOL.
type keyOrder struct{ Verb, Key, User string }

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	r.Command(s.Execute, command.RingHot, command.RingHotKeys, command.RingBigKeys,
		command.HotKeysReport, command.HotKeysGet, command.HotKeysStart, command.HotKeysStop, command.HotKeysReset)
	hotTopic.Handle(s.o.Members, s.answerPeer)

	r.Hook(service.Hooks{
		Run:           s.Run,
		SessionClosed: func(c service.Caller) { s.Closed(c.ID()) },
		Figures: func(st *stats.Node, want info.Selection) {
			if want["Hotkeys"] {
				st.HotKeys = s.Stats()
			}
		},
	})
}
