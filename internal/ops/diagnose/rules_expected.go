package diagnose

import "slices"

const tooFewRule = "too_few"

// Expected is the setting expected-members of the node that makes the report.
type Expected struct {
	Members int   // 0: the number is not stated
	SinceMS int64 // when the node first read this number
}

// lacking returns how many members there are too few for the stated number.
func (s *draft) lacking() int {
	lacking := s.expected.Members
	for _, m := range s.all {
		if m.present {
			lacking--
		}
	}

	return max(lacking, 0)
}

// tooFew finds a missing member that no other rule can name. It may never have started, or have gone before the events
// begin, or a node that was added later has been taken for its replacement.
func tooFew(s *draft) *Finding {
	unexplained := s.lacking()
	since := s.expected.SinceMS

	for _, m := range s.all {
		if m.present {
			continue
		}

		since = max(since, m.exit.AtMS)
		if s.missing(m) || (stopped(s, m) != nil) {
			unexplained--
		}
	}

	// An operator who has just removed members knows of them. Earlier removals excuse no later loss.
	for _, e := range slices.Backward(s.absences()) {
		if !e.IsDismissed() {
			break
		}
		if e.IsVacant() {
			unexplained--
		}
	}

	if (unexplained <= 0) || (s.AtMS-since < restartTakes) {
		return nil
	}

	present := s.expected.Members - s.lacking()
	return finding(Warning, since, say("Only {0} of {1} expected nodes are members", "预期 {1} 个节点，目前只有 {0} 个成员", present, s.expected.Members)).
		detail(s.withFewer(say("They serve all slots, with less memory in all.", "它们承担了所有槽，但总内存变少了。"))).
		step(say("Find the node that does not start or join, such as a pod that stays Pending.", "找出未能启动或加入的节点，例如一直处于 Pending 的 Pod。"), s.ringcache("cluster nodes")).
		step(say("If the cluster is meant to be smaller, lower expected-members.", "若集群本就应当缩小，请调低 expected-members。"), "")
}
