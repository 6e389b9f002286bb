package diagnose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// Keys that go without having expired or been evicted or deleted: those that are lost, and those that fade.

const lossesFor = hour

// lossWords say why keys were lost, by cause. Entries that are dropped for another reason are no loss.
var lossWords = map[string]Words{
	controlapi.LossCrash:         say("their node failed", "所在节点故障"),
	controlapi.LossNotHandedOver: say("they were not handed over to the next owner", "未能移交给下一个归属节点"),
	controlapi.LossNoRoom:        say("the next owner had no room for them", "下一个归属节点没有空间容纳"),
	controlapi.LossUnverified:    say("they may have been changed elsewhere", "可能已在别处被修改"),
	controlapi.LossFaded:         say("they may have been old, and faded", "可能已过时，被逐步移除"),
	controlapi.LossForeignFile:   say("their warm file belongs to another node or cluster", "热启动文件属于其他节点或集群"),
}

// losses sums up the last hour by cause, the latest first.
func (s *draft) losses() []controlapi.Loss {
	all := []controlapi.Loss{}
	crashes := map[string]int64{}
	for _, e := range s.events {
		if e.AtMS < s.AtMS-lossesFor {
			continue
		}
		cause, keys := s.lostIn(e, crashes)
		if keys <= 0 {
			continue
		}
		i := slices.IndexFunc(all, func(l controlapi.Loss) bool { return l.Cause == cause })
		if i < 0 {
			i, all = len(all), append(all, controlapi.Loss{Cause: cause, Text: lossWords[cause].EN, Addrs: []string{}})
		}
		l := &all[i]
		l.Keys, l.AtMS = l.Keys+keys, e.AtMS
		if e.Addr != "" && !slices.Contains(l.Addrs, e.Addr) {
			l.Addrs = append(l.Addrs, e.Addr)
		}
	}
	slices.SortStableFunc(all, func(a, b controlapi.Loss) int { return cmp.Compare(b.AtMS, a.AtMS) })
	return all
}

// lostIn returns how many keys an event has cost, and why. crashes has the latest one of each node
// so far: one member may see a death where another sees a restart.
func (s *draft) lostIn(e *sighting, crashes map[string]int64) (cause string, keys int64) {
	switch e.Code {
	case event.Dead, event.Restarted:
		if t := s.tollOf(e); t.endMS > crashes[e.Node] {
			crashes[e.Node] = t.endMS
			return controlapi.LossCrash, t.lost
		}
	case event.Loss:
		return controlapi.LossNotHandedOver, firstNumber(e.Arg(0))
	case event.Dropped:
		cause = e.Arg(1)
		reported := cause == controlapi.LossNotHandedOver && s.find(event.Loss, e.Node, e.AtMS-minute, e.AtMS+minute) != nil
		if _, isLoss := lossWords[cause]; isLoss && !reported {
			return cause, firstNumber(e.Arg(0))
		}
	}
	return "", 0
}

func firstNumber(text string) int64 {
	for word := range strings.FieldsSeq(text) {
		if n, err := strconv.ParseInt(word, 10, 64); err == nil {
			return n
		}
	}
	return 0
}

// lastRow returns the last row of a member that died or restarted. It has not crashed if it was shut
// down with its keys, or was only cut off.
func (s *draft) lastRow(e *sighting) (last history.Row, crashed bool) {
	m := s.a.members[e.Node]
	if m == nil {
		return last, false
	}
	until := e.AtMS
	started := m.status.StartedMS - m.clock.Offset
	if back := s.find(event.Joined, m.ID, e.AtMS, s.AtMS); back != nil && e.Cause == event.CauseSilent {
		// Only the start of a new process tells a dead machine from a cut.
		if started < e.AtMS-newsSpread || started > back.AtMS {
			return last, false
		}

		// The process that runs now has not crashed, even if it had started just before the cut.
		until = min(until, started)
	}
	if started > e.AtMS-newsSpread && e.Code == event.Restarted {
		until = min(until, started) // the rows of the next process show no keys
	}
	for r := range m.track.Rows(until-minute, until) {
		if r.At < until-r.Span/2 {
			last = *r
		}
	}
	return last, last.Span > 0 && s.shutdownOf(m, last.End()) == nil
}

