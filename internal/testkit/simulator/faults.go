package simulator

import (
	"slices"
	"time"
)

// faults is what is wrong with the network. world.mu guards it.
type faults struct {
	cuts   map[[2]*machine]bool // from, to; true: only in that direction
	loss   int
	healed time.Time // when the latest of them ended

	unplugged *machine // that clients cannot reach either; nil: none
}

// cut makes a black hole between two groups of machines.
func (w *world) cut(a Act) bool {
	at := slices.Index(a.Words, "from")
	if at < 1 || at == len(a.Words)-1 {
		w.tb.Fatalf("%s: no names on both sides of \"from\"", a)
	}
	others := a.Words[at+1:]
	if others[0] == "all" {
		others = []string{"east", "west"}
	}
	left, right := w.named(a.Words[:at]), w.named(others)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.faults.cuts == nil {
		w.faults.cuts = map[[2]*machine]bool{}
	}
	for _, from := range left {
		for _, to := range right {
			if !slices.Contains(left, to) {
				w.faults.cuts[[2]*machine{from, to}] = a.Options["way"] == "one"
			}
		}
	}
	w.applyFaults()
	return true
}

func (w *world) lose(a Act) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults.loss = w.number(a.Words[0], 0)
	w.applyFaults()
	return true
}

// heal ends cuts, loss and lag. A freeze ends by itself.
func (w *world) heal() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	had := len(w.faults.cuts) > 0 || w.faults.loss > 0
	if had {
		w.faults = faults{healed: time.Now()}
	}
	w.applyFaults()
	for _, p := range w.all() {
		had = had || p.lags() || p.late.Load() > 0
		p.lag.Store(0)
		p.late.Store(0)
	}
	return had
}

// freeze stops processes for a time, and does not wait. Virtual time cannot hold a goroutine
// that has a lock, so the process is cut off and its clock stands; at the end that clock jumps.
func (w *world) freeze(a Act) (done bool) {
	last := len(a.Words) - 1
	d := w.duration(a.Words[last], 0)
	victims := w.responsive(a.Words[:last])
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range victims {
		if p.ending != "" {
			continue
		}
		done = true
		began, members := time.Now(), p.node.View().Len()
		p.stopped.Store(time.Now().UnixNano())
		w.tasks.Go(func() { // ends with the freeze, or the process
			select {
			case <-time.After(d):
			case <-p.done:
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			p.stopped.Store(0)
			p.woke = true
			p.sweep()
			witness := func(q *process) bool { return q != p && q.born.Before(began) }
			if members > 1 && !p.trial && !slices.ContainsFunc(p.machine.site.running(), witness) {
				w.excuse(lostWokeAlone, occasion{site: p.machine.site})
			}
			w.applyFaults()
		})
	}
	w.applyFaults()
	return done
}

// connectSites prepares the network for a new process.
func (w *world) connectSites(p *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.net.Blackhole(p.addr(), false)
	for _, m := range w.sites[1-p.machine.site.index].machines {
		w.net.Distance(p.host, m.host, distance)
	}
	w.applyFaults()
}

// applyFaults sets the network by the faults and the present addresses. w.mu is held.
func (w *world) applyFaults() {
	w.observe() // what is true until now
	w.net.Lose(w.faults.loss)
	frozen := func(m *machine) bool { return m.process != nil && m.process.frozen() }
	for _, a := range w.machines {
		if !a.used {
			continue
		}
		w.net.Block(a.host, clientName, frozen(a) || a == w.faults.unplugged)
		for _, b := range w.machines {
			if !b.used || a.name >= b.name {
				continue
			}
			onlyThere, there := w.faults.cuts[[2]*machine{a, b}]
			onlyBack, back := w.faults.cuts[[2]*machine{b, a}]
			switch {
			case frozen(a) || frozen(b) || there && back:
				w.net.Block(a.host, b.host, true)
			case onlyThere:
				w.net.BlockOneWay(a.host, b.host)
			case onlyBack:
				w.net.BlockOneWay(b.host, a.host)
			default:
				w.net.Block(a.host, b.host, there || back)
			}
		}
	}
	w.observe()
}

// severed tells whether a cut lies between two machines, in either direction.
func (f *faults) severed(a, b *machine) bool {
	_, there := f.cuts[[2]*machine{a, b}]
	_, back := f.cuts[[2]*machine{b, a}]
	return there || back
}

// bridged tells whether a third process serves that reaches both of two. w.mu is held.
func (w *world) bridged(p, q *process) bool {
	return slices.ContainsFunc(p.machine.site.serving(), func(third *process) bool {
		return third != p && third != q && !w.faults.severed(third.machine, p.machine) && !w.faults.severed(third.machine, q.machine)
	})
}

// troubled tells whether the world may be keeping a site's processes from forming one cluster.
// One broken pair is no such reason while a third node can stand between the two. w.mu is held.
func (w *world) troubled(s *site) bool {
	running := s.running()
	broken := 0
	for i, p := range running {
		if p.frozen() || (p.machine.seeds == seedsLate) != (running[0].machine.seeds == seedsLate) {
			return true
		}
		for _, q := range running[:i] {
			if w.faults.severed(p.machine, q.machine) {
				broken++
			}
		}
	}
	bridge := func(p *process) bool {
		return !slices.ContainsFunc(running, func(q *process) bool { return w.faults.severed(p.machine, q.machine) })
	}
	return w.faults.loss > 0 || broken > 1 || broken == 1 && !slices.ContainsFunc(s.serving(), bridge)
}
