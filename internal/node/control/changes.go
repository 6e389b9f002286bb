package control

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/cluster/rebalance"
	"github.com/ringcache/ringcache/internal/cluster/transfer"
	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/protocol/event"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// The kinds of running changes.
const (
	// changeOpen: slots that this node owns by the View wait for the agreement of
	// all members; changeRelease: it serves slots until their next owner asks.
	changeOpen    = "open"
	changeRelease = "release"
)

// rateSpan is over how many seconds rates are taken.
const rateSpan = 10

// sample is what the counters said at a time.
type sample struct {
	at                     time.Time
	hits, misses, commands int64
}

// running is one phase of the barrier that has begun and not ended.
type running struct {
	id          uint64
	total, left int // slots
	began       int64
}

// changes follows what runs at this node, and how busy it is.
type changes struct {
	mu            sync.Mutex
	last          uint64 // ID of the latest change of the barrier
	open, release *running
	samples       [rateSpan + 1]sample // a second apart, the latest at [0]
}

// rates are per second.
type rates struct{ hits, misses, commands float64 }

// changeLoop notes when changes begin and end. It ends with s.ctx.
func (s *Service) changeLoop() {
	var transfers map[uint64]transfer.Change // that were running at the last look
	for {
		changed := s.o.Barrier.Changed() // before the look, so that no change is missed
		opening, releasing := s.o.Barrier.Progress()
		s.notePhase(&s.changes.open, opening, event.Opening, event.Opened)
		s.notePhase(&s.changes.release, releasing, event.Releasing, event.Released)
		transfers = s.noteTransfers(transfers)
		var tick <-chan time.Time
		if len(transfers) > 0 || opening+releasing > 0 || s.node.View().Len() > 1 {
			tick = time.After(await.ToAlignedTick(time.Second))
		}
		select {
		case <-changed:
		case <-tick:
		case <-s.ctx.Done():
			return
		}
	}
}

// TakeSample notes how busy the node is. The node calls it once a second.
func (s *Service) TakeSample(st *engine.Stats) {
	now, commands := time.Now(), s.node.State().Sessions.Commands
	c := &s.changes
	c.mu.Lock()
	defer c.mu.Unlock()
	copy(c.samples[1:], c.samples[:])
	c.samples[0] = sample{now, st.Hits, st.Misses, int64(commands)}
}

// rates are those of the last seconds, rateSpan at most.
func (c *changes) rates() (r rates) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, then := c.samples[0], c.samples[0]
	for _, s := range c.samples[1:] {
		if s.at.IsZero() || s.hits > then.hits || s.misses > then.misses || s.commands > then.commands {
			break // no sample, or the counters were set back since
		}
		then = s
	}
	if d := now.at.Sub(then.at).Seconds(); d > 0 {
		r = rates{float64(now.hits-then.hits) / d, float64(now.misses-then.misses) / d, float64(now.commands-then.commands) / d}
	}
	return r
}

// notePhase records the beginning and the end of a phase of the barrier.
func (s *Service) notePhase(phase **running, left int, begins, ends event.Code) {
	now := s.o.Now()
	switch began, ended := s.changes.follow(phase, left, now); {
	case began != nil:
		s.Record(event.New(begins, began.total))
	case ended != nil:
		s.Record(event.New(ends, ended.total, millis(now-ended.began)))
	}
}

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// follow updates a phase with the slots that are left, and returns it if it began or ended.
func (c *changes) follow(at **running, left int, now int64) (began, ended *running) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := *at
	switch {
	case r == nil && left > 0:
		c.last++
		r = &running{id: c.last, total: left, left: left, began: now}
		*at = r
		return new(*r), nil
	case r != nil && left == 0:
		*at = nil
		return nil, r
	case r != nil:
		r.left, r.total = left, max(r.total, left)
	}
	return nil, nil
}

// noteTransfers records which transfers have begun and ended, and returns those that run.
func (s *Service) noteTransfers(before map[uint64]transfer.Change) map[uint64]transfer.Change {
	v := s.node.View()
	note := func(t transfer.Change, code, ifExport event.Code, args ...any) {
		if t.Kind == transfer.Exporting {
			code = ifExport
		}
		e := event.New(code, args...)
		if i, ok := v.Index(t.Peer); ok {
			s.record(v.Member(i), e)
		} else {
			e.Text += " (a node that is gone)"
			s.record(nil, e)
		}
	}
	now := map[uint64]transfer.Change{}
	for _, t := range s.o.Transfer.Changes() {
		now[t.ID] = t
		if _, known := before[t.ID]; !known {
			note(t, event.Importing, event.Exporting, t.Slots)
		}
	}
	for id, t := range before {
		if _, still := now[id]; !still {
			note(t, event.Imported, event.Exported, t.Slots, t.Keys, t.Bytes, millis(s.o.Now()-t.Started.UnixMilli()))
		}
	}
	return now
}

