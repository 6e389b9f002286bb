package purge

import (
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
)

// purgeTopic is relayed if need be, because a deletion is not done until every member has answered.
var purgeTopic = peer.Topic[question, part]{Name: "PURGE", Wait: askWait, Route: peer.Relayed}

// question has a member go on with a job.
type question struct {
	Job    int64
	DB     dbkey.DB
	Prefix string
	DryRun bool
	User   string
	Quoted int64 // the Clock of the member's last answer, or 0
}

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) {
	r.Command(s.Execute, command.DelPrefix)
	purgeTopic.Handle(s.o.Members, s.answer)
	r.Hook(service.Hooks{Stop: s.Close})
}
