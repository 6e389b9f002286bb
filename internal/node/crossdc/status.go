package crossdc

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/peer"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
	"github.com/ringcache/ringcache/internal/storage/engine"
	"github.com/ringcache/ringcache/stats"
)

// counters are those of one link.
type counters struct {
	bytesSent, bytesReceived, bytesPerSec    atomic.Int64
	invalidationsSent, invalidationsReceived atomic.Int64
	valuesSent, valuesReceived, leftOut      atomic.Int64
	overflows, aged                          atomic.Int64
}

func (c *counters) traffic(sent, received int) {
	c.bytesSent.Add(int64(sent))
	c.bytesReceived.Add(int64(received))
}

// part is one member's share of the status.
type part struct {
	Addr      string     `json:"addr"`
	HasSecret bool       `json:"has_secret"`
	View      int64      `json:"view"`
	Slots     int        `json:"slots"`
	Links     []linkPart `json:"links"`
}

type linkPart struct {
	Name    string                 `json:"name"`
	Filling bool                   `json:"filling"`
	Figures controlapi.LinkFigures `json:"figures"`
}

func (s *Service) ownPart() part {
	view, served := s.o.View(), s.served.load()
	p := part{HasSecret: s.o.Secret != "", View: int64(view.Hash() >> 1), Slots: served.Len()}
	if i, ok := view.Index(s.o.ID); ok {
		p.Addr = view.Member(i).Addr()
	}
	for _, l := range s.all() {
		own := linkPart{l.name(), s.filling(l, &served), s.figures(l)}
		own.Figures.Addr = p.Addr
		p.Links = append(p.Links, own)
	}
	return p
}

// filling reports whether a walk of the twin is under way, or will be when slots begin to take.
func (s *Service) filling(l *clusterLink, served *slotSet) bool {
	if s.budget.rate == 0 || l.record.Load().Paused {
		return false
	}
	filling := s.quiet.meets(served) || s.now()-moment(s.opened.Load()) < holdOff+3*time.Second
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.nodes {
		filling = filling || n.walking && n.answers()
	}
	return filling
}

// unheard is for how long the node of the twin that is furthest behind has not been heard in full.
func (l *clusterLink) unheard(now moment) (longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.nodes) == 0 {
		return now - l.began
	}
	for _, n := range l.nodes {
		longest = max(longest, now-max(n.heard, n.found))
	}
	return longest
}

func (s *Service) state(l *clusterLink, now moment) (state, problem string) {
	if heard := l.heard(); now-heard <= fresh && heard > moment(s.opened.Load()) {
		return controlapi.LinkUp, ""
	}
	for _, n := range l.twins(now) {
		problem = cmp.Or(problem, n.Problem)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.nodes) == 0 {
		problem = l.unmet.Error()
	}
	if problem == "" {
		return controlapi.LinkCatchingUp, ""
	}
	return controlapi.LinkDown, problem
}

func (d *directory) twins(now moment) (twins []controlapi.TwinNode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		t := controlapi.TwinNode{Addr: d.addrOf(n), HeardMS: max(now-max(n.heard, n.found), 0).Milliseconds(),
			RoundTripMS: n.roundTrip.Milliseconds(), Paused: n.paused, OwedKeys: n.linkBacklog, ExpectedHitRatio: -1}
		if n.problem != nil {
			t.Problem = n.problem.Error()
		}
		if n.measured {
			t.ExpectedHitRatio = float64(n.expected) / perMille
		}
		twins = append(twins, t)
	}
	slices.SortFunc(twins, func(a, b controlapi.TwinNode) int { return cmp.Compare(a.Addr, b.Addr) })
	return twins
}

func (s *Service) figures(l *clusterLink) controlapi.LinkFigures {
	c, now := &l.counters, s.now()
	f := controlapi.LinkFigures{HeardMS: l.unheard(now).Milliseconds(),
		OwedKeys: l.backlogKeys.Load(), OwedBytes: l.backlogBytes.Load(), OwedSlots: l.backlogSlots.Load(), BacklogBytes: s.o.Backlog,
		BudgetBytes: s.budget.rate, BytesPerSec: c.bytesPerSec.Load(), BytesSent: c.bytesSent.Load(), BytesReceived: c.bytesReceived.Load(),
		DropsSent: c.invalidationsSent.Load(), DropsReceived: c.invalidationsReceived.Load(),
		ValuesSent: c.valuesSent.Load(), ValuesReceived: c.valuesReceived.Load(), ValuesLeftOut: c.leftOut.Load(),
		AgedSlots: c.aged.Load(), AgeingSlots: int64(s.ageing.load().Len())}
	f.State, f.Problem = s.state(l, now)
	f.ReadsPerSec, f.HitRatio, f.ExpectedHitRatio = s.ratios(l)
	return f
}

// Stats returns the figures of this node's links.
func (s *Service) Stats() (all []stats.Link) {
	for _, l := range s.all() {
		f := s.figures(l)
		all = append(all, stats.Link{Name: l.name(), State: f.State, Paused: l.record.Load().Paused, Heard: millis(f.HeardMS),
			OwedKeys: f.OwedKeys, OwedBytes: f.OwedBytes, BacklogBytes: f.BacklogBytes, SentBytes: f.BytesSent, ReceivedBytes: f.BytesReceived,
			Drops: f.DropsReceived, Values: f.ValuesReceived, ValuesLeftOut: f.ValuesLeftOut, AgedSlots: f.AgedSlots, ExpectedHitRatio: f.ExpectedHitRatio})
	}
	return all
}

