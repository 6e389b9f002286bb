package simulator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// timers are the product's own. Waits are drawn around them, because faults live where one ends.
var timers = []time.Duration{
	time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond, 300 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 5 * time.Minute, 10 * time.Minute, time.Hour,
}

// author draws one script. It keeps a rough idea of the machines, so that most acts are possible.
type author struct {
	*rand.Rand
	script Script
	sites  []string // the names of the machines of each that are in play
	dirs   int      // percent of the machines that have a directory
	full   bool
	up     map[string]bool
	used   map[string]bool
	spent  time.Duration // in waits while nodes run, which is what a run costs

	replicas int // in a script of failovers
}

// maxSpent bounds the waits of one script; the last one may be longer.
const maxSpent = 20 * time.Minute

// Draw makes the script of a seed. Every third is about failovers, and one in eighteen each about grace,
// blackouts, absences, crashes at bad moments and faults in a move.
// Each of the others switches on a random subset of the moves, so that rare ones meet.
func Draw(seed uint64) Script {
	d := &author{Rand: rand.New(rand.NewPCG(seed, 0x72696e67)), up: map[string]bool{}, used: map[string]bool{}}
	if seed%3 == 2 {
		d.drawFailovers(seed)
		d.addPressure()
		d.addCompression(seed)
		d.addSlowness(seed)
		d.addClass(seed)
		d.addForgetting(seed)
		d.addPlacement(seed)
		d.addMemory(seed)
		return d.script
	}

	if seed%18 == 15 {
		d.drawGrace()
		d.addCompression(seed)
		return d.script
	}

	if seed%18 == 16 {
		d.drawBlackouts()
		d.addReboot(seed)
		return d.script
	}

	if seed%18 == 0 {
		d.drawAbsences()
		d.addCompression(seed / 18)
		d.addUnsharded(seed / 18)
		d.addMemory(seed)
		return d.script
	}

	if (seed%18 == 7) && (seed > firstSeeds) {
		d.drawSuccessions()
		d.addMemory(seed)
		return d.script
	}

	if seed%36 == 27 {
		d.drawComebacks()
		return d.script
	}

	if seed%18 == 1 && seed > 18 { // the first seeds are those of CI, whose unchecked share has a bound
		d.drawStumbles()
		d.addUnsharded(seed / 18)
		d.addFill()
		d.addMemory(seed)
		return d.script
	}

	d.setUp()
	var chosen []move
	for len(chosen) == 0 {
		share, faults := 15+d.IntN(35), d.chance(45)
		for _, m := range moves {
			if (faults || !m.fault) && (len(d.sites) > 1 || !m.linked) && d.chance(share) {
				chosen = append(chosen, m)
			}
		}
	}
	for range 2 + d.IntN(9) {
		pick(d, chosen).draw(d)
		d.interlude()
	}
	d.addClients()
	if d.chance(15) {
		d.at("restart %s pause=%v handover="+yesNo(seed%2 == 1), d.around(15*time.Second))
	}
	d.addCompression(seed)
	d.addSlowness(seed)
	d.addClass(seed)
	d.addLua(seed)
	d.addTags(seed)
	d.addPlacement(seed)
	return d.script
}

func (d *author) setUp() {
	d.say("cluster replicas=%d", pick(d, []int{0, 0, 1, 1, 1, 2}))
	d.sites = []string{eastNames}
	if d.chance(20) {
		d.sites = []string{eastNames[:4], westNames}
	}
	d.dirs, d.full = pick(d, []int{0, 50, 100, 100, 100}), d.chance(25)
	unequal, memory := d.chance(20), d.memory()
	for _, site := range d.sites {
		for name := range strings.SplitSeq(site, "") {
			if unequal {
				memory = d.memory()
			}
			d.say("machine %s dir=%s memory=%s", name, yesNo(d.chance(d.dirs)), memory)
		}
		if d.chance(25) {
			d.say("machine %s seeds=none", site[:1])
		}
		d.startNodes(strings.Split(site[:1+d.IntN(len(site)*2/3)], ""))
	}
	d.say("wait settled")
	if len(d.sites) > 1 {
		d.say("link add")
		d.say("wait %v", pick(d, []time.Duration{time.Second, 20 * time.Second, 130 * time.Second}))
	}
	d.say("write east")
	if d.full {
		d.say("fill east")
		d.say("check")
	}
	d.pause()
}

