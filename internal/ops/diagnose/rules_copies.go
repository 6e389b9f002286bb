package diagnose

import (
	"fmt"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// The rules about what the next crash would cost. They describe lasting states, so they are no
// incidents: one that never ends would hide those that begin.

const (
	// poorlyCopied is the share below which replicas no longer do their job.
	poorlyCopied = 0.5
	// poorlyFor is how long that must last. Copies are made anew after every move.
	poorlyFor = 5 * second
)

func copiesOf(r *history.Row) controlapi.Copies {
	return controlapi.Copies{
		CopiedKeys: r.V[history.CopiedKeys], MeasuredKeys: r.V[history.MeasuredKeys],
		CopiedReads: r.V[history.CopiedReads], MeasuredReads: r.V[history.MeasuredReads],
		RefillKeys: r.V[history.RefillKeys], RefillLeftKeys: r.V[history.RefillLeftKeys], RefillRate: r.V[history.RefillRate],
	}
}

// exposed goes by the reads where there are any, since a full node copies only its hot keys.
func exposed(c controlapi.Copies) bool {
	copied := c.OfReads()
	if copied < 0 {
		copied = c.OfKeys()
	}

	return copied >= 0 && copied < poorlyCopied
}

func (m *member) keepsCopies() bool { return m.status.AfterCrash == controlapi.AfterCrashKeep }

// copiesFade reports whether some member removes the copies that it has taken over.
func (s *draft) copiesFade() bool {
	return s.replicas > 0 && slices.ContainsFunc(s.live, func(m *member) bool { return !m.keepsCopies() })
}

func uncopied(s *draft, m *member) *Finding {
	c := copiesOf(&m.last)
	if !exposed(c) || len(s.Changes) > 0 || (s.unsharded && s.has(m)) {
		return nil
	}
	for r := range m.track.Rows(m.SeenMS-poorlyFor, m.SeenMS) {
		if !exposed(copiesOf(r)) {
			return nil
		}
	}

	f := finding(Info, 0, say("lacks replicas: a crash would reach the database", "缺少副本：一旦故障，请求将落到数据库"))
	if c.OfKeys() >= 0 {
		f.detail(say("{0} of the keys of {1} have a replica.", "{1} 上 {0} 的键有副本。", percent(c.OfKeys()), m.Addr))
	}
	if c.OfReads() >= 0 {
		f.detail(say("Replicas could answer {0} of its hits.", "副本可承接其 {0} 的命中。", percent(c.OfReads())))
	}

	switch {
	case len(s.all) == 1, s.unsharded && (len(s.live) == 1):
		return f.step(say("Add a node to hold them, or set replicas to 0 if this one stays alone.",
			"请增加一个节点来存放副本；若只运行这一个节点，请将 replicas 设为 0。"), "")
	case !slices.ContainsFunc(s.live, (*member).full):
		return f.step(say("See which member is behind.", "查看哪个节点的副本落后。"), m.redisCLI("INFO replication"))
	}

	f.step(say("Raise replica-memory, which limits the replicas of a full node.", "调高 replica-memory，它限制了内存已满的节点可保留的副本。"), "")
	return f.step(say("See what one more node would change.", "评估增加一个节点的效果。"), s.ringcache("cluster plan add"))
}

// afterCrashDiffers names the members that would undo what the others were told to do.
func afterCrashDiffers(s *draft, m *member) *Finding {
	if s.replicas == 0 || m.keepsCopies() || !slices.ContainsFunc(s.live, (*member).keepsCopies) {
		return nil
	}

	f := finding(Info, 0, say("lacks after-crash: keep, so its replicas would fade", "未设置 after-crash: keep，其副本会在故障后淡出"))

	return f.step(say("Set it on {0}, and restart that node.", "在 {0} 上设置后重启该节点。", m.Addr), "")
}

// replicas returns that setting of a member, if it tells.
func (m *member) replicas() (count int, known bool) {
	if m.status.Replicas == nil {
		return 0, false
	}

	return *m.status.Replicas, true
}

// replicaMemory does likewise, in per cent.
func (m *member) replicaMemory() (share int, known bool) {
	return int(math.Round(100 * m.status.ReplicaMemory)), m.status.ReplicaMemory > 0
}

// readReplication compares the members' settings. Those without replicas measure nothing, so their keys are added to
// the shares here. The one that makes the report may be among them.
func (s *draft) readReplication() {
	for _, m := range s.live {
		count, _ := m.replicas()
		s.replicas = max(s.replicas, count)
	}

	for _, m := range s.live {
		if count, known := m.replicas(); known && count == 0 && s.replicas > 0 {
			m.Figures.Copies.AddUnreplicated(m.Figures.Keys)
			s.Total.Copies.AddUnreplicated(m.Figures.Keys)
		}
	}

	s.usualReplicas = s.usualSetting((*member).replicas)
	s.usualReplicaMemory = s.usualSetting((*member).replicaMemory)
}

// usualSetting returns the value that most members have; in a tie, the larger.
func (s *draft) usualSetting(of func(*member) (int, bool)) (usual int) {
	votes := map[int]int{}
	for _, m := range s.live {
		if value, known := of(m); known {
			votes[value]++
		}
	}

	for value, count := range votes {
		if count > votes[usual] || (count == votes[usual] && value > usual) {
			usual = value
		}
	}

	return usual
}

// replicasDiffer names the members that were started without the cluster's settings.
func replicasDiffer(s *draft, m *member) *Finding {
	count, known := m.replicas()
	if !known || count == s.usualReplicas {
		return nil
	}

	f := finding(Info, 0, say("has replicas: {0}, while others have {1}", "设置了 replicas: {0}，而其他节点为 {1}", count, s.usualReplicas))
	if count > s.usualReplicas { // a rolling restart may be raising it
		return f.step(say("Give every node the same value.", "请为所有节点设置相同的值。"), "")
	}
	if count == 0 {
		f.detail(say("A crash of {0} would lose its {1} keys.", "{0} 一旦故障，其 {1} 个键将丢失。", m.Addr, number(m.Figures.Keys)))
	}

	settings := fmt.Sprint("--replicas ", s.usualReplicas)
	if afterCrashDiffers(s, m) != nil {
		settings += " --after-crash keep"
	}

	return f.step(say("Restart {0} with {1}.", "请使用 {1} 重启 {0}。", m.Addr, settings), "")
}

func replicaMemoryDiffers(s *draft, m *member) *Finding {
	share, known := m.replicaMemory()
	if !known || share == s.usualReplicaMemory {
		return nil
	}

	f := finding(Info, 0, say("has replica-memory: {0}, while others have {1}", "设置了 replica-memory: {0}，而其他节点为 {1}", share, s.usualReplicaMemory))

	return f.step(say("Give every node the same value, or full nodes protect some keys less than others.", "请为所有节点设置相同的值，否则内存已满时各键受到的保护不同。"), "")
}
