package diagnose

import (
	"iter"
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// This file has what differs in an unsharded cluster: one member has all keys, and the others are no further room.

const (
	noReplicaRule = "no_replica"
	// fillTakes is how long a new replica of a large primary may need. Each restart of a node begins one.
	fillTakes = 5 * minute
)

// The values of Member.Replica.
const (
	ReplicaComplete = "complete"
	ReplicaFilling  = "filling"
	ReplicaNone     = "none" // the setting replicas is below the number of other members
)

// primaryOnly are the series in which a replica repeats its primary, so that a sum would count them twice.
var primaryOnly = []history.Series{history.Memory, history.MemoryLimit, history.Evicted, history.Expired}

// ForUnshardedSum returns a member's rows without primaryOnly, for the times in which it was a replica.
func ForUnshardedSum(rows iter.Seq[*history.Row]) iter.Seq[*history.Row] {
	return func(yield func(*history.Row) bool) {
		for original := range rows {
			r := *original
			if r.V[history.Slots] == 0 {
				for _, series := range primaryOnly {
					r.V[series] = 0
				}
			}

			if !yield(&r) {
				return
			}
		}
	}
}

// Standbys is what the primary says of the members that hold its replicas.
type Standbys struct {
	Complete []string `json:"complete,omitempty"` // addresses
	Filling  []string `json:"filling,omitempty"`
	// LackingSinceMS is when Complete became empty; 0 while it is not.
	LackingSinceMS int64 `json:"lacking_since_ms,omitempty"`
}

// isReplica tells whether a member of an unsharded cluster has no keys of its own. Of one that is gone, it tells the past.
func (s *draft) isReplica(m *member) bool { return s.unsharded && (m.Figures.Slots == 0) }

// wasReplica is isReplica for a member that may never have sent figures.
func (s *draft) wasReplica(m *member) bool { return s.isReplica(m) && (m.SeenMS > 0) }

// keyHolders returns the live members whose memory is room for keys.
func (s *draft) keyHolders() []*member {
	if !s.unsharded {
		return s.live
	}

	return slices.DeleteFunc(slices.Clone(s.live), s.isReplica)
}

// assignRoles follows readStatus. Only the primary knows whether a replica is complete.
func (s *draft) assignRoles() {
	if !s.unsharded {
		return
	}

	var told *Standbys
	for _, m := range s.keyHolders() {
		told = m.status.Standbys
	}

	for _, m := range s.all {
		m.Role = ""
		m.Replica = ""

		switch {
		case !m.present || (m.SeenMS == 0):
		case s.isReplica(m):
			m.Role = controlapi.RoleReplica
			m.Replica = told.stateOf(m.Addr)
		default:
			m.Role = controlapi.RolePrimary
		}
	}
}

func (told *Standbys) stateOf(addr string) string {
	switch {
	case told == nil:
		return ""
	case slices.Contains(told.Complete, addr):
		return ReplicaComplete
	case slices.Contains(told.Filling, addr):
		return ReplicaFilling
	}

	return ReplicaNone
}

// noReplica finds a primary whose crash would empty the cache.
func noReplica(s *draft, m *member) *Finding {
	told := m.status.Standbys
	if (told == nil) || (told.LackingSinceMS == 0) || s.isReplica(m) {
		return nil
	}

	since := told.LackingSinceMS - m.clock.Offset
	filling := len(told.Filling) > 0
	if age := s.AtMS - since; (age < restartTakes) || (filling && (age < fillTakes)) {
		return nil
	}

	f := finding(Warning, since, say("is the primary, and has no complete replica", "是主节点，但没有完整的副本")).
		detail(say("Its crash could lose all {0} keys.", "它一旦故障，全部 {0} 个键都可能丢失。", number(m.Figures.Keys)))

	switch count, known := m.replicas(); {
	case known && (count == 0):
		return f.step(say("Set replicas on every node to the number of nodes, less one.", "请在所有节点上将 replicas 设为节点数减一。"), "")
	case filling:
		return f.step(say("See how far {0} is. Check its network and CPU.", "查看 {0} 的同步进度，并检查其网络和 CPU。", told.Filling[0]), m.redisCLI("INFO replication"))
	}

	return f.step(say("Start another node, or find out why none has joined.", "请再启动一个节点，或查明为何没有节点加入。"), s.ringcache("cluster nodes"))
}

// fitToOnePrimary replaces the advice to add a node, which would only hold another replica.
func (s *draft) fitToOnePrimary(f *Finding) {
	for i, step := range f.Steps {
		if s.unsharded && strings.HasPrefix(step.Command, "ringcache cluster plan add") {
			f.Steps[i] = Step{Text: say("One more node would only hold another replica. Give every node more memory or CPU, or shard the cluster.",
				"增加节点只会多一个副本。请为所有节点增加内存或 CPU，或改为分片集群。")}
		}
	}
}

// withFewer says what a cluster lacks while members are missing.
func (s *draft) withFewer(sharded Words) Words {
	if s.unsharded {
		return say("The primary serves all keys, with fewer nodes that could take over.", "主节点仍在服务所有键，但可接管的节点变少了。")
	}

	return sharded
}