// allChanges lists the changes of all members that answer.
func (s *Service) allChanges() []controlapi.Change {
	lists, _ := changesTopic.Gather(s.o.Members, peer.None{})
	out := slices.Concat(lists...)
	slices.SortStableFunc(out, func(a, b controlapi.Change) int { return cmp.Compare(a.BeganMS, b.BeganMS) })
	return out
}

// OwnChanges lists the changes that run at this node: phases of the barrier, transfers
// of keys, and its gradual change.
func (s *Service) OwnChanges() []controlapi.Change {
	now, state, paused := s.o.Now(), s.node.State(), s.o.Transfer.Paused()
	out := s.changes.phases(now)
	for _, c := range s.o.Transfer.Changes() {
		e := controlapi.Change{ID: fmt.Sprint("t", c.ID), Kind: c.Kind, Peer: c.Peer.String(), PeerAddr: controlapi.AddrIn(state.View, c.Peer),
			Slots: c.Slots, Done: c.SlotsDone, Keys: int64(c.Keys), Bytes: int64(c.Bytes), Left: int64(c.LeftKeys), Rate: c.Rate,
			BeganMS: c.Started.UnixMilli(), ETAMS: -1, Paused: paused && c.Kind == transfer.Importing}
		estimate(&e)
		out = append(out, e)
	}
	if c := state.Change; c.What != "" {
		done, began := state.Self.Progress, c.Started.UnixMilli()
		if c.What == rebalance.Drain {
			done = 1 - state.Self.Presence()
		}
		e := controlapi.Change{ID: fmt.Sprint("r", began), Kind: c.What, Percent: 100 * done, BeganMS: began, ETAMS: remaining(now-began, done, 1-done)}
		if !c.WaitingFor.IsZero() {
			e.WaitsFor, e.ETAMS = controlapi.AddrIn(state.View, c.WaitingFor), -1
		}
		out = append(out, e)
	}
	id := s.o.ID.String()
	for i := range out {
		out[i].ID, out[i].Node, out[i].Addr = id[:8]+"-"+out[i].ID, id, state.Self.Addr()
	}
	return out
}

func (c *changes) phases(now int64) (out []controlapi.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	phase := func(kind string, r *running) {
		if r == nil {
			return
		}
		done := r.total - r.left
		out = append(out, controlapi.Change{Kind: kind, ID: fmt.Sprint("b", r.id), Slots: r.total, Done: done,
			Percent: percent(float64(done), float64(r.total)), BeganMS: r.began, ETAMS: remaining(now-r.began, float64(done), float64(r.left))})
	}
	phase(changeOpen, c.open)
	phase(changeRelease, c.release)
	return out
}

// estimate says how far a transfer is and when it will be done. A taker learns what is
// left of a slot with its first keys; slots of which it knows nothing are taken to be
// like those that are done.
func estimate(e *controlapi.Change) {
	if e.Left == 0 && e.Done > 0 {
		e.Left = int64(float64(e.Keys) / float64(e.Done) * float64(e.Slots-e.Done))
	}
	if e.Left > 0 {
		e.Percent = percent(float64(e.Keys), float64(e.Keys+e.Left))
	} else {
		e.Percent = percent(float64(e.Done), float64(e.Slots))
	}
	switch {
	case e.Done >= e.Slots && e.Left == 0:
		e.ETAMS = 0
	case e.Left > 0 && e.Rate > 0 && !e.Paused:
		e.ETAMS = int64(float64(e.Left) / e.Rate * 1000)
	}
}

func percent(done, total float64) float64 {
	if total <= 0 {
		return 0
	}
	return 100 * done / total
}

// remaining is what is left of a time, in ms, if the rest goes on like what is done;
// -1 if nothing is done.
func remaining(spent int64, done, left float64) int64 {
	switch {
	case left <= 0:
		return 0
	case done <= 0:
		return -1
	}
	return int64(float64(spent) * left / done)
}
