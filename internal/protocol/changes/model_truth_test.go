package changes

import (
	"maps"
	"slices"
)

// The truth of the model. It knows every change, and what was known where each was made. It judges by those
// sets, and never by a position or a log.

// eventSet has events by their ids, or Writers by their processes.
type eventSet [2]uint64

const maxEvents = 128

func (s eventSet) has(id int) bool { return (s[id/64] & (1 << (id % 64))) != 0 }
func (s *eventSet) add(id int)     { s[id/64] |= 1 << (id % 64) }
func (s *eventSet) remove(id int)  { s[id/64] &^= 1 << (id % 64) }

func (s eventSet) union(t eventSet) eventSet { return eventSet{s[0] | t[0], s[1] | t[1]} }
func (s eventSet) minus(t eventSet) eventSet { return eventSet{s[0] &^ t[0], s[1] &^ t[1]} }

type eventKind uint8

const (
	ticked eventKind = iota
	keyChanged
	keyRenewed
	swept
)

type event struct {
	id   int
	what eventKind
	dot  Dot
	at   Stamp // by the true clock
	past eventSet

	key        int
	set, begun Stamp // of a write: when its entry was last set, and set or created

	scope  Scope // of a sweep
	before Stamp
}

func isAny(*event) bool { return true }

func (e *event) concerns(key int) bool {
	if e.what == swept {
		return (e.scope == Everything) || (key != classKey)
	}

	return (e.what == keyChanged) && (e.key == key)
}

func later(a, b *event) *event {
	if (a == nil) || ((b != nil) && (b.id > a.id)) {
		return b
	}

	return a
}

// truth is what a node has really heard of.
type truth struct {
	known eventSet
	// Of those, the ones that it has only as a floor: for all keys, or for those without a class.
	trimmed, trimmedUnclassed eventSet
	folds                     eventSet // the ticks whose floors stand for forgotten Writers
	forgotten                 eventSet // those Writers
	horizon                   Stamp

	awaited, followers eventSet // Writers that it knows to have served, and those of which it has met a follower
	hasFaded           bool     // floors were turned into a Doubt, here or where it has learned
}

// happen notes what an owner has just done.
func (w *world) happen(n *node, e event) *event {
	e.id = len(w.events)
	e.dot = Dot{n.owner, n.history.Position().Last(n.owner)}
	e.at = w.now
	e.past = n.known

	w.events = append(w.events, &e)
	n.known.add(e.id)
	n.hasFaded = n.hasFaded || slices.ContainsFunc(n.history.doubts, func(d Doubt) bool { return !d.Hides })

	for _, lost := range w.lostWriters(n) {
		if _, began := w.doubtBegan[lost]; !began {
			all := map[Writer]Stamp{lost: w.now}
			maps.Copy(all, w.doubtBegan)
			w.doubtBegan = all
		}
	}

	return &e
}

// lostWriters returns those that a node knows to have served, and of which it has met no follower.
func (w *world) lostWriters(n *node) []Writer {
	lost := n.awaited.minus(n.followers)

	return slices.DeleteFunc(slices.Clone(w.writers), func(writer Writer) bool { return !lost.has(int(writer.Process)) })
}

// eventsWithin returns the chosen ones that a node knows and that a position covers.
func (w *world) eventsWithin(p Position, n *node, chosen func(*event) bool) (within eventSet) {
	for _, e := range w.events {
		covered := e.dot.Stamp <= max(p.Last(e.dot.Writer), p.horizon)
		if n.known.has(e.id) && covered && chosen(e) {
			within.add(e.id)
		}
	}

	return within
}

// meet gives n the truth of a source.
func (w *world) meet(n, source *node) {
	w.noteLapses(n, source)
	w.noteLapses(source, n)

	n.trimmed = n.trimmed.union(source.trimmed.minus(n.known))
	n.trimmedUnclassed = n.trimmedUnclassed.union(source.trimmedUnclassed.minus(n.known))
	n.folds = n.folds.union(source.folds.minus(n.known))
	n.forgotten = n.forgotten.union(source.forgotten)
	n.known = n.known.union(source.known)
	n.horizon = max(n.horizon, source.horizon)

	n.awaited = n.awaited.union(source.awaited)
	n.followers = n.followers.union(source.followers)
	n.hasFaded = n.hasFaded || source.hasFaded
}

// noteLapses finds the one loss of knowledge that the rule accepts: a Writer has ended before the horizon of a
// copy that never heard of its last changes.
func (w *world) noteLapses(forgetful, other *node) {
	lastOf := map[Writer]Stamp{}
	for _, e := range w.events {
		if other.known.has(e.id) {
			lastOf[e.dot.Writer] = e.dot.Stamp
		}
	}

	for _, e := range w.events {
		if other.known.has(e.id) && !forgetful.known.has(e.id) && (lastOf[e.dot.Writer] <= forgetful.horizon) {
			w.lapsed.add(e.id)
		}
	}
}

