package simulator

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// One machine fails and comes back, while the application of visitors.go goes on. Nothing is excused.

const (
	// visitEvery is the pause between two rounds of the application.
	visitEvery = 400 * time.Millisecond
	// replacedWithin is enough for a takeover by members without takeover-after.
	replacedWithin = 16 * time.Second
	// postedWithin is enough for a change to reach its replicas, and too short for their answer.
	postedWithin = 10 * time.Millisecond
	// revocationLag holds up the copies of the last changes until the fault has come.
	revocationLag = 600 * time.Millisecond
	// overflowingKeys are more than a queue of copies takes.
	overflowingKeys = "180000"
)

// How the machine fails.
const (
	byFreeze = "freeze"
	byUnplug = "unplug" // it hears neither members nor clients
	byCut    = "cut"    // it keeps clients of its own, which renew the same sessions
	bySave   = "save"
	byTerm   = "term"
	byKill   = "kill"
)

// absence is the act away.
type absence struct {
	w       *world
	options map[string]string
	victim  *machine
	others  []string

	app       *visitors
	stopApp   func()
	changes   atomic.Bool // see visitors.visit
	reachable atomic.Bool // clients enter at the victim too
	last      bool        // the present fault is the last one
}

func (w *world) away(a Act) bool {
	victim, others := w.amongCalm(a)
	if len(others) == 0 || !w.keepsSessions(victim.machine.site) {
		return false
	}

	x := &absence{w: w, options: a.Options, victim: victim.machine, app: w.newVisitors(victim)}
	for _, p := range others {
		x.others = append(x.others, p.machine.name)
	}

	x.startApp(x.visit)
	faults := strings.Split(cmp.Or(a.Options["by"], byFreeze), ",")
	for i, by := range faults {
		x.last = i == len(faults)-1
		x.fail(by)
	}

	// A short session that has come back with an old deadline must have the time to expire.
	pass(shortLife)
	x.stopApp()

	w.settle()
	if entry := w.entry(x.others); entry != nil {
		x.app.checkAll(entry)
	}

	return true
}

// keepsSessions tells whether a site promises that sessions outlive a fault of one machine.
func (w *world) keepsSessions(s *site) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	roomy := s.filled == 0 || w.classes

	return w.replicas > 0 && !w.linkable && roomy
}

// startApp repeats a round until stopApp is called. Meanwhile, nobody else may use the application or w.rnd.
func (x *absence) startApp(round func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	x.stopApp = func() {
		cancel()
		<-done
	}

	x.w.tasks.Go(func() { // ends with ctx
		defer close(done)
		for await.Sleep(ctx, visitEvery) {
			round()
		}
	})
}

// visit is a round of the application, at another node each time.
func (x *absence) visit() {
	names := slices.Clone(x.others)
	if x.reachable.Load() {
		names = append(names, x.victim.name)
	}

	if entries := x.w.responsive(names); len(entries) > 0 {
		x.app.visit(entries[x.app.rounds%len(entries)], x.changes.Load())
	}
}

// fail plays one fault, from a time of peace until the site has settled again.
func (x *absence) fail(by string) {
	w := x.w
	x.changes.Store(true)
	x.reachable.Store(true)
	pass(calmAfter)

	// A change of the last second may be undone, which an application could not tell from a finding.
	x.changes.Store(false)
	x.stopApp()
	x.startApp(x.visit)
	pass(copiedWithin + visitEvery)
	x.reachable.Store(false)

	lasts := max(w.duration(x.options["for"], 0), replacedWithin)
	end := time.Now().Add(lasts)
	switch by {
	case byFreeze, byUnplug, byCut:
		x.silence(by, lasts)
	case bySave, byTerm, byKill:
		x.end(by, x.victim.name)
		x.changes.Store(true)
	default:
		w.tb.Fatalf("%s: %q is no fault; allowed: freeze, unplug, cut, save, term, kill", w.act, by)
	}

	if how := x.options["meanwhile"]; how != "" {
		pass(time.Until(end.Add(replacedWithin - lasts)))
		x.end(how, x.others[0])
		pass(callWait)
		w.start(Act{Words: x.others[:1]})
	}

	pass(time.Until(end) - time.Millisecond)
	x.comeBack(by)
}

// end stops a process.
func (x *absence) end(how, name string) {
	node := Act{Words: []string{name}}
	switch how {
	case bySave:
		x.w.save(node)
	case byTerm:
		x.w.term(node)
	default:
		x.w.crash(node)
	}

	x.w.await(settleWithin, func() bool { return x.w.machines[name].process == nil })
}

