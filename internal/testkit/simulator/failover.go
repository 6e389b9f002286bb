package simulator

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// The owner of an application's keys crashes at a bad moment for its replicas. Some holder has all that the
// application asks for, so nothing is excused.

// What is amiss at the crash.
const (
	withCut     = "cut"     // one of two replicas is cut off, and has missed logins and logouts
	withCrash   = "crash"   // the replica that takes over crashes too, and leaves the second one
	withJob     = "job"     // a replica has stood still in a bulk job of other keys
	withScripts = "scripts" // clients are running scripts that write several keys
)

const (
	usersOfAKind = 300
	// behindFor is how long before the crash a replica misses the last changes, or stands still.
	behindFor = 3 * time.Second
	// catchUpLag gives a length to the steps by which a replica catches up. In virtual time they would have none.
	catchUpLag = 20 * time.Millisecond
	// watchedFor is how long the application goes on reading after the last fault.
	watchedFor = 10 * time.Second

	// balances are more keys than one batch of copies takes.
	balances = 6000
	transfer = "redis.call('DECRBY', KEYS[1], 2) redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[3])"
)

// succession is the act failover.
type succession struct {
	w       *world
	options map[string]string
	app     *ledger
	nodes   []string
	owner   *process
	replica *process // the one that falls behind
}

func (w *world) failOver(a Act) bool {
	entry, others := w.amongCalm(a)
	if (entry == nil) || !w.keep || w.linkable {
		return false
	}

	x := &succession{w: w, options: a.Options, app: w.newLedger()}
	with := cmp.Or(a.Options["with"], withCut)
	if !x.cast(append(others, entry), with) {
		return false
	}

	if !w.classes && !w.ask(x.owner, "RING", "CLASS", "SET", ledgerClass).ok() {
		return false
	}
	pass(calmAfter)

	switch with {
	case withCut:
		x.crashBesideCut()
	case withCrash:
		x.crashTwice()
	case withJob:
		x.crashAfterJob()
	case withScripts:
		x.crashUnderScripts()
	default:
		w.tb.Fatalf("%s: with is %q; allowed: cut, crash, job, scripts", a, with)
	}

	x.watch(watchedFor)
	w.start(Act{Words: x.nodes})
	w.settle()
	if entry := x.entry(); (entry != nil) && !w.failed() {
		x.app.check(entry, true)
	}

	return true
}

// cast finds the owner and the replica, and tells whether the site promises to keep the keys through these faults.
func (x *succession) cast(running []*process, with string) bool {
	due := min(x.w.replicas, len(running)-1)
	needed := 1
	if (with == withCut) || (with == withCrash) {
		needed = 2
	}

	// Under classes, the keys of a job have a class too.
	if (due < needed) || ((with == withJob) && x.w.classes) {
		return false
	}

	view := running[0].node.View()
	slot := ring.SlotString(ledgerTag)
	holders := view.Successors(nil, slot, due)
	if len(holders) < due {
		return false
	}

	behind := view.Member(holders[min(max(x.w.number(x.options["replica"], 1), 1), due)-1])
	for _, p := range running {
		x.nodes = append(x.nodes, p.machine.name)
		switch p.node.ID() {
		case view.OwnerID(slot):
			x.owner = p
		case behind.ID:
			x.replica = p
		}
	}

	return (x.owner != nil) && (x.replica != nil)
}

// entry picks any node that answers; nil if there is none.
func (x *succession) entry() *process { return x.w.entry([]string{x.owner.machine.site.name}) }

// logIn stores keys, and gives them the time to reach all replicas.
func (x *succession) logIn(names []string, value string) {
	x.app.store(x.owner, names, value)
	pass(calmAfter)
}

// watch reads all keys once a second, at any node.
func (x *succession) watch(d time.Duration) {
	w := x.w
	for end := time.Now().Add(d); time.Now().Before(end) && !w.failed(); pass(time.Second) {
		if entry := x.entry(); entry != nil {
			x.app.check(entry, false)
		}
	}
}

