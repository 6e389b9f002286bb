package reconcile

import (
	"slices"

	"github.com/ringcache/ringcache/internal/protocol/dbkey"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Format 9 lets renewed entries outlive a return. In format 1, a part's renewals stand behind its changes and look like
// them, so that is what an earlier release takes them for. It does not see the remainders that it would misread.

// maxLags bounds Branch.Lags.
const maxLags = 8

func (r Remainder) needsFormat9() bool { return r.Only != nil || len(r.Purged) > 0 }

func (p *Part) needsFormat9() bool {
	return len(p.Changes.Renewals) > 0 || len(p.Lags) > 0 || slices.ContainsFunc(p.Remainders, Remainder.needsFormat9) ||
		slices.ContainsFunc(p.Gaps, func(g Gap) bool { return g.Heard != 0 })
}

// listedKeys is the changes and renewals of a part in format 1.
func (c *coder) listedKeys(log *engine.Changes) {
	if c.reading {
		list(c, &log.Keys, len(c.buf)/6, c.change)
		return
	}

	number(c, new(uint64(log.Len())))
	for i := range log.Keys {
		c.change(&log.Keys[i])
	}
	for _, r := range log.Renewals {
		c.change(&engine.Change{Fingerprint: r.Fingerprint, At: r.At})
	}
}

func (c *coder) change(k *engine.Change) {
	c.fingerprint(&k.Fingerprint)
	c.flag(&k.Blind)
	c.time(&k.At)
	c.time(&k.Written)
}

// format9 names the parts that need it, and gives each its renewals, its lags, Heard of its gaps, and its further remainders.
func (c *coder) format9(r *Inventory) {
	var marked []uint64
	for i, p := range r.All() {
		if !c.reading && p.needsFormat9() {
			marked = append(marked, uint64(i))
		}
	}
	if !c.appendix(9, marked != nil) {
		return
	}

	c.markedParts(r, marked, func(p *Part) {
		c.renewals(&p.Changes)
		list(c, &p.Lags, maxLags, c.lag)
		for j := range p.Gaps {
			number(c, &p.Gaps[j].Heard)
		}
		c.narrowRemainders(p)
	})
}

// renewals is the deadline of each. Their number tells a reader how many of the last changes they are.
func (c *coder) renewals(log *engine.Changes) {
	c.bad = c.bad || (c.reading && log.Renewals != nil) // the part is named twice
	list(c, &log.Renewals, len(log.Keys), func(r *engine.Renewal) { c.time(&r.Deadline) })
	if !c.reading || c.bad {
		return
	}

	changes := len(log.Keys) - len(log.Renewals)
	for i, k := range log.Keys[changes:] {
		log.Renewals[i].Fingerprint = k.Fingerprint
		log.Renewals[i].At = k.At
	}

	log.Keys = log.Keys[:changes]
	if changes == 0 {
		log.Keys = nil
	}
}

func (c *coder) lag(l *Lag) {
	number(c, &l.Owner)
	number(c, &l.Holder)
	c.time(&l.Since)
	list(c, &l.Flushed, dbkey.MaxDatabases, c.database)
	c.flag(&l.Keys.Coarse)
	list(c, &l.Keys.Words, len(c.buf)/4, c.fingerprint)
	list(c, &l.Posted, len(c.buf)/5, func(p *Posted) {
		c.fingerprint(&p.Fingerprint)
		number(c, &p.Stamp)
	})

	unusable := (l.Keys.Coarse && len(l.Keys.Words) == 0) || (!l.Keys.Coarse && !slices.IsSorted(l.Keys.Words))
	c.bad = c.bad || unusable
}

// narrowRemainders is those that formats 1 and 3 have left out.
func (c *coder) narrowRemainders(p *Part) {
	var narrow []Remainder
	if !c.reading {
		narrow = slices.DeleteFunc(slices.Clone(p.Remainders), func(r Remainder) bool { return !r.needsFormat9() })
	}

	list(c, &narrow, MaxRemainders-len(p.Remainders), c.narrowRemainder)
	if c.reading {
		p.Remainders = append(p.Remainders, narrow...)
	}
}

func (c *coder) narrowRemainder(r *Remainder) {
	c.term(&r.Holder)
	list(c, &r.Changed, len(c.buf)/4, c.fingerprint)
	list(c, &r.Flushed, dbkey.MaxDatabases, c.database)
	list(c, &r.Purged, len(c.buf), c.prefix)

	narrowed := r.Only != nil
	c.flag(&narrowed)
	if !narrowed {
		c.bad = c.bad || len(r.Purged) == 0
		return
	}

	if c.reading {
		r.Only = []uint32{}
	}
	list(c, &r.Only, len(c.buf)/4, c.fingerprint)
}
