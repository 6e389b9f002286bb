package dispatch

import (
	"strings"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// TestFormerServers: members that owned the slot in earlier Views, newest
// first, if they are members still.
func TestFormerServers(t *testing.T) {
	a, b, c := member(1, "a"), member(2, "b"), member(3, "c")
	p := routesOf(t, a, b, c)
	for _, owner := range []topology.Member{a, b, c, b} {
		p.Previous = append(p.Previous, routesOf(t, owner).View)
	}
	var names []string
	for _, m := range p.servers(0) {
		names = append(names, m.Host)
	}
	if got := strings.Join(names, " "); got != "b c" {
		t.Errorf("servers %q, want b c", got)
	}
}