func (d *author) memory() string {
	if d.full {
		return pick(d, []string{"4mb", "6mb", "8mb"})
	}
	return pick(d, []string{"16mb", "64mb", "128mb", "512mb"})
}

func (d *author) say(format string, args ...any) {
	d.script = append(d.script, actOf(strings.Fields(fmt.Sprintf(format, args...))))
}

func (d *author) chance(percent int) bool { return d.IntN(100) < percent }

func pick[T any](d *author, of []T) T { return of[d.IntN(len(of))] }

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// site picks the machines of one site.
func (d *author) site() []string { return strings.Split(pick(d, d.sites), "") }

func siteOf(machine string) string {
	if strings.Contains(eastNames, machine) {
		return "east"
	}
	return "west"
}

// running and stopped pick the machines of one site that are so, in random order.
func (d *author) running() []string { return d.where(func(m string) bool { return d.up[m] }) }
func (d *author) stopped() []string {
	return d.where(func(m string) bool { return !d.up[m] && d.used[m] })
}
func (d *author) unused() []string { return d.where(func(m string) bool { return !d.used[m] }) }

func (d *author) where(is func(machine string) bool) []string {
	out := slices.DeleteFunc(d.site(), func(m string) bool { return !is(m) })
	d.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out
}

// few keeps one of some machines, or sometimes several.
func (d *author) few(machines []string) []string {
	n := 1
	for n < len(machines) && d.chance(30) {
		n++
	}
	return machines[:min(n, len(machines))]
}

func (d *author) startNodes(machines []string) {
	if len(machines) == 0 {
		return
	}
	for _, m := range machines {
		d.up[m], d.used[m] = true, true
	}
	if len(machines) > 1 && d.chance(40) {
		d.say("start %s together=yes", strings.Join(machines, " "))
	} else {
		d.say("start %s", strings.Join(machines, " "))
	}
}

// endNodes ends nodes by an act.
func (d *author) endNodes(verb string, machines []string, options string) {
	if len(machines) == 0 {
		return
	}
	for _, m := range machines {
		d.up[m] = false
	}
	d.say("%s %s %s", verb, strings.Join(machines, " "), options)
}

// around draws a time near one of the product's timers, up to a limit. Long ones are rare.
func (d *author) around(most time.Duration) time.Duration {
	for {
		timer := pick(d, timers)
		rare := timer > time.Minute && (d.spent > maxSpent || !d.chance(int(100*time.Minute/timer)+2))
		if timer <= most && !rare {
			wait := time.Duration(float64(timer) * (0.8 + 0.45*d.Float64())).Round(time.Millisecond)
			d.spent += wait
			return wait
		}
	}
}

// pause lets time pass. Days cost nothing while every node is stopped.
func (d *author) pause() {
	anybody := false
	for _, up := range d.up {
		anybody = anybody || up
	}
	if !anybody && d.chance(25) {
		d.say("wait stopped")
		d.say("outage %v", time.Duration(1+d.IntN(72))*time.Hour)
	} else {
		d.say("wait %v", d.around(time.Hour))
	}
}

// traffic is what clients do at one of the nodes, whichever side it is on.
func (d *author) traffic() {
	if running := d.running(); len(running) > 0 {
		d.trafficAt(running[0])
	}
}

func (d *author) trafficAt(m string) {
	switch d.IntN(5) {
	case 0:
		d.say("write %s keys=%d", m, pick(d, []int{5, 30, 100}))
	case 1, 2:
		d.say("delete %s keys=%d", m, pick(d, []int{5, 30}))
	case 3:
		d.say("read %s", m)
	default:
		d.say("use %s for=%v", m, d.around(5*time.Second))
	}
}

// interlude stands between two steps: some of waiting, traffic and an audit.
func (d *author) interlude() {
	if d.chance(35) {
		d.say("wait settled")
	}
	for d.chance(55) {
		if d.chance(55) {
			d.traffic()
		} else {
			d.pause()
		}
	}
	if d.chance(15) {
		d.say("check")
	}
}
