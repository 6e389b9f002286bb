package setting

import (
	"fmt"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// The values of after-crash.
const (
	AfterCrashFade = "fade"
	AfterCrashKeep = "keep"
)

// maxReplicaPercent bounds replica-memory. Two replicas of everything need two thirds.
const maxReplicaPercent = 75

// NoReplicas is how a Go program says 0, since a zero field selects the default.
const NoReplicas = -1

func replicas(p *int) Kind {
	return orNone(count(p, 0, topology.MaxReplicas), p).checked(func() error {
		return unless((*p >= NoReplicas) && (*p <= topology.MaxReplicas),
			"%d is out of range; choose 1 to %d, or NoReplicas", *p, topology.MaxReplicas)
	})
}

// defaultReplicas is none for a node that can have no peers.
func (v *Values) defaultReplicas() string {
	if v.Single || v.Standalone {
		return "0"
	}

	return "1"
}

func replicaMemory(p *float64) Kind {
	k := percentUpTo(p, maxReplicaPercent)
	k.Type = "per cent"
	k.Limit = fmt.Sprintf("1%% to %d%%", maxReplicaPercent)

	return k
}
