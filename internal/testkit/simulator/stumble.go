package simulator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// One machine fails while slots move, and comes back. The application of visitors.go goes on, and nothing is excused.

// The moves in which a machine stumbles.
const (
	inJoin    = "join"
	inDrain   = "drain"   // after SIGTERM; it lends its entries, and saves them
	inRemoval = "removal" // a drain for good, as an operator orders it
	inReturn  = "return"  // after SIGTERM, with its file
	inRebirth = "rebirth" // after a crash
)

const (
	// byOneWay is byUnplug in one direction only.
	byOneWay = "oneway"
	// stumbledImports counts the faults that have met a node with entries still to fetch.
	stumbledImports = "faults in an import"

	// With upsetStreams, the victim's copies lag by streamsLag throughout the move. A giver then fails before its backups
	// have heard that it has sent all changes, and a taker before its givers follow it.
	upsetStreams = "streams"
	streamsLag   = 900 * time.Millisecond
)

// stumbling is the act stumble. The victim of its absence is the machine that fails, which need not be the one that moves.
type stumbling struct {
	absence
	mover *machine
}

func (w *world) stumble(a Act) bool {
	mover := w.named(a.Words[:1])[0]
	victim := w.named([]string{cmp.Or(a.Options["victim"], mover.name)})[0]
	witnesses := w.bystanders(mover, victim, a.Options["in"] == inJoin)
	if len(witnesses) == 0 || !w.keepsSessions(mover.site) {
		return false
	}

	x := &stumbling{mover: mover}
	x.w = w
	x.options = a.Options
	x.victim = victim
	x.others = witnesses
	x.app = w.newVisitors(w.entry(witnesses))

	x.changes.Store(true)
	x.startApp(x.visit)
	x.prepare()
	x.beginMove()
	x.fall()

	// A short session that has come back with an old deadline must have the time to expire.
	pass(shortLife)
	x.stopApp()

	w.settle()
	if entry := w.entry(x.others); entry != nil {
		x.app.checkAll(entry)
	}

	return true
}

// bystanders names the nodes that neither move nor fail; none unless the site is calm, keeps copies, and has the two machines.
func (w *world) bystanders(mover, victim *machine, joins bool) (names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	ready := (mover.process == nil) == joins && (victim == mover || victim.process != nil)
	if !ready || !w.keep || !w.calm(mover.site) || len(w.faults.cuts) > 0 {
		return nil
	}

	for _, p := range mover.site.running() {
		if p.machine != mover && p.machine != victim {
			names = append(names, p.machine.name)
		}
	}

	return names
}

// prepare does all that precedes the move.
func (x *stumbling) prepare() {
	w := x.w
	pass(calmAfter)

	if x.options["rolling"] == "yes" {
		x.end(byTerm, x.others[0])
		w.start(Act{Words: x.others[:1]})
		w.settle()
	}

	switch in := x.options["in"]; in {
	case inJoin, inDrain, inRemoval:
	case inReturn:
		x.takeAway(byTerm)
	case inRebirth:
		x.takeAway(byKill)
	default:
		w.tb.Fatalf("%s: %q is no move; allowed: join, drain, removal, return, rebirth", w.act, in)
	}

	x.endChanges()
}

// endChanges lets the last changes reach their replicas. A fault may undo later ones, which an application could not tell from a finding.
func (x *stumbling) endChanges() {
	x.changes.Store(false)
	x.stopApp()
	x.startApp(x.visit)
	pass(copiedWithin + visitEvery)
}

// takeAway ends the mover, and then changes half of the sessions, so that it has to fetch them even if it has a file.
func (x *stumbling) takeAway(how string) {
	x.endChanges()
	x.end(how, x.mover.name)
	x.w.settle()

	x.stopApp()
	x.app.rounds++
	half := x.app.where(func(s *session) bool { return ring.SlotString(s.name)%2 == 0 })
	x.app.write(x.w.entry(x.others), half)
	x.startApp(x.visit)
	x.w.settle()
}

