package changes

import (
	"fmt"
	"slices"
)

// The model: nodes that hold copies of one slot with two keys. Any node may become an owner at any time, and
// any may learn from any other. So all partitions are included, and a node that stands still is an old file
// or a late message. Beside each History stands the truth, which model_truth_test.go holds the rule to.

const (
	modelKeys = 2
	classKey  = 1 // the other key has no class

	unclassed Scope = "unclassed"

	// tick leaves room for the stamps that one act takes, so that right clocks give true stamps.
	tick Stamp = 100
)

func scopesOf(key int) func(Scope) bool {
	return func(Scope) bool { return key != classKey }
}

// entry has no version that the rule could read. Its events stand for its value and its deadline.
type entry struct {
	origin, renewal *event
	spared          eventSet // the write-offs that it has met at a follower of their lost Writer
}

type node struct {
	history *History // never changed in place, since worlds share it
	entries [modelKeys]entry

	owner    Writer // zero unless it serves
	followed Writer // the owner that it has last agreed to
	clock    Stamp  // by how much it is wrong

	reached     Position // for Forget
	reachedTick *event

	truth
}

type world struct {
	nodes   []node
	now     Stamp
	events  []*event
	writers []Writer

	lapsed      eventSet         // changes that a horizon has passed before they were known there
	doubtBegan  map[Writer]Stamp // when an owner first served while it awaited that Writer
	wrongClocks bool

	breakage breakage
	fault    string
}

// breakage is a part of the rule that the model leaves out, to show that its checks need that part.
type breakage int

const (
	unbroken breakage = iota
	floorsAreNotSent
	flushesAreNotSent
	doubtsAreNotSent
	renewalsAreNotSent
	forgettingLeavesNoFloor
	horizonIsNotKept
	floorsIgnoreClasses
)

// newWorld has an owner with both keys, and a follower with all of them. The other nodes are empty.
func newWorld(nodes int, b breakage) *world {
	w := &world{nodes: make([]node, nodes), now: tick, breakage: b}
	for i := range w.nodes {
		w.nodes[i].history = &History{}
	}

	w.takeOver(0, 0)
	for key := range modelKeys {
		w.write(0, key, Set)
	}
	w.learn(1, 0, true)
	w.now += ClearlyLater

	return w
}

func (w *world) clone() *world {
	clone := *w
	clone.nodes = slices.Clone(w.nodes)
	clone.events = slices.Clip(w.events)
	clone.writers = slices.Clip(w.writers)

	return &clone
}

func (w *world) failf(format string, args ...any) {
	if w.fault == "" {
		w.fault = fmt.Sprintf(format, args...)
	}
}

// edit gives a node a History of its own, and moves the clock on.
func (w *world) edit(i int) (n *node, now Stamp) {
	n = &w.nodes[i]
	n.history = n.history.Clone()
	w.now += tick

	return n, w.now + n.clock
}

func (n *node) serves() bool { return n.owner != Writer{} }

func (n *node) verdict(key int) Verdict {
	return n.history.Doubted().Verdict(uint64(key), scopesOf(key))
}

// visible returns the entry that clients find.
func (n *node) visible(key int) entry {
	if n.verdict(key).Hidden {
		return entry{}
	}

	return n.entries[key]
}

// The acts. Each returns false if it is impossible, or would change nothing.

// write sets a key, edits it (Changed), or renews it.
func (w *world) write(i, key int, kind Kind) bool {
	old := w.nodes[i].visible(key)
	if !w.nodes[i].serves() || ((kind == Renewed) && (old.origin == nil)) {
		return false
	}
	if (kind == Changed) && (old.origin == nil) {
		kind = Created
	}

	n, now := w.edit(i)
	n.history.Note(n.owner, now, Record{Key: uint64(key), Kind: kind, Class: key == classKey})
	e := w.happen(n, event{what: keyChanged, key: key})

	switch kind {
	case Set:
		e.set = e.dot.Stamp
		e.begun = e.dot.Stamp
	case Created:
		e.begun = e.dot.Stamp
	case Changed:
		e.set = old.origin.set
		e.begun = old.origin.begun
	case Renewed:
		e.what = keyRenewed
		n.entries[key].renewal = e

		return true
	}

	n.entries[key] = entry{origin: e}
	if v := n.verdict(key); (kind != Changed) && (v.Hidden || v.Fades) {
		w.failf("what node %d has just written is in doubt", i)
	}

	return true
}

func (w *world) remove(i, key int) bool {
	if !w.nodes[i].serves() {
		return false
	}

	n, now := w.edit(i)
	n.history.Note(n.owner, now, Record{Key: uint64(key), Kind: Changed, Class: key == classKey})
	n.entries[key] = entry{}
	w.happen(n, event{what: keyChanged, key: key})

	return true
}

