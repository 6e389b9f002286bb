package diagnose

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// The rules about a member that answers.

// causeSlack is how far apart a cause and the curve that it moves may begin.
const causeSlack = 5 * second

// while begins a warning if a series is in an episode.
func (s *draft) while(w watched, then func(since int64) *Finding) *Finding {
	if !w.open() {
		return nil
	}
	return then(w.since).detail(s.reading(w))
}

// worthShrinking is the size from which a smaller cache would help its machine.
const worthShrinking = 64 << 20

func machineMemory(s *draft, m *member) *Finding {
	pressure, short := m.watch(history.MemoryPressure), ShortOfMemory(&m.last)
	if !short && !pressure.open() {
		return nil
	}
	f := finding(Warning, 0, say("is on a machine that is short of memory", "所在机器内存不足"))
	if pressure.open() {
		f.SinceMS = pressure.since
	}
	if !short {
		f.because("machine_memory", s.reading(pressure))
	} else {
		f.because("machine_memory", memoryUse(m, &m.last))
		if m.bands[history.MachineFree].open() {
			f.SinceMS = m.bands[history.MachineFree].since
		} else if e := s.find(event.MachineLow, m.ID, 0, s.AtMS); e != nil {
			f.SinceMS = e.AtMS
		}
	}
	f.step(say("On {0}, find what takes the memory.", "在 {0} 上查明是什么占用了内存。", m.Addr), "ps -eo rss,pid,comm --sort=-rss | head")
	if m.Figures.Memory < worthShrinking {
		return f
	}
	return f.step(say("To make room at once, shrink the cache. That evicts keys.", "如需立即腾出内存，可缩小缓存，但会淘汰部分键。"),
		m.redisCLI(fmt.Sprintf("CONFIG SET maxmemory %dmb", m.Figures.Memory*3/4>>20)))
}

func starved(s *draft, m *member) *Finding {
	return s.while(m.watch(history.Stall), func(since int64) *Finding {
		f := finding(Warning, since, say("keeps stalling", "反复停顿")).
			because("cpu_starved", say("Its timers fire late: the process does not get enough processor time.", "其定时器触发延迟：进程得不到足够的 CPU 时间。"))

		return s.withClients(m, f).
			step(say("On {0}, look for a CPU limit, a busy neighbour or swapping.", "在 {0} 上检查 CPU 限额、其他繁忙进程或换页。", m.Addr), "top -b -n 1 | head -20").
			step(say("If that takes long, see what draining it would move.", "若短时间无法解决，可评估迁出该节点。"), s.ringcache("cluster plan remove "+ShellWord(m.Addr)))
	})
}

// missesOf returns the misses of a member if they are unusual, or else those of the cluster.
func (s *draft) missesOf(m *member) watched {
	if w := m.watch(history.Misses); w.open() {
		return w
	}
	return s.watch(history.Misses)
}

func flushed(s *draft, m *member) *Finding {
	level, e := Info, s.find(event.Flushed, m.ID, s.AtMS-recentFor, s.AtMS)
	if w := s.missesOf(m); w.open() {
		if cause := s.find(event.Flushed, m.ID, w.since-causeSlack, w.since+w.within+2*second); cause != nil {
			level, e = Warning, cause
		}
	}
	if e == nil {
		return nil
	}
	return s.withDatabase(finding(level, e.AtMS, say("was emptied", "已被清空")).
		because("flush", say("User {0} sent {1}.", "用户 {0} 执行了 {1}。", cmp.Or(e.User, "-"), e.Arg(0)))).
		step(say("The cache refills by itself. If this was a mistake, review who may flush.", "缓存会自行回填。若是误操作，请检查哪些用户有清空权限。"), m.redisCLI("ACL LIST"))
}

