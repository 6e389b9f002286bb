package diagnose

// Waiting says that slots of a member have waited for a minute or more for another member's agreement.
// It has no count, since each change of a Status is kept in the history.
type Waiting struct {
	For     string `json:"for"`      // that member's address; "": no slots have waited so long
	SinceMS int64  `json:"since_ms"` // on the clock of the member that waits
}

// slotsWait finds a move that is stuck. Without it, the report would only say that slots are moving.
func slotsWait(s *draft, m *member) *Finding {
	waiting := m.status.Waiting
	if waiting.For == "" {
		return nil
	}

	title := say("has slots that wait for the agreement of {0}", "有槽在等待 {0} 的同意", waiting.For)

	return finding(Warning, waiting.SinceMS-m.clock.Offset, title).
		detail(say(
			"A node serves a new slot only when every member has agreed. Until then its previous owner serves it; if there is none, its keys fail.",
			"只有所有成员都同意后，节点才会服务新的槽。在此之前由原所属节点服务；若没有原所属节点，其中的键将无法访问。")).
		step(say("On {0}, read the reason in the log.", "在 {0} 的日志中查看原因。", m.Addr), s.systemd("journalctl -u ringcache -g 'have waited a minute'")).
		step(say("Check that {0} has enough processor time, and that both nodes reach each other's data port.",
			"确认 {0} 有足够的 CPU 时间，且两个节点能访问彼此的数据端口。", waiting.For), s.ringcache("cluster status"))
}
