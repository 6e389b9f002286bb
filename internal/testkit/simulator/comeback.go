package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// joinSteps is the default of join-steps.
const joinSteps = 8

// refillsWait is how long keys without a class get no new replicas after a member has saved.
const refillsWait = 30 * time.Second

// comeBack restarts nodes by SIGTERM, all at once, and ends a node when the first of them has announced a step of its return.
// Like trip, it has keys of its own, which nothing excuses.
func (w *world) comeBack(a Act) bool {
	returning := w.entry(a.Words[:1])
	if returning == nil {
		return false
	}

	witness := w.witnessBeside(returning, a)
	if witness == nil {
		return false
	}

	writes := w.onTrippedKeys(witness, trippedKeys, "SET", "before")
	pass(calmAfter)
	w.term(Act{Words: a.Words})
	w.wait(Act{Words: []string{"stopped"}})
	w.settle()

	deletes := w.onTrippedKeys(witness, trippedKeys/4, "DEL")
	pass(2 * calmAfter)
	if !w.classes {
		pass(refillsWait)
	}

	w.start(Act{Words: a.Words, Options: map[string]string{"together": "yes"}})
	if !w.awaitStep(returning.machine, w.number(a.Options["step"], 1)) {
		return false
	}

	pass(w.duration(a.Options["after"], 0))
	if victim := a.Options["kill"]; victim != "" {
		w.crash(Act{Words: []string{victim}})
	}
	if next := a.Options["term"]; next != "" {
		w.term(Act{Words: []string{next}})
		w.wait(Act{Words: []string{"stopped"}})
	}

	pass(strandedFor)
	w.settle()
	w.checkTripped(writes, deletes, w.onTrippedKeys(witness, trippedKeys, "GET"))

	return true
}

// witnessBeside returns a process that comeBack leaves alone; nil unless every key of its site has a replica that stays.
func (w *world) witnessBeside(returning *process, a Act) *process {
	w.mu.Lock()
	defer w.mu.Unlock()

	s := returning.machine.site
	if !w.keep || w.replicas == 0 || s.filled != 0 || len(w.faults.cuts) > 0 || len(s.running()) < len(a.Words)+2 {
		return nil
	}

	for _, p := range s.running() {
		name := p.machine.name
		if !slices.Contains(a.Words, name) && name != a.Options["kill"] && name != a.Options["term"] {
			return p
		}
	}

	return nil
}

// awaitStep waits until the process of a machine has announced a step of its join, or has taken all.
func (w *world) awaitStep(m *machine, step int) bool {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); pass(200 * time.Microsecond) {
		w.mu.Lock()
		p := m.process
		w.mu.Unlock()
		if p == nil {
			continue
		}

		view := p.node.View()
		i, member := view.Index(p.node.ID())
		if member && (view.Member(i).State == topology.Active || view.Member(i).Progress*joinSteps >= float64(step)) {
			return true
		}
	}

	return false
}

// drawComebacks draws a cluster with replicas, in which one or two nodes restart, and one ends during that.
func (d *author) drawComebacks() {
	d.sites = []string{eastNames}
	nodes := strings.Split(eastNames[:pick(d, []int{3, 4, 5})], "")

	d.say("cluster replicas=%d %s", pick(d, []int{1, 1, 2}), pick(d, []string{"takeover=slow", "classes=yes", "warm-rate=100"}))
	d.say("machine east dir=yes")
	d.startNodes(nodes)
	d.say("wait settled")
	d.say("write east")

	returning := nodes[1:2]
	if len(nodes) > 3 && d.chance(40) {
		returning = nodes[1:3]
	}

	standIn := nodes[len(nodes)-1]
	ending := pick(d, []string{"kill=" + returning[0], "kill=" + standIn, "kill=" + standIn, "term=" + returning[0], "term=" + standIn})
	after := time.Duration(d.IntN(12_000)) * time.Microsecond
	d.say("comeback %s step=%d after=%v %s", strings.Join(returning, " "), 1+d.IntN(joinSteps), after, ending)
}