func (w *world) flush(i int, scope Scope) bool {
	if !w.nodes[i].serves() {
		return false
	}

	n, now := w.edit(i)
	n.history.Flush(n.owner, now, scope)
	e := w.happen(n, event{what: swept, scope: scope})
	e.before = e.dot.Stamp + ClearlyLater

	for key := range modelKeys {
		if e.concerns(key) {
			n.entries[key] = entry{}
		}
	}

	return true
}

func (w *world) evict(i, key int) bool {
	had := w.nodes[i].entries[key].origin != nil
	w.nodes[i].entries[key] = entry{}

	return had
}

// takeOver makes a node a new owner. It unites the copies of some nodes, the largest first, and fetches all.
func (w *world) takeOver(i int, holders ...int) bool {
	n, now := w.edit(i)
	n.owner = Writer{Process: uint64(len(w.writers)), Since: now}
	n.followed = n.owner
	w.writers = append(w.writers, n.owner)

	var sources []node
	var histories []*History
	for _, j := range holders {
		sources = append(sources, w.nodes[j])
		histories = append(histories, w.sent(w.nodes[j].history.Since(Position{})))
	}

	holder := *n
	n.history = Unite(n.owner, now, histories...)
	n.truth = truth{}
	for _, source := range sources {
		w.meetInTakeover(n, source)
	}
	n.followers.add(int(n.owner.Process))
	w.happen(n, event{what: ticked})

	n.entries = [modelKeys]entry{}
	w.fetch(n, &holder)
	for _, source := range sources {
		w.fetch(n, &source)
	}

	return true
}

// learn sends one node what another knows beyond its position, with or without the values.
func (w *world) learn(i, from int, values bool) bool {
	return w.learnSince(i, from, w.nodes[i].history.Position(), values)
}

// learnSince is learn by a sender that believes the receiver to be at base.
func (w *world) learnSince(i, from int, base Position, values bool) bool {
	n := &w.nodes[i]
	holder := *n
	source := w.nodes[from]

	message := source
	message.history = w.sent(source.history.Since(base))
	message.trimmed = message.trimmed.union(w.eventsWithin(base, &source, isAny))
	message.folds = message.folds.union(w.eventsWithin(base, &source, isRenewal))

	n.history = n.history.Clone()
	n.history.Learn(message.history)
	w.meet(n, &message)

	// The holder judges its entries by the message alone, as it would on the wire.
	n.entries = [modelKeys]entry{}
	judge := holder.history.JudgedBy(message.history)
	for key, e := range holder.entries {
		if (e.origin != nil) && w.stays(n, &holder, key, judge) {
			n.entries[key] = w.handedOn(n, &holder, key)
		}
	}

	if values {
		w.fetch(n, &source)
	}

	return true
}

// sent returns a History as it arrives.
func (w *world) sent(h *History) *History {
	list, err := Parse(Append(nil, []Slot{{History: h}}))
	if err != nil {
		w.failf("a history does not parse: %v", err)

		return h
	}
	h = list[0].History

	for writer, l := range h.logs.all {
		l.records = slices.DeleteFunc(l.records, func(r Record) bool { return (w.breakage == renewalsAreNotSent) && (r.Kind == Renewed) })
		l.sweeps = slices.DeleteFunc(l.sweeps, func(s sweep) bool {
			return ((w.breakage == floorsAreNotSent) && (s.kind == floor)) || ((w.breakage == flushesAreNotSent) && (s.kind == removal))
		})
		h.setLog(writer, l)
	}
	if w.breakage == doubtsAreNotSent {
		h.doubts = nil
	}

	return h
}

// fetch takes the entries of a source whose History n has learned.
func (w *world) fetch(n, source *node) {
	judge := source.history.JudgedBy(n.history)

	for key, e := range source.entries {
		if (e.origin == nil) || !w.stays(n, source, key, judge) {
			continue
		}

		own := &n.entries[key]
		switch {
		case own.origin == nil:
			*own = w.handedOn(n, source, key)
		case own.origin == e.origin:
			own.renewal = later(own.renewal, e.renewal)
		case !w.hasLapsed(key) && (n.faded == eventSet{}):
			w.failf("two different entries of key %d are current", key)
		}
	}
}

func (w *world) trim(i int, upTo Position) bool {
	n, _ := w.edit(i)
	before := n.truth
	n.history.Trim(upTo)
	n.trimmed = n.trimmed.union(w.eventsWithin(upTo, n, func(e *event) bool { return !e.isWriteOff() }))

	return n.truth != before
}

func (w *world) trimRenewals(i int) bool {
	n, _ := w.edit(i)
	n.history.TrimRenewals(n.history.Position())

	return w.eventsWithin(n.history.Position(), n, isRenewal) != eventSet{}
}

func (w *world) trimUnclassed(i int) bool {
	n, _ := w.edit(i)
	before := n.truth

	scope := unclassed
	if w.breakage == floorsIgnoreClasses {
		scope = Everything
	}
	n.history.TrimUnclassed(n.history.Position(), scope)

	hasNoClass := func(e *event) bool { return (e.what == keyChanged) && (e.key != classKey) }
	n.trimmedUnclassed = n.trimmedUnclassed.union(w.eventsWithin(n.history.Position(), n, hasNoClass))

	return n.truth != before
}

