package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Two branches of a slot need not be sides of a split. A machine that was tried out before it
// joins brings branches too, with the changes of its trial. Those were not meant for this
// cluster, and must remove nothing from it:
//
//   - A flush counts only between related branches, whose clusters have had a node in common.
//   - A newcomer's changes do not count at all. That is a node or a cluster which had
//     met all of its seeds and was then restarted to join one that is at least as large, or older.
//   - Nor do those of a node that had always run alone, once it meets an older cluster.
//
// Machines that were tried together may join one by one. From the first on, the two clusters have a
// node in common. So a warm file is also held against the birthplace of a branch: a node of the same
// cluster would have known it.

// maxBranchClusterNodes bounds History.ClusterNodes.
const maxBranchClusterNodes = 16

// clusterNodes are the nodes of the cluster that a branch belongs to.
func (b *Branch) clusterNodes() []uint64 {
	if b.ClusterNodes != nil {
		return b.ClusterNodes
	}
	return b.Roster.ClusterNodes
}

// related tells whether two branches belong to one cluster. Those of earlier releases always do.
func (b *Branch) related(o *Branch) bool {
	return b.Roster == nil || o.Roster == nil || intersect(b.clusterNodes(), o.clusterNodes())
}

// formerNodes are the nodes of the cluster in which the changes of a branch were made.
func (b *Branch) formerNodes() []uint64 {
	if b.Stored && b.ClusterNodes == nil && b.Roster.Former != nil {
		return b.Roster.Former
	}
	return b.clusterNodes()
}

// strangerTo tells whether the changes of b were made in another cluster than the entries of o.
func (b *Branch) strangerTo(o *Branch) bool {
	if _, isHeir := o.leftBehindBy(b); isHeir && b.Birthplace == o.Birthplace {
		return false
	}
	if !b.related(o) {
		return true
	}
	if !b.Stored || b.Roster == nil || b.Roster.Former == nil || o.Roster == nil || o.Birthplace == 0 {
		return false
	}
	// Whatever its birthplace, o may have entries that wait for b.
	last := &b.Roster.Last
	if intersect(o.Unverified.Stops, last.Members) || intersect(o.Unverified.Stops, last.SeenEnded) {
		return false
	}
	if at := o.stoodInFor(b); at != never && (at <= o.Born+clearlyLater || at <= o.Restored) {
		return false
	}
	known := b.Roster.Former
	return len(known) < maxClusterNodes && !slices.Contains(known, o.Birthplace)
}

// joins tells whether b is a newcomer to the cluster of o.
func (b *Branch) joins(o *Branch) bool {
	if b.Private == 0 || !b.strangerTo(o) {
		return false
	}
	return len(b.formerNodes()) <= len(o.formerNodes()) || o.Private == 0 && o.ranSince(b) < b.Born
}

// ranSince returns a time at which the cluster of b was running, if that is not the one of the warm
// file o. A branch that replaces a vanished one is young, so its holder may tell more.
func (b *Branch) ranSince(o *Branch) int64 {
	if b.Holder.Node == 0 || !o.Stored || slices.Contains(o.formerNodes(), b.Holder.Node) {
		return b.Born
	}
	return min(b.Born, b.Holder.Started)
}

// StandIn is the branch that a member would report if it had opened a slot whose holders it has lost.
// A newcomer needs it to be told from the cluster.
func StandIn(now int64, lost []Term, by Holder, r *Roster) Branch {
	b := Branch{History: History{Born: now, Birthplace: by.Node}, Roster: r, Holder: by}
	for _, t := range lost {
		b.History = b.With(Gap{Holder: t, At: now})
	}
	return b
}

// privateTo tells whether the changes of b until b.Private are no concern of o: b is a newcomer to it,
// or neither had sought the other by then.
func (b *Branch) privateTo(o *Branch) bool {
	return b.joins(o) || b.Private != 0 && o.Private != 0 && o.Restored >= b.Private && b.strangerTo(o)
}

