package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// An audit waits until the sites have settled (check 3), reads every key (checks 1 and 2), and
// holds status (check 4) and each node's figures (check 5) against what it knows.

const (
	// settleWithin is how long a site may take after the last act. Joins and drains take turns.
	settleWithin = 4 * time.Minute
	// reportLag is how long after a cut the figures of a member may still be missing from status.
	reportLag = 3 * time.Second
	// hotLost and coldLost are the shares that a full cache may lose between two audits: of the
	// hot set whatever the operators do, and of the rest if they only restart nodes with directories.
	hotLost  = 0.05
	coldLost = 0.03

	checkedCopies = "checked: copies that must outlive their owner"
)

// coldKeys is what the last audit found of the keys that fill a site.
type coldKeys struct {
	count  int
	among  string // the machines that ran, with their slots
	spoilt bool   // something has happened since that may cost them
}

// settle waits until every site that the world leaves in peace is calm.
func (w *world) settle() {
	restless := func(s *site) bool { return len(s.running()) > 0 && !w.troubled(s) && !w.calm(s) }
	if w.await(settleWithin, func() bool { return !slices.ContainsFunc(w.sites, restless) }) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.sites {
		if restless(s) {
			w.report("unsettled", "%s has not settled within %v: %s", s.name, settleWithin, s.describe())
		}
	}
}

func (s *site) describe() string {
	var lines []string
	for _, p := range s.running() {
		gained, lost := p.node.Barrier().Progress()
		lines = append(lines, fmt.Sprintf("%s has %d members, waits for %d slots, has to give up %d, imports %d %s",
			p, p.node.View().Len(), gained, lost, p.node.Transfer().WindowsOpen(), p.ending))
	}
	return strings.Join(lines, "; ")
}

// awaitStops waits until the processes that were told to stop have ended.
func (w *world) awaitStops() {
	stopping := func(p *process) bool { return p.ending != "" }
	if !w.await(settleWithin, func() bool { return !slices.ContainsFunc(w.all(), stopping) }) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if all := w.all(); slices.ContainsFunc(all, stopping) {
			p := all[slices.IndexFunc(all, stopping)]
			w.report("unsettled", "%s has not ended within %v: %s", p, settleWithin, p.machine.site.describe())
		}
	}
}

func (w *world) audit() (done bool) {
	w.settle()
	for _, s := range w.sites {
		entry := w.entry([]string{s.name})
		if entry == nil || w.failed() {
			continue
		}
		done = true
		reads := w.each(entry, w.keys, getOf)
		w.mu.Lock()
		calm := w.calm(s)
		if calm {
			w.checkSlots(s)
			w.checkKept(s, reads)
			for _, p := range s.running() {
				w.checkBounds(p)
			}
		}
		w.mu.Unlock()
		if calm {
			w.checkCold(entry)
			w.checkStatus(entry)
		}
	}
	return done
}

// checkStates holds a process to the table of a slot's states. w.mu is held.
func (w *world) checkStates(p *process) {
	p.node.Barrier().With(func(b *handoff.Barrier) {
		if err := b.Check(); err != nil {
			w.report("state", "%s: %v", p, err)
		}
	})
}

func (w *world) checkSlots(s *site) {
	running := s.running()
	for slot := range uint16(ring.Slots) {
		servers := 0
		for _, p := range running {
			if p.node.Serving(slot) {
				servers++
			}
		}
		if servers != 1 {
			w.report("unsettled", "slot %d is served by %d nodes of %s", slot, servers, s.name)
			return
		}
	}
}

// checkKept holds the reads of all keys against what the site has to have.
func (w *world) checkKept(s *site, reads []operation) {
	var missing []*key
	owed, kept := 0, 0
	for _, op := range reads {
		if !op.ok() {
			w.report("unsettled", "GET %s fails on %s although %s has settled: %s", op.key.name, op.by, s.name, op.reply.Text())
			return
		}
		v, why := w.owed(op.key, s)
		if !op.reply.IsNull() {
			w.countFound(s, v, why)
		}
		if v != nil {
			owed++
		}
		switch found := !op.reply.IsNull(); {
		case found && v != nil:
			v.filed = false
		case found && (why == lostUncopied) && (op.key.latest(s).excuse == noExcuse):
			kept++
		case !found && v != nil && s.aged:
			w.result.Counts["excused, lost: "+lostTwinAged.String()]++
		case !found && v != nil:
			missing = append(missing, op.key)
		case !found && why != noExcuse:
			w.result.Counts["excused, lost: "+why.String()]++
		}
	}
	w.result.Counts["checked: keys that must be there"] += owed
	if len(missing) == 0 {
		return
	}
	// Keys that are back from a file belong to the hot set, even while they would be allowed to miss.
	hotSet := owed + kept
	if s.filled > 0 && !w.classes && float64(len(missing)) <= hotLost*float64(hotSet)+2 {
		for _, k := range missing {
			k.latest(s).excuse = lostEvicted
		}
		return
	}
	k := missing[0]
	v := k.latest(s)
	w.reportKey(k, "lost", "%d of %d keys of %s are gone without a cause, such as %s of slot %d, which got its value at %s on %s",
		len(missing), hotSet, s.name, k, k.slot, w.stamp(v.from), v.by)
}