// diedTogether counts the members that died or restarted around a time.
func (s *draft) diedTogether(at int64) int {
	nodes := map[string]bool{}
	for _, e := range s.events {
		if e.isDeath() && max(e.AtMS-at, at-e.AtMS) < newsSpread {
			nodes[e.Node] = true
		}
	}
	return len(nodes)
}

// keysLost tells of the losses while the latest is recent.
func keysLost(s *draft) *Finding {
	if len(s.Losses) == 0 || s.AtMS-s.Losses[0].AtMS > recentFor {
		return nil
	}
	f, latest := s.lossFinding(), &s.Losses[0]
	// A crash has its own rules, and fading is spread out so that the database does not feel it.
	sudden := latest.Cause != controlapi.LossCrash && latest.Cause != controlapi.LossFaded
	if sudden && share(latest.Keys, s.Total.Keys+latest.Keys) >= controlapi.HeavyLoss {
		f.Level = Warning
	}
	return s.withDatabase(f)
}

func keysLostEarlier(s *draft) *Finding {
	if len(s.Losses) == 0 || s.AtMS-s.Losses[0].AtMS <= recentFor {
		return nil
	}
	return s.lossFinding()
}

func (s *draft) lossFinding() *Finding {
	var keys int64
	for _, l := range s.Losses {
		keys += l.Keys
	}
	f := finding(Info, s.Losses[0].AtMS, say("Keys lost in the last hour: {0}", "最近一小时丢失了 {0} 个键", number(keys)))
	f.Cause = s.Losses[0].Cause
	for _, l := range s.Losses {
		f.detail(say("{0}, because {1}.", "{0} 个：{1}。", number(l.Keys), lossWords[l.Cause]))
	}
	return f.step(say("The cache refills by itself. The events say where and when.", "缓存会自行回填。可在事件中查看发生的位置和时间。"), s.ringcache("cluster events"))
}

// fading adds up the slots that fade or age at the members.
func (s *draft) fading() (sum controlapi.Fading) {
	for _, m := range s.all {
		if m.present && m.Health != Silent {
			sum.Slots += m.status.Fading.Slots
			sum.WithheldSlots += m.status.Fading.WithheldSlots
			sum.AgeingSlots += m.status.Fading.AgeingSlots
		}
	}
	return sum
}

func slotsFade(s *draft) *Finding {
	withholds := slices.ContainsFunc(s.found, func(f Finding) bool { return f.Cause == CauseWithheld })
	if s.Fading.Slots+s.Fading.AgeingSlots == 0 || withholds {
		return nil
	}
	f := finding(Info, 0, say("Entries that may be old are being removed", "可能过时的条目正在被逐步移除"))
	if s.Fading.Slots > 0 {
		f.detail(say("{0} slots fade: a crash, a split or a restart has left some changes unknown.", "{0} 个槽正在淡出：故障、网络分区或重启导致部分变更无法确认。", number(int64(s.Fading.Slots))))
	}
	if s.Fading.AgeingSlots > 0 {
		f.detail(say("{0} slots age: a linked cluster was flushed, or could not tell all its changes.", "{0} 个槽正在老化：对端集群已被清空，或未能告知全部变更。", number(int64(s.Fading.AgeingSlots))))
	}
	if s.Fading.Slots > 0 && s.copiesFade() {
		f.step(say("They go at random within ten minutes, logins and locks too. To keep the replicas after the next crash, set after-crash: keep on every node.",
			"这些条目（包括登录会话和锁）将在十分钟内随机移除。如需在下次故障后保留副本，请在所有节点上设置 after-crash: keep。"), "")

		return s.withDatabase(f)
	}
	return s.withDatabase(f.step(say("Nothing to do. They go at random within ten minutes, and are served until then.", "无需操作。这些条目将在十分钟内随机移除，此前仍会被返回。"), ""))
}
