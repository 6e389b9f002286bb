package info

import "github.com/ringcache/ringcache/stats"

func intake(s *stats.Node) []Field {
	return []Field{
		counter("ringcache_intake_stored", s.Intake.Stored).
			metric("ringcache_intake_stored_total", "Keys from an old cache that were stored."),
		counter("ringcache_intake_refused", s.Intake.Refused).
			metric("ringcache_intake_refused_total", "Keys from an old cache that were here already, had been changed here, or met a closed window."),
		counter("ringcache_intake_skipped", s.Intake.Skipped).
			metric("ringcache_intake_skipped_total", "Keys from an old cache that were of an unsupported type, too large or expired."),
		counter("ringcache_intake_bytes", s.Intake.Bytes).
			metric("ringcache_intake_bytes_total", "Bytes of the keys and values from an old cache that were stored."),
	}
}
