package simulator

import (
	"slices"
	"strings"
	"time"
)

// failovers are the moves that make copies take over. Every third seed begins with one.
var failovers = []func(d *author){
	(*author).crashOwner,
	(*author).crashOwner,
	(*author).crashLoop,
	(*author).crashTwo,
	(*author).pauseOwner,
	(*author).pauseOwner,
}

// drawFailovers draws a cluster with replicas that loses an owner, and then goes on with any moves.
func (d *author) drawFailovers(seed uint64) {
	d.setUpReplicas()
	if seed%24 == 23 {
		d.failInJoin()
	}
	pick(d, failovers)(d)
	d.interlude()

	others := slices.DeleteFunc(slices.Clone(moves), func(m move) bool { return m.linked })
	for range d.IntN(3) {
		switch d.IntN(5) {
		case 0, 1:
			d.restart(d.stopped())
			d.say("wait settled")
			pick(d, failovers)(d)
		case 2:
			d.handOver()
		default:
			pick(d, others).draw(d)
		}
		d.interlude()
	}
}

func (d *author) setUpReplicas() {
	d.sites = []string{eastNames}
	d.replicas = pick(d, []int{1, 1, 2})
	d.full = d.chance(25)

	// At the default rate, so few keys are back before a second crash can meet them.
	rate := ""
	if !d.full && d.chance(30) {
		rate = "warm-rate=20"
	}
	d.say("cluster replicas=%d after-crash=%s %s", d.replicas, pick(d, []string{"keep", "keep", "fade"}), rate)
	d.say("machine east dir=%s memory=%s", yesNo(d.chance(70)), d.memory())

	d.startNodes(strings.Split(eastNames[:d.replicas+1+d.IntN(3)], ""))
	d.say("wait settled")
	d.say("write east")
	if d.full {
		d.say("fill east")
		d.say("check")
	}
	d.say("wait %v", pick(d, []time.Duration{2 * time.Second, 10 * time.Second, 40 * time.Second}))
}

// lastChanges are what an owner does just before it goes. Its copies may not hear of them.
func (d *author) lastChanges(owner string) {
	if d.chance(60) {
		d.say("lag %s %dms", owner, pick(d, []int{20, 200, 600}))
	}
	for range d.IntN(3) {
		d.sessions(owner)
	}
	if d.chance(35) {
		d.say("confirm east")
	}
	if d.chance(50) {
		d.say("busy east for=3s confirm=%s", yesNo(d.chance(30)))
		d.say("wait %v", d.around(time.Second))
	}
}

// sessions is traffic that also renews keys, and writes parts of them.
func (d *author) sessions(entry string) {
	switch d.IntN(4) {
	case 0:
		d.say("renew %s keys=%d", entry, pick(d, []int{30, 100}))
	case 1:
		d.say("edit %s", entry)
	default:
		d.trafficAt(entry)
	}
}

// crashNodes kills so many nodes at once, if another one stays, and returns them.
func (d *author) crashNodes(count int) []string {
	running := d.running()
	if len(running) <= count {
		return nil
	}

	d.lastChanges(running[0])
	d.endNodes("kill", running[:count], pick(d, []string{"", "", "silent=yes"}))
	d.say("wait %v", d.around(30*time.Second))
	d.sessions(running[count])
	return running[:count]
}

func (d *author) crashOwner() {
	victims := d.crashNodes(1)
	if d.chance(50) {
		d.restart(victims)
	}
}

// failInJoin has a giver fail as it agrees, or any node at any moment of a join, whose agreements may be long ones.
func (d *author) failInJoin() {
	running := d.running()
	joiner := d.unused()[:1]

	switch {
	case len(running) > 2 && d.chance(50):
		by := pick(d, []string{"kill", "freeze"})
		d.say("trip %s %s by=%s after=%v", running[0], joiner[0], by, d.around(lastWordWithin))
		d.startNodes(joiner) // trip does nothing on some sites
		if by == "kill" {
			d.endNodes("kill", running[:1], "")
		}
	default:
		d.startNodes(joiner)
		d.say("late %s %dms", joiner[0], pick(d, []int{0, 1300, 2500}))
		d.say("wait %v", d.around(10*time.Second))
		d.endNodes("kill", d.running()[:1], "")
		d.say("heal")
	}

	d.say("wait settled")
}

// crashTwo takes as many nodes as there are copies.
func (d *author) crashTwo() { d.crashNodes(d.replicas) }

// crashLoop kills a node again while it is being refilled.
func (d *author) crashLoop() {
	victims := d.crashNodes(1)
	for range 1 + d.IntN(3) {
		d.startNodes(victims)
		if d.chance(40) {
			d.say("busy east for=3s confirm=yes")
		}
		d.say("wait %v", pick(d, []time.Duration{0, time.Second, 4 * time.Second})+d.around(5*time.Second))
		d.endNodes("kill", victims, "")
		d.say("wait %v", d.around(15*time.Second))
	}
}

// pauseOwner has a node replaced that then returns, while clients use its copies.
func (d *author) pauseOwner() {
	running := d.running()
	if len(running) < 2 {
		return
	}

	owner := running[0]
	longer := 5*time.Second + d.around(10*time.Minute)
	d.lastChanges(owner)
	if d.chance(60) {
		d.say("freeze %s %v", owner, detection+longer)
	} else {
		d.say("cut %s from all", owner)
		d.say("delete %s keys=10", owner)
	}

	d.say("wait %v", detection)
	d.say("renew %s keys=50", running[1])
	d.sessions(running[1])
	d.say("wait %v", longer)
	d.say("heal")
}

// handOver stops a node in good order, ahead of its copies.
func (d *author) handOver() {
	running := d.running()
	if len(running) < 2 {
		return
	}

	d.lastChanges(running[0])
	d.endNodes(pick(d, []string{"term", "save"}), running[:1], "")
	d.say("wait settled")
	d.say("renew east keys=50")
	d.restart(running[:1])
}

// addPressure goes through a finished script. Where copies lag, it may be one holder that is slow, and a job may
// overflow its queue. It comes last, so that it changes nothing else that a seed draws.
func (d *author) addPressure() {
	acts := d.script
	d.script = nil
	for _, a := range acts {
		d.script = append(d.script, a)
		if a.Verb != "lag" || d.full || !d.chance(30) {
			continue
		}

		if d.chance(50) {
			d.say("slow %c %s", eastNames[d.IntN(2)], a.Words[1])
		}

		// At a low warm-rate, moving so many keys takes hours, as the user has asked.
		keys := pick(d, []int{90_000, 180_000})
		if acts[0].Options["warm-rate"] == "" {
			d.say("job %s %d", a.Words[0], keys)
		}
	}
}

// addClients goes through a finished script. It chooses what becomes of copies, has clients renew
// keys, and keeps them busy while nodes come and go.
func (d *author) addClients() {
	d.script[0].Options["after-crash"] = pick(d, []string{"keep", "fade"})

	acts := d.script
	d.script = nil
	written := false
	for _, a := range acts {
		switch a.Verb {
		case "kill", "term", "save", "drain", "start", "weigh":
			if written && d.chance(15) {
				d.say("busy %s for=2s", siteOf(a.Words[0]))
			}
		case "write", "delete", "read", "use":
			if written && d.chance(20) {
				d.say("renew %s keys=20", a.Words[0])
			}
			written = true
		}
		d.script = append(d.script, a)
	}
}
