package diagnose

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/absence"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// A restart or a join that goes well must alert nobody, and one that does not must alert somebody.

const (
	stoppedRule = "stopped"
	// restartTakes is how long a node may need to start again, and then to check its saved entries.
	restartTakes = minute
	// surgeFor is how long before a node's stop a rollout may have started its replacement.
	surgeFor = 10 * minute
)

// stopped finds a member that has left in good order, was not drained, and has neither returned nor been replaced.
func stopped(s *draft, m *member) *Finding {
	if m.Health != Left || s.AtMS-m.exit.AtMS < restartTakes || !s.awaited(m) {
		return nil
	}

	f := finding(Warning, m.exit.AtMS, say("has stopped and not come back", "已停止，尚未恢复"))
	if order := s.shutdownOf(m, m.exit.AtMS); order != nil && order.Code == event.Shutdown {
		f.because("shutdown", say("User {0} shut it down.", "用户 {0} 关闭了它。", order.User))
		f.Level = Info
	}

	return f.detail(s.withFewer(say("The other nodes serve its slots, with less memory in all.", "其他节点已接管它的槽，但总内存变少了。"))).
		step(say("On {0}, read why it does not start.", "在 {0} 上查看未能启动的原因。", m.Addr), s.systemd("journalctl -u ringcache -n 50")).
		step(s.ifGoneForGood(m))
}

func (s *draft) ifGoneForGood(m *member) (text Words, command string) {
	return say("If it is gone for good, tell the cluster.", "若它已被永久移除，请告知集群。"), s.ringcache("cluster forget " + ShellWord(m.Addr))
}

// absences returns the record of absent members that follows from the events of all members.
func (s *draft) absences() absence.List {
	if s.absent == nil {
		var events []event.Event
		for _, e := range s.events {
			events = append(events, e.Event.Event)
		}

		before := map[string]string{}
		for _, m := range s.all {
			if started := m.status.StartedMS; len(events) > 0 && started > 0 && started < events[0].AtMS {
				before[m.Addr] = m.ID
			}
		}
		s.absent = absence.Replay(before, events)
	}

	return s.absent
}

// awaited reports whether `cluster wait` counts a member as absent, and no replacement had joined beforehand.
func (s *draft) awaited(m *member) bool {
	absent := slices.DeleteFunc(slices.Clone(s.absences()), func(e absence.Entry) bool {
		return !e.MayReturn() || e.Unlisted || s.AtMS-e.Since.UnixMilli() > outFor
	})
	vacant := 1 + slices.IndexFunc(absent, func(e absence.Entry) bool { return e.ID == m.ID })

	// An earlier join may have been a replacement, but not if the stated number shows that one is missing.
	if s.lacking() > 0 {
		return vacant > 0
	}

	// Nodes that start together see each other join, which replaces nobody.
	began := cmp.Or(m.entered, s.events[0].AtMS)
	for _, o := range s.all {
		if o.present && o.entered > max(began+restartTakes, m.exit.AtMS-surgeFor) && o.entered < m.exit.AtMS {
			vacant--
		}
	}

	return vacant > 0
}

// comesOfAChange reports whether an episode began during a planned change, and has not outlasted those.
// Requests wait for moving slots and keys then.
func (s *draft) comesOfAChange(w watched) bool {
	changing := func(at int64) bool {
		return s.find(event.Restart, "", at-newsSpread, at+causeSlack) != nil || slices.ContainsFunc(s.Summaries, func(r ChangeSummary) bool {
			return at > r.BeganMS-causeSlack && at < cmp.Or(r.EndedMS, s.AtMS)+causeSlack
		})
	}

	return w.open() && changing(w.since) && changing(w.highAt)
}

// withholdsForLong reports whether a member still withholds saved entries when every return should be over.
func (s *draft) withholdsForLong(m *member) bool {
	young := m.status.StartedMS != 0 && s.AtMS-(m.status.StartedMS-m.clock.Offset) < restartTakes

	return m.present && m.status.Fading.WithheldSlots > 0 && !young && len(m.status.Changes) == 0
}
