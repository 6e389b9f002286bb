package simulator

import (
	"slices"
	"strings"
	"time"
)

// firstSeeds is the number of seeds among which the fixed ones are. They draw neither failover nor addMemory, since
// their time and their unchecked share have bounds.
const firstSeeds = 18

// drawSuccessions draws a cluster, mostly with two replicas, whose owners crash at bad moments.
func (d *author) drawSuccessions() {
	d.sites = []string{eastNames}
	d.full = d.chance(30)
	replicas := pick(d, []int{1, 2, 2, 2})
	d.say("cluster replicas=%d %s", replicas, pick(d, []string{"", "placement=unsharded"}))
	d.say("machine east dir=yes memory=%s", d.memory())

	nodes := strings.Split(eastNames[:replicas+1+d.IntN(2)], "")
	d.startNodes(nodes)
	d.say("wait settled")
	d.say("write east")
	if d.full {
		d.say("fill east")
	}

	// The keys of a job and the balances need more room than a full node has.
	var stories []string
	if !d.full {
		stories = append(stories, withJob, withScripts)
	}
	if replicas == 2 {
		stories = append(stories, withCut, withCut, withCrash)
	}

	d.say("wait %v", 2*calmAfter)
	if len(stories) > 0 {
		d.say("failover east with=%s replica=%d for=%v then=%v", pick(d, stories), 1+d.IntN(replicas),
			behindFor+d.around(30*time.Second), d.around(15*time.Second))
	} else {
		d.say("kill %s", nodes[0])
		d.say("start %s", nodes[0])
	}

	for _, node := range nodes[:1+d.IntN(len(nodes))] {
		d.say("wait settled")
		d.say("bounce %s", node)
	}
}

// addMemory goes through a finished script whose machines are all alike. In a third of them, two get another
// amount of memory. It comes last, so that it changes nothing else that a seed draws.
func (d *author) addMemory(seed uint64) {
	if (seed <= firstSeeds) || !d.chance(33) {
		return
	}

	at := slices.IndexFunc(d.script, func(a Act) bool { return a.Verb == "machine" })
	for _, name := range []string{"a", pick(d, []string{"b", "c"})} {
		d.script = slices.Insert(d.script, at+1, actOf([]string{"machine", name, "memory=" + d.memory()}))
	}
}

// addFill fills some of the clusters of drawStumbles whose classes keep the sessions. At a low warm-rate, moving
// the cold keys would take hours.
func (d *author) addFill() {
	settings := d.script[0].Options
	if (settings["classes"] != "yes") || (settings["warm-rate"] != "") || !d.chance(60) {
		return
	}

	d.full = true
	d.script[1].Options["memory"] = d.memory()

	at := slices.IndexFunc(d.script, func(a Act) bool { return a.Verb == "write" })
	d.script = slices.Insert(d.script, at+1, actOf([]string{"fill", "east"}))
}