// beginMove returns at the moment of the fault.
func (x *stumbling) beginMove() {
	w := x.w
	mover := Act{Words: []string{x.mover.name}, Options: map[string]string{"together": "yes"}}
	in := x.options["in"]
	step := w.number(x.options["step"], 1)
	drains := (in == inDrain) || (in == inRemoval)

	giver := x.victim.name
	switch {
	case drains:
		giver = x.mover.name
	case x.victim == x.mover:
		giver = x.others[0]
	}

	// Lost agreements keep a join from its next step. A minute of that, which ends the copies that wait for a stream, is a fault of its own,
	// so only scripts ask for all agreements from the start.
	once := x.options["upset"] == "agreement"
	upset := once || (x.options["upset"] == "agreements")
	if once && !drains && (step > 1) {
		w.start(mover)
		w.awaitStep(x.mover, step)
	}

	if running := w.responsive([]string{giver}); upset && (len(running) > 0) {
		p := running[0]
		p.lostAgreement.Store(false)
		p.losesAgreement.Store(true)
		defer w.awaitLostAgreement(p)
	}

	x.upsetStreams()

	switch in {
	case inRemoval:
		w.drain(mover)
	case inDrain:
		w.limitDrains(w.duration(x.options["drain-timeout"], 0))
		w.term(mover)
		w.limitDrains(0)
	default:
		w.start(mover)
		x.upsetStreams() // the victim may be the one that has started
		w.awaitStep(x.mover, step)
	}

	if x.options["upset"] == upsetStreams {
		for _, p := range w.responsive([]string{giver}) {
			w.awaitExport(p)
		}
	}

	pass(w.duration(x.options["after"], 0))
}

// upsetStreams does nothing unless the act asks for it.
func (x *stumbling) upsetStreams() {
	if x.options["upset"] == upsetStreams {
		x.w.delayCopies(x.w.processes([]string{x.victim.name}), "", streamsLag)
	}
}

// awaitExport waits until a giver has agreed to a step. One whose step has no entries may never do so.
func (w *world) awaitExport(giver *process) {
	for end := time.Now().Add(time.Second); time.Now().Before(end); pass(200 * time.Microsecond) {
		if giver.node.Barrier().Counts().Exported > 0 {
			w.count(upsetReturns)
			return
		}
	}
}

// limitDrains sets the timeout of the drains that begin from now on; 0 is the default.
func (w *world) limitDrains(limit time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.drainLimit = limit
}

// awaitLostAgreement lets the later agreements of a process arrive.
func (w *world) awaitLostAgreement(p *process) {
	if w.await(time.Minute, p.lostAgreement.Load) {
		w.count(upsetReturns)
	}

	p.losesAgreement.Store(false)
}

// fall plays the fault, until all machines are back and the site has settled.
func (x *stumbling) fall() {
	w := x.w
	by := cmp.Or(x.options["by"], byUnplug)
	lasts := w.duration(x.options["for"], replacedWithin)
	name := x.victim.name
	if by == byFreeze && x.options["in"] == inDrain && x.victim == x.mover { // freeze leaves a process alone that is ending
		by = byUnplug
	}

	victims := w.responsive([]string{name})
	if len(victims) > 0 && victims[0].node.Transfer().WindowsOpen() > 0 {
		w.count(stumbledImports)
	}
	if len(victims) > 0 && by != byKill && x.options["revoke"] != "" {
		x.revokeUnheard(victims[0], lasts)
	}

	switch by {
	case byFreeze:
		w.freeze(Act{Words: []string{name, lasts.String()}})
	case byUnplug:
		w.unplug(x.victim, true)
	case byOneWay:
		w.unplug(x.victim, true)
		w.cut(Act{Words: []string{name, "from", "all"}, Options: map[string]string{"way": "one"}})
	case byKill:
		w.crash(Act{Words: []string{name}})
	default:
		w.tb.Fatalf("%s: %q is no fault; allowed: freeze, unplug, oneway, kill", w.act, by)
	}
	for _, p := range victims {
		p.lag.Store(0)
	}

	x.changes.Store(true)
	pass(lasts + time.Millisecond)
	if alone := w.duration(x.options["alone"], 0); alone > 0 {
		w.awaitStops()
		w.start(Act{Words: []string{name}, Options: map[string]string{"together": "yes"}})
		pass(alone)
	}

	w.heal()
	w.awaitStops()
	w.start(Act{Words: []string{name, x.mover.name}, Options: map[string]string{"together": "yes"}})
	x.reachable.Store(true)
	w.settle()
}

