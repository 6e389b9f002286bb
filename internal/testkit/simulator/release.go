package simulator

import (
	"cmp"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
	"github.com/ringcache/ringcache/internal/testkit/smallcodec"
)

// defaultReplicas is the default of replicas, which the judge must know.
const defaultReplicas = 1

func (w *world) newerOptions(o *node.Options, m *machine) {
	o.Discovers = m.seeds == seedsLate
	o.Wall = m.wallClock(o.Now)
	if w.compress != "" {
		smallcodec.Enable(&o.Engine, w.compress == "always")
	}
	if w.classes {
		o.KeyClasses = []string{"checked high * quota=12%", "cold high cold:* quota=3%"}
	}
	w.classifyRebootSessions(o)
	w.placeFaultily(o, m)
	if !w.takesOverQuickly(m) {
		o.TakeoverAfter = -1
		o.SteadyAfter = -1
	}
	if w.replicas != defaultReplicas {
		o.Replicas = cmp.Or(w.replicas, setting.NoReplicas)
	}
	if !w.keep {
		o.AfterCrash = setting.AfterCrashFade
	}
	if m.site.accepted != m.site.secret {
		o.AcceptedSecrets = []string{secretOf(m.site.accepted)}
	}
}

// countCompressed adds the compressed entries that a process ends with. w.mu is held.
func (w *world) countCompressed(p *process) {
	w.result.Counts[compressedEntries] += smallcodec.Entries(p.node.Engine())
	if damaged := p.node.Engine().CompressStats().Damaged; damaged > 0 {
		w.report("lost", "%s could not decode %d entries", p, damaged)
	}
}
