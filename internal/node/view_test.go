package node

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

func member(i int, host string, state topology.State) topology.Member {
	return topology.Member{ID: topology.NodeID{byte(i)}, Boot: 1, Sequence: uint64(i), State: state, Weight: 1,
		Host: host, Port: uint16(7000 + i), Gossip: "127.0.0.1:17001"}
}

func TestEarlierViewsAreBounded(t *testing.T) {
	a := member(1, "a", topology.Active)
	n := &Node{id: a.ID, boot: a.Boot, clock: selfcheck.NewClock(nil)}
	var p *published
	for i := range 3 * keptViews {
		v, err := topology.NewView(topology.Params{}, nil, []topology.Member{a, member(2, fmt.Sprintf("b%d", i), topology.Active)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		p = n.newPublished(v, membership.Snapshot{}, p)
	}
	if len(p.routes.Previous) != keptViews || p.routes.Previous[0].Member(1).Host != fmt.Sprint("b", 3*keptViews-2) {
		t.Errorf("%d earlier views are kept, want %d with the newest first", len(p.routes.Previous), keptViews)
	}
}
