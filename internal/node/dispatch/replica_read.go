package dispatch

import (
	"cmp"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/transport/respclient"
	"github.com/ringcache/ringcache/internal/transport/server"
)

// readCopy is answerFromCopy for a client that has asked for copies.
func (d *Dispatcher) readCopy(r *request) bool {
	return (r.session != nil) && ((r.replicaAge() > 0) || acceptsAnyAge(r.session)) && d.answerFromCopy(r)
}

// acceptsAnyAge tells whether a session's READONLY is its program's wish. The SDK and the embedded node of
// 0.3.0 send it unasked, whenever an owner is silent. The former has also said CLIENT CAPA fresh, and the latter is a peer.
func acceptsAnyAge(s Session) bool { return s.ReadOnly() && !s.ReadsFresh() && !s.IsPeer() }

// hasCopyWithin tells whether this node has copies of a slot that are at most age ms behind.
func (d *Dispatcher) hasCopyWithin(slot uint16, age int64) bool {
	owner, ok := d.cluster.Barrier.Copies().Of(slot)

	return ok && !d.cluster.Barrier.Copies().Doubtful(slot) && (d.cluster.Replicas.CurrentWithin(owner, age) || d.bridgesRestart(owner, slot, age))
}

// replicaAge is by how many ms a copy that answers may be behind; 0: there is no limit.
func (r *request) replicaAge() int64 {
	if r.session == nil || r.resumed != nil { // the session of a parked read has gone on meanwhile
		return 0
	}

	return r.session.ReplicaAge()
}

// answerFromCopy executes a command that only reads on the copies of its slot, if they are the latest
// and have all keys: what a copy lacks, the owner may have. Otherwise it does nothing.
func (d *Dispatcher) answerFromCopy(r *request) bool {
	if r.cmd.ID.Is(command.Script) || !readOnly(r.cmd, r.args) {
		return false
	}

	all := d.cluster.Barrier.Copies()
	of, ok := all.Of(r.slot)
	if !ok {
		return false
	}
	inherited := all.Inherited(r.slot)
	latest, last := d.isLatest(of, r.slot)
	age := r.replicaAge()
	if age > 0 {
		latest = latest && d.cluster.Replicas.CurrentWithin(of, age)
		last = false // the client takes this node for a replica, which knows of no absence
	}
	fed := latest && (!inherited || last)
	if !fed && !d.bridgesRestart(of, r.slot, age) {
		return false
	}

	var room [32]int
	tx := d.eng.LockAny(r.slot)
	tx.Select(r.db)
	bridging := inherited && !fed && all.Inherited(r.slot)
	has := bridging || (!tx.Serving() && !all.Doubtful(r.slot))
	for _, k := range r.cmd.AppendKeys(room[:0], r.args) {
		has = has && (last || tx.Has(r.args[k]))
	}
	if still, ok := all.Of(r.slot); !has || !ok || still != of {
		tx.Unlock()
		return false
	}

	// A move sends entries by their heat, and would miss one that gets hotter meanwhile.
	if all.MayGive(r.slot) {
		tx.LeaveRecency()
	}

	// With mayWait even on an event loop, since the caller cannot take a long read back.
	d.runLocked(&request{session: r.session, cmd: r.cmd, args: r.args, slot: r.slot, db: r.db, w: r.w, mayWait: true, onCopy: true}, tx)
	d.copyReads.add(r.session)

	return true
}

// bridgesRestart tells whether copies are what the slot's owner had when it stopped, at most age ms ago.
// Its next process holds its clients until it has all slots, so only the copies can answer. They need a limit
// even if the client has set none: that process may begin to serve and fail to tell this node.
func (d *Dispatcher) bridgesRestart(of handoff.Peer, slot uint16, age int64) bool {
	all := d.cluster.Barrier.Copies()
	owner := d.cluster.Routes().View.OwnerMember(slot)
	if owner == nil || owner.ID != of.ID || all.Doubtful(slot) {
		return false
	}

	stopped := all.Inherited(slot) || d.cluster.Replicas.SealedBy(of)

	return stopped && d.cluster.Replicas.SealedWithin(of.ID, cmp.Or(age, respclient.MaxReplicaAge.Milliseconds()))
}

// isLatest tells whether a copy of a process is of what was served last: the process is
// the owner of the slot, or it is gone and this node is to take over. As long as the copy
// is here, nobody whom this node knows has opened the slot (replica/DESIGN.md). In the second case it
// is all that is left: what it lacks is absent, now and when the slot is opened. That is untrue of second copies,
// which may have only just begun: the first ones will be fetched from their holder.
func (d *Dispatcher) isLatest(of handoff.Peer, slot uint16) (latest, last bool) {
	p := d.cluster.Routes()
	owner := p.View.OwnerMember(slot)
	switch {
	case (owner == nil) || d.cluster.Barrier.Copies().Doubtful(slot):
		return false, false
	case owner.ID == p.Self.ID:
		i, in := p.View.Index(of.ID)
		gone := !in || (p.View.Member(i).Boot != of.Boot)
		latest = gone && !d.cluster.Barrier.Copies().MayHaveMissedOwners()
		return latest, latest && !d.cluster.Barrier.Copies().Second(slot)
	}
	return owner.ID == of.ID && owner.Boot == of.Boot, false
}

// copyReads counts the reads that copies have answered, on a cache line for each lane of sessions.
type copyReads [server.MaxLoops]struct {
	n atomic.Uint64
	_ [56]byte
}

func (r *copyReads) add(s Session) {
	lane := 0
	if s != nil {
		lane = s.Lane()
	}
	r[lane].n.Add(1)
}

// CopyReads counts the reads that copies have answered.
func (d *Dispatcher) CopyReads() (all uint64) {
	for i := range d.copyReads {
		all += d.copyReads[i].n.Load()
	}
	return all
}
