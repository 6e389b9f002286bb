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
	lost   Writer // of one that ends the wait for a Writer
}

func isAny(*event) bool { return true }

func isRenewal(e *event) bool { return e.what == keyRenewed }

func (e *event) isWriteOff() bool { return e.lost != Writer{} }

// spares tells whether e writes off a Writer of which the holder has met a follower.
func (e *event) spares(holder *node) bool {
	return e.isWriteOff() && !holder.known.has(e.id) && holder.followers.has(int(e.lost.Process))
}

// maySpare tells whether e writes off a Writer behind the holder's horizon. It cannot tell if it has followed that.
func (e *event) maySpare(holder *node) bool {
	return e.isWriteOff() && !holder.known.has(e.id) && (e.lost.Since <= holder.horizon)
}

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
	ageless                   eventSet // those whose records went with their whole log, under a later floor
	folds                     eventSet // the ticks and renewals at which a floor stands for all before them
	forgotten                 eventSet // Writers
	horizon                   Stamp

	awaited, followers eventSet // Writers that it knows to have served, and those of which it has met a follower
	shown              eventSet // awaited Writers whose entries may be served
	faded              eventSet // changes and folds whose floors were turned into a Doubt, here or where it has learned
}

// happen notes what an owner has just done.
func (w *world) happen(n *node, e event) *event {
	e.id = len(w.events)
	e.dot = Dot{n.owner, n.history.Position().Last(n.owner)}
	e.at = w.now
	e.past = n.known

	w.events = append(w.events, &e)
	n.known.add(e.id)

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

	had := n.known
	for _, e := range w.events {
		if w.isNews(e, source, n) {
			had.remove(e.id)
		}
	}

	n.trimmed = n.trimmed.union(source.trimmed.minus(had))
	n.trimmedUnclassed = n.trimmedUnclassed.union(source.trimmedUnclassed.minus(had))
	n.folds = n.folds.union(source.folds.minus(had))
	n.ageless = n.ageless.union(source.ageless.minus(had))
	n.forgotten = n.forgotten.union(source.forgotten)
	n.known = n.known.union(source.known)
	n.horizon = max(n.horizon, source.horizon)

	n.awaited = n.awaited.union(source.awaited)
	n.followers = n.followers.union(source.followers)
	n.shown = n.shown.union(source.shown)
	n.faded = n.faded.union(source.faded)
}

// meetInTakeover is meet for a source that is smaller than those before it. Its floors fade if it is behind one too.
func (w *world) meetInTakeover(n *node, source node) {
	floors := w.floorsAbove(n, &source)
	if (floors != eventSet{}) && (w.floorsAbove(&source, n) != eventSet{}) {
		n.faded = n.faded.union(floors).union(source.ageless.minus(n.known))
	}

	w.meet(n, &source)
}

// isNews tells whether n has an event that a holder lacks. If a Writer has gone on beyond the horizon behind which the
// holder has left it, its earlier events count once more.
func (w *world) isNews(e *event, n, holder *node) bool {
	switch {
	case !n.known.has(e.id):
		return false
	case !holder.known.has(e.id):
		return true
	case e.dot.Stamp > holder.horizon:
		return false
	}

	return (w.lastStampOf(e.dot.Writer, holder) <= holder.horizon) && (w.lastStampOf(e.dot.Writer, n) > holder.horizon)
}

// floorsAbove returns the events that a holder lacks, and for which n has a floor.
func (w *world) floorsAbove(holder, n *node) (floors eventSet) {
	for _, e := range w.events {
		if n.hasAsFloor(e, 0) && w.isNews(e, n, holder) {
			floors.add(e.id)
		}
	}

	return floors
}

// hasAsFloor tells whether a floor that concerns a key stands for an event.
func (n *node) hasAsFloor(e *event, key int) bool {
	changes := (e.what == keyChanged) || (e.what == swept)
	trimmed := n.trimmed.has(e.id) || (n.trimmedUnclassed.has(e.id) && (key != classKey))

	return (changes && trimmed) || n.folds.has(e.id)
}

