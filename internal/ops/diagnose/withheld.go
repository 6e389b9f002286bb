package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

// CauseWithheld is that of the finding about withheld entries.
const CauseWithheld = "withheld"

// withheld adds up what the members withhold.
func (s *draft) withheld() controlapi.Withheld {
	sum := controlapi.Withheld{Awaited: []controlapi.Awaited{}}
	for _, m := range s.all {
		if m.present && m.Health != Silent {
			sum.Add(m.status.Withheld)
		}
	}
	sum.SetShare(s.Total.Keys)

	return sum
}

// entriesWithheld finds saved keys that read as absent. That is no warning while the nodes may still be starting.
func entriesWithheld(s *draft) *Finding {
	w := &s.Withheld
	overdue := slices.ContainsFunc(s.all, s.withholdsForLong)
	if w.Slots == 0 && !overdue {
		return nil
	}

	f := finding(Info, 0, withheldTitle(w))
	f.Cause = CauseWithheld
	if overdue || w.InVain() {
		f.Level = Warning
	}

	f.detail(say("{0} slots withhold entries from warm files: a node that was running at the stop may have changed them.",
		"{0} 个槽暂不返回热启动文件中的条目：停机时仍在运行的节点可能修改过它们。", number(int64(max(w.Slots, s.Fading.WithheldSlots)))))
	if back := w.Names(true); back != "" {
		f.detail(say("{0} runs again, but without the warm file of that time.", "{0} 已重新运行，但没有当时的热启动文件。", back))
	}

	if !w.InVain() {
		f.step(say("Start the missing node with its data directory, or the entries go after an hour.",
			"请使用原数据目录启动缺失的节点，否则这些条目将在一小时后移除。"), "")
	}
	f.step(say("If its file is lost, you can serve the entries anyway. That undoes the writes and deletes which only that node knew.",
		"若其文件已丢失，仍可直接启用这些条目。只有该节点知道的写入和删除将被撤销。"), s.ringcache("cluster trust"))

	return s.withDatabase(f)
}

func withheldTitle(w *controlapi.Withheld) Words {
	share := percent(w.Share)
	if w.Share < 0.01 {
		share = "<1%"
	}

	switch away := w.Names(false); {
	case w.Slots == 0: // an earlier release tells no more
		return say("Saved entries wait for a node that has not come back", "已保存的条目正在等待尚未恢复的节点")
	case w.InVain():
		return say("{0} of the keys are withheld, and waiting cannot help: {1} is back without its warm file",
			"{0} 的键被暂缓返回，继续等待没有用：{1} 已恢复，但没有热启动文件", share, w.Names(true))
	case away == "":
		return say("{0} of the keys are withheld until a missing node is back with its warm file",
			"{0} 的键被暂缓返回，直到缺失的节点带着热启动文件恢复", share)
	default:
		return say("{0} of the keys are withheld until {1} is back with its warm file", "{0} 的键被暂缓返回，直到 {1} 带着热启动文件恢复", share, away)
	}
}
