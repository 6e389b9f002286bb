package simulator

import (
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// What an observer sees of a site as time passes: whether it is in one piece, and whether it has settled.

const (
	observeEvery = 250 * time.Millisecond
	observeIdle  = time.Minute
	// calmAfter is how long a site must have been settled for all that its nodes know to be shared.
	calmAfter = 5 * time.Second
	// meetWithin is how long nodes that can reach each other may take to form one cluster.
	meetWithin = 2 * time.Minute
)

// site is one cluster. world.mu guards it.
type site struct {
	name             string
	index            int
	machines         []*machine
	secret, accepted int    // numbers of the cluster secret, and of the one that is accepted beside it
	stopping         string // how the latest `cluster stop` ends its processes

	observed  time.Time
	disturbed time.Time // the latest cause for a split: a fault, or a start
	troubled  time.Time // since when the world troubles it; zero: it does not
	split     bool      // two processes serve without being members of each other
	splits    []period  // in which it was apart
	starts    int       // of processes in the latest of them
	settled   bool
	since     time.Time // of that
	// parted are the pairs of processes on different sides of the split, and partlyHealed is when
	// the first of them met again.
	parted       map[[2]*process]bool
	partlyHealed time.Time
	// reconciled says that it has been calm since it was last apart, and harmed that it has
	// not since a process was lost.
	reconciled, harmed bool
	lastHarm           time.Time
	unverified         time.Time // the latest start from a warm file that depends on a lost process
	// lastGroup are the machines that were running when it last went down, if they kept
	// entries. It is irregular while it runs without most of them.
	lastGroup []*machine
	irregular bool

	copying
	burstChanges int    // in all bursts that may have filled a list
	overflows    []side // that have had such a burst while a node was away

	crashes []time.Time
	burst   time.Time // the latest one that may have filled a list of changes
	oldSeen time.Time // the latest value that was old, and excused
	aged    bool      // the twin may have lost track of its changes
	filled  int       // cold keys that were written
	cold    coldKeys

	coldHasClass bool
}

// period is a span of time; to is zero while it lasts.
type period struct{ from, to time.Time }

// standing is what the observer knows of one process.
type standing struct {
	// known says until when it has heard of the changes made on each other process.
	known map[*process]time.Time
	warm  bool // it was started from a warm file
	// verified says that its site has been calm with all warm files back, and unverifiable that its own
	// file may depend on a process that was lost.
	verified, unverifiable bool
	// met are the processes that it has had among its members. One that is leaving may take it for a
	// member, and be gone before that is mutual.
	met map[*process]bool
	// stepped is by how much its wall clock was set ahead while it ran.
	stepped time.Duration
	// latestClock is the furthest that its wall clock, or one before its warm file, has been ahead.
	latestClock time.Duration
	// stray says that it stopped on one side of a split, or comes from the file of one that did.
	stray      bool
	peers      []*process    // its members at its end, itself included
	forgotten  bool          // it has handed its changes to one that was lost without a witness
	woke       bool          // from a freeze, and has not been calm among others since
	withheld   bool          // a fault may still have had slots withheld at its end
	inReach    bool          // the twin has had a way to it, and the time to connect
	unreached  bool          // it has ended without a directory, at a site that the twin could not find
	handedOver bool          // one of them stayed to take its keys
	missed     time.Duration // for how long others have run since its end
}

// sees tells whether q is among the members of p.
func (p *process) sees(q *process) bool {
	i, ok := p.node.View().Index(q.node.ID())
	return ok && p.node.View().Member(i).Host == q.host && p.machine.site == q.machine.site
}

func (p *process) knows(c *change) bool {
	return c.by == p || p.known[c.by].After(c.to) && !c.by.forgotten
}

// apart tells whether some changes cannot reach every holder of a site's entries now.
func (s *site) apart() bool { return len(s.splits) > 0 && s.splits[len(s.splits)-1].to.IsZero() }

func (s *site) wasApart(from, to time.Time) bool {
	return slices.ContainsFunc(s.splits, func(p period) bool { return !p.from.After(to) && (p.to.IsZero() || !p.to.Before(from)) })
}

// calm tells whether nothing has happened to a site for a while.
func (w *world) calm(s *site) bool {
	return s.settled && time.Since(s.since) >= calmAfter && !w.troubled(s)
}

func (w *world) observeLoop() {
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-w.over:
			return
		case <-t.C:
		case <-w.started:
		}
		w.mu.Lock()
		w.observe()
		for _, p := range w.all() {
			p.sweep()
		}
		idle := len(w.all()) == 0
		w.mu.Unlock()
		if idle { // days pass in which every node is stopped, and a start ends the wait
			t.Reset(observeIdle)
		} else {
			t.Reset(observeEvery)
		}
	}
}

