package node

import (
	"os"
	"sync/atomic"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/node/control"
	"github.com/ringcache/ringcache/internal/node/extension"
	"github.com/ringcache/ringcache/internal/node/hotspot"
	"github.com/ringcache/ringcache/internal/node/selfcheck"
	"github.com/ringcache/ringcache/internal/node/service"
	"github.com/ringcache/ringcache/internal/ops/collector"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/command"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// This file connects the node with the service that keeps its history.

// Collector keeps the node's history, and makes cluster reports of the cluster.
func (n *Node) Collector() *collector.Service { return n.collector }

// historian gives the collector the node's figures, and registers it: package collector knows no node.
type historian struct {
	n       *Node
	members *peer.Members
}

func (n wiring) openHistory(faults *extension.Reporter) service.Service {
	h := historian{n.Node, n.asker}
	self := n.self.get()
	n.collector = collector.New(n.ctx, collector.Options{ID: n.id.String(), Addr: self.Addr(), Cluster: n.o.ClusterName, Replicas: n.o.Replicas,
		Now: n.clock.Millis, Members: h.memberLister(), Sample: h.sampler(), Changes: n.control.OwnChanges, Record: n.Record, SparedBound: n.sparedBound,
		Ask: n.conns.AskRaw, TLS: n.o.TLSCert != "", Single: n.o.Single, NoSystemd: !selfcheck.UnderSystemd(), Subjects: h.subjects(),
		Links: func() []controlapi.Link { return n.twins.Own() }, Fading: h.fading, Version: n.o.Release, CustomNames: n.customNames, AfterCrash: n.o.AfterCrash,
		Withheld: n.withheld, ReplicaMemory: n.o.Engine.ReplicaShare, ExpectedMembers: n.control.ExpectedMembers, Login: h.login, OwnCode: faults.Faults,
		Waiting: h.waiting, Standbys: h.standbys, Unsharded: n.o.Unsharded()})

	return h
}

// Register implements service.Service.
func (h historian) Register(r *service.Registry) {
	c := h.n.collector

	r.Command(func(_ Session, cmd *command.Command, args [][]byte, w *resp.Writer) { c.Execute(cmd, args, w) }, command.RingHistory, command.RingGauge)
	h.members.HandleRaw(c.Serve, collector.Topics()...)
	r.Hook(service.Hooks{Run: c.Run, Leave: c.Flush})
}

// sampleCopies fills in the series from which the cost of a crash is told.
func (h historian) sampleCopies(v *history.Values) {
	c := h.n.copies.measuredCopies()
	v[history.CopiedKeys] = c.CopiedKeys
	v[history.MeasuredKeys] = c.MeasuredKeys
	v[history.CopiedReads] = c.CopiedReads
	v[history.MeasuredReads] = c.MeasuredReads
	v[history.RefillKeys] = c.RefillKeys
	v[history.RefillLeftKeys] = c.RefillLeftKeys
	v[history.RefillRate] = c.RefillRate
	v[history.AwaitedKeys] = h.n.losses.awaitedKeys()
}

// login says whether a client must log in at present.
func (h historian) login() string {
	if h.n.front == nil {
		return ""
	}

	if user := h.n.front.Users().Default().Rules(); user.On() && user.NoPass() {
		return diagnose.LoginOpen
	}

	return diagnose.LoginNeeded
}

// waiting names the member for which slots have waited long.
func (h historian) waiting() diagnose.Waiting {
	wait, found := h.n.barrier.LongWait()
	if !found {
		return diagnose.Waiting{}
	}

	return diagnose.Waiting{For: controlapi.AddrIn(h.n.View(), wait.Member), SinceMS: wait.SinceMS}
}

// standbys is nil unless this node is the primary of an unsharded cluster.
func (h historian) standbys() *diagnose.Standbys {
	if !h.n.o.Unsharded() || !h.n.eng.Serving(0) {
		return nil
	}

	told := new(diagnose.Standbys)
	for _, t := range h.n.copies.replicationStats().Targets {
		if (t.Slots > 0) && (t.Complete == t.Slots) {
			told.Complete = append(told.Complete, t.Addr)
		} else {
			told.Filling = append(told.Filling, t.Addr)
		}
	}

	return told
}

func (h historian) fading() controlapi.Fading {
	c := h.n.barrier.Counts()
	return controlapi.Fading{Slots: c.Fading - c.Withheld, WithheldSlots: c.Withheld, AgeingSlots: h.n.twins.AgeingSlots()}
}

// summarize leaves the status as it is if the node closes meanwhile.
func (h historian) summarize(st *controlapi.Status) {
	if p, err := h.n.collector.ClusterReport(0); err == nil {
		p.Summarize(st)
	}

	st.NoteOutages(h.n.Outages())
}

// subjects lists what the node keeps snapshots of. A simulated node, whose hours must pass quickly, has none.
func (h historian) subjects() []collector.Subject {
	if h.n.o.Now != nil {
		return nil
	}
	return []collector.Subject{
		{Kind: control.LayoutKind, Take: h.n.control.OwnLayout, OnEvent: true, OnMove: true},
		{Kind: control.StatesKind, Take: h.n.control.OwnStates, OnEvent: true, OnMove: true},
		{Kind: control.FiguresKind, Take: h.n.control.OwnFigures, Every: history.Minute, Slow: true},
		{Kind: hotspot.BigKind, Take: func() any { return h.n.hotspots.BigSnapshot() }, Every: 10 * history.Second, OnEvent: true,
			Changed: func() bool { return h.n.hotspots.Scanned() }},
	}
}

func (h historian) snapshots(kind, when string) (int64, map[string]history.Snapshot, error) {
	return h.n.collector.Snapshots(kind, when)
}

// keepEvent leaves out what a starting node says of the others: they are not joining, it is.
func (h historian) keepEvent(e event.Event) {
	if h.n.active.Load() || !e.Code.Shared() {
		h.n.collector.AddEvent(e)
	}
}

// memberLister returns a function that lists the members, anew only after a change.
func (h historian) memberLister() func() []diagnose.Member {
	type listing struct {
		of      *published
		members []diagnose.Member
	}
	var latest atomic.Pointer[listing]
	return func() []diagnose.Member {
		p, l := h.n.pub.Load(), latest.Load()
		if l != nil && l.of == p {
			return l.members
		}
		l = &listing{of: p}
		for _, m := range p.view.Members() {
			l.members = append(l.members, diagnose.Member{ID: m.ID.String(), Addr: m.Addr(), Zone: m.Zone, Self: m.ID == h.n.id,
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
func (h historian) sampler() func(*history.Values) {
	commands, machine := h.n.introspect.Sampler(), selfcheck.Machine{Root: os.DirFS("/")}
	strain := h.n.newStrainReporter(machine.Root)
	var room selfcheck.Room
	var skipped int
	return func(v *history.Values) {
		*v = history.Values{}
		entries, moved := h.n.eng.Stats(), h.n.transfer.Figures()
		h.n.health.sampled.Store(&entries)
		h.n.control.TakeSample(&entries)
		idle := commands.Read(v, &entries)
		v[history.Refused], v[history.Stall] = int64(h.n.refusedValues.count.Load()), h.n.health.check.TakeLate().Microseconds()
		v[history.MovedKeys], v[history.MovedBytes] = int64(moved.Moved+moved.Pulled), int64(moved.MovedBytes)
		for _, keys := range moved.Dropped {
			v[history.Dropped] += int64(keys)
		}
		v[history.Slots] = int64(entries.ServedSlots)
		h.sampleCopies(v)
		skipped++
		calm := idle && room.Free > room.Total/8 && room.MemoryPressure == 0
		if h.n.o.Now == nil && (!calm || skipped >= idleMachineEvery) { // a simulated node has no machine
			room, skipped = machine.Read(), 0
		}
		if h.n.o.Now == nil {
			strain.look(h.n.clock.Now(), v)
			h.n.health.overloaded.Store(strain.overloaded)
		}
		v[history.MachineFree], v[history.MachineMemory] = room.Free, room.Total
		v[history.MemoryPressure], v[history.CPUPressure] = room.MemoryPressure, room.CPUPressure
	}
}
