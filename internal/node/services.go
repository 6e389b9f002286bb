package node

import (
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/cluster/lww"
	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/node/introspect"
	"github.com/ringcache/ringcache/internal/ops/info"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/topology"
	"github.com/ringcache/ringcache/stats"
)

// This file connects the node with the two services that answer on its behalf:
// introspect for Redis's tools, and control for operators.

func (n *Node) openIntrospect() {
	n.introspect, n.Recorder = introspect.New(introspect.Options{
		Node: host{n}, Engine: n.eng, Notifier: n.track, Detector: n.detector, Transfer: n.transfer,
		Values: n.o.Values, ID: n.id, Port: int(n.o.Port), Release: n.o.Release,
		Now: func() time.Time { return time.UnixMilli(n.clock.Millis()) }, Done: n.ctx.Done(), Logger: n.log,
	})
}

func (n *Node) openShared() {
	n.shared = lww.NewReplicator(n.ctx, lww.Options{
		Self: n.id, Members: func() []topology.Member { return n.View().Members() }, Call: n.conns.Lane(peer.Messages).Do,
		DataDir: n.o.DataDir, Now: n.clock.Millis, Logger: n.log,
	})
}

func (n *Node) openControl() {
	o := control.Options{ID: n.id, Cluster: n.o.ClusterName, Shared: n.shared, Engine: n.eng, Barrier: n.barrier, Transfer: n.transfer,
		Conns: n.conns.Lane(peer.Messages), Weight: n.weight.Weight, Inspector: n.inspector, OnEvent: n.keepEvent, Now: n.clock.Millis, Logger: n.log}
	o.Probes = n.conns.Lane(peer.Probes)
	o.Settle = n.o.WindowSettle
	if n.o.OnShutdown != nil {
		o.Shutdown = n.shutdown
	}
	o.Recorder, o.Placement, o.Snapshots = n.Recorder, n.place, n.snapshots
	o.Summarize, o.MaxValue = n.summarize, n.valueLimit()
	o.Features = n.Features
	o.Databases = n.o.Databases
	n.control = control.New(n.ctx, host{n}, o)
}

// Introspect gives access to the node's figures.
func (n *Node) Introspect() *introspect.Service { return n.introspect }

// Info is the text of INFO with every section.
func (n *Node) Info() string { return n.introspect.Info("everything") }

func callerOf(s Session) introspect.Caller {
	_, isPeer := s.Attachment().(*peerSession)
	return introspect.Caller{User: userOf(s), Addr: s.RemoteAddr(), DB: s.DB(), ReadOnly: s.ReadOnly(), Native: isPeer || s.TriesAgain()}
}

// countedSlots resets the statistics of a slot whenever the node begins to serve it, and tells
// the cluster links and the readers that wait.
type countedSlots struct {
	*transfer.Transfer
	n *Node
}

func (c countedSlots) SetServing(slot uint16, on bool) {
	if on {
		c.n.ResetSlot(slot)
		c.n.protect.Gained(slot)
	} else {
		c.ForgetOrigin(slot) // also before a merge, which may remove entries that the giver keeps
	}
	c.n.twins.SetServing(slot, on)
	c.Transfer.SetServing(slot, on)
	if !on && c.n.protect != nil { // the warm file is parked before there is one
		c.n.protect.Lost(slot)
	}
}

// Withhold has the copies of a slot made anew when it serves entries that they were not sent.
func (c countedSlots) Withhold(slot uint16, since int64) {
	c.Transfer.Withhold(slot, since)
	if streams := c.n.copies.streams; streams != nil && c.Serving(slot) {
		streams.Resync(slot)
	}
}

// host implements introspect.Node and control.Node, which document its methods.
type host struct{ *Node }

func (n host) Topology() *introspect.Topology { return n.pub.Load().topology }

func (n host) Linked() []string { return n.conns.Lane(peer.Control).Addrs() }

func (n host) Meet(addr string) bool {
	if n.membership() == nil {
		return false
	}
	n.meet(addr)
	return true
}

func (n host) State() control.State {
	p := n.pub.Load()
	return control.State{View: p.view, Peers: p.snap.Members, Self: n.self.get(), Sessions: n.introspect.Sessions(),
		Standalone: n.membership() == nil, Draining: n.draining.Load(), Change: n.steps.Status()}
}

func (n host) Place(members []topology.Member) (*topology.View, error) {
	return topology.NewView(n.o.params(), n.place, members, n.control.Pins(members))
}

