package simulator

import (
	"slices"
	"strconv"
	"time"
)

// startWait is how long the act start waits for a node: silent seeds delay it by ten seconds.
const startWait = 15 * time.Second

// start starts nodes, each after the one before serves, or all together.
func (w *world) start(a Act) (done bool) {
	for _, m := range w.named(a.Words) {
		w.mu.Lock()
		free := m.process == nil
		w.mu.Unlock()
		if !free {
			continue
		}
		p := w.open(m)
		done = true
		if a.Options["together"] == "" {
			w.await(startWait, func() bool { return p.started || p.ending != "" })
		}
	}
	return done
}

// term sends SIGTERM, and does not wait.
func (w *world) term(a Act) (done bool) {
	for i, p := range w.processes(a.Words) {
		if i > 0 {
			pass(w.duration(a.Options["apart"], 0))
		}
		w.mu.Lock()
		if !p.frozen() {
			w.endInOrder(p, endTerm)
			done = true
		}
		w.mu.Unlock()
	}
	return done
}

func (w *world) save(a Act) (done bool) {
	for _, p := range w.responsive(a.Words) {
		w.mu.Lock()
		possible := p.dir != "" && p.ending == ""
		if possible {
			w.noteStopOrder(p)
			w.noteMove(p)
		}
		w.mu.Unlock()
		if possible {
			w.ask(p, "SHUTDOWN", "SAVE")
			done = true
		}
	}
	return done
}

func (w *world) crash(a Act) bool {
	victims := w.processes(a.Words)
	for _, p := range victims {
		w.net.Blackhole(p.addr(), a.Options["silent"] == "yes")
	}
	w.kill(victims)
	return len(victims) > 0
}

// order sends RING with some words to the first of the named nodes, and reports whether it was accepted.
func (w *world) order(names []string, words func(p *process) []string) bool {
	for _, p := range w.responsive(names) {
		return w.ask(p, append([]string{"RING"}, words(p)...)...).ok()
	}
	return false
}

// move is order for a command that moves slots.
func (w *world) move(names []string, words func(p *process) []string) bool {
	return w.order(names, func(p *process) []string {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.noteMove(p)
		return words(p)
	})
}

func (w *world) drain(a Act) bool {
	return w.move(a.Words, func(p *process) []string { return []string{"DRAIN", p.addr()} })
}

func (w *world) pin(a Act) bool {
	return w.move(a.Words[:1], func(p *process) []string { return []string{"PIN", a.Words[1], p.addr()} })
}

func (w *world) unpin(a Act) bool {
	return w.move(a.Words[:1], func(*process) []string { return []string{"UNPIN", a.Words[1]} })
}

func (w *world) weigh(a Act) bool {
	return w.move(a.Words[:1], func(p *process) []string { return []string{"WEIGHT", p.addr(), a.Words[1]} })
}

// stopCluster is `ringcache cluster stop`. If that says that the content is kept, it must be.
func (w *world) stopCluster(a Act) bool {
	how, mode := endKeep, "KEEP"
	if a.Options["keep"] == "no" {
		how, mode = endDiscard, "DISCARD"
	}
	running := w.responsive(a.Words)
	if len(running) == 0 {
		return false
	}
	leader := running[0]
	w.mu.Lock()
	leader.machine.site.stopping = how
	members := slices.DeleteFunc(w.all(), func(p *process) bool { return !leader.sees(p) })
	w.mu.Unlock()
	err := w.stopAll(leader, mode == "KEEP")
	w.note("stop: %v", err)
	if err != nil {
		pass(12 * time.Second) // those that were told half of it go on after ten
		return false
	}
	w.await(time.Minute, func() bool { return !slices.ContainsFunc(members, func(p *process) bool { return p.ended.IsZero() }) })
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range members {
		if how == endKeep && p.machine.file != p {
			w.report("untrue", "cluster stop --keep has succeeded, but %s has not kept its entries", p)
		}
	}
	return true
}

func secretOf(number int) string { return "the cluster secret number " + strconv.Itoa(number) }

// rotate changes the cluster secret by the manual's three rolling restarts.
func (w *world) rotate(a Act) bool {
	s := w.named(a.Words)[0].site
	w.awaitStops()
	w.settle()
	w.mu.Lock()
	var names []string
	for _, m := range s.machines {
		if m.process != nil {
			names = append(names, m.name)
		}
	}
	// A node that cannot be reached would miss a pass.
	possible := w.calm(s) && len(w.faults.cuts) == 0 && len(names) == len(s.running())
	old := s.secret
	w.mu.Unlock()
	if !possible {
		return false
	}
	for _, pass := range [][2]int{{old, old + 1}, {old + 1, old}, {old + 1, old + 1}} {
		w.mu.Lock()
		s.secret, s.accepted = pass[0], pass[1]
		w.mu.Unlock()
		for _, name := range names {
			node := Act{Words: []string{name}}
			w.term(node)
			w.awaitStops()
			w.start(node)
			w.settle()
		}
	}
	return true
}

// all lists every process. w.mu is held.
func (w *world) all() (out []*process) {
	for _, s := range w.sites {
		for _, m := range s.machines {
			if m.process != nil {
				out = append(out, m.process)
			}
		}
	}
	return out
}

// wait lets time pass.
func (w *world) wait(a Act) bool {
	switch a.Words[0] {
	case "settled":
		w.settle()
	case "stopped":
		w.awaitStops()
	default:
		pass(w.duration(a.Words[0], 0))
	}
	return true
}

// outage lets time pass if no node runs. Days cost nothing then, and hours of real time otherwise.
func (w *world) outage(a Act) bool {
	if len(w.processes(nil)) > 0 {
		return false
	}
	pass(w.duration(a.Words[0], 0))
	return true
}
