package diagnose

import "strings"

// ofSettings returns a finding if members differ in settings that must be the same. It is no warning, since every
// rolling change of a setting passes through that.
func ofSettings(differing []string, connection string) []Finding {
	if len(differing) == 0 {
		return nil
	}

	f := finding(Info, 0, say("Members differ in {0}", "各节点的 {0} 设置不一致", strings.Join(differing, ", "))).
		step(say("See the values, and give every node the same.", "查看各节点的取值，并将其统一。"), "ringcache cluster status "+connection)
	f.Rule = "settings"

	return []Finding{*f}
}