// reach lets an owner advance, and remember that position for forget.
func (w *world) reach(i int) bool {
	if !w.nodes[i].serves() {
		return false
	}

	n, now := w.edit(i)
	n.history.Advance(n.owner, now)
	n.reached = n.history.Position()
	n.reachedTick = w.happen(n, event{what: ticked})

	return true
}

// forget lets a node forget all but so many Writers, by what an owner has reached.
func (w *world) forget(i, owner, keep int) bool {
	by := w.nodes[owner]
	if (by.reachedTick == nil) || !w.nodes[i].known.has(by.reachedTick.id) {
		return false
	}

	n, _ := w.edit(i)
	before := n.history.Clone()
	n.history.Forget(by.reachedTick.dot.Writer, by.reached, keep)
	if isSame(n.history, before) {
		return false
	}

	// Logs that go alone must cost no copy anything, so they count as no floor.
	hasNoLog := func(e *event) bool { return n.history.logs.of(e.dot.Writer).isEmpty() && by.reachedTick.past.has(e.id) }
	n.ageless = n.ageless.union(w.eventsWithin(before.Position(), n, hasNoLog))
	if n.history.Position().Writers() < before.Position().Writers() {
		n.folds.add(by.reachedTick.id)
	}

	for _, last := range before.position.last {
		if n.history.Position().Last(last.Writer) == 0 {
			n.forgotten.add(int(last.Writer.Process))
			n.horizon = max(n.horizon, w.lastStampOf(last.Writer, n))
		}
	}

	folder := by.reachedTick.dot.Writer
	switch w.breakage {
	case forgettingLeavesNoFloor:
		n.history.setLog(folder, before.logs.of(folder))
	case horizonIsNotKept:
		n.history.position.horizon = 0
	}

	return true
}

// agree lets a node give the slot up to an owner. With a copy it follows that owner, and without one it awaits it.
func (w *world) agree(i, owner int, follows bool) bool {
	next := w.nodes[owner].owner
	if !w.nodes[owner].serves() || (w.nodes[i].history.Position().Last(next) > 0) {
		return false
	}

	n, _ := w.edit(i)
	n.owner = Writer{}

	if follows {
		n.history.Follow(next)
		n.followed = next
		n.followers.add(int(next.Process))
	} else {
		n.history.Await(next)
		n.awaited.add(int(next.Process))
		n.followers.remove(int(next.Process))
	}

	return true
}

// save turns a follower's copy into a file, or an owner's into a snapshot.
func (w *world) save(i int) bool {
	if (w.nodes[i].followed == Writer{}) {
		return false
	}

	n, _ := w.edit(i)
	n.history.Await(n.followed)
	n.awaited.add(int(n.followed.Process))
	n.followers.remove(int(n.followed.Process))
	n.owner = Writer{}
	n.followed = Writer{}

	return true
}

// show lets a node serve what its first Doubt hides.
func (w *world) show(i int) bool {
	doubts := w.nodes[i].history.Doubts()
	if (len(doubts) == 0) || !doubts[0].Hides {
		return false
	}

	n, _ := w.edit(i)
	n.history.Show(doubts[0].At)
	n.shown.add(int(doubts[0].At.Writer.Process))

	return true
}

// endDoubt ends an owner's first Doubt. Only one that awaits a Writer may be trusted.
func (w *world) endDoubt(i int, trust bool) bool {
	doubts := w.nodes[i].history.Doubts()
	if !w.nodes[i].serves() || (len(doubts) == 0) {
		return false
	}

	d := doubts[0]
	var lost Writer
	if d.At == d.At.Writer.first() {
		lost = d.At.Writer
	}
	if trust && (lost == Writer{}) {
		return false
	}

	n, now := w.edit(i)
	if (lost != Writer{}) {
		n.followers.add(int(lost.Process))
	}
	if trust {
		n.history.Trust(d.At)

		return true
	}

	before := n.history.Clone()
	n.history.Enforce(n.owner, now, d.At)
	w.happen(n, event{what: swept, scope: d.Scope, before: min(d.before, n.history.Position().Last(n.owner)), lost: lost})

	judge := before.JudgedBy(n.history)
	for key := range modelKeys {
		if judge.Verdict(uint64(key), scopesOf(key)).Outdated {
			n.entries[key] = entry{}
		}
	}

	return true
}

// restart lets a node begin with the copy of another, or empty if that is itself.
func (w *world) restart(i, from int, clock Stamp) bool {
	source := w.nodes[from]
	w.nodes[i] = node{history: &History{}, clock: clock}
	w.wrongClocks = w.wrongClocks || (clock != 0)

	if from != i {
		w.nodes[i].history = source.history
		w.nodes[i].entries = source.entries
		w.nodes[i].truth = source.truth
	}

	return true
}