// AgeingSlots counts the served slots whose entries age.
func (s *Service) AgeingSlots() int { return s.ageing.load().And(s.served.load()).Len() }

// Own describes the links as this node alone sees them, without waiting for anything.
func (s *Service) Own() (all []controlapi.Link) {
	for _, l := range s.all() {
		all = append(all, s.describe(l))
	}
	return all
}

func (s *Service) describe(l *clusterLink) controlapi.Link {
	r := l.record.Load()
	return controlapi.Link{Name: r.Name, Addrs: r.Addrs, Skip: r.Skip, Paused: r.Paused, Total: s.figures(l), Twins: l.twins(s.now())}
}

func (s *Service) status(links []*clusterLink) (all []controlapi.Link) {
	if len(links) == 0 {
		return nil
	}
	parts, silent := partTopic.Gather(s.o.Members, peer.None{})
	for _, l := range links {
		st := s.describe(l)
		st.Silent = silent
		for _, p := range parts {
			st.Nodes = append(st.Nodes, p.of(st.Name).Figures)
		}
		st.Total = total(st.Nodes)
		if len(silent) > 0 && st.Total.State != controlapi.LinkDown {
			st.Total.State, st.Total.Problem = controlapi.LinkDown, "member "+silent[0]+" does not answer"
		}
		all = append(all, st)
	}
	return all
}

func (p *part) of(link string) linkPart {
	if i := slices.IndexFunc(p.Links, func(l linkPart) bool { return l.Name == link }); i >= 0 {
		return p.Links[i]
	}
	return linkPart{Figures: controlapi.LinkFigures{Addr: p.Addr, State: controlapi.LinkDown,
		Problem: "member " + p.Addr + " has not heard of the link yet", HitRatio: -1, ExpectedHitRatio: -1}}
}

func total(nodes []controlapi.LinkFigures) controlapi.LinkFigures {
	sums := func(f *controlapi.LinkFigures) []*int64 {
		return []*int64{&f.OwedKeys, &f.OwedBytes, &f.OwedSlots, &f.BacklogBytes, &f.BudgetBytes, &f.BytesPerSec, &f.BytesSent, &f.BytesReceived,
			&f.DropsSent, &f.DropsReceived, &f.ValuesSent, &f.ValuesReceived, &f.ValuesLeftOut, &f.AgedSlots, &f.AgeingSlots}
	}
	t := controlapi.LinkFigures{State: controlapi.LinkUp, HitRatio: -1, ExpectedHitRatio: -1}
	into := sums(&t)
	var weights, hits, expected float64
	for _, f := range nodes {
		for i, n := range sums(&f) {
			*into[i] += *n
		}
		if f.State != controlapi.LinkUp && t.State != controlapi.LinkDown {
			t.State, t.Problem = f.State, f.Problem
		}
		t.HeardMS, t.ReadsPerSec = max(t.HeardMS, f.HeardMS), t.ReadsPerSec+f.ReadsPerSec
		w := max(f.ReadsPerSec, 1)
		if f.ExpectedHitRatio >= 0 {
			weights, hits, expected = weights+w, hits+w*f.HitRatio, expected+w*f.ExpectedHitRatio
			t.HitRatio, t.ExpectedHitRatio = hits/weights, expected/weights
		}
	}
	return t
}

// readiness keeps the reply to RING READY for a second, since every client may ask.
type readiness struct {
	mu    sync.Mutex
	asked moment
	done  chan struct{} // closed when reply is filled in
	reply *controlapi.Readiness
}

func (s *Service) ready() controlapi.Readiness {
	c := &s.readiness
	c.mu.Lock()
	now := s.now()
	stale := now-c.asked > time.Second
	if stale {
		c.asked, c.done, c.reply = now, make(chan struct{}), new(controlapi.Readiness)
	}
	asked, done, reply := c.asked, c.done, c.reply
	c.mu.Unlock()
	if stale {
		*reply = s.gatherReadiness()
		close(done)
	}
	<-done
	r := *reply
	if r.Links > 0 {
		r.HeardMS += (s.now() - asked).Milliseconds()
	}
	return r
}

func (s *Service) gatherReadiness() controlapi.Readiness {
	parts, silent := partTopic.Gather(s.o.Members, peer.None{})
	r := controlapi.Readiness{Whole: len(silent) == 0, Links: len(s.all()), Heard: len(silent) == 0 || !s.Linked()}
	slots := 0
	for _, p := range parts {
		slots, r.Whole = slots+p.Slots, r.Whole && p.View == parts[0].View
	}
	r.Whole = r.Whole && slots == engine.Slots
	for _, l := range s.all() {
		r.Skip = append(r.Skip, l.record.Load().Skip...)
		for _, p := range parts {
			own := p.of(l.name())
			r.Heard, r.HeardMS = r.Heard && own.Figures.State == controlapi.LinkUp, max(r.HeardMS, own.Figures.HeardMS)
			r.Filling = r.Filling || own.Filling
		}
	}
	return r
}
