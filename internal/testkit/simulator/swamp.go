package simulator

import (
	"slices"
	"time"
)

// swampedFor is well beyond the silence that convicts a node.
const swampedFor = 25 * time.Second

// swamp lets all that the others send to a node's data port wait, as it would behind that node's
// clients. Slow is not dead, so they must keep it. It needs a calm site, where nothing else removes a member.
func (w *world) swamp(a Act) bool {
	victim, others := w.amongCalm(a)
	if len(others) == 0 {
		return false
	}

	w.delayCopies(others, victim.addr(), w.duration(a.Words[1], 0))
	for _, p := range others {
		p.lagsInAll.Store(true)
	}

	dropped := false
	for end := time.Now().Add(swampedFor); time.Now().Before(end) && !dropped; {
		<-time.After(observeEvery)
		dropped = slices.ContainsFunc(others, func(p *process) bool { return !p.sees(victim) })
	}
	w.delayCopies(others, "", 0)

	if dropped {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.report("untrue", "%s was taken for dead, although it answered within %s", victim.machine.name, a.Words[1])
	}

	return true
}

// addSlowness swamps a node of every fifth seed, once it has keys. In every twentieth, slots move with
// late Asks instead, or writes wait in sockets. It comes last, so that it changes nothing else that a seed draws.
func (d *author) addSlowness(seed uint64) {
	at := slices.IndexFunc(d.script, func(a Act) bool { return a.Verb == "write" })
	if at < 0 {
		return
	}

	rest := slices.Clone(d.script[at+1:])
	d.script = d.script[:at+1]

	switch {
	case seed%5 == 0:
		d.say("wait %v", calmAfter+time.Second)
		d.say("swamp a %dms", pick(d, []int{400, 1200, 4000}))
		d.say("wait %v", 2*calmAfter)
	case seed%20 == 19:
		d.say("wait %v", calmAfter+time.Second)
		d.say("strand a by=%s", pick(d, []string{"cut", "freeze", "pass"}))
		d.say("wait %v", 2*calmAfter)
	case seed%60 == 57:
		d.say("wait %v", calmAfter+time.Second)
		d.say("outrun a")
		d.say("wait %v", 2*calmAfter)
	case seed%20 == 17:
		d.addUnplugging()
	case seed%20 == 18:
		d.addSickness()
	case seed%20 == 11:
		d.say("late a %dms", pick(d, []int{60, 400, 1300}))
		d.say("weigh a 2")
		d.say("wait 5s")
		d.say("heal")
		d.say("weigh a 1")
		d.say("wait settled")
	}

	d.script = append(d.script, rest...)
}
