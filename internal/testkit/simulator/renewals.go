package simulator

import (
	"slices"
	"strconv"
	"time"
)

// Clients that give keys a new TTL, as applications do with sessions. A renewal changes no value, so a
// key lists its renewals apart from its changes.

// forever is a TTL that outlasts every run.
const forever = 10_000 * time.Hour

// renew sends EXPIRE, GETEX or PERSIST for some keys.
func (w *world) renew(a Act) bool {
	entry := w.entry(a.Words)
	return entry != nil && w.renewAt(entry, w.some(w.number(a.Options["keys"], 100)))
}

// renewAt does nothing where clusters may be linked: a renewed copy does not outlast its owner's return there.
func (w *world) renewAt(entry *process, keys []*key) bool {
	if entry.trial || w.linkable || w.hasTwoSites() {
		return false
	}

	w.each(entry, keys, w.renewalOf)
	return true
}

func (w *world) renewalOf(k *key) operation {
	// Counters and collections keep their TTL when they are written, so theirs must never run out.
	op := operation{verb: opRenew, ttl: forever, call: &call{}}
	expires := k.use == useTTL || k.use == useLock
	if expires {
		op.ttl = lifetimes[w.rnd.IntN(len(lifetimes))]
	}
	seconds := strconv.Itoa(int(op.ttl.Seconds()))

	switch {
	case expires && w.rnd.IntN(4) == 0:
		op.ttl = 0
		op.args = []string{"PERSIST", k.name}
	case !k.isCollection() && w.rnd.IntN(2) == 0:
		op.args = []string{"GETEX", k.name, "EX", seconds}
	default:
		op.args = []string{"EXPIRE", k.name, seconds}
	}
	return op
}

// recordRenewal is record for a new TTL. w.mu is held.
func (w *world) recordRenewal(op operation, r *change) {
	k := op.key
	found := op.ok() && op.reply.Int == 1
	if r.what == "GETEX" && op.ok() && !op.reply.IsNull() {
		found = true
		w.checkAge(k, op.reply.Text(), op.call)
	}

	// PERSIST gives the same answer for a key without a TTL as for none.
	if op.ok() && !found && r.what != "PERSIST" {
		w.checkAbsence(k, op.call, r.what+" has missed a key")
	}
	if !found && !op.unsure {
		return
	}

	r.shortens = k.mayShorten(r)
	k.noteRival(r)
	w.noteStrangers(k, r)
	if v := k.lastWritten(r.site()); v != nil {
		w.classifyRenewal(k, v, r)
		if (v.excuse == noExcuse) && w.isBehindOverflow(r.by) {
			v.excuse = lostEvicted
		}
	}
	k.renewals = append(k.renewals, r)
}

// outlasts tells whether a new TTL certainly ends no sooner than that of an earlier write or renewal.
func (c *change) outlasts(earlier *change) bool {
	return (c.ttl == 0) || ((earlier.ttl != 0) && !c.from.Add(c.ttl).Before(earlier.to.Add(earlier.ttl)))
}

// mayShorten tells whether a new TTL may be the first one that a key has on its node, or a shorter one. That node
// has the last TTL that it has heard of, or any later one.
func (k *key) mayShorten(r *change) bool {
	stored := slices.DeleteFunc(slices.Clone(k.changes), func(c *change) bool { return c.value == "" })
	all := append(stored, k.renewals...)
	slices.SortStableFunc(all, func(a, b *change) int { return a.from.Compare(b.from) })

	for _, earlier := range slices.Backward(all) {
		if !r.outlasts(earlier) {
			return true
		}
		if earlier.sure && r.by.hasHeard(earlier) {
			break
		}
	}

	return false
}

// mayMiss tells whether the node of a renewal may not have heard of an earlier change. w.mu is held.
func (w *world) mayMiss(r, earlier *change) bool {
	s := r.site()
	apart := w.troubled(s) || !s.reconciled

	return apart && earlier.by != r.by && earlier.confirmed.IsZero() && !earlier.to.Before(s.synced)
}

// classifyRenewal compares a new TTL with all that the key may have had on that node. w.mu is held.
func (w *world) classifyRenewal(k *key, v, r *change) {
	earlier := append(k.renewalsOf(v), v)
	missed := func(e *change) bool { return w.mayMiss(r, e) }

	r.extends = !missed(v) && !slices.ContainsFunc(earlier, func(e *change) bool { return !r.outlasts(e) })
	r.contested = missed(v) || (slices.ContainsFunc(earlier, missed) && slices.ContainsFunc(earlier, r.outlasts))
	r.outranked = missed(v) || slices.ContainsFunc(earlier, func(e *change) bool { return e.shortens && missed(e) })
}

// renewalsOf lists the renewals that may have met a value.
func (k *key) renewalsOf(v *change) (out []*change) {
	for _, r := range k.renewals {
		if r.to.After(v.from) {
			out = append(out, r)
		}
	}
	return out
}

func (c *change) lifetime() time.Duration {
	if c.ttl == 0 {
		return forever
	}
	return c.ttl
}

// earliestDeadline returns from when a value may have expired.
func (w *world) earliestDeadline(k *key, v *change) time.Time {
	deadline := v.from.Add(v.lifetime())
	for _, r := range k.renewalsOf(v) {
		undone := slices.ContainsFunc(r.site().exits, func(e exit) bool { return e.mayUndo(r) })
		renewed := r.from.Add(r.lifetime())
		if (r.sure && !undone && !r.outranked) || renewed.Before(deadline) {
			deadline = renewed
		}
	}
	return deadline
}

// latestDeadline returns from when a read must not find a value.
func (w *world) latestDeadline(k *key, v *change, read *call) time.Time {
	deadline := v.to.Add(v.lifetime())
	// A command without a reply may be executed after those that follow it.
	unsureUntil := v.to

	for _, r := range k.renewalsOf(v) {
		renewed := r.to.Add(r.lifetime())
		binds := r.sure && !r.contested && !r.from.Before(unsureUntil) && w.excuseAge(r, read) == noExcuse
		if binds || renewed.After(deadline) {
			deadline = renewed
		}
		unsureUntil = maxTime(unsureUntil, r.to)
	}
	return deadline
}
