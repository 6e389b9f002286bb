package reconcile

import "slices"

// format10 names the parts whose holders had not finished fetching them, or whose copies were whole. An earlier release
// does not read it, and merges them like any others.
func (c *coder) format10(r *Inventory) {
	var marked []uint64
	for i, p := range r.All() {
		if !c.reading && ((len(p.Unfetched) > 0) || slices.ContainsFunc(p.Lags, func(l Lag) bool { return l.Whole })) {
			marked = append(marked, uint64(i))
		}
	}
	if !c.appendix(10, marked != nil) {
		return
	}

	c.markedParts(r, marked, func(p *Part) {
		list(c, &p.Unfetched, MaxUnfetched, c.unfetched)
		for j := range p.Lags {
			c.flag(&p.Lags[j].Whole)
		}
	})
}

func (c *coder) unfetched(u *Unfetched) {
	c.term(&u.Owner)
	number(c, &u.Keeper)
	c.time(&u.Since)
	list(c, &u.Rejected, len(c.buf)/4, c.fingerprint)

	narrowed := u.Only != nil
	c.flag(&narrowed)
	if !narrowed {
		return
	}

	if c.reading {
		u.Only = []uint32{}
	}
	list(c, &u.Only, len(c.buf)/4, c.fingerprint)
}
