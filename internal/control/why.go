package control

import (
	"github.com/ringcache/ringcache/internal/operate"
	"github.com/ringcache/ringcache/internal/ring"
	"github.com/ringcache/ringcache/internal/why"
)

// why answers RING WHY. It asks all members, because records stay behind when a slot moves.
func (s *Service) why(key string) operate.Why {
	v, slot, owner := s.node.View(), ring.SlotString(key), ""
	members := make([]why.Member, v.Len())
	for i, reply := range s.gather(v, "WHY", key) {
		members[i] = why.Member{Addr: v.Member(i).Addr(), Process: why.ProcessOf(v.Member(i))}
		if t := new(why.Testimony); reply != nil && operate.Read(*reply, t) == nil {
			members[i].Testimony = t
		}
		if i == v.Owner(slot) {
			owner = members[i].Addr
		}
	}
	return why.Judge(slot, owner, members, s.o.Now())
}
