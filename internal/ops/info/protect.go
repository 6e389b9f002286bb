package info

import "github.com/ringcache/ringcache/stats"

func protect(s *stats.Node) []Field {
	p := s.Protect
	return []Field{
		field("ringcache_protect_rules", p.Rules).
			metric("ringcache_protect_rules", "Rules that protect the database."),
		field("ringcache_protect_waiting", p.Waiting).
			metric("ringcache_protect_waiting", "Reads that wait at this node for another client's load."),
		field("ringcache_protect_deletes", p.Deletes).
			metric("ringcache_protect_deletes", "Deletes that are remembered for holdoff."),
		counter("ringcache_protect_misses", p.Misses).
			metric("ringcache_protect_misses_total", "Misses that were answered under collapse or early."),
		counter("ringcache_protect_waited", p.Waited).
			metric("ringcache_protect_waited_total", "Reads that waited for another client's load, here or at a proxy."),
		counter("ringcache_protect_saved", p.Saved).
			metric("ringcache_protect_saved_total", "Reads that waited and got the value: loads that the database was spared."),
		counter("ringcache_protect_in_vain", p.InVain).
			metric("ringcache_protect_in_vain_total", "Reads that waited and got a miss."),
		counter("ringcache_protect_early", p.Early).
			metric("ringcache_protect_early_total", "Misses for keys that were about to expire."),
		counter("ringcache_protect_held_off", p.HeldOff).
			metric("ringcache_protect_held_off_total", "Stores whose life was cut because they followed a delete."),
		counter("ringcache_protect_jittered", p.Jittered).
			metric("ringcache_protect_jittered_total", "TTLs that were shortened."),
		counter("ringcache_protect_over_limit", p.OverLimit).
			metric("ringcache_protect_over_limit_total", "Requests that were answered as without their rule, because a table was full."),
		counter("ringcache_protect_grace_served", p.GraceServed).
			metric("ringcache_protect_grace_served_total", "Expired values that were served under grace."),
		field("ringcache_protect_grace_bytes", p.GraceBytes).
			metric("ringcache_protect_grace_bytes", "Memory of the expired values that are kept for grace."),
		field("ringcache_protect_grace_since", p.GraceSinceMS/1000).
			metric("ringcache_protect_grace_since_timestamp_seconds", "Since when expired values are being served; 0 if they are not."),
		field("ringcache_protect_grace_oldest", p.GraceOldestMS/1000).
			metric("ringcache_protect_grace_oldest_seconds", "The most by which one of them was past its TTL."),
		field("ringcache_protect_outage_until", p.OutageUntilMS/1000).
			metric("ringcache_protect_outage_until_timestamp_seconds", "Until when an outage of the database is declared; 0 if none is."),
	}
}
