// Package eviction declares the interface of a custom policy, with which a program controls what
// leaves a full cache. Both ringcache.Options and local.Options take one. The package contains no code.
//
// Entries are stored in segments. When memory is needed, the cache picks a segment and
// decides for each entry in it whether the entry stays.
package eviction

// MaxClasses is how many classes a Policy can tell apart.
const MaxClasses = 8

// ClassStats are the figures of one of a Policy's classes.
type ClassStats struct {
	Bytes   int64 // keys, values and overhead of its entries
	Evicted int64 // entries removed to make room
}

// Policy is a custom eviction policy. It is asked about writes and, when memory is needed,
// about segments and the entries of the chosen one. It is never called for reads.
//
// Its methods are called from many goroutines, under a lock of the cache: they must be
// quick, must not block and must not call the cache. Their arguments are valid during the
// call only. A panic is recovered and counted (PolicyFaults in the statistics): the write
// then gets class 0, the segment is evicted first, the entry is dropped. A node logs the
// first with its stack.
//
// While keys move to a full node, it also asks what the policy would say: about entries that
// it has not stored yet, about segments as if they were of one age, and about entries as if
// they were unread. So a call does not prove that an entry is stored or evicted.
//
// The memory limit overrides the policy: after 16 segments in a row have freed nothing,
// the next one is evicted without asking.
type Policy interface {
	// Class returns the class of an entry that is being written; it is clamped to the
	// range 0 to MaxClasses-1. All entries of a segment have the same class. An entry
	// keeps its class until it is written again or demoted.
	Class(w Write) int
	// Score orders segments: the lowest score is evicted next, the older one on a tie.
	Score(g Segment) int64
	// Judge decides about one entry of the segment that is being evicted.
	Judge(r Record) Verdict
}

// Verdict is what becomes of an entry.
type Verdict uint8

const (
	// Drop evicts the entry.
	Drop Verdict = iota
	// Keep moves the entry to the newest segment of its class and resets its read count.
	Keep
	// Demote is Keep in the class below, if there is one. When the segments of both
	// classes are full, an entry may stay in its class, or follow others into the lower one.
	Demote
)

// Write is an entry that is being written.
type Write struct {
	Key      []byte // valid during the call
	Size     int    // bytes of the value
	Deadline int64  // absolute ms, 0 = none
	Now      int64  // ms
}

// Segment is a run of entries of one class that were written, or kept, one after another.
type Segment struct {
	Class    int
	Age      uint64 // segments that the whole cache has begun since this one
	Entries  int    // live entries
	Bytes    int64  // memory that it takes
	Volatile int    // entries with a deadline
	Soonest  int64  // lower bound of its deadlines; 0 = there are none
	Latest   int64  // upper bound of its deadlines; 0 = there are none
	Now      int64  // ms

	// ClassBytes is how much memory each class has in the whole node or local cache, counted as in
	// ClassStats.Bytes. With it, a policy can give a class a quota. Replicas do not count, nor
	// do the keys that a node serves for another one that restarts or has just failed.
	ClassBytes [MaxClasses]int64
	// MaxBytes is the memory limit, less the share that a full node keeps for replicas. The classes
	// together stay somewhat below it, since the index and buffers need memory too.
	MaxBytes int64
}

// Record is an entry of the segment that is being evicted.
type Record struct {
	Key        []byte // valid during the call
	Size       int    // bytes of the value
	Class      int
	Reads      int   // accesses since it was written or last kept, 3 at most
	LastAccess int64 // ms, in whole seconds; wraps after 17 minutes
	Deadline   int64 // absolute ms, 0 = none
	Now        int64 // ms
	Pressure   int   // segments that this eviction has tried without freeing memory: 0 to 15
}
