package stats

// Protect describes what the rules that protect the database have done on a node.
type Protect struct {
	Rules   int // of the cluster
	Waiting int // reads that wait at this node for another client's load
	Deletes int // that are remembered for holdoff

	Misses    uint64 // answered under collapse or early
	Waited    uint64 // reads that waited, here or at a proxy
	Saved     uint64 // those that got the value
	InVain    uint64 // those that got a miss after all
	Early     uint64 // misses for keys that were about to expire
	HeldOff   uint64 // stores whose life was cut because of a delete
	Jittered  uint64 // TTLs that were shortened
	OverLimit uint64 // requests that were answered as without a rule, because a table was full

	GraceServed   uint64 // expired values
	GraceBytes    int64  // that are taken by those which are kept
	GraceSinceMS  int64  // Unix time since which they are being served; 0: they are not
	GraceOldestMS int64  // the most by which one was past its TTL since then
	OutageUntilMS int64  // Unix time at which the last declared outage ends; 0: there is none
}
