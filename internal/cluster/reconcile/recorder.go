package reconcile

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// How long changed keys are listed, in ms.
const (
	// diedFor is for a member that vanished: as long as membership looks for it.
	diedFor = int64(time.Hour / time.Millisecond)
	// leftFor is for one that left in good order: it may start again, at first alone.
	leftFor = int64(10 * time.Minute / time.Millisecond)
	// linger follows the last return, and the moves after it: copies are merged by then.
	linger = int64(30 * time.Second / time.Millisecond)
	// claimedWithin is for slots that move. As a rule their holders follow the new owner within milliseconds.
	claimedWithin = int64(5 * time.Second / time.Millisecond)
	// recent is what a full log keeps when it makes room for a new absence.
	recent = int64(time.Minute / time.Millisecond)
	// trimEvery is how often the log is rid of what is not needed. That walks all of it, and finds
	// little while changes are kept for diedFor.
	trimEvery     = int64(10 * time.Second / time.Millisecond)
	trimLongEvery = diedFor / 12
)

const (
	// loneChanges is how many changes a node lists that knows of no other and looks for none.
	// Most such nodes stay alone, and must not pay for a log.
	loneChanges = engine.MaxCounted
	// lightList is how many changed keys a node can copy without making room.
	lightList = 1 << 16
	// maxAbsent bounds the nodes that are waited for; further ones are not.
	maxAbsent = 256
)

// Log is the engine's change log.
type Log interface {
	Now() int64
	ListChanges(on bool)
	ListUntil(changes uint64)
	Listed() (keys, most int64, changes uint64)
	TrimChanges(before int64)
}

// Recorder has changed keys listed while another copy may exist: while a member is
// suspected or absent, or this node serves alone. If it errs, entries fade that could have
// stayed; none is wrongly trusted. It is not safe for concurrent use.
type Recorder struct {
	log     Log
	seeded  bool
	unmet   map[topology.NodeID]bool  // seeds at which it has met nobody, by SeedID
	found   map[topology.NodeID]bool  // the addresses of the members, likewise
	members map[topology.NodeID]bool  // of the latest View: whether each owns slots
	absent  map[topology.NodeID]int64 // until when each is waited for
	savers  map[topology.NodeID]int64 // members that drain into a warm file, and for how long each will be waited for
	alone   int64                     // until when a node that found no running cluster expects others; 0: it found one
	met     bool
	owned   bool // some View has had an owner
	suspect bool
	doubts  bool  // some slot fades
	loan    int64 // until when a node may keep entries that it has lent to this one
	claims  int64 // see Claim
	until   int64 // the end of lingering
	trimmed int64
	// founding says that nothing but its start without seeds has made this node list changes. The bound of a lone
	// node then stays when others join: a new cluster is often loaded at once, and would evict for the list.
	founding bool
}

// NewRecorder makes the recorder of a node; seeded says that it has a way to look for others.
func NewRecorder(log Log, seeded bool) *Recorder {
	return &Recorder{log: log, seeded: seeded, absent: map[topology.NodeID]int64{}, savers: map[topology.NodeID]int64{}}
}

// SeedID stands for whoever runs at an address among the nodes that are waited for. That of the
// empty address stands for all that a discovery may name one day.
func SeedID(addr string) (id topology.NodeID) {
	sum := sha256.Sum256([]byte("seed " + addr))
	copy(id[:], sum[:])
	return id
}

// Seek names the addresses at which the node looks for its cluster. If it finds none that runs,
// changes are listed until somebody is met at each, however many others it meets before.
func (r *Recorder) Seek(addrs []string) {
	r.unmet = map[topology.NodeID]bool{}
	for _, addr := range addrs {
		r.unmet[SeedID(addr)] = true
	}
}

// Found takes the addresses of the members of a new View.
func (r *Recorder) Found(addrs []string) {
	r.found = make(map[topology.NodeID]bool, len(addrs))
	for _, addr := range addrs {
		id := SeedID(addr)
		r.found[id] = true
		delete(r.unmet, id)
		delete(r.absent, id)
	}
}

// Seeking tells whether the node may yet meet a cluster that it has been looking for.
func (r *Recorder) Seeking() bool { return len(r.unmet) > 0 }

// Members takes the members of a new View, this node included, and whether each owns slots.
// Call it before any slot of that View is opened.
func (r *Recorder) Members(members map[topology.NodeID]bool) {
	now, before := r.log.Now(), r.members
	r.members = members
	for id, owned := range before {
		if owned {
			r.Expect(id, now+diedFor)
		} else {
			r.Expect(id, now+max(leftFor, r.savers[id]))
		}
	}
	maps.DeleteFunc(r.savers, func(id topology.NodeID, _ int64) bool {
		_, member := members[id]
		return !member
	})
	r.met = r.met || len(members) > 1
	for id, owns := range members {
		if owns { // a node that is still joining has not brought its copies yet
			delete(r.absent, id)
		}
		// Nodes that start together may meet before any has slots. They have found no cluster either.
		_, known := before[id]
		if owns && r.alone == 0 && (!r.met || known && !r.owned) {
			r.alone = now + diedFor
			for seed := range r.unmet {
				r.Expect(seed, r.alone)
			}
			if !r.met {
				r.begin(now)
			}
			if r.unsought() {
				r.founding = true
				r.log.ListUntil(loneChanges)
			}
		}
	}
	for _, owns := range members {
		r.owned = r.owned || owns
	}
}

