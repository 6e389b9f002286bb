package control

import (
	"fmt"
	"strings"

	"github.com/ringcache/ringcache/internal/node/missreason"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// Why appends the reply to RING WHY.
func (s *Service) Why(c service.Caller, _ *command.Command, args [][]byte, w *resp.Writer) {
	db := c.DB()
	if len(args) > 3 {
		if len(args) != 5 || !strings.EqualFold(string(args[3]), "DB") {
			w.Error("ERR syntax error: WHY key [DB index]")
			return
		}
		var ok bool
		if db, ok = command.Database(args[4], dbkey.MaxDatabases); !ok {
			w.Error(fmt.Sprintf("ERR DB %.32q must be 0 to %d", args[4], dbkey.MaxDatabases-1))
			return
		}
	}
	name := string(dbkey.Name(db, args[2]))
	if !c.MayRead(name) {
		w.Error("NOPERM No permissions to access a key")
		return
	}
	controlapi.Write(w, s.why(name))
}

// why asks all members, because records stay behind when a slot moves.
func (s *Service) why(name string) controlapi.Why {
	v, slot, owner := s.node.View(), ring.SlotString(dbkey.Key(name)), ""
	members := make([]missreason.Member, v.Len())
	for i, reply := range whyTopic.AskAll(s.o.Members, v, name) {
		members[i] = missreason.Member{Addr: v.Member(i).Addr(), Process: missreason.ProcessOf(v.Member(i))}
		if reply.Err == nil {
			members[i].Evidence = &reply.Answer
		}
		if i == v.Owner(slot) {
			owner = members[i].Addr
		}
	}
	return missreason.Judge(slot, owner, members, s.o.Now())
}