// successor waits until another process serves the keys, and returns it at that moment; nil if none does.
func (x *succession) successor() *process {
	serves := func(p *process) bool { return p.node.Serving(ring.SlotString(ledgerTag)) }

	for end := time.Now().Add(detection); time.Now().Before(end); pass(time.Millisecond) {
		running := x.w.responsive(x.nodes)
		if i := slices.IndexFunc(running, serves); i >= 0 {
			return running[i]
		}
	}

	return nil
}

func (x *succession) crashBesideCut() {
	w := x.w
	leaving := x.app.open("leaving", usersOfAKind)
	carts := x.app.open("cart", usersOfAKind)
	x.logIn(slices.Concat(leaving, carts, x.app.open("idle", usersOfAKind)), "old")

	w.unplug(x.replica.machine, true)
	pass(w.duration(x.options["for"], behindFor) - behindFor)

	x.app.store(x.owner, leaving, "")
	x.app.store(x.owner, slices.Concat(carts, x.app.open("arriving", usersOfAKind)), "new")
	pass(behindFor)

	w.kill([]*process{x.owner})
	pass(w.duration(x.options["then"], 0))
	w.heal()
}

func (x *succession) crashTwice() {
	x.logIn(x.app.open("session", usersOfAKind), "in")
	x.w.kill([]*process{x.owner})

	if next := x.successor(); next != nil {
		pass(x.w.duration(x.options["then"], 0))
		x.w.kill([]*process{next})
	}
}

// crashAfterJob writes sessions anew behind the job. The crash may set them back, but they must be there.
func (x *succession) crashAfterJob() {
	w := x.w
	sessions := x.app.open("session", usersOfAKind)
	x.logIn(sessions, "old")

	w.delayCopies([]*process{x.owner}, x.replica.addr(), catchUpLag)
	w.freeze(Act{Words: []string{x.replica.machine.name, behindFor.String()}})
	thaws := time.Now().Add(behindFor)
	w.job(Act{Words: []string{x.owner.machine.name, overflowingKeys}})
	x.app.store(x.owner, sessions, "new")
	x.app.allow(sessions, "old")
	pass(time.Until(thaws))

	// The worst moment is one at which the replica lacks a session. A right one never does, and then the time runs out.
	first := &key{name: sessions[0]}
	end := time.Now().Add(w.duration(x.options["then"], time.Second))
	for time.Now().Before(end) && (peek(x.replica, first) != "") {
		pass(catchUpLag / 4)
	}

	w.kill([]*process{x.owner})
}

// crashUnderScripts moves units between balances, whose sum is therefore 0 after any number of whole scripts.
func (x *succession) crashUnderScripts() {
	w := x.w
	names := x.app.open("balance", balances)
	w.route(x.owner, callsOn(names, "SET", "0"))
	pass(calmAfter)

	w.delayCopies([]*process{x.owner}, "", catchUpLag)
	var scripts []*call
	for i := range names {
		scripts = append(scripts, &call{args: []string{"EVAL", transfer, "3", names[i], names[w.rnd.IntN(balances)], names[w.rnd.IntN(balances)]}})
	}
	w.route(x.owner, scripts)

	pass(w.duration(x.options["then"], catchUpLag*3/2))
	w.kill([]*process{x.owner})

	w.settle()
	if entry := x.entry(); entry != nil {
		x.checkSum(entry, names)
	}
}

func (x *succession) checkSum(entry *process, names []string) {
	w := x.w
	reads := callsOn(names, "GET")
	w.route(entry, reads)

	w.mu.Lock()
	defer w.mu.Unlock()

	sum := 0
	for _, c := range reads {
		balance, err := strconv.Atoi(c.reply.Text())
		if !c.ok() || (err != nil) {
			w.report("lost", "GET %s gives %q after the crash, and no balance", c.args[1], c.reply.Text())
			return
		}
		sum += balance
	}

	w.result.Counts["checked: values"] += len(reads)
	if sum != 0 {
		w.report("part", "the balances add up to %d after the crash, so a part of some script has stayed", sum)
	}
}