// Expect notes that a node may come back until a time, unless it is a member; 0: for as long
// as one that vanished just now.
func (r *Recorder) Expect(id topology.NodeID, until int64) {
	now := r.log.Now()
	if until == 0 {
		until = now + diedFor
	}
	_, member := r.members[id]
	if _, known := r.absent[id]; !member && !known && !r.found[id] && until > now && len(r.absent) < maxAbsent {
		r.absent[id] = until
		if keys, most, _ := r.log.Listed(); keys >= most { // it has failed the earlier absences already
			r.log.TrimChanges(now - recent)
		}
		r.begin(now)
	}
}

// AwaitSaver says for how long a member that drains into a warm file is expected back once it has left.
func (r *Recorder) AwaitSaver(id topology.NodeID, wait time.Duration) {
	r.savers[id] = wait.Milliseconds()
}

// Absent returns the nodes that are waited for, and until when.
func (r *Recorder) Absent() (all []Absence) {
	for id, until := range r.absent {
		all = append(all, Absence{id, until})
	}
	return all
}

// Suspect says whether any member is suspected, or is leaving. The other side of a cut may give
// up on this node before this node gives up on it, and a member that leaves may keep entries.
func (r *Recorder) Suspect(on bool) {
	if on && !r.suspect {
		r.begin(r.log.Now())
	}
	r.suspect = on
}

// Recheck has changes listed when the node may have been replaced. After a standstill it suspects nobody, and
// the first agreement ends its doubt, although a member that is slow to answer may have served in its place.
func (r *Recorder) Recheck() { r.begin(r.log.Now()) }

// Doubt has changes listed before a slot with entries in doubt is served: fading spares only the writes
// that it knows. Tick says when that ends.
func (r *Recorder) Doubt() {
	if !r.doubts {
		r.doubts = true
		r.log.ListChanges(true)
	}
}

// Borrow has changes listed while the node that lends entries to this one may keep them.
func (r *Recorder) Borrow() {
	now := r.log.Now()
	if r.loan <= now {
		r.begin(now)
	}
	r.loan = now + leftFor
}

// Claim has changes listed for a few seconds while slots come or go. The holders of their copies are between two
// streams then, and the next owner has to know what each of them lacks.
func (r *Recorder) Claim() {
	r.claims = r.log.Now() + claimedWithin
	r.log.ListChanges(true)
}

// Moving says that slots have yet to come or go. A member that is back may need minutes for its own, and
// their entries are judged by the list. So one that is being kept goes on; none begins.
func (r *Recorder) Moving() {
	if now := r.log.Now(); now < r.until {
		r.until = now + linger
	}
}

// Lighten precedes the handover of all keys at once. Their list goes along, and a full node evicts to copy it, at both ends.
// So a long one is given up if no copy is left that it would have to judge.
func (r *Recorder) Lighten() {
	now := r.log.Now()
	if keys, _, _ := r.log.Listed(); (keys > lightList) && (len(r.absent) == 0) && !r.doubts {
		r.log.TrimChanges(now)
	}
}

// Settled reports whether no member is missing or suspected, and nothing fades.
func (r *Recorder) Settled() bool { return r.met && !r.suspect && !r.doubts && len(r.absent) == 0 }

// unsought reports whether the node knows of no other and looks for none.
func (r *Recorder) unsought() bool { return !r.met && !r.seeded && !r.suspect && len(r.absent) == 0 }

func (r *Recorder) begin(now int64) {
	r.founding = false
	r.until = now + linger
	r.log.ListChanges(true)
}

// Tick ends what is over. since is the time from which fading slots need to know what
// clients write; 0: there are none.
func (r *Recorder) Tick(since int64) {
	now := r.log.Now()
	r.doubts = since != 0
	maps.DeleteFunc(r.absent, func(_ topology.NodeID, until int64) bool { return until <= now })
	_, _, changes := r.log.Listed()
	switch lone := !r.met && now < r.alone; {
	case r.suspect || len(r.absent) > 0 || now < r.loan, lone && (r.seeded || changes < loneChanges):
		r.until = now + linger
	case lone:
		r.until, r.trimmed = 0, 0
	}
	if now < r.until && since == 0 && (r.founding || r.unsought()) {
		r.log.ListUntil(loneChanges) // a bulk load passes that many times over between two ticks
	} else {
		r.log.ListChanges(now < max(r.until, r.claims) || since != 0)
	}
	if now-r.trimmed < trimEvery || now < r.until && now-r.trimmed < trimLongEvery {
		return
	}
	if !r.met && r.alone == 0 { // it is still starting, and what is listed comes from its warm file
		return
	}
	r.trimmed = now
	switch {
	case now < r.until:
		r.log.TrimChanges(now - diedFor)
	case now < r.claims:
		r.log.TrimChanges(min(now-claimedWithin, cmp.Or(since, now)))
	case since != 0:
		r.log.TrimChanges(since)
	default:
		r.log.TrimChanges(now + 1)
	}
}
