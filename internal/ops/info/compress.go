package info

import "github.com/ringcache/ringcache/stats"

func compress(s *stats.Node) []Field {
	c := s.Compress
	return []Field{
		field("ringcache_compress_rules", c.Rules).
			metric("ringcache_compress_rules", "Rules of compression."),
		field("ringcache_compress_entries", c.Entries).
			metric("ringcache_compress_entries", "Entries and replicas that are stored compressed."),
		field("ringcache_compress_original_bytes", c.OriginalBytes).
			metric("ringcache_compress_original_bytes", "Size of the compressed values as clients see them."),
		field("ringcache_compress_stored_bytes", c.StoredBytes).
			metric("ringcache_compress_stored_bytes", "Size of the compressed values in memory."),
		field("ringcache_compress_dictionaries", c.Dictionaries).
			metric("ringcache_compress_dictionaries", "Dictionaries in use."),
		field("ringcache_compress_dictionary_bytes", c.DictionaryBytes).
			metric("ringcache_compress_dictionary_bytes", "Memory that dictionaries take from the limit."),
		counter("ringcache_compress_trained", c.Trained).
			metric("ringcache_compress_trained_total", "Dictionaries that were trained and put to use."),
		counter("ringcache_compress_rejected", c.Rejected).
			metric("ringcache_compress_rejected_total", "Trainings that gained too little."),
		counter("ringcache_compress_damaged", c.Damaged).
			metric("ringcache_compress_damaged_total", "Entries that were dropped because they could not be decompressed."),
	}
}
