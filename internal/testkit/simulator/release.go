package simulator

import (
	"github.com/ringcache/ringcache/internal/cluster/reconcile"
	"github.com/ringcache/ringcache/internal/node"
)

// All that the simulator uses of the product and release c39995a lacks is in this file, so that
// the others can be tried against that release.

func (w *world) newerOptions(o *node.Options, m *machine) {
	o.Discovers = m.seeds == seedsLate
	if w.keep {
		o.AfterCrash = "keep"
	}
	if m.site.accepted != m.site.secret {
		o.AcceptedSecrets = []string{secretOf(m.site.accepted)}
	}
}

// countRules adds how often a process has reached each rule of the merge. w.mu is held.
func (w *world) countRules(p *process) {
	for rule, n := range p.node.Barrier().Counts().Rules {
		w.result.Counts["rule: "+reconcile.RuleNames[rule]] += n
	}
}
