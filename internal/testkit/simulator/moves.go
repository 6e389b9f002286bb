package simulator

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// move is one thing that an operator or the world does, in one act or a few. A feature that
// touches the cluster adds its moves here.
type move struct {
	draw   func(d *author)
	fault  bool // over half of the scripts have none, so that nothing excuses anything there
	linked bool // it needs two sites
}

var moves = []move{
	{draw: func(d *author) { d.startNodes(d.few(d.unused())) }},
	{draw: func(d *author) { d.restart(d.few(d.stopped())) }},
	{draw: func(d *author) { d.restart(d.stopped()) }},
	{draw: func(d *author) { d.endNodes("term", d.few(d.running()), "") }},
	{draw: func(d *author) { d.endNodes("save", d.few(d.running()), "") }},
	{draw: func(d *author) { d.endNodes("drain", d.one(d.running()), "") }},
	{draw: (*author).rollingRestart},
	{draw: (*author).bounce},
	{draw: (*author).stopAll},
	{draw: (*author).stopAll},
	{draw: (*author).tryOut},
	{draw: (*author).lateDiscovery},
	{draw: (*author).flush},
	{draw: (*author).purge},
	{draw: (*author).pin},
	{draw: func(d *author) { d.at("weigh %s %d", 1+d.IntN(3)) }},
	{draw: (*author).brokenPair},
	{draw: (*author).oldDirectory},
	{draw: (*author).wrongClock},
	{draw: func(d *author) { d.at("burst %s %d", pick(d, []int{20_000, 20_000, 150_000, 600_000})) }},
	{draw: (*author).rotate},
	{draw: (*author).protect},
	{draw: (*author).changeLink, linked: true},
	{draw: (*author).cutSites, linked: true},

	{draw: func(d *author) { d.endNodes("kill", d.few(d.running()), "") }, fault: true},
	{draw: (*author).killInDrain, fault: true},
	{draw: (*author).split, fault: true},
	{draw: (*author).freeze, fault: true},
	{draw: (*author).loss, fault: true},
	{draw: func(d *author) { d.say("heal") }, fault: true},
	{draw: (*author).clone, fault: true},
	{draw: func(d *author) { d.at("filldisk %s%s", "") }, fault: true},
}

func (d *author) one(machines []string) []string { return machines[:min(1, len(machines))] }

// at says an act about one running machine.
func (d *author) at(format string, arg any) {
	for _, m := range d.one(d.running()) {
		d.say(format, m, arg)
	}
}

// restart starts stopped machines, some with another configuration, at once or with time between.
func (d *author) restart(machines []string) {
	if len(machines) == 0 {
		return
	}
	d.say("wait stopped")
	for _, m := range machines {
		switch d.IntN(12) {
		case 0:
			d.say("machine %s address=new", m)
		case 1:
			d.say("machine %s memory=%s", m, d.memory())
		case 2:
			d.say("machine %s weight=%d", m, 1+d.IntN(2))
		}
	}
	for len(machines) > 0 {
		n := 1 + d.IntN(len(machines))
		d.startNodes(machines[:n])
		machines = machines[n:]
		if len(machines) > 0 {
			d.interlude()
		}
	}
}

func (d *author) rollingRestart() {
	how := pick(d, []string{"term", "term", "save"})
	for _, m := range d.running() {
		d.endNodes(how, []string{m}, "")
		if d.chance(30) {
			d.say("use %s for=%v", siteOf(m), d.around(3*time.Second))
		}
		d.restart([]string{m})
		d.say("wait settled")
	}
	d.say("check")
}

// bounce takes nodes away for a while.
func (d *author) bounce() {
	machines := d.few(d.running())
	d.endNodes(pick(d, []string{"term", "save", "save"}), machines, "")
	d.interlude()
	d.traffic()
	d.restart(machines)
}

// stopAll stops a whole site in one of the ways that people do, and mostly starts it again.
func (d *author) stopAll() {
	machines := d.running()
	if len(machines) == 0 {
		return
	}
	switch d.IntN(6) {
	case 0, 1:
		d.endNodes("term", machines, "apart="+d.around(15*time.Second).String())
	case 2:
		d.endNodes("term", machines, "")
	case 3:
		d.endNodes("save", machines, "")
	default:
		d.say("wait settled")
		d.endNodes("stop", machines, "keep="+yesNo(d.chance(70)))
	}
	d.pause()
	if d.chance(80) {
		d.restart(d.where(func(m string) bool { return d.used[m] && !d.up[m] }))
	}
}

// tryOut runs new machines by themselves, and then adds them to the cluster.
func (d *author) tryOut() {
	machines := d.few(d.unused())
	if len(machines) == 0 {
		return
	}
	names := strings.Join(machines, " ")
	d.say("machine %s seeds=trial", names)
	d.startNodes(machines)
	d.play(machines)
	if len(machines) > 1 && d.chance(40) { // one keeps entries that the others go on to change
		d.endNodes("save", machines[:1], "")
		d.say("wait %v", d.around(3*time.Second))
		d.play(machines[1:])
	}
	d.endNodes("term", machines, pick(d, []string{"", "apart=5s"}))
	d.say("wait stopped")
	d.interlude()
	d.say("machine %s seeds=all", names)
	d.restart(machines)
}

