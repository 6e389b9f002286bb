package diagnose

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/event"
)

// sparedUnread finds collections that keep their memory at the expense of keys that are read. That
// lasts until somebody acts, so it is no incident.
func sparedUnread(s *draft, m *member) *Finding {
	e := s.find(event.SparedUnread, m.ID, s.AtMS-event.SparedUnreadEveryMS-2*minute, s.AtMS)
	if e == nil {
		return nil
	}

	changedSince := func(order *sighting) bool {
		return order.AtMS > e.AtMS && order.Code == event.Configured && order.Node == m.ID && order.Arg(0) == "spared-collections"
	}
	if slices.ContainsFunc(s.events, changedSince) {
		return nil
	}

	return finding(Info, 0, say("loses hits to collections that nobody reads", "因无人读取的集合占用内存而损失命中")).
		because("spared_collections", say(
			"Collections without a TTL that were not read lately take {0}% of the memory, and spared-collections keeps them from eviction up to {2}%. At least {1}% of the reads miss a key that was just evicted.",
			"近期未被读取且没有 TTL 的集合占用了 {0}% 的内存，spared-collections 使其在 {2}% 以内免于淘汰。至少 {1}% 的读请求因键刚被淘汰而未命中。",
			e.Arg(0), e.Arg(1), e.Arg(2))).
		step(say("Give these collections a TTL, or delete them.", "为这些集合设置 TTL，或将其删除。"), "").
		step(say(
			"Or lower spared-collections, on each node and in its configuration. Leave room for tag sets: the entries of an evicted tag cannot be invalidated.",
			"也可以在每个节点及其配置中调低 spared-collections。请为标签集合留出空间：标签被淘汰后，其条目将无法失效。"),
			m.redisCLI("CONFIG SET spared-collections 10"))
}

// nearlyFull is the use of memory from which a warning of evictions comes neither too late nor for nothing.
const nearlyFull = 0.75

// nearSparedBound warns before tag indexes can be evicted. Nothing else would tell: the application
// just serves entries that it has invalidated.
func nearSparedBound(s *draft, m *member) *Finding {
	bound := m.status.SparedBound
	hasRoom := !m.full() && share(m.Figures.Memory, m.Figures.MemoryLimit) < nearlyFull
	if bound == 0 || hasRoom || sparedUnread(s, m) != nil {
		return nil
	}

	f := finding(Info, 0, say("may evict collections without a TTL, such as tag indexes", "可能淘汰没有 TTL 的集合，例如标签索引"))
	f.because("spared_collections", say(
		"They are near or beyond spared-collections, which is {0}% of the memory. The entries of an evicted tag cannot be invalidated.",
		"它们已接近或超过 spared-collections（内存的 {0}%）。标签被淘汰后，其条目将无法失效。", bound))
	f.step(say(
		"If they are tag indexes, raise spared-collections on each node, or add memory.",
		"如果它们是标签索引，请在每个节点上调高 spared-collections，或增加内存。"), "")

	return f.step(say(
		"If they are cached values, give them a TTL, or set spared-collections to 0.",
		"如果它们是缓存的值，请为其设置 TTL，或将 spared-collections 设为 0。"), "")
}