// revokeUnheard ends tokens at the victim in such a way that its replicas do not hear of it before a fault of that length.
func (x *stumbling) revokeUnheard(victim *process, lasts time.Duration) {
	x.stopApp()
	defer x.startApp(x.visit)

	x.w.delayCopies([]*process{victim}, "", revocationLag)
	tokens := x.app.where(func(s *session) bool { return s.kind == revoked && victim.node.Serving(ring.SlotString(s.name)) })

	// After a shorter fault, a visitor would rightly renew a token whose TTL was only cut.
	x.app.end(victim, tokens, lasts > 2*revokedLife)
}

// drawStumbles draws a cluster that keeps its copies, in which a machine fails at any moment of a move.
func (d *author) drawStumbles() {
	d.sites = []string{eastNames}
	nodes := strings.Split(eastNames[:pick(d, []int{3, 3, 4, 5, 5})], "")

	// At the default rate, a step's few keys have moved within milliseconds.
	rate := pick(d, []string{"", "warm-rate=20", "warm-rate=20", "warm-rate=100"})
	settings := pick(d, []string{"takeover=slow", "classes=yes", "classes=yes"})
	d.say("cluster replicas=%d %s %s", pick(d, []int{1, 1, 1, 2}), settings, rate)
	d.say("machine east dir=yes")
	d.startNodes(nodes)
	d.say("wait settled")
	d.say("write east")
	d.say("wait %v", 2*calmAfter)

	in := pick(d, []string{inJoin, inJoin, inDrain, inReturn, inReturn, inRebirth})
	mover := pick(d, nodes)
	if in == inJoin {
		mover = eastNames[len(nodes) : len(nodes)+1]
	}

	// In a drain it is the others that fetch.
	victim := mover
	if d.chance(30) || (in == inDrain && d.chance(50)) {
		victim = pick(d, slices.DeleteFunc(nodes, func(name string) bool { return name == mover }))
	}

	after := time.Duration(d.IntN(pick(d, []int{12_000, 500_000, 3_000_000}))) * time.Microsecond
	lasts := time.Duration(1000+d.IntN(pick(d, []int{8_000, 20_000, 50_000}))) * time.Millisecond

	// A fault that ends as members declare the victim dead, some sooner than others, leaves the takeover half done.
	if after.Microseconds()%4 == 1 {
		verdict := 10 * time.Second
		if settings != "takeover=slow" {
			verdict = 5 * time.Second
		}
		lasts = verdict + lasts%(700*time.Millisecond)
	}

	// This draws nothing, so that all seeds keep their other acts.
	upset := ""
	if lasts.Milliseconds()%2 == 0 {
		upset = "upset=agreement"
	}
	if lasts.Milliseconds()%4 == 1 {
		upset = "upset=" + upsetStreams
	}

	// Likewise. A node that is cut off in its drain ends by itself after half a minute, and its supervisor starts it again.
	alone := ""
	if (in == inDrain) && (victim == mover) && (lasts > 10*time.Second) {
		alone = "alone=15s"
	}

	// With a short timeout it saves before it has taken its slots back.
	if (alone != "") && (lasts.Milliseconds()%4 < 2) {
		alone += " drain-timeout=8s"
	}

	// Only a node that leaves for good stays until its takers have copies, so both kinds of drain are drawn.
	if (in == inDrain) && (victim != mover) && (after.Microseconds()%2 == 0) {
		in = inRemoval
	}

	d.say("stumble %s in=%s victim=%s by=%s step=%d after=%v for=%v rolling=%s %s %s %s", mover, in, victim,
		pick(d, []string{byFreeze, byFreeze, byUnplug, byUnplug, byOneWay, byKill}), 1+d.IntN(joinSteps), after, lasts,
		yesNo(in != inJoin && d.chance(30)), pick(d, []string{"", "revoke=lag"}), upset, alone)
}