// evicting is a warning only if hits suffer: a full cache is normal.
func evicting(s *draft, m *member) *Finding {
	if s.isReplica(m) { // it fills up with its primary; the rule uncopied notices one that is too small
		return nil
	}
	w, missed := m.watch(history.Evicted), s.missesOf(m)
	since, recent := w.since, s.AtMS-recentFor
	if missed.open() {
		recent = min(recent, missed.since-recentFor)
	}
	if w.open() {
		recent = min(recent, w.since-recentFor)
	}
	order, before := s.lowered(m, recent)
	switch full := s.find(event.MemoryFull, m.ID, recent, s.AtMS); {
	case order != nil:
		since = order.AtMS
	case w.open():
	case full != nil:
		since = full.AtMS - second
	default:
		return nil
	}
	f, limit := finding(Info, since, say("is full and evicts", "内存已满，正在淘汰")), amount(float64(m.Figures.MemoryLimit), "B")
	written := say("More is written than fits into {0}.", "写入的数据超过了 {0} 的容量。", limit)
	over := !s.evicts(m)
	if over && slices.ContainsFunc(s.live, s.evicts) {
		return nil // one title stands for all members of a finding
	}
	if over {
		f.Title, written = say("has evicted keys", "曾淘汰键"), say("More was written or handed over than fitted into {0}.", "写入或迁入的数据曾超过 {0} 的容量。", limit)
	}
	switch {
	case order != nil:
		was := say("{0}", "{0}", amount(float64(before), "B"))
		if before == 0 {
			was = say("unlimited", "无上限")
		}
		f.because("limit_lowered", say("User {0} lowered maxmemory from {1} to {2}.", "用户 {0} 将 maxmemory 从 {1} 调低到 {2}。", order.User, was, limit)).
			step(say("Undo that, if the machine has the memory.", "若机器内存充足，请撤销该修改。"), m.redisCLI(fmt.Sprint("CONFIG SET maxmemory ", before)))
	case missed.open() && missed.since < since-2*second, w.mean >= 1 && missed.left != 0 && missed.left <= since+w.within:
		return nil // the fills after the misses may be what evicts
	default:
		f.because("memory_full", written).
			step(say("Look for large values.", "检查是否有大值。"), s.ringcache("bigkeys")).
			step(say("See what compression would gain.", "评估压缩的效果。"), s.ringcache("compress"))
	}
	if over {
		f.detail(say("Nothing is evicted now, and {0} of the memory is used.", "目前没有淘汰，内存已用 {0}。", percent(share(s.Total.Memory, s.Total.MemoryLimit))))
	} else if w.open() {
		f.detail(s.reading(w))
	}
	if missed.open() {
		s.withDatabase(f).Level = Warning
	}
	return f.step(say("See what one more node would change.", "评估增加一个节点的效果。"), s.ringcache("cluster plan add"))
}

// evicts reports whether the latest rows show what a finding in the present tense would claim.
// Evictions come in fits, so a member that is still full is given longer.
func (s *draft) evicts(m *member) bool {
	span := int64(maxPause)
	if m.full() {
		span = calmFor
	}
	for r := range m.track.Rows(m.SeenMS-span, m.SeenMS) {
		if r.V[history.Evicted] > 0 {
			return true
		}
	}
	return false
}

// lowered finds an order after a time that took memory which a member was using, and the limit before.
func (s *draft) lowered(m *member, after int64) (order *sighting, limit int64) {
	for _, e := range slices.Backward(s.events) {
		if e.AtMS < after || m.Figures.MemoryLimit == 0 { // 0 is no limit
			break
		}
		if e.Code == event.Configured && e.Node == m.ID && e.Arg(0) == "maxmemory" {
			for r := range m.track.Rows(e.AtMS-minute, e.AtMS-second/10) {
				order, limit = nil, r.V[history.MemoryLimit]
				if min(r.V[history.Memory], cmp.Or(limit, math.MaxInt64)) > m.Figures.MemoryLimit {
					order = e
				}
			}
			break
		}
	}
	return order, limit
}

func slowCommands(s *draft, m *member) *Finding {
	w := m.watch(history.Slowest)
	if !w.open() {
		w = m.watch(history.P99)
	}
	// A stalled process makes every command look slow. The rule starved speaks of that.
	if m.bands[history.Stall].left != 0 || s.comesOfAChange(w) {
		return nil
	}
	return s.while(w, func(since int64) *Finding {
		f := finding(Warning, since, say("runs slow commands", "正在执行慢命令"))
		// The commands are named as the cause only if the process used the processor for that time.
		if float64(m.track.At(w.highAt - 1).V[history.CPU]) > max(w.high/2, memberTests[history.Slowest].floor/2) {
			f.because("slow_commands", say("The process is not stalled: the time goes into the commands themselves.", "进程没有停顿：时间消耗在命令本身。"))
		}
		return f.step(say("See which commands, and who sends them.", "查看是哪些命令、来自哪个客户端。"), m.redisCLI("SLOWLOG GET 10"))
	})
}

func overloaded(s *draft, m *member) *Finding {
	w := m.watch(history.Commands)
	// Both must hold: more traffic on all members is no fault of one, nor is a member that was always
	// busier.
	if !w.open() || !slices.Contains(m.Unlike, "commands") {
		return nil
	}
	if share(m.Figures.Commands, m.Figures.Slots) < 2.2*s.median(func(f *Figures) float64 { return share(f.Commands, f.Slots) }) {
		return nil
	}
	f := finding(Warning, w.since, say("gets {0} of all commands", "承担了全部命令的 {0}", percent(share(m.Figures.Commands, s.Total.Commands))))
	if e := s.find(event.HotKey, m.ID, w.since-causeSlack, w.since+minute); e != nil {
		f.because("hot_key", say("A key in slot {0} is hot.", "槽 {0} 中有热点键。", e.Arg(0)))
	}
	return s.withClients(m, f.detail(s.reading(w))).step(say("Find the hot keys, and what would relieve them.", "查看热点键及处理方案。"), s.ringcache("hotkeys"))
}