// observe looks at both sites. w.mu is held.
func (w *world) observe() {
	for _, s := range w.sites {
		passed := time.Since(s.observed)
		s.observed = time.Now()
		w.observeSplit(s)
		if settled := s.hasSettled(); settled != s.settled {
			s.settled, s.since = settled, time.Now()
		}
		w.kin.observe(s, w.calm(s))
		if w.calm(s) {
			s.share()
		}
		w.observeCopies(s)
		w.watchLists(s, passed)
	}
	w.link.observe(w)
	w.followKeys()
}

// observeSplit follows the periods in which a site is apart.
func (w *world) observeSplit(s *site) {
	troubled := w.troubled(s)
	if troubled {
		s.disturbed = time.Now()
		if s.troubled.IsZero() {
			s.troubled = time.Now()
		}
	}
	// Its sides are members of each other a moment before they have merged their slots.
	split := s.isSplit(troubled) || s.split && w.servedTwice(s)
	if split && time.Since(s.disturbed) > meetWithin {
		w.report("unsettled", "the nodes of %s are split, and nothing has kept them apart for %v", s.name, meetWithin)
	}
	s.split = split
	s.observeSides()

	back := 0
	for _, m := range s.lastGroup {
		if m.process != nil && m.process.warm && m.process.started {
			back++
		}
	}
	if 2*back > len(s.lastGroup) && !split {
		s.irregular, s.lastGroup = false, nil
	}
	stray := slices.ContainsFunc(s.machines, func(m *machine) bool {
		return m.file != nil && m.file.stray || m.process != nil && m.process.stray
	})
	switch apart := split || stray || s.irregular && len(s.running()) > 0; {
	case apart && !s.apart():
		from := time.Now().Add(-observeEvery)
		if !s.troubled.IsZero() { // it was cut before anybody noticed
			from = s.troubled
		}
		s.splits, s.reconciled = append(s.splits, period{from: from}), false
		s.starts = 0
		w.link.harmed(w, s)
	case !apart && s.apart():
		s.splits[len(s.splits)-1].to = time.Now()
	}
	if !troubled && s.settled {
		s.troubled = time.Time{}
	}
}

// observeSides notes when two sides of a split meet while it goes on.
func (s *site) observeSides() {
	if !s.split {
		s.parted, s.partlyHealed = nil, time.Time{}
		return
	}
	if s.parted == nil {
		s.parted = map[[2]*process]bool{}
	}
	running := s.running()
	for i, p := range running {
		for _, q := range running[:i] {
			pair := [2]*process{p, q}
			together := p.sees(q) && q.sees(p)
			if together && s.parted[pair] && s.partlyHealed.IsZero() {
				s.partlyHealed = time.Now()
			}
			s.parted[pair] = !together
		}
	}
}

// isSplit tells whether two processes own slots without being members of each other. One that
// is leaving may be forgotten before it has ended.
func (s *site) isSplit(troubled bool) bool {
	owners := slices.DeleteFunc(s.running(), func(p *process) bool {
		v := p.node.View()
		self, _ := v.Index(p.node.ID())
		return p.closing || p.ending != "" && !troubled || v.OwnedBy(self) == 0 && !p.started
	})
	for i, p := range owners {
		for _, q := range owners[:i] {
			if p.node.ID() != q.node.ID() && (!p.sees(q) || !q.sees(p)) {
				return true
			}
		}
	}
	return false
}

