package controlapi

// RestartCheck is the reply to RING RESTART CHECK and NOW, of a member that can restart in place.
type RestartCheck struct {
	Boot    string `json:"boot"`    // of the running process
	Version string `json:"version"` // of the running process
	Binary  string `json:"binary"`  // the file that is executed
	Next    string `json:"next"`    // its version
	// Cautions say what the restart would lose. If there are any, it needs FORCE.
	Cautions []string `json:"cautions"`

	PauseMS int64  `json:"pause_ms"` // an estimate
	Warning string `json:"warning"`  // a risk that needs no FORCE

	// HandoverMS is how long the member may take to hand its slots over before it stops; 0: it keeps them.
	HandoverMS int64 `json:"handover_ms,omitempty"`
}

// RestartStatus is the reply to RING RESTART STATUS: how the member's process began.
type RestartStatus struct {
	Boot    string `json:"boot"`
	Version string `json:"version"`
	InPlace bool   `json:"in_place"` // by a restart in place
	Keys    int64  `json:"keys"`     // that it took over from the previous process
	PauseMS int64  `json:"pause_ms"` // for which clients waited
	Fault   string `json:"fault"`    // what went wrong in that restart
}

// RestartLater ends a member's refusal that names a RestartObstacle, and so will pass.
const RestartLater = ": run `ringcache cluster wait` first"

// RestartObstacle says why no member should restart in place right now; "" if one may. The entries
// of a member that returns are served only once all others have answered it.
func RestartObstacle(nodes []Node) string {
	view := ""
	for i := range nodes {
		e := &nodes[i]
		switch {
		case e.Health == "dead":
			continue
		case !e.Answers || e.Health == "suspect":
			return e.Addr + " does not answer"
		case e.moving():
			return e.Addr + " is moving slots or keys"
		case view != "" && e.Figures.View != view:
			return e.Addr + " has another view of the members"
		}
		view = e.Figures.View
	}

	return ""
}
