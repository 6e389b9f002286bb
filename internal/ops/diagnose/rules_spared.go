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