// servedTwice tells whether two processes of a site serve the slot of some key.
func (w *world) servedTwice(s *site) bool {
	running := slices.DeleteFunc(s.running(), func(p *process) bool { return p.closing })
	return slices.ContainsFunc(w.keys, func(k *key) bool {
		serves := func(p *process) bool { return p.node.Serving(k.slot) }
		first := slices.IndexFunc(running, serves)
		return first >= 0 && slices.ContainsFunc(running[first+1:], serves)
	})
}

// hasSettled tells whether all processes are active in one View, and nothing moves between them.
func (s *site) hasSettled() bool {
	running := s.running()
	for _, p := range running {
		v := p.node.View()
		if !p.started || p.ending != "" || p.frozen() || v.Len() != len(running) || v.Hash() != running[0].node.View().Hash() {
			return false
		}
		if slices.ContainsFunc(v.Members(), func(m topology.Member) bool { return m.State != topology.Active || m.Progress != 0 }) {
			return false
		}
		if gained, lost := p.node.Barrier().Progress(); gained+lost > 0 || p.node.Transfer().Open() {
			return false
		}
	}
	return len(running) > 0
}

// share lets every process of a calm site know what any of them knows.
func (s *site) share() {
	running := s.running()
	all := running[0].known
	for _, p := range running {
		for q, until := range p.known {
			all[q] = maxTime(all[q], until)
		}
		all[p] = time.Now()
	}
	for _, p := range running {
		for q, until := range all {
			p.known[q] = until
		}
		// Once back among nodes that never stopped, or most of those that did, it is no stray.
		p.stray = p.stray && (s.irregular || len(running) == 1)
		p.woke = p.woke && len(running) == 1
		p.verified = p.verified || !s.awaitsFiles()
	}
	s.reconciled = !s.apart()
	if s.reconciled && !s.awaitsFiles() {
		s.overflows = nil
	}
	s.harmed = s.harmed && time.Since(s.since) < harmsFor
}

// noteOutage follows the end of a site's last process.
func (w *world) noteOutage(s *site, last *process) {
	w.link.outage[s.index] = true
	if s.irregular {
		return
	}
	// A node whose slots the last one has taken over did not run last.
	together := func(p *process) bool {
		return slices.Contains(p.peers, last) && last.sees(p) && !p.handedOver && time.Since(p.ended) < detection
	}
	for _, m := range s.machines {
		if m.file != nil && (m.file == last || together(m.file)) && !m.file.trial {
			s.lastGroup = append(s.lastGroup, m)
		}
	}
	if len(s.lastGroup) == 0 { // the last one has left no file, so those before it are the cluster
		s.lastGroup = slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool {
			return m.file == nil || m.file.trial || m.file.ending == endDrain
		})
	}
}

// kinship says which nodes have been in one cluster: met for a moment, or joined until it was calm.
type kinship struct{ met, joined families }

func (k *kinship) observe(s *site, calm bool) {
	running := s.running()
	for i, p := range running {
		for _, q := range running[:i] {
			p.met[q], q.met[p] = p.met[q] || p.sees(q), q.met[p] || q.sees(p)
			if p.sees(q) || q.sees(p) {
				k.met.unite(p, q)
			}
			if calm {
				k.joined.unite(p, q)
			}
		}
	}
}

// families is a union-find over the IDs of nodes.
type families map[topology.NodeID]topology.NodeID

func (f families) root(p *process) topology.NodeID {
	id := p.node.ID()
	for next, ok := f[id]; ok; next, ok = f[id] {
		id = next
	}
	return id
}

func (f families) same(p, q *process) bool { return f.root(p) == f.root(q) }

func (f *families) unite(p, q *process) {
	if *f == nil {
		*f = families{}
	}
	if !f.same(p, q) {
		(*f)[f.root(p)] = f.root(q)
	}
}
