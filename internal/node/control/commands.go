package control

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// ownCommands is this node's part of INSPECT COMMANDS.
func (s *Service) ownCommands() (out []controlapi.CommandStats) {
	for _, c := range s.o.Recorder.CommandStats() {
		out = append(out, controlapi.CommandStats{Name: c.Name, Calls: int64(c.Calls), Failed: int64(c.Failed), Rejected: int64(c.Rejected),
			TotalUs: c.Total.Microseconds(), P99Us: c.P99.Microseconds()})
	}

	return out
}

// commandsOf answers INSPECT COMMANDS NODE.
func (s *Service) commandsOf(name string) (any, error) {
	m, err := controlapi.FindMember(s.node.View(), name)
	if err != nil {
		return nil, err
	}

	answer, err := commandsTopic.Ask(s.o.Members, m, peer.None{})
	if err != nil {
		return s.sumCommands(nil, []string{m.Addr()}), nil
	}
	return s.sumCommands([][]controlapi.CommandStats{answer}, nil), nil
}

// sumCommands adds up the answers of members.
func (s *Service) sumCommands(answers [][]controlapi.CommandStats, silent []string) controlapi.Commands {
	sums := map[string]controlapi.CommandStats{}
	for _, c := range slices.Concat(answers...) {
		before := sums[c.Name]
		c.Calls += before.Calls
		c.Failed += before.Failed
		c.Rejected += before.Rejected
		c.TotalUs += before.TotalUs
		c.P99Us = max(c.P99Us, before.P99Us)
		sums[c.Name] = c
	}

	byTime := slices.SortedFunc(maps.Values(sums), func(a, b controlapi.CommandStats) int {
		return cmp.Or(cmp.Compare(b.TotalUs, a.TotalUs), cmp.Compare(a.Name, b.Name))
	})
	return controlapi.Commands{AtMS: s.o.Now(), View: hex(s.node.View().Hash()), Commands: byTime, Silent: silent}
}
