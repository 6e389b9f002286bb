package crossdc

import (
	"strings"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/stats"
)

// What the members of one cluster ask each other.
var (
	partTopic     = peer.Topic[peer.None, part]{Name: "LINKS"}
	handoverTopic = peer.Topic[string, peer.None]{Name: "LINKPARCEL"} // the question is an encoded handover
)

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	r.Operator(command.RingReady, func(service.Caller, []string) (any, error) { return s.ready(), nil })
	r.Operator(command.RingLink, func(c service.Caller, args []string) (any, error) {
		return s.order(c.UserName(), strings.ToUpper(args[0]), args[1:])
	})

	partTopic.Report(s.o.Members, s.ownPart)
	handoverTopic.Handle(s.o.Members, func(encoded string) (peer.None, error) { return peer.None{}, s.receive(encoded) })

	r.Hook(service.Hooks{
		Run:        s.Run,
		SlotGained: func(slot uint16) { s.SetServing(slot, true) },
		SlotLosing: func(slot uint16) { s.SetServing(slot, false) },
		Figures: func(st *stats.Node, want info.Selection) {
			if want["Links"] {
				st.Links = s.Stats()
			}
		},
	})
}
