package respclient

import (
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// A Pipeline reads from replicas by the rule of copies.go: when the owner has been silent for silentAfter, or
// cannot be reached. That is only a detour. A read that the replica refuses goes back to wait for the owner,
// so a pause within the timeout fails nothing. Once a call has timed out, such reads fail at once: a full node has
// replicas of its hot keys only, and the reads of the others would soon occupy every worker of the application.

// MaxReplicaAge is how far a replica may be behind. It outlasts a takeover with the default settings.
const MaxReplicaAge = 15 * time.Second

// Replicas is what all Pipelines of a Router share to read from replicas. Their Muxes must have one epoch.
// Its methods are called under the lock of a Mux, so they must not block.
type Replicas interface {
	// MaxAge returns how far a replica may be behind to answer a call, whose owner has been silent since
	// heard. With 0 none may.
	MaxAge(c *Call, heard, now time.Duration) time.Duration
	// OnlyCurrent tells whether a read should rather wait for a slow owner than go to a replica that was behind already.
	OnlyCurrent() bool
	// Answered counts a read that has ended at a replica.
	Answered()
}

// noteHeard tells the other Pipelines that the node answers, but not so often that they would contend.
func (w *wire) noteHeard() {
	now := w.p.m.now
	if w.p.o.Replicas == nil || now < w.heardAt+muxTick {
		return
	}

	w.heardAt = now
	for _, e := range w.p.o.Router.Table().nodes {
		if e.addr == w.addr {
			e.heardAt.Store(int64(now))
		}
	}
}

// isSilent is endpoint.isSilent for a wire. All of its evidence ends by itself when the node returns.
func (w *wire) isSilent(now time.Duration) bool {
	switch {
	case w.p.o.Breaker.Check(w.addr) != nil:
		return true
	case w.conn != nil:
		return w.silent >= silentAfter
	}

	return now < w.downUntil || (w.dialing && now-w.dialedAt >= silentAfter)
}

// mayBeSlow tells whether a silent node is still connected. Calls that have timed out do not show that it is gone.
func (w *wire) mayBeSlow() bool { return w.conn != nil }

// replicaFor returns where a call should go instead of its owner, or nil, and how far that replica may be behind.
func (p *Pipeline) replicaFor(c *Call) (holder *wire, age time.Duration) {
	if !c.MayLag || p.o.Replicas == nil || p.closed || (c.retry != nil && c.retry.ask != "") {
		return nil, 0
	}

	table := p.o.Router.Table()
	owner := table.owner(c.Slot)
	replica := table.copyOf(c.Slot)
	if owner == nil || replica == nil {
		return nil, 0
	}

	// A node that answers on another connection is only busy with a slow command on this one.
	now := time.Since(p.m.epoch)
	heard := time.Duration(owner.heardAt.Load())
	if now-heard < silentAfter || !p.wireTo(owner.addr).isSilent(now) {
		return nil, 0
	}

	holder = p.wireTo(replica.addr)
	if holder.isSilent(now) {
		return nil, 0
	}

	age = p.o.Replicas.MaxAge(c, heard, now)
	if p.o.Replicas.OnlyCurrent() && p.wireTo(owner.addr).mayBeSlow() {
		// If the owner has really stopped, its replica has got the last heartbeat that was due before.
		age = min(age, now-heard+topology.BeatPause(len(table.nodes)))
	}
	if age < time.Millisecond {
		c.MayLag = false // which spares it this look at every tick
		c.setback().detoured = true
		return nil, 0
	}

	return holder, age
}

// nextWire is wireFor with the detour.
func (p *Pipeline) nextWire(c *Call) *wire {
	owner := p.wireFor(c)
	holder, age := p.replicaFor(c)
	c.replicaAge = int32(age.Milliseconds())
	if holder == nil {
		return owner
	}

	// With all reads elsewhere, nothing else would notice that the owner is back or has been replaced.
	p.beginDetours()
	p.o.Router.refreshSoon("", false)
	if owner != nil && owner.conn == nil {
		owner.dial()
	}

	return holder
}

// overtake sends a read to its replica, past the calls of its slot that wait for the silent owner. It reports false
// if there are none, or if the read has to take its turn.
func (p *Pipeline) overtake(c *Call) bool {
	slot := &p.slots[c.Slot]
	if !c.MayLag || (!slot.held && (slot.sent == 0) && (slot.overtaking == 0)) || p.asides.has(c) {
		return false
	}

	holder, _ := p.replicaFor(c)
	if holder == nil {
		return false
	}

	// A connection is refused, and resumed, for a whole slot. So calls that rely on that must not share it with this one.
	if owner := p.wireFor(c); (slot.sent > 0) && ((owner == nil) || (slot.via != owner.id)) {
		return false
	}
	if holder.conn == nil {
		holder.dial()
		return false
	}
	if (len(holder.out) > maxWireQueue) || holder.backlog.isFull() || (p.nextWire(c) != holder) {
		return false
	}

	c.overtakes = true
	slot.overtaking++
	holder.send(c)

	return true
}

// beginDetours keeps calls off the steady path for a while, since that knows only owners.
func (p *Pipeline) beginDetours() {
	p.m.now = time.Since(p.m.epoch)
	p.detoursUntil = p.m.now + downKnown
	p.track()
}

// allowReplica precedes a call on its detour.
func (w *wire) allowReplica(c *Call) {
	word := "next-replica=" + strconv.Itoa(int(c.replicaAge))
	w.append(nil, resp.AppendCommandStrings(nil, "CLIENT", "CAPA", word), 0)
}

// divertReads takes the reads from a silent node that have somewhere else to go: a replica, or back to their owner.
func (w *wire) divertReads() {
	p := w.p
	if p.o.Replicas == nil || w.silent < silentAfter {
		return
	}

	p.beginDetours()
	w.withdrawEach(func(c *Call) bool {
		holder, _ := p.replicaFor(c)
		return holder != nil || c.replicaAge > 0
	})
}
