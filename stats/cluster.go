package stats

import "time"

// Cluster is the cluster as this node sees it.
type Cluster struct {
	View                       string // hash, 16 hex digits; equal on members that agree
	Epoch, OwnEpoch            uint64
	Members                    int
	Owners                     int // members that own slots
	SuspectSlots               int // slots whose owner may be dead
	GossipSent, GossipReceived uint64
}

// Member is this node's part in the cluster.
type Member struct {
	State          string  // joining, warming, active or draining
	Presence       float64 // the part of its slots that it owns, below 1 while it joins or leaves
	Degraded       string  // why it serves badly; "" if it does not
	SlotsOpening   int     // owned, but not served yet
	SlotsReleasing int     // still served for their next owner
	Pins           int     // pinned slots in the cluster
	Rechecks       uint64  // times that it asked the others to confirm its slots after a silence
	RechecksFailed int     // times that they had been taken over
	Changes        []Change

	HitsPerSec, MissesPerSec float64       // over the last ten seconds
	P99                      time.Duration // of commands, in the worst of the last ten seconds
	MembersLost              uint64        // members that it has taken for dead
}

// Change is a move of slots or keys that is running on this node.
type Change struct {
	ID, Kind         string // as in RING CHANGES
	Percent          float64
	Slots, SlotsDone int
	Keys, Bytes      int64 // moved so far
	KeysLeft         int64 // an estimate
	KeysPerSec       float64
	Remaining        time.Duration // negative if unknown
}

// Peer is another member as this node sees it.
type Peer struct {
	ID, Addr     string
	State        string        // as Member.State
	Health       string        // alive, suspect or dead
	Degraded     string        // no, self (it says so), requests (ours fail) or both
	RTT, DialRTT time.Duration // of gossip and of its data port; 0 if not measured
}

// Handoff counts the keys that follow their slots between nodes.
type Handoff struct {
	ImportingSlots int // may still have keys at their previous owners
	ExportedSlots  int // their content is kept for their next owners

	PulledKeys   uint64  // fetched because a request needed them
	PullMisses   uint64  // keys that the previous owner did not have
	PullTimeouts uint64  // requests that waited in vain
	PullFailures uint64  // failed calls to previous owners
	PullShare    float64 // of the last second's requests, those that waited; 0 to 1

	TransferredKeys, TransferredBytes uint64 // fetched in the background
	GivenKeys, GivenBytes             uint64 // handed to next owners

	ReturnKeptSlots, ReturnDroppedSlots int   // kept or lost their entries after an absence
	FadingSlots                         int   // hold entries that may be stale and go gradually
	WithheldSlots                       int   // hold entries from a warm file that are not served until it is verified
	ChangeLogKeys, ChangeLogLimit       int64 // changed keys listed for an absent node

	// Dropped counts lost entries by reason: changed_elsewhere, faded, unverified,
	// not_handed_over, no_room and foreign_file.
	Dropped map[string]uint64
}

// Replication describes the copies that the node sends, and those that it holds.
type Replication struct {
	// Primary is the address of the node whose replica this one is, in an unsharded cluster; else "".
	Primary string

	Replicas int // configured copies of each slot
	Targets  []Target
	Resyncs  uint64 // slots that had to be sent again
	Lost     uint64 // changes that overflowed their queue

	// FullSyncs counts the refills of a holder in which slots began from nothing, and PartialSyncs those
	// that only mended what it had.
	FullSyncs, PartialSyncs uint64
	// RefillKeys is how many of this node's keys the running refills have to go through, and RefillLeftKeys how
	// many of them are still to come. RefillLeft is how long that will take at the pace so far; 0: not known yet.
	RefillKeys, RefillLeftKeys int64
	RefillLeft                 time.Duration

	// CopiedKeys of MeasuredKeys is the share of this node's keys that have a copy at the member that
	// would take over, by that member's own count. CopiedReads of MeasuredReads is the same for the
	// recent reads that found their key, estimated from a sample. All four can be added up over nodes.
	// They are 0 without replicas, and leave out the slots of holders whose release cannot tell.
	CopiedKeys, MeasuredKeys   int64
	CopiedReads, MeasuredReads int64

	HeldSlots int    // of which this node holds copies
	Stored    uint64 // values received
	Refused   uint64 // slots whose copies it did not accept
	Gaps      uint64 // batches that arrived out of sequence
	Reads     uint64 // answered from copies
	Takeovers int    // slots whose copies became the content after a death
	KeptSlots int    // slots whose copies became the content in a handoff
}

// Target is a member that holds copies of this node's slots.
type Target struct {
	Addr            string
	Slots, Complete int           // that it should hold; that it holds in full
	LagKeys         uint64        // changes that it has not acknowledged
	Lag             time.Duration // the age of the oldest
	Sent, Filled    uint64        // values and deletions; of these, by the initial sync
}
