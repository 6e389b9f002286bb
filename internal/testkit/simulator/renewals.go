package simulator

import (
	"cmp"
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
	if v := k.latest(r.site()); v != nil {
		w.classifyRenewal(k, v, r)
		v.excuse = cmp.Or(v.excuse, w.excuseRenewal(k, v, r, found))
	}
	if found || op.unsure {
		k.renewals = append(k.renewals, r)
	}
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
	outlasts := func(e *change) bool { return r.ttl == 0 || (e.ttl != 0 && !r.from.Add(r.ttl).Before(e.to.Add(e.ttl))) }
	missed := func(e *change) bool { return w.mayMiss(r, e) }

	r.extends = !missed(v) && !slices.ContainsFunc(earlier, func(e *change) bool { return !outlasts(e) })
	r.contested = missed(v) || (slices.ContainsFunc(earlier, missed) && slices.ContainsFunc(earlier, outlasts))
}

// excuseRenewal returns why a new TTL may cost a key its value. One that found it up to date may not. Neither may
// one that extends its life, if its node has missed only others of that kind.
func (w *world) excuseRenewal(k *key, v, r *change, found bool) excuse {
	s := r.site()
	apart := w.troubled(s) || !s.reconciled
	if !found && (apart || v.filed) {
		return lostRenewedAbsent
	}

	conflicts := func(earlier *change) bool { return w.mayMiss(r, earlier) && !(r.extends && earlier.extends) }
	if conflicts(v) || slices.ContainsFunc(k.renewalsOf(v), conflicts) {
		return lostRenewedBehind
	}
	return noExcuse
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
		if (r.sure && !undone) || renewed.Before(deadline) {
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
