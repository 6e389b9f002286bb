package footprint

import "runtime"

// profileTable is a little less than the hash table of the runtime's heap profile. The runtime
// counts all of it from the first sample on, but a page becomes resident only with a sample of its own.
const profileTable = 5 << 18

// StopProfile ends the sampling of allocations, for a process that serves no profiles. Call it early.
func StopProfile() { runtime.MemProfileRate = 0 }

// idleProfile is what the runtime counts for a heap profile, and does not use.
func idleProfile() int64 {
	if runtime.MemProfileRate != 0 || metric("/memory/classes/profiling/buckets:bytes") < profileTable {
		return 0
	}
	return profileTable
}
