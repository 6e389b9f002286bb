package controlapi

import "github.com/ringcache/ringcache/internal/protocol/event"

// The values of the replies. Each is a map on the wire with the names of its JSON
// tags as keys, in RESP2 a flat array; keys may be added later, none is taken
// away. Times are ms since 1970, durations ms, rates per second.

// The states of a cluster.
const (
	// StateOK: every member answers and is alive, all have one View, every slot is
	// served by its owner, and nothing moves.
	StateOK = "ok"
	// StateChanging: slots or keys are on their way; requests are answered.
	StateChanging = "changing"
	// StateDegraded: a member does not answer, is suspected or disagrees, or slots
	// have no owner.
	StateDegraded = "degraded"
)

// Where a member's weight comes from.
const (
	WeightConfigured = "configuration"
	// WeightSet: it was set at run time, and ends with the process.
	WeightSet = "set"
	// WeightKept: it was set at run time, and is kept in the data directory: it
	// goes on after a restart, until the configuration says another one.
	WeightKept = "kept"
)

// Status is the cluster as a whole, as one member sees it.
type Status struct {
	Cluster  string   `json:"cluster"`
	State    string   `json:"state"`
	Problems []string `json:"problems"` // why the state is not ok
	Notes    []string `json:"notes"`    // what is not as configured, and what was lost lately
	Lost     []string `json:"lost"`     // members that died within the last hour and are not back
	View     string   `json:"view"`     // hash, 16 hex digits
	Epoch    int64    `json:"epoch"`

	// Both are zero unless the cluster is unsharded. There Bytes, MemoryLimit and the classes' sums are the primary's.
	Primary  string `json:"primary"`  // the address of the member that has the keys
	Standbys int    `json:"standbys"` // the other members that have joined

	Members     int `json:"members"` // in any state, itself included
	Owners      int `json:"owners"`  // of slots
	Joining     int `json:"joining"` // or warming
	Draining    int `json:"draining"`
	Suspect     int `json:"suspect"`
	Unreachable int `json:"unreachable"` // did not answer in time

	SlotsOwned     int `json:"slots_owned"`     // have an owner in the View
	SlotsServed    int `json:"slots_served"`    // of all members together
	SlotsOpening   int `json:"slots_opening"`   // wait for agreement
	SlotsReleasing int `json:"slots_releasing"` // are served for their next owner

	Keys        int64 `json:"keys"`
	Bytes       int64 `json:"bytes"`
	MemoryLimit int64 `json:"memory_limit"` // 0: none

	Copies  Copies  `json:"copies"`
	Classes []Class `json:"classes"`

	Differing []string `json:"differing"` // settings that must be the same on all members, and are not

	CommandsPerSecond float64 `json:"commands_per_second"`
	HitsPerSecond     float64 `json:"hits_per_second"`
	MissesPerSecond   float64 `json:"misses_per_second"`
	HitRatio          float64 `json:"hit_ratio"` // of the last ten seconds; 1 without reads

	Pins    int  `json:"pins"`    // slots
	Changes int  `json:"changes"` // that run
	Paused  bool `json:"paused"`  // some member's migrations are paused

	Withheld Withheld `json:"withheld"` // has no bearing on the state

	// These have no bearing on the state. All but Absent are from the console's latest cluster report.
	Absent  []Absent      `json:"absent"`
	Fading  Fading        `json:"fading"`
	Losses  []Loss        `json:"losses"` // of the last hour, the latest first
	Links   []LinkSummary `json:"links"`
	Finding Finding       `json:"finding"` // the gravest
}

// Fading counts the slots whose entries may be old, and are removed unless they are verified.
type Fading struct {
	Slots       int `json:"slots"`        // after a crash, a split or a restart
	AgeingSlots int `json:"ageing_slots"` // because of a linked cluster
	// WithheldSlots have entries from a warm file, which are not served until a missing node is back.
	WithheldSlots int `json:"withheld_slots"`
}

// The causes of a Loss. All but the first are also reasons of dropped entries.
const (
	LossCrash         = "crash"
	LossNotHandedOver = "not_handed_over"
	LossNoRoom        = "no_room"
	LossUnverified    = "unverified"
	LossFaded         = "faded"
	LossForeignFile   = "foreign_file"
)

// Loss is the keys that went for one cause, other than expiry, eviction or a client's change.
type Loss struct {
	Cause string   `json:"cause"`
	Text  string   `json:"text"`  // the cause in words
	Keys  int64    `json:"keys"`  // of a crash: those of the node's last second that no copy has replaced
	AtMS  int64    `json:"at_ms"` // of the latest
	Addrs []string `json:"addrs"`
}

// LinkSummary is a cluster link in short; see LinkFigures.
type LinkSummary struct {
	Name      string `json:"name"`
	State     string `json:"state"`
	Problem   string `json:"problem"`
	Paused    bool   `json:"paused"`
	HeardMS   int64  `json:"heard_ms"`
	OwedKeys  int64  `json:"owed_keys"`
	OwedSlots int64  `json:"owed_slots"`
}