// silence begins a fault after which the victim is back with its memory.
func (x *absence) silence(by string, lasts time.Duration) {
	w := x.w
	name := x.victim.name
	x.stopApp()
	victim := w.processes([]string{name})[0]
	own := x.app.where(func(s *session) bool { return victim.node.Serving(ring.SlotString(s.name)) })
	x.writeLast(victim, own)
	x.revoke(victim, own)

	if by == byFreeze {
		w.freeze(Act{Words: []string{name, lasts.String()}})
	} else {
		w.unplug(x.victim, by == byUnplug)
	}
	victim.lag.Store(0)

	x.changes.Store(true)
	if by != byCut {
		x.startApp(x.visit)
		return
	}

	// Until the victim is replaced, the others would send their clients to it, and both sides would take writes.
	replaced := time.Now().Add(replacedWithin - time.Second)
	x.startApp(func() {
		x.app.renewApart(victim, own)
		if time.Now().After(replaced) {
			x.visit()
		}
	})
}

// writeLast changes sessions so shortly before the fault that their replicas have got that, but have not said so.
func (x *absence) writeLast(victim *process, own []*session) {
	isShort := func(s *session) bool { return s.kind == byExpire && s.life == shortLife && s.value != "" }
	x.app.rounds++
	x.app.write(victim, slices.DeleteFunc(slices.Clone(own), func(s *session) bool { return !isShort(s) }))

	pass(postedWithin)
}

// revoke ends tokens at the victim before its last fault, in such a way that its replicas do not hear of it.
// Visitors will renew them there.
func (x *absence) revoke(victim *process, own []*session) {
	if x.options["revoke"] == "" || !x.last {
		return
	}

	x.w.delayCopies([]*process{victim}, "", revocationLag)
	if x.options["revoke"] == "overflow" {
		x.w.job(Act{Words: []string{x.victim.name, overflowingKeys}})
	}

	tokens := slices.DeleteFunc(slices.Clone(own), func(s *session) bool { return s.kind != revoked })
	x.app.end(victim, tokens, true)
}

// unplug cuts a machine off from all others, and from the clients too if it is to.
func (w *world) unplug(m *machine, fromClients bool) {
	if fromClients {
		w.mu.Lock()
		w.faults.unplugged = m
		w.mu.Unlock()
	}

	w.cut(Act{Words: []string{m.name, "from", "all"}})
}

// comeBack ends a fault, and waits until the site has settled.
func (x *absence) comeBack(by string) {
	w := x.w
	if by == byCut { // a node that has had clients all along serves on, with old values too
		x.stopApp()
		defer x.startApp(x.visit)
	}

	standIns := w.processes(x.others)
	for _, p := range standIns {
		p.lostAgreement.Store(false)
		p.losesAgreement.Store(x.options["upset"] == "agreement")
	}

	pass(2 * time.Millisecond)
	w.heal()
	w.start(Act{Words: []string{x.victim.name}, Options: map[string]string{"together": "yes"}})
	x.reachable.Store(true)

	if x.options["upset"] != "" {
		x.upset(standIns)
	}
	w.settle()
}

// upset takes the victim's slots away again in the middle of its return: while it imports what the stand-ins have
// changed, or when they have given the slots up and their agreement is lost.
func (x *absence) upset(standIns []*process) {
	w := x.w
	victim := w.processes([]string{x.victim.name})[0]
	victim.importsLate.Store(x.options["upset"] == "import")
	isMidway := func() bool {
		if x.options["upset"] == "agreement" {
			return slices.ContainsFunc(standIns, func(p *process) bool { return p.lostAgreement.Load() })
		}
		return victim.node.Transfer().WindowsOpen() >= upsetImports
	}
	for end := time.Now().Add(replacedWithin); !isMidway() && time.Now().Before(end); {
		pass(time.Millisecond)
	}

	if isMidway() {
		w.count(upsetReturns)
	}
	pinned := Act{Words: []string{x.others[0], "0-16383"}}
	w.pin(pinned)
	pass(lastWordWithin)
	victim.importsLate.Store(false)
	for _, p := range standIns {
		p.losesAgreement.Store(false)
	}

	w.settle()
	w.unpin(pinned)
}

// delayImport holds a request for entries back. In virtual time, an import would be over before any View could change.
func (p *process) delayImport(request []byte) {
	if p.importsLate.Load() && bytes.Contains(request, []byte("RC.BATCH")) {
		pass(lastWordWithin)
	}
}

const (
	// upsetReturns counts the times that upset has met its moment.
	upsetReturns = "returns that a View has upset"
	// upsetImports is so many slots that some are sure to have renewed sessions.
	upsetImports = 20
)