// Hosts returns, for History.ClusterNodes, the nodes of another cluster that a newcomer with r joins; nil
// if it is related or the smaller.
func (r *Roster) Hosts(o *Roster) []uint64 {
	if r.Related(o) || len(o.ClusterNodes) < len(r.ClusterNodes) {
		return nil
	}
	return latest(o.ClusterNodes, maxBranchClusterNodes)
}

// hostOf returns the branch of the cluster that b joins, if that has anything in the slot to
// protect from it; else nil.
func hostOf(b *Branch, branches []Branch) *Branch {
	for i := range branches {
		o := &branches[i]
		// A branch of b's own cluster has an unknown birthplace too, if it was born after b's stop.
		if b.joins(o) && (o.Entries > 0 || len(o.Gaps) > 0) && (!b.related(o) || o.ranSince(b) < b.Private) {
			return o
		}
	}
	return nil
}

// givesWay tells whether b is a newcomer whose entries would have those of an older cluster withheld.
// That is so if several nodes were tried, until all of them are back, or if the slot withholds already.
func givesWay(b *Branch, branches []Branch) bool {
	host := hostOf(b, branches)
	if host == nil || host.Born >= b.Born || host.joins(b) {
		return false
	}
	return len(b.formerNodes()) > 1 || !host.Stored && host.Withheld(0) != 0
}

// birthplaceOf is that of the oldest branch with entries that stay, and no newcomer's if there is another.
func birthplaceOf(branches []Branch, results []Result) (node uint64) {
	born := int64(never)
	for i := range branches {
		if b := &branches[i]; !results[i].Drop && b.Born < born && hostOf(b, branches) == nil {
			born, node = b.Born, b.Birthplace
		}
	}
	return node
}

// separate keeps the pasts of different clusters from mixing in h and in the union of the logs,
// where they would pass for one cluster's own.
func (h *History) separate(b *Branch, branches []Branch) {
	if b.ClusterNodes != nil {
		h.ClusterNodes = b.ClusterNodes
	}
	if host := hostOf(b, branches); host != nil {
		h.ClusterNodes = latest(host.clusterNodes(), maxBranchClusterNodes)
		b.forgetChanges(b.Private)
		b.Changes.ForgetFlushes(never)
	}
}

// forgetTrials rids the logs of what nodes changed that ran alone beside an older cluster. Nobody else
// needs those changes, so they go even if the cluster has nothing in the slot yet: its file may come later.
func forgetTrials(branches []Branch) {
	for i := range branches {
		b := &branches[i]
		began := b.Filed.Alone - clearlyLater // the births of its own branches drift as they travel
		older := func(o Branch) bool { return o.Born < began || o.Holder.Node != 0 && o.Holder.Started < began }
		if b.Filed.Alone != 0 && (slices.ContainsFunc(branches[:i], older) || slices.ContainsFunc(branches[i+1:], older)) {
			b.forgetChanges(b.Filed.Until)
		}
	}
}

// forgetChanges takes the changes up to a time out of the log.
func (b *Branch) forgetChanges(until int64) {
	c := &b.Changes
	c.Keys = slices.DeleteFunc(slices.Clone(c.Keys), func(k engine.Change) bool { return k.At <= until })
	c.Purges = forgetPurges(c.Purges, until)
	c.ForgetFlushes(until)
	if c.Unlisted <= until {
		c.Unlisted = 0
	}
}

// privateOf is until when the union of the logs is private.
func privateOf(branches []Branch) (until int64) {
	public := int64(never) // the first change that is not
	for i := range branches {
		switch b := &branches[i]; {
		case !b.hasChanges():
		case b.Private == 0:
			return 0
		default:
			until, public = max(until, b.Private), min(public, firstChange(&b.Changes, b.Private))
		}
	}
	return min(until, public-1)
}
