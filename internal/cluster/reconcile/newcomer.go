package reconcile

import (
	"cmp"
	"slices"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// What a newcomer did by itself was not meant for its host, and must remove nothing there. So each of its
// branches is admitted before it meets one of the host's: its flushes are voided, and so are its private
// changes, those from before it sought another cluster. A log thus only ever has changes that concern
// the whole cluster, and no merge needs to tell whose they were.
//
// Voided changes still concern the newcomer's own entries, which may be in the file of a stopped node. So the
// log keeps the time of the last of them, and entries keep the name of the newcomer that brought them.
// That limits the harm if the wrong side is taken for the newcomer.

// maxVoided bounds History.Voided.
const maxVoided = 4

// Brought marks the entries of a branch that has none of the host's. The zero value says nothing.
type Brought struct {
	Newcomer
	Several bool // the newcomer had more than one node
}

// Voided says that changes of a newcomer up to a time were taken out of a log.
type Voided struct {
	By uint64
	At int64
}

// Admit makes a branch of the cluster of from one of the cluster of host, if that has it as a newcomer.
// It returns the rules that this has met.
func (b *Branch) Admit(from, host *Roster) (rules Rules) {
	if from == nil {
		return 0
	}
	n, ok := host.Cluster.Newcomer(from.Cluster.ID)
	if !ok {
		return 0
	}
	several := from.size() > 1 || slices.ContainsFunc(from.Open, func(s Stop) bool { return len(s.Members) > 0 })
	if b.Entries > 0 {
		b.Brought = Brought{Newcomer{cmp.Or(b.Brought.ID, n.ID), n.Met}, several || b.Brought.Several}
	}
	last := b.Changes.LastFlush()
	if b.Changes.ForgetFlushes(never) {
		rules.add(RuleForeignFlush)
	}
	if private := lastChange(&b.Changes, b.Private); private != 0 {
		last = max(last, private)
		b.forgetChanges(private)
		rules.add(RulePrivate)
	}
	if last != 0 && several {
		b.Voided = joinVoided(b.Voided, []Voided{{n.ID, last}})
	}
	b.forgetHolders(b.Private)
	b.Private = 0
	return rules
}

// forgetChanges takes the changes up to a time out of the log.
func (b *Branch) forgetChanges(until int64) {
	c := &b.Changes
	c.Keys = slices.DeleteFunc(slices.Clone(c.Keys), func(k engine.Change) bool { return k.At <= until })
	c.Renewals = slices.DeleteFunc(slices.Clone(c.Renewals), func(r engine.Renewal) bool { return r.At <= until })
	c.Purges = forgetPurges(c.Purges, until)
	if c.Unlisted <= until {
		c.Unlisted = 0
	}
}

// forgetHolders lets the holders that vanished up to a time put no other branch in doubt.
func (h *History) forgetHolders(until int64) {
	if !slices.ContainsFunc(h.Gaps, func(g Gap) bool { return g.At <= until }) {
		return
	}
	*h = h.Without(func(g Gap) bool { return g.At <= until && g.Due == 0 })
	h.Gaps = slices.Clone(h.Gaps)
	for i := range h.Gaps {
		if g := &h.Gaps[i]; g.At <= until && !g.Copied {
			g.Holder = Term{}
		}
	}
}

// joinVoided returns the later time of each newcomer. It changes neither list.
func joinVoided(a, b []Voided) []Voided {
	if len(a) == 0 {
		return b
	}
	all := slices.Clone(a)
	for _, v := range b {
		if i := slices.IndexFunc(all, func(known Voided) bool { return known.By == v.By }); i >= 0 {
			all[i].At = max(all[i].At, v.At)
		} else {
			all = append(all, v)
		}
	}
	return all[max(0, len(all)-maxVoided):]
}

// voidedFor returns the last change of other that concerns only the entries which b's newcomer brought; or 0.
func (b *Branch) voidedFor(other *Branch) int64 {
	if i := slices.IndexFunc(other.Voided, func(v Voided) bool { return v.By == b.Brought.ID }); i >= 0 {
		return other.Voided[i].At
	}
	return 0
}

// isNewTo tells whether a newcomer has brought the entries of b, and not those of o.
func (b *Branch) isNewTo(o *Branch) bool { return b.Brought.ID != 0 && o.Brought.ID == 0 }

// givesWay tells whether b is a newcomer's, and would put the entries of its host in doubt. A warm file
// does if it waits for the newcomer's other nodes or would wait for a holder that the host has lost, or if the
// slot withholds already.
func givesWay(now int64, b *Branch, branches []Branch) bool {
	if b.Brought.ID == 0 || b.doubtedBefore() == 0 {
		return false
	}
	unlisted := func(g Gap) bool { return g.Due != 0 && !g.Withheld && g.Holder.Process == 0 && g.Since == 0 }
	fades := slices.ContainsFunc(b.Gaps, unlisted) // other gaps may yet be closed
	return slices.ContainsFunc(branches, func(o Branch) bool {
		awaited := func(g Gap) bool { return b.Withheld(0) != 0 && b.predates(g, now) }
		harmed := fades || b.Brought.Several || !o.Stored && o.Withheld(0) != 0 || slices.ContainsFunc(o.Gaps, awaited)
		return harmed && b.isNewTo(&o) && (o.Entries > 0 || len(o.Gaps) > 0)
	})
}

// hidesHostInVain tells whether b is from the file of a newcomer without other nodes, and meets entries that its host is serving.
// That file has nobody to wait for, but it counts as verified only a moment later, and would hide those entries until then.
func (b *Branch) hidesHostInVain(branches []Branch) bool {
	serves := func(o Branch) bool { return o.Live && (o.Entries > 0) && b.isNewTo(&o) }

	return !b.Brought.Several && slices.ContainsFunc(branches, serves)
}

// giveWay lets the entries of b go that are in doubt. What clients have written since is the host's.
func (f *Result) giveWay(b *Branch) {
	f.keepOnly(b, max(b.doubtedBefore(), b.Restored), false)
	f.Rules.add(RuleGivesWay)
	b.Brought = Brought{}
	b.clearDoubts()
}

// broughtOf is History.Brought of the entries that stay.
func broughtOf(branches []Branch, results []Result) (all Brought) {
	for i := range branches {
		switch b := branches[i].Brought; {
		case results[i].Drop:
		case b.ID == 0:
			return Brought{}
		default:
			all = Brought{Newcomer{cmp.Or(all.ID, b.ID), max(all.Met, b.Met)}, all.Several || b.Several}
		}
	}
	return all
}

// privateOf is until when the union of the logs is private.
func privateOf(branches []Branch) (until int64) {
	public := int64(never) // the first change that is not
	for i := range branches {
		switch b := &branches[i]; {
		case !b.hasChanges():
		case b.Private == 0:
			public = min(public, firstChange(&b.Changes, 0))
		default:
			until, public = max(until, b.Private), min(public, firstChange(&b.Changes, b.Private))
		}
	}
	return min(until, public-1)
}