// replaces tells whether a change stands against the entry that origin has written. An entry that was begun by an
// edit may outlast a change that is known only as a floor, so strict says which of the two answers is wanted.
func replaces(change, origin *event, strict bool) bool {
	switch {
	case (change == origin) || !change.concerns(origin.key) || origin.past.has(change.id):
		return false
	case change.what == swept:
		return origin.begun < change.before
	case change.past.has(origin.id):
		return true
	case strict:
		return origin.set < change.dot.Stamp+ClearlyLater
	}

	return origin.begun < change.dot.Stamp+ClearlyLater
}

// stays asks the rule whether a holder's entry stays once n knows what it knows now, and checks a "no".
func (w *world) stays(n, holder *node, key int, judge *Judge) bool {
	e := holder.entries[key]
	verdict := judge.Verdict(uint64(key), scopesOf(key))

	if verdict.Outdated {
		w.checkLoss(n, holder, e.origin)

		return false
	}

	for _, r := range w.events {
		missed := (r.what == keyRenewed) && (r.key == key) && n.known.has(r.id) && !holder.known.has(r.id)
		if missed && r.past.has(e.origin.id) && !verdict.Renewed && !w.lapsed.has(r.id) && !n.hasFaded && !w.isBehindFloor(n, holder, key) {
			w.failf("nothing tells that key %d was renewed by event %d", key, r.id)
		}
	}

	return true
}

// checkLoss accepts the loss of an entry only for a change, or for a floor that its holder is really behind.
func (w *world) checkLoss(n, holder *node, origin *event) {
	replaced := slices.ContainsFunc(w.events, func(c *event) bool { return n.known.has(c.id) && replaces(c, origin, true) })

	// Without its record, an entry no longer counts as clearly later.
	lostItsAge := slices.ContainsFunc(w.events, func(c *event) bool {
		begins := (c.what == keyChanged) && (c.key == origin.key) && (c.dot.Stamp == origin.begun)

		return begins && holder.trimmed.union(holder.trimmedUnclassed).has(c.id)
	})
	missedChange := slices.ContainsFunc(w.events, func(c *event) bool {
		return n.known.has(c.id) && !holder.known.has(c.id) && c.concerns(origin.key)
	})

	// If a forgotten Writer turns out to have gone on, its earlier changes count once more.
	wentOn := slices.ContainsFunc(w.events, func(c *event) bool {
		return n.known.has(c.id) && !holder.known.has(c.id) && holder.forgotten.has(int(c.dot.Writer.Process))
	})

	if !replaced && !(lostItsAge && missedChange) && !wentOn && !w.isBehindFloor(n, holder, origin.key) && (w.lapsed == eventSet{}) {
		w.failf("the entry of event %d is removed without a cause", origin.id)
	}
}

func (w *world) isBehindFloor(n, holder *node, key int) bool {
	return slices.ContainsFunc(w.events, func(e *event) bool {
		changes := (e.what == keyChanged) || (e.what == swept)
		trimmed := n.trimmed.has(e.id) || (n.trimmedUnclassed.has(e.id) && (key != classKey))

		return !holder.known.has(e.id) && ((changes && trimmed) || n.folds.has(e.id))
	})
}

// check holds every entry of a node against the truth.
func (w *world) check(i int) {
	n := &w.nodes[i]
	lost := w.lostWriters(n)

	for key, e := range n.entries {
		if e.origin == nil {
			continue
		}
		verdict := n.verdict(key)

		// A follower that has forgotten its Writer vouches for it no more.
		if verdict.Hidden && (len(lost) == 0) && (n.awaited.minus(n.forgotten) == n.awaited) {
			w.failf("node %d hides key %d, although every writer has a follower", i, key)
		}

		for _, c := range w.events {
			if !replaces(c, e.origin, false) || w.lapsed.has(c.id) {
				continue
			}

			// A Doubt spares what was begun after it, without a margin.
			outlastsFloor := n.hasFaded && (e.origin.begun > c.dot.Stamp)
			if n.known.has(c.id) && !verdict.Fades && !outlastsFloor {
				w.failf("node %d has the entry of event %d, although it knows event %d", i, e.origin.id, c.id)
			}

			if slices.Contains(lost, c.dot.Writer) && !verdict.Hidden && w.mustHide(n, c, e.origin) {
				w.failf("node %d shows the entry of event %d, although the writer of event %d is lost", i, e.origin.id, c.id)
			}
		}
	}
}

// mustHide tells whether a lost Writer's change came after an entry, and before any owner served in its place.
// Only right clocks can tell that.
func (w *world) mustHide(n *node, change, origin *event) bool {
	began, hasBegun := w.doubtBegan[change.dot.Writer]
	forgotten := change.dot.Writer.Since <= n.horizon

	return change.past.has(origin.id) && (!hasBegun || (change.at < began)) && !w.wrongClocks && !forgotten
}
