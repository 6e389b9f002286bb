package diagnose

import (
	"slices"
	"strings"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

const (
	unsupportedRule = "unsupported"
	// unsupportedLasts is long because a worker may exit at its first refusal, while its jobs pile up.
	unsupportedLasts = hour
	// maxRefusedNames is enough for all that a job queue misses.
	maxRefusedNames = 8
)

// Acute reports whether a finding is an incident of the cluster itself. Refused commands go on until an
// application is changed, a class stays at its quota until that is raised, and a stopped node may be gone for good. None may hide
// other trouble for so long.
func (f *Finding) Acute() bool {
	return f.Incident() && f.Rule != unsupportedRule && f.Rule != quotaRule && f.Rule != quotaAbsenceRule && f.Rule != stoppedRule && f.Rule != tooFewRule &&
		f.Rule != noReplicaRule
}

// unsupported finds applications that need what ring-cache does not do.
func unsupported(s *draft) *Finding { return s.refusedSince(s.AtMS-unsupportedLasts, Warning) }

func unsupportedEarlier(s *draft) *Finding {
	if unsupported(s) != nil {
		return nil
	}
	return s.refusedSince(s.AtMS-history.Day, Info)
}

func (s *draft) refusedSince(from int64, level string) *Finding {
	f := finding(level, 0, Words{})
	var names, reasons []string

	for _, e := range slices.Backward(s.events) {
		if e.AtMS < from {
			break
		}
		if e.Code != event.Unsupported || e.AtMS > s.AtMS {
			continue
		}

		f.SinceMS = e.AtMS
		if slices.Contains(names, e.Arg(0)) || len(names) == maxRefusedNames {
			continue
		}
		names = append(names, e.Arg(0))
		f.detail(say("{0}, as reported {1} ago.", "{0}（{1}前报告）。", e.Words(), duration(s.AtMS-e.AtMS)))

		if !slices.Contains(reasons, e.Arg(1)) {
			reasons = append(reasons, e.Arg(1))
			f.step(cureOfRefusal(e.Arg(1)), "")
		}
	}
	if len(names) == 0 {
		return nil
	}

	slices.Sort(names)
	f.Title = say("Commands were refused, so an application may not work: {0}", "有命令被拒绝，应用可能无法正常工作：{0}", strings.Join(names, ", "))
	return f
}

func cureOfRefusal(reason string) Words {
	switch reason {
	case event.ReasonCrossSlot:
		return say("Give keys that are used together one hash tag, or use a single node.", "请为一起使用的键设置相同的哈希标签，或改用单节点。")
	case event.ReasonProxy:
		return say("Connect that client to the nodes instead of the proxy.", "请让该客户端直接连接节点，而不是代理。")
	case event.ReasonTooLarge:
		return say("Raise max-value on the nodes and the proxy. A refused write leaves the old value.", "请调高节点和代理的 max-value。写入被拒绝后旧值仍然保留。")
	}

	return say("Give that client a Redis or Valkey. ring-cache is a cache: it takes no snapshots, and jobs of a queue are stored but never run.",
		"请让该客户端使用 Redis 或 Valkey。ring-cache 是缓存：不生成快照，队列任务只会被保存而不会被执行。")
}