func (n host) Rebuild(wait bool) {
	if wait {
		n.rebuild()
		return
	}
	n.views.news.Notify()
}

func (n host) FillFigures(f *controlapi.Figures, probe bool) {
	f.DrainLimitMS, f.KeepsEntries, f.CopiesMissing = max(n.o.DrainLimit().Milliseconds(), 1), n.o.Engine.File != "", n.copiesMissing()
	f.Version = n.o.Release
	f.Replicas = n.o.Replicas
	f.AfterCrash = n.afterCrash()
	f.Copies = n.measuredCopies()
	if probe {
		f.Unreached = n.conns.Unreached(control.ProbeWait)
	}
}

func (n host) FillStats(st *stats.Node, want info.Selection) {
	st.Keys.Refused, st.Keys.Large = n.refusedValues.count.Load(), n.eng.LargeValues()
	c := &st.Clients
	c.Waiting, c.Watching, c.WatchedKeys = n.copies.waiting.Load(), n.watches.sessions.Load(), n.watches.keys.Load()
	c.MessagesSent, c.MessagesDropped = uint64(n.messageRelay.sent.Load()), uint64(n.messageRelay.dropped.Load())
	if m := n.membership(); m != nil {
		st.Cluster.GossipSent, st.Cluster.GossipReceived = m.Messages()
	}
	if want["Cluster"] || want["Peers"] {
		st.Member, st.Handoff = n.memberStats(), n.handoffStats()
		n.control.FillStats(st)
	}
	if want["Links"] {
		st.Links = n.twins.Stats()
	}
	if want["Hotkeys"] {
		st.HotKeys = n.hotspots.Stats()
	}
	if want["Protect"] {
		st.Protect = n.protect.Stats()
	}
	if want["Replication"] {
		st.Replication = n.replicationStats()
	}
}

func (n host) memberStats() stats.Member {
	self := n.self.get()
	m := stats.Member{State: self.State.String(), Presence: self.Presence(),
		Rechecks: n.gate.Standstills(), RechecksFailed: n.barrier.Counts().Suspensions}
	m.SlotsOpening, m.SlotsReleasing = n.barrier.Progress()
	m.Degraded, m.P99 = n.check.Degraded(), n.collector.P99()
	return m
}

func (n host) handoffStats() stats.Handoff {
	f, c := n.transfer.Figures(), n.barrier.Counts()
	h := stats.Handoff{
		ImportingSlots: f.Windows, ExportedSlots: f.Exported,
		PulledKeys: f.Pulled, PullMisses: f.Missed, PullTimeouts: f.Timeouts, PullFailures: f.Failures, PullShare: f.PullShare,
		TransferredKeys: f.Moved, TransferredBytes: f.MovedBytes, GivenKeys: f.Given, GivenBytes: f.GivenBytes,
		ReturnKeptSlots: c.Returned, ReturnDroppedSlots: c.Unreturned, FadingSlots: c.Fading - c.Withheld, WithheldSlots: c.Withheld, Dropped: map[string]uint64{},
	}
	h.ChangeLogKeys, h.ChangeLogLimit, _ = n.eng.Listed()
	for why, keys := range f.Dropped {
		name, _ := handoff.Reason(why).Explain()
		h.Dropped[name] = keys
	}
	return h
}

func (n host) replicationStats() stats.Replication {
	in, c := n.copies.receiver.Figures(), n.barrier.Counts()
	r := stats.Replication{Replicas: n.o.Replicas, HeldSlots: in.Slots, Stored: in.Stored, Refused: in.Refused, Gaps: in.Gaps,
		Reads: n.copies.reads.sum(), Takeovers: c.TakenOver, KeptSlots: c.Kept}
	if n.copies.streams != nil {
		out := n.copies.streams.Figures()
		r.Resyncs, r.Lost = out.Resyncs, out.Lost
		r.CopiedKeys = out.Keys.Copied
		r.MeasuredKeys = out.Keys.Measured
		r.CopiedReads = out.Reads.Copied
		r.MeasuredReads = out.Reads.Measured
		for _, t := range out.Targets {
			r.Targets = append(r.Targets, stats.Target{Addr: t.Addr, Slots: t.Slots, Complete: t.Full,
				LagKeys: t.LagKeys, Lag: time.Duration(t.LagMs) * time.Millisecond, Sent: t.Sent, Filled: t.Filled})
		}
	}
	return r
}
