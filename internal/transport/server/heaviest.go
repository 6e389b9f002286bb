package server

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
)

// ClientLoad is what the open connections of one host have sent.
type ClientLoad struct {
	Host        string
	Connections int
	Share       float64 // of the commands
}

// TakeHeaviest returns the hosts that have sent most commands since the last call. Each connection
// counts as one more, so that a host which only shakes hands shows too.
func (s *Server) TakeHeaviest(most int) []ClientLoad {
	byHost := map[netip.Addr]ClientLoad{}
	total := 0.0
	for _, c := range s.clients() {
		from := host(c.remote)
		load, known := byHost[from]
		switch {
		case known:
		case from.IsValid():
			load.Host = from.String()
		default:
			load.Host = "localhost"
		}

		sent := 1 + float64(c.sent.Swap(0))
		total += sent
		load.Share += sent
		load.Connections++
		byHost[from] = load
	}

	loads := slices.SortedFunc(maps.Values(byHost), func(a, b ClientLoad) int { return cmp.Compare(b.Share, a.Share) })
	loads = loads[:min(len(loads), most)]
	for i := range loads {
		loads[i].Share /= total
	}

	return loads
}
