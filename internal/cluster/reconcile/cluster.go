package reconcile

import (
	"slices"
	"time"
)

// Two processes that meet need not be sides of a split. A machine that was tried out before it joins
// has a cluster of its own, and so have new nodes that served before they found theirs. So a cluster has
// an identity: whoever opens slots without having heard of one founds it, and all who come later adopt it.
//
// When two clusters meet, one becomes the host and the other its newcomer. That is decided once, by the
// first process to hear of both, and the roster keeps the decision. So it also holds for nodes of either
// side that are stopped at that moment, whenever they return.
// What a newcomer did by itself must remove nothing at its host: changes.History.Void.

const (
	// clearlyLater is by how many ms two ages must differ to tell which cluster is older.
	clearlyLater = 2000

	// maxNewcomers bounds Cluster.Newcomers. One that is forgotten passes for a part of its host.
	maxNewcomers = 64
	// ProvenAfter is how long a process must have run for its cluster to be no trial.
	ProvenAfter = time.Hour
	// unknownStop is the length, in ms, that a stop counts for in the age of a cluster if no clock tells.
	unknownStop = int64(30 * 24 * time.Hour / time.Millisecond)
)

// Cluster is the identity of a cluster, and what decides whether it is the host in a meeting.
type Cluster struct {
	ID        uint64 // 0: the process has none yet, or its release knows none
	Founded   int64
	Dated     int64  // Founded by the wall clock of its founder, so the same at every node
	Members   uint64 // the most that it has had at a time
	Newcomers []Newcomer

	Private  bool // it has copies with History.Private
	Complete bool // since its last outage, one of its nodes has met all of its seeds
	Proven   bool // see ProvenAfter
	Ageless  bool // a stop of unknown length is missing from its age
}

// Newcomer is a cluster that has joined another, and when they met.
type Newcomer struct {
	ID  uint64
	Met int64
}

// Newcomer returns the newcomer with an ID; false if there is none.
func (c *Cluster) Newcomer(id uint64) (Newcomer, bool) {
	if i := slices.IndexFunc(c.Newcomers, func(n Newcomer) bool { return n.ID == id }); i >= 0 {
		return c.Newcomers[i], true
	}
	return Newcomer{}, false
}

// withNewcomers returns c with further newcomers. Of two meetings with one, the earlier counts.
func (c Cluster) withNewcomers(more ...Newcomer) Cluster {
	all := slices.Clone(c.Newcomers)
	for _, n := range more {
		if i := slices.IndexFunc(all, func(known Newcomer) bool { return known.ID == n.ID }); i >= 0 {
			all[i].Met = min(all[i].Met, n.Met)
		} else {
			all = append(all, n)
		}
	}
	all = slices.DeleteFunc(all, func(n Newcomer) bool { return n.ID == c.ID })
	c.Newcomers = all[max(0, len(all)-maxNewcomers):]
	return c
}

// WithCluster returns r with another state of its cluster.
func (r Roster) WithCluster(c Cluster) *Roster {
	r.Cluster = c
	return &r
}

// AfterUnknownStop returns r as it is after a stop of unknown length. Its cluster must not seem younger than
// nodes that have begun meanwhile. A single node is more likely to have been tried out, and gains no age.
func (r *Roster) AfterUnknownStop() *Roster {
	c := r.Cluster
	if r.size() < 2 {
		c.Ageless = true
	} else {
		c.Founded = max(c.Founded-unknownStop, 1)
	}
	return r.WithCluster(c)
}

// size is the number of nodes that the cluster of r has had, about.
func (r *Roster) size() uint64 { return max(r.Cluster.Members, uint64(len(r.ClusterNodes))) }

// Meeting returns r as it is when its process has heard that of o. joined says that its own cluster has
// just become a newcomer, so that its copies have to be admitted.
func (r *Roster) Meeting(o *Roster, now int64) (next *Roster, joined bool) {
	own, other := r.Cluster, o.Cluster
	switch {
	case other.ID == 0:
		return r, false
	case own.ID == 0:
		own = other
	case r.sameCluster(o):
		own = own.united(other)
	case r.hosts(o):
		return r.WithCluster(own.hosting(other, now)), false
	default:
		own, joined = other.hosting(own, now), true
	}
	return r.WithCluster(own).WithClusterNodes(o.ClusterNodes...), joined
}

