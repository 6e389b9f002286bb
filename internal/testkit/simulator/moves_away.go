package simulator

import (
	"strings"
	"time"
)

// drawAbsences draws a cluster with replicas, in which one machine after the other fails under an application.
func (d *author) drawAbsences() {
	d.sites = []string{eastNames}
	d.full = d.chance(25)

	settings := pick(d, []string{"", "after-crash=fade takeover=slow", "after-crash=fade"})
	if d.full || d.chance(50) {
		settings = "classes=yes"
	}
	if !d.full && d.chance(30) {
		settings += " warm-rate=100"
	}
	d.say("cluster replicas=%d %s", pick(d, []int{1, 1, 2}), settings)
	d.say("machine east dir=yes memory=%s", d.memory())

	nodes := strings.Split(eastNames[:pick(d, []int{3, 3, 4, 5})], "")
	d.startNodes(nodes)
	d.say("wait settled")
	d.say("write east")
	if d.full {
		d.say("fill east")
	}

	for range 1 + d.IntN(2) {
		d.say("wait %v", 2*calmAfter)
		d.drawAbsence(pick(d, nodes[:2]))
	}
}

func (d *author) drawAbsence(node string) {
	silences := []string{byFreeze, byFreeze, byUnplug, byUnplug, byCut}
	faults := []string{pick(d, silences)}
	lasts := replacedWithin + time.Duration(d.IntN(50_000))*time.Millisecond

	option := ""
	switch d.IntN(6) {
	case 0:
		option = "revoke=lag upset=import"
	case 1:
		faults = []string{byFreeze}
		lasts += replacedWithin
		option = "meanwhile=" + pick(d, []string{bySave, byTerm})
	case 2:
		if !d.full {
			option = "revoke=overflow"
		}
	default:
		option = pick(d, []string{"", "revoke=lag"})
		for d.chance(50) && len(faults) < 3 {
			faults = append(faults, pick(d, append(silences, bySave, byTerm, byKill)))
		}
	}

	d.say("away %s by=%s for=%v %s", node, strings.Join(faults, ","), lasts, option)
}
