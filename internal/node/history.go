package node

import (
	"cmp"
	"os"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/node/hotspot"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/ops/collector"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
)

// This file connects the node with the service that keeps its history.

// Collector keeps the node's history, and makes cluster reports of the cluster.
func (n *Node) Collector() *collector.Service { return n.collector }

func (n *Node) openCollector() {
	self := n.self.get()
	n.collector = collector.New(n.ctx, collector.Options{ID: n.id.String(), Addr: self.Addr(), Cluster: n.o.ClusterName, Replicas: n.o.Replicas,
		Now: n.clock.Millis, Members: n.memberLister(), Sample: n.sampler(), Changes: n.control.OwnChanges, Record: n.Record,
		Call: n.conns.Lane(peer.Messages).Do, TLS: n.o.TLSCert != "", Single: n.o.Single, Subjects: n.subjects(),
		Links: func() []controlapi.Link { return n.twins.Own() }, Fading: n.fading, Version: n.o.Release, AfterCrash: n.afterCrash()})
}

// afterCrash is the setting as it applies, also where no choice is stated.
func (n *Node) afterCrash() string { return cmp.Or(n.o.AfterCrash, controlapi.AfterCrashFade) }

// measuredCopies returns how much of this node's content has a copy.
func (n *Node) measuredCopies() controlapi.Copies {
	if n.o.Replicas == 0 {
		return controlapi.Copies{}
	}

	r := host{n}.replicationStats()

	return controlapi.Copies{CopiedKeys: r.CopiedKeys, MeasuredKeys: r.MeasuredKeys, CopiedReads: r.CopiedReads, MeasuredReads: r.MeasuredReads}
}

// sampleCopies fills in the series from which the cost of a crash is told.
func (n *Node) sampleCopies(v *history.Values) {
	c := n.measuredCopies()
	v[history.CopiedKeys] = c.CopiedKeys
	v[history.MeasuredKeys] = c.MeasuredKeys
	v[history.CopiedReads] = c.CopiedReads
	v[history.MeasuredReads] = c.MeasuredReads
	v[history.AwaitedKeys] = n.awaitedKeys()
}

func (n *Node) fading() controlapi.Fading {
	c := n.barrier.Counts()
	return controlapi.Fading{Slots: c.Fading - c.Withheld, WithheldSlots: c.Withheld, AgeingSlots: n.twins.AgeingSlots()}
}

// summarize leaves the status as it is if the node closes meanwhile.
func (n *Node) summarize(st *controlapi.Status) {
	if p, err := n.collector.ClusterReport(0); err == nil {
		p.Summarize(st)
	}
}

// subjects lists what the node keeps snapshots of. A simulated node, whose hours must pass quickly, has none.
func (n *Node) subjects() []collector.Subject {
	if n.o.Now != nil {
		return nil
	}
	return []collector.Subject{
		{Kind: control.LayoutKind, Take: n.control.OwnLayout, OnEvent: true, OnMove: true},
		{Kind: control.StatesKind, Take: n.control.OwnStates, OnEvent: true, OnMove: true},
		{Kind: control.FiguresKind, Take: n.control.OwnFigures, Every: history.Minute, Slow: true},
		{Kind: hotspot.BigKind, Take: func() any { return n.hotspots.BigSnapshot() }, Every: 10 * history.Second, OnEvent: true,
			Changed: func() bool { return n.hotspots.Scanned() }},
	}
}

func (n *Node) snapshots(kind, when string) (int64, map[string]history.Snapshot, error) {
	return n.collector.Snapshots(kind, when)
}

// forCollector reports whether RC.RING is about history, and comes from a proven member.
func forCollector(s Session, args [][]byte) bool {
	st, _ := s.Attachment().(*peerSession)
	return st != nil && st.proven && collector.Serves(args)
}

// keepEvent leaves out what a starting node says of the others: they are not joining, it is.
func (n *Node) keepEvent(e event.Event) {
	if n.active.Load() || !e.Code.Shared() {
		n.collector.AddEvent(e)
	}
}

// memberLister returns a function that lists the members, anew only after a change.
func (n *Node) memberLister() func() []diagnose.Member {
	type listing struct {
		of      *published
		members []diagnose.Member
	}
	var latest atomic.Pointer[listing]
	return func() []diagnose.Member {
		p, l := n.pub.Load(), latest.Load()
		if l != nil && l.of == p {
			return l.members
		}
		l = &listing{of: p}
		for _, m := range p.view.Members() {
			l.members = append(l.members, diagnose.Member{ID: m.ID.String(), Addr: m.Addr(), Zone: m.Zone, Self: m.ID == n.id,
				State: m.State.String(), Health: "alive", Weight: m.Weight})
		}
		for i := range p.snap.Members {
			if j, ok := p.view.Index(p.snap.Members[i].ID); ok {
				l.members[j].Health = control.HealthWord(&p.snap.Members[i])
			}
		}
		latest.Store(l)
		return l.members
	}
}

// idleMachineEvery is every how many rows an idle node reads a machine that has memory to spare.
const idleMachineEvery = 8

// sampler returns the function that reads a row.
func (n *Node) sampler() func(*history.Values) {
	commands, machine := n.introspect.Sampler(), selfcheck.Machine{Root: os.DirFS("/")}
	var room selfcheck.Room
	var skipped int
	return func(v *history.Values) {
		*v = history.Values{}
		entries, moved := n.eng.Stats(), n.transfer.Figures()
		n.sampled.Store(&entries)
		n.control.TakeSample(&entries)
		idle := commands.Read(v, &entries)
		v[history.Refused], v[history.Stall] = int64(n.refusedValues.count.Load()), n.check.TakeLate().Microseconds()
		v[history.MovedKeys], v[history.MovedBytes] = int64(moved.Moved+moved.Pulled), int64(moved.MovedBytes)
		for _, keys := range moved.Dropped {
			v[history.Dropped] += int64(keys)
		}
		v[history.Slots] = int64(entries.ServedSlots)
		n.sampleCopies(v)
		skipped++
		calm := idle && room.Free > room.Total/8 && room.MemoryPressure == 0
		if n.o.Now == nil && (!calm || skipped >= idleMachineEvery) { // a simulated node has no machine
			room, skipped = machine.Read(), 0
		}
		v[history.MachineFree], v[history.MachineMemory] = room.Free, room.Total
		v[history.MemoryPressure], v[history.CPUPressure] = room.MemoryPressure, room.CPUPressure
	}
}
