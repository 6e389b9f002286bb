package diagnose

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const quotaRule = "quota"

// ofQuotas returns a finding for the fullest key class, if that is at its quota.
func ofQuotas(classes []controlapi.Class, connection string) []Finding {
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
