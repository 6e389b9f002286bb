package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/node/missreason"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// maxElsewhere bounds the other databases in a reply, since each takes a question to all members.
const maxElsewhere = 3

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

	// Frameworks choose a database by themselves, and their users seldom know which.
	why, others := s.why(name)
	for _, other := range others {
		name = string(dbkey.Name(dbkey.DB(other), args[2]))
		if why.Cause != controlapi.WhyPresent && len(why.Elsewhere) < maxElsewhere && c.MayRead(name) {
			there, _ := s.why(name)
			why.Elsewhere = append(why.Elsewhere, controlapi.WhyIn{DB: other, Cause: there.Cause, Text: there.Text})
		}
	}

	controlapi.Write(w, why)
}

// why asks all members, because records stay behind when a slot moves.
func (s *Service) why(name string) (why controlapi.Why, otherDBs []int) {
	v, slot, owner := s.node.View(), s.o.Engine.Sharding.SlotString(dbkey.Key(name)), ""
	members := make([]missreason.Member, v.Len())
	for i, reply := range whyTopic.AskAll(s.o.Members, v, name) {
		members[i] = missreason.Member{Addr: v.Member(i).Addr(), Process: missreason.ProcessOf(v.Member(i))}
		if reply.Err == nil {
			members[i].Evidence = &reply.Answer
			otherDBs = append(otherDBs, reply.Answer.OtherDBs...)
		}
		if i == v.Owner(slot) {
			owner = members[i].Addr
		}
	}
	slices.Sort(otherDBs)
	return missreason.Judge(slot, owner, members, s.o.Now()), slices.Compact(otherDBs)
}