// handedOn returns a holder's entry that has stayed at n.
func (w *world) handedOn(n, holder *node, key int) entry {
	e := holder.entries[key]
	for _, c := range w.events {
		if n.known.has(c.id) && (c.spares(holder) || c.maySpare(holder)) {
			e.spared.add(c.id)
		}
	}

	return e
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

// hasLapsed tells whether a change of a key was lost behind a horizon.
func (w *world) hasLapsed(key int) bool {
	return slices.ContainsFunc(w.events, func(e *event) bool { return w.lapsed.has(e.id) && e.concerns(key) })
}

// lastStampOf returns the stamp of the last event of a Writer that a node knows.
func (w *world) lastStampOf(writer Writer, n *node) Stamp {
	last := writer.Since
	for _, e := range w.events {
		if (e.dot.Writer == writer) && n.known.has(e.id) {
			last = e.dot.Stamp
		}
	}

	return last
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

	// A renewal of any key will do, since a floor of renewals names none.
	mayBeRenewed := slices.ContainsFunc(w.events, func(r *event) bool { return isRenewal(r) && w.isNews(r, n, holder) })
	if verdict.Renewed && !mayBeRenewed {
		w.failf("key %d counts as renewed, although its holder has missed no renewal", key)
	}

	for _, r := range w.events {
		missed := (r.what == keyRenewed) && (r.key == key) && n.known.has(r.id) && !holder.known.has(r.id)
		if missed && r.past.has(e.origin.id) && !verdict.Renewed && !w.lapsed.has(r.id) && !w.hasFadedOver(n, r) {
			w.failf("nothing tells that key %d was renewed by event %d", key, r.id)
		}
	}

	return true
}

// checkLoss accepts the loss of an entry only for a change, or for a floor that its holder is really behind.
func (w *world) checkLoss(n, holder *node, origin *event) {
	replaced := slices.ContainsFunc(w.events, func(c *event) bool {
		spared := holder.entries[origin.key].spared.has(c.id) || (c.spares(holder) && !c.maySpare(holder))

		return n.known.has(c.id) && replaces(c, origin, true) && !spared
	})

	// Without its record, an entry no longer counts as clearly later.
	lostItsAge := slices.ContainsFunc(w.events, func(c *event) bool {
		begins := (c.what == keyChanged) && (c.key == origin.key) && (c.dot.Stamp == origin.begun)

		return begins && holder.trimmed.union(holder.trimmedUnclassed).union(holder.ageless).has(c.id)
	})

	missed := slices.ContainsFunc(w.events, func(c *event) bool {
		if !w.isNews(c, n, holder) {
			return false
		}

		concerns := c.concerns(origin.key) && !(c.spares(holder) && !c.maySpare(holder))
		isFloor := n.hasAsFloor(c, origin.key)
		isRecent := origin.begun < c.dot.Stamp+ClearlyLater
		countsAgain := holder.known.has(c.id)

		return (isFloor && (isRecent || lostItsAge)) || (concerns && (countsAgain || lostItsAge))
	})

	if !replaced && !missed {
		w.failf("the entry of event %d is removed without a cause", origin.id)
	}
}

// hasFadedOver tells whether a floor that stood for an event was turned into a Doubt.
func (w *world) hasFadedOver(n *node, e *event) bool {
	return slices.ContainsFunc(w.events, func(f *event) bool { return n.faded.has(f.id) && ((f == e) || f.past.has(e.id)) })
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

		if verdict.Fades && (n.faded == eventSet{}) && (n.shown == eventSet{}) {
			w.failf("node %d lets key %d fade without a cause", i, key)
		}

		for _, c := range w.events {
			if !replaces(c, e.origin, false) || w.lapsed.has(c.id) || e.spared.has(c.id) {
				continue
			}

			// A Doubt spares what was begun after it, without a margin.
			mayStay := w.hasFadedOver(n, c) && (verdict.Fades || (e.origin.begun > c.dot.Stamp))
			if n.known.has(c.id) && !mayStay {
				w.failf("node %d has the entry of event %d, although it knows event %d", i, e.origin.id, c.id)
			}

			inDoubt := verdict.Hidden || (verdict.Fades && n.shown.has(int(c.dot.Writer.Process)))
			if slices.Contains(lost, c.dot.Writer) && !inDoubt && w.mustHide(n, c, e.origin) {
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
