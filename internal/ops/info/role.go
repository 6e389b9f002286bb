package info

import (
	"strings"

	"github.com/ringcache/ringcache/stats"
)

// roleOf describes a member of an unsharded cluster as Redis does a primary or its replica. Any other node is a primary
// without replicas, since those belong to slots and not to nodes.
func roleOf(s *stats.Node) (role string, replicas int, peers []Field) {
	r := &s.Replication
	if r.Primary != "" {
		host, port := splitAddr(r.Primary)
		link := "down"
		if r.HeldSlots > 0 {
			link = "up"
		}

		return "slave", 0, []Field{field("master_host", host), field("master_port", port), field("master_link_status", link)}
	}
	if !s.Server.Unsharded {
		return "master", 0, nil
	}

	for i, t := range r.Targets {
		host, port := splitAddr(t.Addr)
		state := "send_bulk"
		if t.Complete == t.Slots {
			state = "online"
		}
		peers = append(peers, line("slave", i, "ip=%s,port=%s,state=%s,offset=0,lag=%d", host, port, state, int64(t.Lag.Seconds())))
	}

	return "master", len(r.Targets), peers
}

// splitAddr gives an IPv6 host without its brackets, as Redis does.
func splitAddr(addr string) (host, port string) {
	host, port, found := strings.CutLast(addr, ":")
	if !found {
		return addr, "0"
	}

	return strings.Trim(host, "[]"), port
}
