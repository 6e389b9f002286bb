package diagnose

import "github.com/ringcache/ringcache/internal/protocol/event"

// strained returns a member's latest report about its CPU, unless the next one is overdue.
func (s *draft) strained(m *member, code event.Code) *sighting {
	return s.find(code, m.ID, s.AtMS-event.StrainEveryMS-2*causeSlack, s.AtMS)
}

// withClients adds who keeps a member busy, if it has said so.
func (s *draft) withClients(m *member, f *Finding) *Finding {
	e := s.strained(m, event.HeavyClients)
	if e == nil {
		return f
	}

	return f.detail(say("Its heaviest clients (share of commands, connections): {0}.", "负载最高的客户端（命令占比，连接数）：{0}。", e.Arg(0)))
}

func throttled(s *draft, m *member) *Finding {
	e := s.strained(m, event.Throttled)
	if e == nil {
		return nil
	}

	f := finding(Warning, e.AtMS, say("is throttled by its CPU limit", "受到 CPU 限额的限制")).
		because("cpu_throttled", say("It uses up its {0} millicores, so requests wait.", "其 {0} 毫核的限额已用尽，请求需要等待。", e.Arg(0)))

	return s.withClients(m, f).
		step(say("Raise the CPU limit of {0}.", "调高 {0} 的 CPU 限额。", m.Addr), "").
		step(say("See what one more node would change.", "评估增加一个节点的效果。"), s.ringcache("cluster plan add"))
}

// saturated is no incident: a job may be meant to take all that a node can do.
func saturated(s *draft, m *member) *Finding {
	e := s.strained(m, event.HeavyClients)
	if e == nil || e.Cause != event.CauseSaturated || s.has(m) {
		return nil
	}

	return s.withClients(m, finding(Info, e.AtMS, say("has no CPU to spare", "CPU 已无余量"))).
		step(say("See what these clients send.", "查看这些客户端发送的命令。"), m.redisCLI("CLIENT LIST")).
		step(say("See what one more node would change.", "评估增加一个节点的效果。"), s.ringcache("cluster plan add"))
}