// lateDiscovery starts machines that find their cluster only after a while.
func (d *author) lateDiscovery() {
	machines := d.few(d.where(func(m string) bool { return !d.up[m] }))
	if len(machines) == 0 {
		return
	}
	d.say("wait stopped")
	d.say("machine %s seeds=late", strings.Join(machines, " "))
	d.startNodes(machines)
	d.pause()
	d.play(machines)
	d.interlude()
	d.say("discover")
}

// play is what people do with nodes that are by themselves.
func (d *author) play(machines []string) {
	for range 1 + d.IntN(3) {
		switch d.IntN(10) {
		case 0, 1, 2:
			d.say("flush %s", strings.Join(machines, " "))
		case 3:
			d.say("burst %s %d", machines[0], pick(d, []int{20_000, 150_000}))
		case 4:
			d.purgeAt(machines[0])
		default:
			d.trafficAt(pick(d, machines))
		}
	}
}

func (d *author) flush() {
	running := d.running()
	if len(running) == 0 {
		return
	}
	site := siteOf(running[0])
	if d.chance(50) { // while slots move
		if d.chance(50) {
			d.endNodes("term", d.one(running), "")
		} else {
			d.startNodes(d.one(d.unused()))
		}
		d.say("wait %v", d.around(time.Second))
	}
	which := ""
	if d.chance(60) {
		which = " db=" + strconv.Itoa(d.IntN(databases))
	}
	if d.chance(30) {
		d.say("flush %s%s", running[0], which)
	} else {
		d.say("flush %s apart=%v%s", site, d.around(500*time.Millisecond), which)
	}
	d.interlude()
	d.say("read %s", site)
	d.say("write %s keys=60", site)
}

func (d *author) pin() {
	first := d.IntN(4) * 4000
	d.at(pick(d, []string{"pin", "pin", "unpin"})+" %s %s", fmt.Sprintf("%d-%d", first, first+1500))
}

func (d *author) brokenPair() {
	if running := d.running(); len(running) > 2 {
		d.say("heal")
		d.say("cut %s from %s%s", running[0], running[1], d.way())
	}
}

func (d *author) way() string { return pick(d, []string{"", "", "", " way=one"}) }

// oldDirectory copies a stopped node's directory, and later starts the node with that copy.
func (d *author) oldDirectory() {
	machines := d.one(d.running())
	for i, step := range []string{"backup", "rollback"} {
		for _, m := range machines {
			d.endNodes("save", machines, "")
			d.say("wait stopped")
			if i > 0 {
				d.say("wait settled")
			}
			d.say("%s %s", step, m)
			d.startNodes(machines)
			d.say("wait settled")
			d.traffic()
		}
	}
}

func (d *author) wrongClock() {
	for _, m := range d.few(d.site()) {
		d.say("machine %s clock=%v", m, pick(d, []time.Duration{-72 * time.Hour, -time.Hour, -time.Minute, 0, time.Minute, time.Hour}))
	}
	d.bounce()
}

// rotate restarts every node three times, so it is drawn for small clusters only.
func (d *author) rotate() {
	if running := d.running(); len(running) > 0 && len(running) < 4 && d.chance(40) {
		d.say("rotate %s", siteOf(running[0]))
	}
}

func (d *author) changeLink() {
	undo := map[string]string{"pause": "resume", "remove": "add"}
	what := pick(d, []string{"pause", "remove"})
	d.say("link %s", what)
	d.interlude()
	d.say("link %s", undo[what])
}

func (d *author) cutSites() {
	d.say("cut east from west")
	d.interlude()
	d.traffic()
	d.say("wait %v", d.around(time.Minute))
	d.say("check")
	if d.chance(70) {
		d.say("heal")
	}
}

func (d *author) killInDrain() {
	if running := d.running(); len(running) > 1 {
		d.endNodes("term", running[:1], "")
		d.say("wait %v", d.around(time.Second))
		victim := d.IntN(2)
		d.endNodes("kill", running[victim:victim+1], "")
	}
}

func (d *author) split() {
	side := d.few(d.running())
	if len(side) == 0 {
		return
	}
	d.say("cut %s from all%s", strings.Join(side, " "), d.way())
	d.pause()
	d.trafficAt(side[0])
	d.interlude()
	if d.chance(70) {
		d.say("heal")
	}
}

func (d *author) freeze() {
	if machines := d.few(d.running()); len(machines) > 0 {
		d.say("freeze %s %v", strings.Join(machines, " "), d.around(10*time.Minute))
		d.traffic()
	}
}

func (d *author) loss() {
	d.say("loss %d", pick(d, []int{1, 5, 20}))
	d.interlude()
}

func (d *author) clone() {
	from, to := d.running(), d.unused()
	if len(from) > 1 && len(to) > 0 && siteOf(from[0]) == siteOf(to[0]) {
		d.say("wait settled")
		d.say("clone %s %s", from[0], to[0])
		d.up[from[0]], d.up[to[0]], d.used[to[0]] = false, true, true
	}
}