// countFound counts a value that an audit has found, and whether it could have been gone without a finding.
func (w *world) countFound(s *site, owed *change, why excuse) {
	w.result.Found++

	switch {
	case owed != nil && !s.aged:
		if owed.promoted {
			w.result.Counts[checkedCopies]++
		}
		return
	case owed != nil:
		w.result.Counts["unchecked: "+lostTwinAged.String()]++
	case why != noExcuse:
		w.result.Counts["unchecked: "+why.String()]++
	default:
		w.result.Counts["unchecked: its last change is uncertain, undone, or from the twin"]++
	}
	w.result.Unchecked++
}

// checkCold counts the keys that fill a site.
func (w *world) checkCold(entry *process) {
	s := entry.machine.site
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.filled == 0 || s.awaitsFiles() {
		return
	}
	now := coldKeys{spoilt: s.mayFade()}
	for _, p := range s.running() {
		self, _ := p.node.View().Index(p.node.ID())
		now.among += fmt.Sprint(p.machine.name, p.node.View().OwnedBy(self))
		now.count += int(p.node.Introspect().Stats().Keys.Served)
	}
	before := s.cold
	s.cold = now
	// A twin's samples warm some of these keys, and then they displace colder ones when they move.
	if before.spoilt || before.among != now.among || s.aged || len(w.link.added) > 0 {
		return
	}
	w.result.Counts["checked: full caches"]++
	if float64(now.count+len(w.keys)) < (1-coldLost)*float64(before.count) {
		w.report("lost", "%s was full with %d keys, and has %d with the same nodes", s.name, before.count, now.count)
	}
}

func (s *site) fades() bool {
	return slices.ContainsFunc(s.running(), func(p *process) bool { return p.node.Barrier().Counts().Fading > 0 })
}

// checkStatus looks whether `cluster status` mentions what is going on.
func (w *world) checkStatus(entry *process) {
	s := entry.machine.site
	w.mu.Lock()
	healed := w.faults.healed
	w.mu.Unlock()
	if time.Since(healed) < reportLag {
		pass(reportLag - time.Since(healed))
	}
	w.mu.Lock()
	faded, cut := s.fades(), w.link.cut
	w.mu.Unlock()
	c := w.ask(entry, "RING", "STATUS")
	w.mu.Lock()
	defer w.mu.Unlock()
	if !c.ok() || len(w.faults.cuts) > 0 && cut.IsZero() {
		return
	}
	w.result.Counts["checked: status"]++
	suspects, _ := c.reply.Find("suspect") // it names them, and has none of their figures
	if faded && s.fades() && suspects.Int == 0 && !positive(c.reply, "fading") {
		w.report("untrue", "slots of %s fade, and its status does not say so", s.name)
	}
	if !cut.IsZero() && time.Since(cut) > dropWithin && !w.link.outage[s.index] && !mentions(c.reply, "down") {
		w.report("untrue", "the link of %s is down, and its status does not say so", s.name)
	}
}

// positive tells whether a field of a reply has a number above zero.
func positive(v resp.Value, field string) bool {
	counts, _ := v.Find(field)
	return slices.ContainsFunc(counts.Elems, func(e resp.Value) bool { return e.Int > 0 })
}

// mentions tells whether a reply has a word as one of its values.
func mentions(v resp.Value, word string) bool {
	return v.Text() == word || slices.ContainsFunc(v.Elems, func(e resp.Value) bool { return mentions(e, word) })
}

// checkBounds holds a node's figures against its limits. w.mu is held.
func (w *world) checkBounds(p *process) {
	st := p.node.Introspect().Stats()
	w.note("%s has %d entries, serves %d and has evicted %d", p, st.Keys.Stored, st.Keys.Served, st.Keys.Evicted)
	within := func(what string, is, limit int64) {
		w.result.Counts["checked: bounds"]++
		if is > limit {
			w.report("unbounded", "%s of %s is %d, the limit is %d", what, p, is, limit)
		}
	}
	within("the arena", st.Memory.Arena, p.memory)
	within("the list of changes", st.Handoff.ChangeLogKeys, st.Handoff.ChangeLogLimit)
	within("the memory of import windows", st.Memory.Windows, max(16<<20, p.memory/8))
	within("the memory of sessions", st.Sessions.BufferBytes, st.Sessions.BufferLimit)
	for _, l := range st.Links {
		within("the backlog of the link", l.OwedBytes, l.BacklogBytes)
	}
}

// finish heals the world, brings back every node that was stopped to come back, and audits. What
// is still old or about to go then has its ten minutes, and is audited again.
func (w *world) finish() {
	w.endBusy()
	if w.failed() {
		return
	}
	w.act = Act{Verb: "the end"}
	w.note("ACT the end")
	w.heal()
	w.discover(Act{})
	w.await(2*time.Hour, func() bool { return !slices.ContainsFunc(w.all(), (*process).frozen) })
	w.awaitStops()
	var stopped []string
	w.mu.Lock()
	for _, m := range w.named([]string{"east", "west"}) {
		if m.file != nil && m.seeds != seedsTrial && m.file.ending != endDrain {
			stopped = append(stopped, m.name)
		}
	}
	w.mu.Unlock()
	w.start(Act{Words: stopped})
	last := time.Now()
	w.audit()

	w.mu.Lock()
	open := slices.ContainsFunc(w.all(), func(p *process) bool {
		s := p.machine.site
		// Copies have to stay for good, whether or not a node admits that they fade.
		kept := w.keep && w.replicas > 0 && time.Since(s.lastHarm) < staleFor
		return !p.trial && (kept || s.fades() || s.oldSeen.After(last))
	})
	w.mu.Unlock()
	if open && !w.failed() {
		pass(staleFor + meetWithin + dropWithin)
		w.audit()
	}
}
