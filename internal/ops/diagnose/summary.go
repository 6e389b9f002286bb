package diagnose

import "github.com/ringcache/ringcache/internal/protocol/controlapi"

// Summarize adds to a status what only the cluster report knows, so that the two never disagree.
// Its finding is that of history, since nodes poll the status; Headline adds the rest.
func (p *ClusterReport) Summarize(st *controlapi.Status) {
	st.Fading, st.Losses = p.Fading, p.Losses
	for _, l := range p.Links {
		st.Links = append(st.Links, controlapi.LinkSummary{Name: l.Name, State: l.State, Problem: l.Problem, Paused: l.Here.Paused,
			HeardMS: p.AtMS - l.HeardAtMS, OwedKeys: l.Here.OwedKeys, OwedSlots: l.OwedSlots})
	}
	st.Finding = p.TopFinding.Brief()
}

// Brief returns a finding as a status has it.
func (f *Finding) Brief() controlapi.Finding {
	return controlapi.Finding{Rule: f.Rule, Level: f.Level, Title: f.Title.EN}
}
