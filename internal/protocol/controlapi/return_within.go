package controlapi

import (
	"strconv"
	"time"
)

// ReturnWithinLine is the line of a configuration file that gives a node so long to save and load.
func ReturnWithinLine(wait time.Duration) string {
	return "return-within: " + strconv.Itoa(int(wait/time.Minute)) + "m"
}

// noteShortWaits offers the setting if a member was not back in time.
func (s *Status) noteShortWaits(nodes []Node) {
	var slowest *Node
	for i := range nodes {
		if needed := nodes[i].Figures.NeedsReturnWithinMS; needed > 0 && (slowest == nil || needed > slowest.Figures.NeedsReturnWithinMS) {
			slowest = &nodes[i]
		}
	}
	if slowest == nil {
		return
	}

	line := ReturnWithinLine(time.Duration(slowest.Figures.NeedsReturnWithinMS) * time.Millisecond)
	s.Notes = append(s.Notes, slowest.Addr+" took longer to save and load its entries than the others wait, which costs keys; set `"+line+"` on all nodes")
}