// sameCluster tells whether two processes belong to one cluster. A member that has lost its memory may
// have founded it anew, but then the others have missed its node.
func (r *Roster) sameCluster(o *Roster) bool {
	_, ours := r.Cluster.Newcomer(o.Cluster.ID)
	_, theirs := o.Cluster.Newcomer(r.Cluster.ID)
	related := intersect(r.ClusterNodes, o.ClusterNodes) && !r.hasLostNodeTo(o) && !o.hasLostNodeTo(r)
	return r.Cluster.ID == o.Cluster.ID || !ours && !theirs && related
}

// hasLostNodeTo tells whether the nodes that r shares with o were tried out in r, and have joined o without
// their memory. Then r is younger, has sought no other cluster, and has nodes that o has never had.
func (r *Roster) hasLostNodeTo(o *Roster) bool {
	unknown := func(node uint64) bool { return !slices.Contains(o.ClusterNodes, node) }
	return r.Cluster.Private && r.Cluster.Founded > o.Cluster.Founded+clearlyLater && slices.ContainsFunc(r.ClusterNodes, unknown)
}

// united returns c with what another process knows of the same cluster.
func (c Cluster) united(o Cluster) Cluster {
	c.ID, c.Members = min(c.ID, o.ID), max(c.Members, o.Members)
	c.Founded, c.Dated = min(c.Founded, o.Founded), min(c.Dated, o.Dated)
	c.Complete, c.Proven = c.Complete || o.Complete, c.Proven || o.Proven
	c.Ageless = c.Ageless || o.Ageless
	return c.withNewcomers(o.Newcomers...)
}

// hosting returns c with o as its newcomer. Those of o are new to c too.
func (c Cluster) hosting(o Cluster, now int64) Cluster {
	met := []Newcomer{{o.ID, now}}
	for _, n := range o.Newcomers {
		met = append(met, Newcomer{n.ID, now})
	}
	return c.withNewcomers(met...)
}

// hosts tells whether the cluster of r is the host of that of o. Both get the same answer. As a rule
// the older one is.
func (r *Roster) hosts(o *Roster) bool {
	_, ours := r.Cluster.Newcomer(o.Cluster.ID)
	_, theirs := o.Cluster.Newcomer(r.Cluster.ID)
	switch {
	case ours != theirs:
		return ours
	case ours: // two processes have decided at once, and differently
	case o.wasTriedFor(r) != r.wasTriedFor(o):
		return o.wasTriedFor(r)
	case r.outranks(o) != o.outranks(r):
		return r.outranks(o)
	case max(r.Cluster.Founded-o.Cluster.Founded, o.Cluster.Founded-r.Cluster.Founded) > clearlyLater:
		return r.Cluster.Founded < o.Cluster.Founded
	case r.Cluster.Dated != o.Cluster.Dated: // each would see the other as younger by a round trip
		return r.Cluster.Dated < o.Cluster.Dated
	}
	return r.Cluster.ID < o.Cluster.ID
}

// outranks tells whether the cluster of r is older than that of o by the clocks of the founders, and larger or ageless.
// That counts for more than its age, which is too low if it comes from a node whose clock was set back in a stop.
// A founder's clock may be wrong as well, so it does not count against a cluster that runs with all of its seeds.
func (r *Roster) outranks(o *Roster) bool {
	if o.Cluster.Complete && !o.Cluster.Private {
		return false
	}
	return (r.size() > o.size() || r.Cluster.Ageless) && r.Cluster.Dated+clearlyLater < o.Cluster.Dated
}

// wasTriedFor tells whether the nodes of r were restarted to join o, whatever their age. They could also be
// the cluster itself, back from an outage. So o must not look like new nodes that have been waiting for it.
func (r *Roster) wasTriedFor(o *Roster) bool {
	return r.Cluster.Private && r.size() <= o.size() && (o.Cluster.Complete || o.Cluster.Proven)
}
