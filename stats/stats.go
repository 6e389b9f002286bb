// Package stats declares the figures of a node, as ringcache.Node.Stats returns
// them. INFO and /metrics are made from the same values.
//
// Counters run from the start of the node; CONFIG RESETSTAT resets those of keys,
// sessions, commands and errors. Later releases may add fields.
package stats

import "time"

// Node is a snapshot of one node. Its parts are read one after the other while the
// node keeps serving, so they need not add up exactly.
type Node struct {
	Server      Server
	Sessions    Sessions
	Clients     Clients
	Keys        Keys
	Databases   []Database // those that have keys, in their order
	Memory      Memory
	Commands    []Command         // those that were called or rejected
	Errors      map[string]uint64 // error replies by their first word
	Cluster     Cluster
	Member      Member
	Peers       []Peer // the other members
	Intake      Intake
	Handoff     Handoff
	Replication Replication
	HotKeys     HotKeys
	Protect     Protect
	Compress    Compress
	OwnCode     OwnCode
	Links       []Link // to other clusters
	Refusals    []Refusal
}

// Refusal counts the calls of a command that a single Redis would have run.
type Refusal struct {
	Command string // in lower case
	Reason  string // "unsupported" or "cross-slot"
	Count   uint64
}

// Server describes the node and its process.
type Server struct {
	ID                 string // 40 hex digits
	Version            string // the Redis version that the node reports
	Zone               string
	Port               int // advertised; 0 without a listener
	ConfigFile         string
	Time               time.Time // of the snapshot
	Uptime             time.Duration
	UserCPU, SystemCPU time.Duration // of the whole process
	Single             bool          // it stands in for a Redis without cluster support
	Unsharded          bool          // its cluster has placement unsharded: one node has all keys

	Release string // the version of ring-cache that the node runs, such as "v1.2.3"

	LogLinesDropped uint64 // because the log was blocked or failed; 0 for an embedded node
}

// Intake counts the keys that were offered from an old cache.
type Intake struct {
	Stored  int64
	Refused int64 // present or changed here, or the window was closed
	Skipped int64 // of an unsupported type, too large or expired
	Bytes   int64 // of the keys and values that were stored
}

// Sessions describes the accepted connections. It is zero without a listener.
type Sessions struct {
	Connected, Peers          int64  // open sessions of clients, and of other nodes
	Waiting                   int64  // sessions held up by CLIENT PAUSE
	Total, Rejected           uint64 // connections accepted and refused
	Commands                  uint64 // of clients and peers
	NetIn, NetOut             uint64 // bytes
	Reads, Writes             uint64 // on sockets
	RecentInput, RecentOutput int64  // largest recent buffer of one session, in bytes
	DeniedAuth, DeniedCommand uint64 // failed logins; commands denied by ACL rules
	DeniedKey, DeniedChannel  uint64 // commands denied for a key; for a channel
	OutputLimit               uint64 // sessions closed because they did not read their replies
	BufferBytes, BufferLimit  int64  // of all session buffers together
	BufferRefusals            uint64 // commands, replies and sessions dropped for lack of buffers

	Channels, ShardChannels, Patterns int // with at least one subscriber
	Listening                         int // sessions with a subscription

	CertExpiry int64 // when the first TLS certificate expires, in Unix seconds; 0 without TLS

	CommandsPerSec, NetInPerSec, NetOutPerSec float64 // over the last full second
}

// Clients describes what the node does on behalf of its clients.
type Clients struct {
	Limit                 int64 // maxclients
	Waiting               int64 // clients in WAIT
	Watching, WatchedKeys int64 // clients with a WATCH, and their keys
	Tracking              int64 // clients with CLIENT TRACKING on
	TrackedKeys           int64
	TrackedItems          int64 // pairs of a key and a client that tracks it
	TrackedPrefixes       int
	// Pub/sub messages sent to other nodes, counted per node, and those dropped
	// because a node was slow or unreachable.
	MessagesSent, MessagesDropped uint64
}

// Keys counts the entries and what happened to them.
type Keys struct {
	Stored          int64 // all entries, with copies and those kept for a next owner
	Served, WithTTL int64 // in the slots that the node serves
	Replicas        int64 // copies of other nodes' keys
	Hits, Misses    int64
	Expired         int64
	Evicted         int64   // to make room; includes copies
	Refused         uint64  // writes of a value above max-value
	Large           uint64  // values above 256 KiB that were accepted, copies included
	ExpiredShare    float64 // of the keys with a TTL, those expired but still stored; an estimate, 0 to 1
}

// Database counts the keys of one numbered database, in the slots that the node serves.
type Database struct {
	Number        int
	Keys, WithTTL int64
}

// Memory is in bytes unless a field says otherwise.
type Memory struct {
	Limit      int64 // max-memory
	Used, Peak int64 // arena, session buffers, windows and feeds; the most that a snapshot has seen
	Resident   int64 // of the process
	Runtime    int64 // held by the Go runtime
	System     int64 // of the machine; 0 if unknown

	Arena    int64 // holds the entries; the next five are parts of it
	Live     int64 // entries
	Dead     int64 // removed entries, to be reused
	Unfilled int64
	Index    int64
	Ghosts   int64 // the policy's history of evicted keys

	Slack    int64 // free blocks that the process still holds
	Windows  int64 // filters of import windows
	Feeds    int64 // queues of changes for replicas
	Replicas int64 // copies of other nodes' keys
	Outside  int64 // the part of Limit that buffers and the runtime take from the entries

	Booked []Booking // memory beside the entries

	Scripts     int   // number of cached scripts
	ScriptBytes int64 // their sources

	Policy            string  // of eviction, by Redis's name if it has that policy
	RedisPolicy       string  // the nearest one of Redis, as CONFIG GET maxmemory-policy names it
	SmallQueuePercent int     // the share of new keys under s3fifo
	Classes           []Class // by number; nil without a custom policy
	KeyClasses        []KeyClass
}

// OwnCode counts the faults of the eviction policy and the placement that a program has added.
type OwnCode struct {
	PolicyFaults    int64 // panics of the policy; CONFIG RESETSTAT resets them
	PlacementFaults int64 // panics of the placement
	FallbackSlots   int   // slots that follow the default ring now, because the placement has given them no owner
}

// Booking is the memory that a node holds for one purpose, such as "buffers" or "moves".
type Booking struct {
	Purpose string
	Bytes   int64
}

// Class is the use of one of the classes of a custom eviction policy.
type Class struct {
	Bytes   int64
	Evicted int64 // keys
}

// KeyClass is a class of the setting key-classes, and its use on one node.
type KeyClass struct {
	Name                       string
	Quota, Bytes               int64 // of the node's own keys
	Evicted                    int64 // keys
	ReplicaQuota, ReplicaBytes int64 // of the replicas that it holds for others
}

// Command sums up the calls of one command.
type Command struct {
	Name           string // such as "get" or "config|set"
	Calls          uint64
	Failed         uint64 // calls that were answered with an error
	Rejected       uint64 // not executed, and not counted in Calls
	Total          time.Duration
	P50, P99, P999 time.Duration // rounded up by at most an eighth
}