func late(s *draft, m *member) *Finding {
	// A round trip has two ends. With only two members, the other's trouble would show here too.
	if s.has(m) || m.bands[history.Stall].left != 0 || len(s.live) < 3 && len(s.found) > 0 {
		return nil
	}
	if s.comesOfAChange(m.watch(history.RTT)) {
		return nil
	}
	return s.while(m.watch(history.RTT), func(since int64) *Finding {
		return s.withClients(m, finding(Warning, since, say("answers late", "响应变慢"))).
			step(say("Check the network and the load of {0}.", "检查 {0} 的网络和负载。", m.Addr), m.redisCLI("--latency"))
	})
}

func clientLimit(s *draft, m *member) *Finding {
	// A node reports one denial a minute. Clients that back off stay below the rate that is watched.
	if e := s.find(event.Denied, m.ID, s.AtMS-2*minute, s.AtMS); e != nil {
		return finding(Warning, e.AtMS, say("turns connections away", "正在拒绝新连接")).
			because("protected_mode", say("Without a password, protected mode refuses other machines, such as {0}.", "未设置密码，保护模式拒绝其他机器的连接，例如 {0}。", e.Arg(0))).
			step(say("Give {0} a password. If only trusted clients can reach it, restart it with protected-mode no instead.",
				"为 {0} 设置密码；若只有可信客户端能访问它，也可以用 protected-mode no 重启。", m.Addr), m.redisCLI("CONFIG GET protected-mode"))
	}
	return s.while(m.watch(history.Rejected), func(since int64) *Finding {
		return finding(Warning, since, say("turns connections away", "正在拒绝新连接")).
			because("max_clients", say("A limit on connections is reached, with {0} clients.", "连接数已达上限，当前 {0} 个客户端。", number(m.Figures.Clients))).
			step(say("On {0}, see who holds the connections, or raise max-clients.", "在 {0} 上查看连接来源，或调高 max-clients。", m.Addr), "ss -tn state established")
	})
}

func largeValues(s *draft, m *member) *Finding {
	return s.while(m.watch(history.Refused), func(since int64) *Finding {
		return finding(Warning, since, say("refuses large values", "正在拒绝大值")).
			because("max_value", say("A client writes values above max-value, so these keys are never cached.", "有客户端写入超过 max-value 的值，这些键无法被缓存。")).
			step(say("See which keys, and who writes them.", "查看是哪些键、由谁写入。"), s.ringcache("bigkeys")).
			step(say("If the size is intended, raise the limit above it, on all members at once.", "如果确实需要这么大的值，一次性调高所有节点的上限。"),
				s.ringcache("cluster max-value 4mb"))
	})
}

func logins(s *draft, m *member) *Finding {
	return s.while(m.watch(history.LoginsFailed), func(since int64) *Finding {
		return finding(Warning, since, say("refuses logins", "持续拒绝登录")).
			because("wrong_password", say("A client keeps sending a wrong user or password.", "有客户端反复使用错误的用户名或密码。")).
			step(say("See which user, and from where.", "查看是哪个用户、来自何处。"), m.redisCLI("ACL LOG 10"))
	})
}

func degraded(s *draft, m *member) *Finding {
	e := s.find(event.Health, m.ID, 0, s.AtMS)
	if e == nil || e.Arg(0) != "degraded" || s.AtMS-e.AtMS < causeSlack || m.Health != "degraded" && !s.Past || s.has(m) {
		return nil
	}
	// To a member that is in trouble itself, requests to everybody seem to fail.
	if accuser := s.a.members[e.by[0].node]; len(e.by) == 1 && accuser != nil && s.has(accuser) {
		return nil
	}
	return finding(Warning, e.AtMS, say("is degraded", "已降级")).
		step(say("Ask it why.", "查看降级原因。"), m.redisCLI("INFO cluster | grep degraded"))
}

func fullAlone(s *draft, m *member) *Finding {
	if !m.full() || !slices.Contains(m.Unlike, "memory") || s.has(m) {
		return nil
	}
	return finding(Info, 0, say("is full while the others have room", "内存已满，而其他节点仍有空间")).
		step(say("Plan a lower weight.", "规划更低的权重。"), s.ringcache(fmt.Sprintf("cluster plan weight %s %.2g", ShellWord(m.Addr), cmp.Or(m.Weight, 1)*0.75)))
}
