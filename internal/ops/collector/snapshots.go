package collector

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/ops/history"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

const (
	statusKind = "status"
	allKinds   = "*"
	// eventRows is how many rows after an event take snapshots: its effects may come a moment later.
	eventRows = 2
	// aliveWithin is how soon after its last row a node's snapshots stop counting.
	aliveWithin = 2 * second
	keptChanges = 16
)

// Subject is something of which the node keeps snapshots. An idle node takes none.
type Subject struct {
	Kind string     // part of the format
	Take func() any // a value for JSON
	// A snapshot is due every so many ms of activity (0: never), after each event, or every second of a move.
	Every           int64
	OnEvent, OnMove bool
	Slow            bool        // Take may wait, so it runs in the background and counts for a later row
	Changed         func() bool // reports activity that no row shows; may be nil

	taken, due int64
	last       []byte
	packer     history.Packer
	pending    chan []byte // while a slow one is being taken
}

// take returns a packed snapshot; nil if it is not ready.
func (s *Service) take(sub *Subject) (data []byte) {
	switch {
	case !sub.Slow:
		return sub.packer.Pack(sub.Take())
	case sub.pending == nil:
		done := make(chan []byte, 1)
		sub.pending = done
		s.calls.Go(func() { done <- sub.packer.Pack(sub.Take()) }) // ends with Take
	case len(sub.pending) > 0:
		data, sub.pending = <-sub.pending, nil
	}
	return data
}

// camera decides when snapshots are due. It belongs to Run.
type camera struct {
	subjects    []Subject
	slots, keys int64 // of the last row
	active      int64 // when the node last had work
	moving      bool
}

func (s *Service) status() diagnose.Status {
	st := diagnose.Status{Changes: s.o.Changes(), StartedMS: s.started, Version: s.o.Version, AfterCrash: s.o.AfterCrash}
	st.Replicas = new(s.o.Replicas)
	st.ReplicaMemory = s.o.ReplicaMemory
	st.Standbys = s.standbys.latest.Load()
	if s.o.CustomNames != nil {
		st.Policy, st.Placement = s.o.CustomNames()
	}
	if s.o.OwnCode != nil {
		st.OwnCode = s.o.OwnCode()
	}
	if s.o.Waiting != nil {
		st.Waiting = s.o.Waiting()
	}
	if s.o.Login != nil {
		st.Login = s.o.Login()
	}
	if s.o.Fading != nil {
		st.Fading = s.o.Fading()
	}
	if s.o.Withheld != nil && st.Fading.WithheldSlots > 0 {
		st.Withheld = s.o.Withheld()
	}
	if s.o.Links != nil {
		st.Links = diagnose.LinksOf(s.o.Links(), s.o.Now())
	}
	if s.o.SparedBound != nil {
		st.SparedBound = s.o.SparedBound()
	}
	return st
}

func (s *Service) takeStatus() any {
	st, members := s.status(), s.o.Members()
	s.camera.moving, st.Changes = len(st.Changes) > 0, st.Changes[max(0, len(st.Changes)-keptChanges):]
	if st.Fading != (controlapi.Fading{}) || slices.ContainsFunc(st.Links, func(l diagnose.Link) bool { return l.State != controlapi.LinkUp }) {
		s.camera.active = s.o.Now()
	}
	if i := slices.IndexFunc(members, func(m diagnose.Member) bool { return m.Self }); i >= 0 {
		st.Weight = &members[i].Weight
	}
	return st
}

// takeSnapshots takes those that are due with a row, and keeps the ones that say something new.
func (s *Service) takeSnapshots(r *history.Row) {
	c, now, happened := &s.camera, r.End(), s.happened.Load() > 0
	if happened {
		s.happened.Add(-1)
	}
	moving := c.moving || c.slots != r.V[history.Slots]
	if moving || c.keys != r.V[history.Keys] || r.V[history.Commands]+r.V[history.Hits] > 0 {
		c.active = now
	}
	c.slots, c.keys = r.V[history.Slots], r.V[history.Keys]
	for i := range c.subjects {
		sub := &c.subjects[i]
		if sub.Changed != nil && sub.Changed() {
			c.active = now
		}
		notable := sub.OnEvent && happened || sub.OnMove && moving
		if !notable && sub.last != nil && sub.pending == nil && (now < sub.due || sub.Every == 0 || sub.taken > c.active+eventRows*second) {
			continue
		}
		sub.taken, sub.due = now, now+min(sub.Every, now-s.started) // a new node changes fast
		if data := s.take(sub); data != nil && !bytes.Equal(data, sub.last) {
			sub.last = data
			s.mu.Lock()
			s.store.Own.AddSnapshot(history.Snapshot{Kind: sub.Kind, At: now, Notable: notable, Data: data})
			s.store.ThinSnapshots()
			s.mu.Unlock()
		}
	}
}

// Snapshots returns the snapshots of a kind that held at a time, which is given as in RING HISTORY.
// There is one for each node that ran then, by address. It is empty if the node has kept none.
func (s *Service) Snapshots(kind, when string) (at int64, found map[string]history.Snapshot, err error) {
	now := s.o.Now()
	sel, err := parseSelection([][]byte{[]byte("PICTURE"), []byte("AT"), []byte(when)}, now)
	if err = cmp.Or(err, checkPast(sel.at, now)); err != nil {
		return 0, nil, err
	}
	at, found = min(sel.at, now), map[string]history.Snapshot{}
	err = s.with(s.past, func(*viewer) error {
		for _, r := range s.read(s.o.Members(), query{From: at - aliveWithin, To: at + history.CoarseStep, Kind: kind, Ago: history.CoarseStep}, nil) {
			if r.ranAt(at) {
				found[r.Addr] = r.snapshot()
			}
		}
		return nil
	})
	return at, found, err
}

// ranAt reports whether a row had begun by a time, other than one in which the node stood still.
func (p *piece) ranAt(at int64) bool {
	for r := range history.Decode(p.Rows) {
		if r.At-p.Clock.Offset <= at && r.V[history.Stall] < 1000*aliveWithin {
			return true
		}
	}
	return false
}

// snapshot is the one that a query for a kind has found, on our clock.
func (p *piece) snapshot() (s history.Snapshot) {
	if len(p.Snapshots) > 0 {
		s = p.Snapshots[0]
		s.At -= p.Clock.Offset
	}
	return s
}
