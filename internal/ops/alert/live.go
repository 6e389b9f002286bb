package alert

import "github.com/ringcache/ringcache/internal/ops/diagnose"

// liveEvery is after how many ms Options.Live is asked again.
const liveEvery = 5000

// liveFindings is the last answer of Options.Live.
type liveFindings struct {
	ask   func() []diagnose.Finding // may be nil
	atMS  int64
	found []diagnose.Finding
}

// addTo returns a report with the findings. During a critical incident the last ones stand, because
// waiting for a silent member would delay its alert.
func (l *liveFindings) addTo(p *diagnose.ClusterReport) *diagnose.ClusterReport {
	if l.ask != nil && p.AtMS-l.atMS >= liveEvery && p.TopFinding.Level != diagnose.Critical {
		l.atMS = p.AtMS
		l.found = l.ask()
	}

	whole := *p
	whole.TopFinding, whole.Also = diagnose.Agree(p.TopFinding, p.Also, l.found)
	return &whole
}
