package diagnose

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const (
	quotaRule        = "quota"
	quotaAbsenceRule = "quota_absence"
)

// ofQuotas returns a finding for the fullest key class, if that is at its quota, and one for the class that an absent
// member would cost most.
func ofQuotas(classes []controlapi.Class, connection string) []Finding {
	return append(atQuota(classes, connection), shortWithoutOne(classes, connection)...)
}

func atQuota(classes []controlapi.Class, connection string) []Finding {
	if !slices.ContainsFunc(classes, func(c controlapi.Class) bool { return c.AtQuota }) {
		return nil
	}

	c := slices.MaxFunc(classes, func(a, b controlapi.Class) int { return cmp.Compare(a.Fill, b.Fill) })
	f := finding(Warning, 0, say("The class {0} takes {1} of its quota on {2}", "键类别 {0} 在 {2} 上已占用配额的 {1}", c.Use.Name, percent(c.Fill), c.Fullest)).
		detail(say("Beyond the quota, its least recently used keys can be evicted and lose their replicas. Evicted so far: {0}.",
			"超出配额后，其中最久未使用的键可能被淘汰或失去副本。目前已淘汰 {0} 个。", number(c.Use.Evicted))).
		step(say("Raise its quota, and replica-memory if its replicas do not fit. More memory or a shorter TTL helps too.",
			"请调高配额；若副本放不下，还需调高 replica-memory。也可以增加内存或缩短 TTL。"), "ringcache classes "+connection)
	f.Rule = quotaRule

	return []Finding{*f}
}

func shortWithoutOne(classes []controlapi.Class, connection string) []Finding {
	if !slices.ContainsFunc(classes, func(c controlapi.Class) bool { return c.WithoutOne.Loses() }) {
		return nil
	}

	c := slices.MaxFunc(classes, func(a, b controlapi.Class) int { return cmp.Compare(a.WithoutOne.Fill, b.WithoutOne.Fill) })
	short := c.WithoutOne

	loss := say("{0} would need {1} of the room that it can give to the keys, and could evict the rest.",
		"{0} 所需空间将达到它能留给这些键的 {1}，超出部分可能被淘汰。", short.On, percent(short.Fill))
	remedy := say("Add memory or a node.", "请增加内存或节点。")
	if short.Replicas {
		loss = say("{0} would need {1} of the room that it can give to the replicas, so a second failure could lose keys.",
			"{0} 所需空间将达到它能留给这些副本的 {1}，再次发生故障时可能丢失键。", short.On, percent(short.Fill))
		remedy = say("Raise replica-memory, or add memory or a node.", "请调高 replica-memory，或增加内存或节点。")
	}

	f := finding(Warning, 0, say("The quota of the class {0} would not hold without {1}", "若 {1} 缺席，键类别 {0} 的配额将不够用", c.Use.Name, short.Away)).
		detail(loss).
		step(remedy, "ringcache classes "+connection)
	f.Rule = quotaAbsenceRule

	return []Finding{*f}
}