// Finding is what a rule of the console says; docs/reference/findings.md lists the rules.
type Finding struct {
	Rule  string `json:"rule"`
	Level string `json:"level"` // ok, info, warning or critical
	Title string `json:"title"`
}

// The roles of the members of an unsharded cluster.
const (
	RolePrimary = "primary"
	RoleReplica = "replica"
)

// Node is one member.
type Node struct {
	ID       string  `json:"id"`
	Addr     string  `json:"addr"`
	Zone     string  `json:"zone"`
	Self     bool    `json:"self"`     // it is the one that was asked
	Role     string  `json:"role"`     // in an unsharded cluster, RolePrimary or RoleReplica; else ""
	State    string  `json:"state"`    // joining, warming, active, draining
	Health   string  `json:"health"`   // alive, degraded, suspect, dead
	Degraded string  `json:"degraded"` // in whose eyes: no, self, requests, both
	Answers  bool    `json:"answers"`
	RTTUs    int64   `json:"rtt_usec"` // of gossip probes; 0: not measured
	Weight   float64 `json:"weight"`
	// OldWeight is the weight that a member comes from that changes it; else Weight.
	OldWeight float64 `json:"old_weight"`
	Progress  float64 `json:"progress"` // of a join, a leave or a change of weight
	Slots     int     `json:"slots"`    // owned
	Share     float64 `json:"share"`    // of the slots, over its fair share by weight; 1 is even

	Figures Figures `json:"figures"` // zero unless it answers
}

// Figures are what a member says of itself.
type Figures struct {
	View      string `json:"view"`
	Serving   int    `json:"serving"`   // slots
	Opening   int    `json:"opening"`   // slots
	Releasing int    `json:"releasing"` // slots

	Keys        int64 `json:"keys"` // in served slots
	Bytes       int64 `json:"bytes"`
	MemoryLimit int64 `json:"memory_limit"`
	Clients     int64 `json:"clients"`
	UptimeMS    int64 `json:"uptime_ms"`

	CommandsPerSecond float64 `json:"commands_per_second"`
	HitsPerSecond     float64 `json:"hits_per_second"`
	MissesPerSecond   float64 `json:"misses_per_second"`

	Paused      bool    `json:"paused"`    // its migrations
	Transfers   bool    `json:"transfers"` // keys follow their slots
	KeysLimit   float64 `json:"keys_limit"`
	BytesLimit  float64 `json:"bytes_limit"`
	MovedKeys   int64   `json:"moved_keys"` // since it started
	MovedBytes  int64   `json:"moved_bytes"`
	PinsDigest  string  `json:"pins_digest"`
	ChangesOpen int     `json:"changes"`

	WeightOrigin     string  `json:"weight_origin"`     // WeightConfigured, WeightSet or WeightKept
	WeightConfigured float64 `json:"weight_configured"` // what its configuration says
	WeightKeeps      bool    `json:"weight_keeps"`      // one that is set goes on after a restart
	UnsteadyMS       int64   `json:"unsteady_ms"`       // how much longer steady-after keeps its weight at 0

	DrainLimitMS  int64    `json:"drain_limit_ms"` // longest time of its drain
	KeepsEntries  bool     `json:"keeps_entries"`  // over a restart
	CopiesMissing int      `json:"copies_missing"` // of its slots, not yet complete at other members
	Unreached     []string `json:"unreached"`      // members that do not answer it; tried for a status only
	SeedsGone     []string `json:"seeds_gone"`     // of its configuration, at which no member answers; likewise

	// SeedsApart are those of SeedsGone at which a node of this cluster answers, without being a member.
	SeedsApart []string `json:"seeds_apart"`
	// JoinFailure is why it is still looking for its cluster, as its log has it.
	JoinFailure string `json:"join_failure"`

	// NeedsReturnWithinMS is what return-within should be, if its last save and load took longer than the others wait; else 0.
	NeedsReturnWithinMS int64 `json:"needs_return_within_ms"`

	Version    string `json:"version"`     // of ring-cache
	Replicas   int    `json:"replicas"`    // as configured
	AfterCrash string `json:"after_crash"` // AfterCrashFade or AfterCrashKeep
	Copies     Copies `json:"copies"`      // of its own keys, at other members

	Machine       string `json:"machine"`        // the same for members that share a machine; "" if unknown
	MachineMemory int64  `json:"machine_memory"` // bytes, whatever a container's limit is

	Removals Removals `json:"removals"`
	Withheld Withheld `json:"withheld"`

	Classes []ClassUse     `json:"classes"`
	Rules   []RulesSummary `json:"rules"`
}

// SlotRange is a run of slots with one owner, all pinned or none.
type SlotRange struct {
	First  int    `json:"first"`
	Last   int    `json:"last"`
	Owner  string `json:"owner"` // "": nobody
	Addr   string `json:"addr"`
	Pinned bool   `json:"pinned"`
	Served int    `json:"served"` // slots that the owner serves by now
	Keys   int64  `json:"keys"`
	Bytes  int64  `json:"bytes"`
}

