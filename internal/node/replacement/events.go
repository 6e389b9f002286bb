package replacement

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// facts come with every event. They change too often to be events themselves, or belong to other parts of the node.
type facts struct {
	members []topology.Member // of the View, with this node
	peers   []membership.Peer // from which the View was made
	latest  []membership.Peer // what membership knows now; the View may lag behind it

	heard         time.Time // the last answer of any peer
	probeAnswered time.Time // the last answer to a probe of this node
	used          bool      // a command on keys has run since the previous event
}

// job numbers a question to a witness or to the barrier. An event of a job that has been cancelled is ignored, and
// an effect without a job reports nothing.
type job uint64

const noJob job = 0

type eventKind uint8

const (
	evTick         eventKind = iota // time has passed, or the facts have changed
	evCommand                       // a command on keys waits
	evProbe                         // the member from has probed this node
	evAccepted                      // the machine of a witness has accepted a dial of job
	evTestimony                     // a witness says something, or has refused the connection
	evBarrierAsked                  // the barrier has put its question to the members
	evBarrierRead                   // the barrier's state has been read, which takes long while it is busy
	evSeedsTried                    // a starting node has made a round over its seeds
	evNextView                      // a View of the members next, made from peers, is about to be adopted
)

type event struct {
	kind    eventKind
	job     job
	from    topology.NodeID
	says    testimony
	barrier reading
	failed  bool // of evSeedsTried: it has reached none
	next    []topology.Member
	peers   []membership.Peer
}

// reading is the state of the barrier at one moment.
type reading struct {
	unconfirmed bool // it serves slots to which not every member has agreed yet
	doubted     bool // and none has agreed, or one has served some of them
	suspended   bool // a member has objected during this job, so it has stopped serving
	owesSlots   bool // it has slots that their owner has yet to take back
}

type effectKind uint8

const (
	doAskWitness  effectKind = iota // ask member about the time since; answer with evAccepted and evTestimony
	doRecheck                       // have the barrier ask for the slots; answer with evBarrierAsked, and go on as doReadBarrier
	doReadBarrier                   // answer with evBarrierRead at each change of the barrier, and at every timing.Tick
	doCancel                        // end job
	doDial                          // have membership dial member at once
	doReconnect                     // call member, who is back, on new connections
	doStartAfresh                   // stop serving until the members of the next View have agreed
	doLogReplaced                   // in the standstill of absence, or else in the cut since
	doLogApart                      // the node cannot rejoin
)

type effect struct {
	kind    effectKind
	job     job
	member  topology.Member
	since   time.Time
	seldom  bool // of doAskWitness: dial at every timing.Beat, and not at every timing.Tick
	absence Absence
}
