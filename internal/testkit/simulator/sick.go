package simulator

import (
	"slices"
	"time"
)

const (
	// The defaults of takeover-after and steady-after.
	takeoverAfter = 5 * time.Second
	steadyAfter   = time.Minute

	// blipFor must remove nobody, and relapseFor is enough for members without takeover-after too.
	blipFor    = 3 * time.Second
	relapseFor = 15 * time.Second
)

// takesOverQuickly tells whether a machine has takeover-after and steady-after. In a mixed cluster every second one has.
func (w *world) takesOverQuickly(m *machine) bool {
	return w.takeover == "" || (w.takeover == "mixed" && m.name[0]%2 == 'a'%2)
}

// amongCalm returns the process that an act names, and the others of its site; none unless that is calm.
func (w *world) amongCalm(a Act) (victim *process, others []*process) {
	victim = w.entry(a.Words[:1])

	w.mu.Lock()
	defer w.mu.Unlock()

	if victim == nil || !w.calm(victim.machine.site) || len(w.faults.cuts) > 0 {
		return nil, nil
	}

	return victim, slices.DeleteFunc(victim.machine.site.running(), func(p *process) bool { return p == victim })
}

// silence cuts a process off, or freezes it, and waits for the end of that.
func (w *world) silence(victim *process, by string, d time.Duration) {
	if by == "freeze" {
		w.freeze(Act{Words: []string{victim.machine.name, d.String()}})
	} else {
		w.cut(Act{Words: []string{victim.machine.name, "from", "all"}})
	}

	pass(d + time.Millisecond)
	w.heal()
}

// blip is a silence that is too short for a takeover.
func (w *world) blip(a Act) bool {
	victim, others := w.amongCalm(a)
	if len(others) == 0 {
		return false
	}

	w.silence(victim, a.Options["by"], blipFor)
	for end := time.Now().Add(takeoverAfter); time.Now().Before(end); pass(observeEvery) {
		if slices.ContainsFunc(others, func(p *process) bool { return !p.sees(victim) }) {
			w.reportSick(victim, "was taken for dead after a short silence")
			break
		}
	}

	return true
}

// relapse has a node replaced twice. It must give its weight up, and take it back when it is steady.
func (w *world) relapse(a Act) bool {
	victim, others := w.amongCalm(a)
	if len(others) < 2 || !w.takesOverQuickly(victim.machine) || !hasWeight(victim) || !hasWeight(others[0]) {
		return false
	}

	for range 2 {
		w.silence(victim, a.Options["by"], relapseFor)
		pass(steadyAfter / 2)
	}
	if hasWeight(victim) {
		w.reportSick(victim, "has its weight although it was replaced twice")
	}

	pass(steadyAfter)
	w.settle()
	if !hasWeight(victim) {
		w.reportSick(victim, "stays out although it is steady")
	}

	return true
}

func hasWeight(p *process) bool {
	v := p.node.View()
	self, _ := v.Index(p.node.ID())

	return v.Member(self).Weight > 0
}

func (w *world) reportSick(victim *process, what string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.report("untrue", "%s %s", victim.machine.name, what)
}

// addSickness turns both settings on for the whole script, and tries them.
func (d *author) addSickness() {
	setUp := slices.IndexFunc(d.script, func(a Act) bool { return a.Verb == "cluster" })
	delete(d.script[setUp].Options, "takeover")
	if pick(d, []bool{false, false, true}) {
		d.script[setUp].Options["takeover"] = "mixed"
	}

	for _, verb := range []string{"blip", "relapse"} {
		d.say("wait %v", calmAfter+time.Second)
		d.say("%s a by=%s", verb, pick(d, []string{"cut", "freeze"}))
	}
	d.say("wait %v", 2*calmAfter)
}