// Pin is a slot that is pinned.
type Pin struct {
	Slot  int      `json:"slot"`
	Nodes []string `json:"nodes"`
	Group string   `json:"group"`
	Owner string   `json:"owner"` // now; another than Nodes while none of them is present
	By    string   `json:"by"`    // the node that was asked to
	AtMS  int64    `json:"at_ms"`
}

// What Status.Recall looks for in events.
const (
	EventLoss = "loss"                   // kind: a member left without handing everything over
	TextDead  = "is out: taken for dead" // text of an event of the kind "member"
)

// Event is something that a node has noticed.
type Event = event.Event

// Change is a change that runs: slots or keys on their way.
type Change struct {
	ID       string  `json:"id"`   // unique in the cluster
	Node     string  `json:"node"` // at which it runs
	Addr     string  `json:"addr"`
	Kind     string  `json:"kind"` // see docs/reference/command-line.md
	Peer     string  `json:"peer"` // the other side; "": several
	PeerAddr string  `json:"peer_addr"`
	Slots    int     `json:"slots"`
	Done     int     `json:"slots_done"`
	Percent  float64 `json:"percent"`
	Keys     int64   `json:"keys"` // moved
	Bytes    int64   `json:"bytes"`
	Left     int64   `json:"keys_left"` // an estimate
	Rate     float64 `json:"rate"`      // keys per second
	BeganMS  int64   `json:"began_ms"`
	ETAMS    int64   `json:"eta_ms"` // from now; -1: unknown
	Paused   bool    `json:"paused"`
	WaitsFor string  `json:"waits_for"` // address of the member that changes before it; "": nobody
}

// Plan is what a change would do.
type Plan struct {
	Change string `json:"change"`
	// Exact says that the slots are those that will move. Otherwise the ID of a
	// node that joins is not known, and another one takes others, about as many.
	Exact bool    `json:"exact"`
	Slots int     `json:"slots"` // that move
	Keys  int64   `json:"keys"`
	Bytes int64   `json:"bytes"`
	Share float64 `json:"share"` // of all keys
	// KeysLost is how many of the keys leaving members would not hand over.
	KeysLost int64 `json:"keys_lost"`
	// KeysEvicted is about how many keys the members would have no memory for; the coldest go.
	KeysEvicted int64 `json:"keys_evicted"`
	// DurationMS is what moving the keys takes at the rates in force; 0 where keys
	// do not follow their slots.
	DurationMS int64      `json:"duration_ms"`
	KeysLimit  float64    `json:"keys_limit"` // per source
	BytesLimit float64    `json:"bytes_limit"`
	Adaptive   bool       `json:"adaptive"` // warm-rate is auto, and KeysLimit is an estimate
	Moves      []Move     `json:"moves"`
	Nodes      []PlanNode `json:"nodes"`
	Origin     Origin     `json:"origin"`
	Warnings   []string   `json:"warnings"`
	Notes      []string   `json:"notes"` // where weights come from, how long planned ones last, and advice by size
}

// Move is what one node gives to another.
type Move struct {
	From     string `json:"from"` // "": nobody had it
	FromAddr string `json:"from_addr"`
	To       string `json:"to"` // "": nobody is left
	ToAddr   string `json:"to_addr"`
	Slots    int    `json:"slots"`
	Keys     int64  `json:"keys"`
	Bytes    int64  `json:"bytes"`
}

// PlanNode is a member before and after.
type PlanNode struct {
	ID          string `json:"id"`
	Addr        string `json:"addr"`
	SlotsBefore int    `json:"slots_before"`
	SlotsAfter  int    `json:"slots_after"`
	KeysBefore  int64  `json:"keys_before"`
	KeysAfter   int64  `json:"keys_after"`
	BytesBefore int64  `json:"bytes_before"`
	BytesAfter  int64  `json:"bytes_after"`
	MemoryLimit int64  `json:"memory_limit"` // 0: unknown or none
}

// Origin is the load on what the cache stands in front of: reads that miss.
type Origin struct {
	HitsPerSecond float64 `json:"hits_per_second"`
	Now           float64 `json:"misses_per_second_now"`
	// Moving is how many hits per second fall on keys that move: while they do, so
	// many reads are served from the node that had them.
	Moving float64 `json:"moving_per_second"`
	// Expected is the greatest rate of misses during the change, Worst that of a
	// change at once whose keys are all lost. Keys that are lost count as read as often as any
	// other, and so do evicted ones unless ByCurve.
	Expected float64 `json:"misses_per_second_expected"`
	Worst    float64 `json:"misses_per_second_worst"`
	// ByCurve says that the members' miss-ratio curves have given the rest: the lasting rate
	// of misses after the change, and the hit ratio lately and after it.
	ByCurve       bool    `json:"by_curve"`
	After         float64 `json:"misses_per_second_after"`
	HitRatioNow   float64 `json:"hit_ratio_now"`
	HitRatioAfter float64 `json:"hit_ratio_after"`
}
