package main

import (
	"fmt"
	"testing"

	"github.com/ringcache/ringcache/placement"
)

var tenants = []string{"{acme}", "{globex}", "{initech}"}

func TestRuleMovesOnlyItsTenants(t *testing.T) {
	var nodes []placement.Node
	for i := range 4 {
		nodes = append(nodes, placement.Node{ID: fmt.Sprintf("%040x", i+1), Weight: 1})
	}
	var usual, table placement.Table
	placement.Ring(nodes, &usual)

	euTenants{}.PlaceInZones(nodes, make([]string, len(nodes)), &table)
	if table != usual {
		t.Error("without a node in the zone, the slots are not placed as usual")
	}

	euTenants{}.PlaceInZones(nodes, []string{"us", "", "eu", "us"}, &table)
	for _, tag := range tenants {
		slot := placement.Slot(tag + ":page:1")
		if table[slot] != 2 {
			t.Errorf("%s is on node %d", tag, table[slot])
		}
		table[slot] = usual[slot]
	}
	if table != usual {
		t.Error("other slots have moved too")
	}
}
