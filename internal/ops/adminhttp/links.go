package adminhttp

import (
	"slices"

	"github.com/ringcache/ringcache/stats"
)

// linkFamilies are the metrics of cluster links.
func linkFamilies(links []stats.Link) []family {
	each := func(of func(stats.Link) int64) series {
		return sumBy("link", links, func(l stats.Link) (string, int64) { return l.Name, of(l) })
	}
	measured := slices.DeleteFunc(slices.Clone(links), func(l stats.Link) bool { return l.ExpectedHitRatio < 0 })
	return []family{
		{"ringcache_link_up", gauge, "1 if the node has received all changes of the remote cluster within 5 seconds.",
			each(func(l stats.Link) int64 { return map[string]int64{"up": 1}[l.State] })},
		{"ringcache_link_heard_seconds", gauge, "Time since this node last caught up with the remote cluster.",
			sumBy("link", links, func(l stats.Link) (string, float64) { return l.Name, seconds(l.Heard) })},
		{"ringcache_link_owed_keys", gauge, "Changed keys that the remote cluster has yet to delete.", each(func(l stats.Link) int64 { return l.OwedKeys })},
		{"ringcache_link_owed_bytes", gauge, "What they take of the backlog.", each(func(l stats.Link) int64 { return l.OwedBytes })},
		{"ringcache_link_backlog_bytes", gauge, "The limit of the backlog.", each(func(l stats.Link) int64 { return l.BacklogBytes })},
		{"ringcache_link_sent_bytes_total", counter, "Bytes sent to the remote cluster.", each(func(l stats.Link) int64 { return l.SentBytes })},
		{"ringcache_link_received_bytes_total", counter, "Bytes received from the remote cluster.", each(func(l stats.Link) int64 { return l.ReceivedBytes })},
		{"ringcache_link_drops_total", counter, "Invalidations received from the remote cluster.", each(func(l stats.Link) int64 { return l.Drops })},
		{"ringcache_link_values_total", counter, "Values from the remote cluster that were stored.", each(func(l stats.Link) int64 { return l.Values })},
		{"ringcache_link_values_left_out_total", counter, "Values that did not travel for lack of budget or memory.",
			each(func(l stats.Link) int64 { return l.ValuesLeftOut })},
		{"ringcache_link_aged_slots_total", counter, "Slots that began to fade because the remote cluster was flushed or lost track of its changes.",
			each(func(l stats.Link) int64 { return l.AgedSlots })},
		{"ringcache_link_expected_hit_ratio", gauge, "The hit ratio that this node's reads would get at the remote cluster, from a sample.",
			sumBy("link", measured, func(l stats.Link) (string, float64) { return l.Name, l.ExpectedHitRatio })},
	}
}
