// Package replacement owns the question "was this node replaced?". A process that stood still or was cut off comes
// back with an old View, while others may have served its slots.
//
//	notices an absence                        asks                 reads the answers
//	standstill  gate.go, starved.go           poll.go    Report    the barrier: Watch.recheck, check.go
//	cut         isolation.go, seclusion.go                         the server, on late writes
//	            lookout.go, suspicion.go                           steady-after
//
// Each reader has its own rule for witnesses that stay silent. The Gate holds requests until the barrier has taken
// over. tenures.go and dropped.go remember who has left the View, and stranded.go a start without the cluster.
//
// It never judges other nodes, changes a View or touches an entry. Everything is safe for concurrent use unless it says otherwise.
package replacement
