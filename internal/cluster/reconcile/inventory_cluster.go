package reconcile

// format7 is Roster.Cluster, Roster.Reached and a table of endings. The parts that have History.Brought, Voided,
// FiledLater, Handovers or Gaps follow, each after its index.
func (c *coder) format7(r *Inventory) {
	if !c.appendix(7, r.Roster.Cluster.ID != 0) {
		return
	}
	var marked []uint64
	endings := table[*Ending]{equal: sameEnding}
	for i := 0; i < r.Len() && !c.reading; i++ {
		p := r.open(i)
		if p.Brought != (Brought{}) || len(p.Voided)+len(p.FiledLater)+len(p.Handovers)+len(p.Gaps) > 0 {
			marked = append(marked, uint64(i))
		}
		for _, f := range p.FiledLater {
			endings.rowOf(f.Ending)
		}
	}
	c.cluster(&r.Roster.Cluster)
	c.ids(&r.Roster.Reached, maxMembers)
	list(c, &endings.rows, maxFiles*r.Len(), c.ending)
	c.markedParts(r, marked, func(p *Part) {
		h := &p.History
		c.admitted(h)
		for j := range h.Handovers {
			number(c, &h.Handovers[j].Ask)
			c.flag(&h.Handovers[j].Kept)
			c.flag(&h.Handovers[j].Mixed)
		}
		for j := range h.Gaps {
			c.flag(&h.Gaps[j].Mixed)
			number(c, &h.Gaps[j].Successor)
		}
		list(c, &h.FiledLater, maxFiles-1, func(f *Filed) {
			endings.code(c, &f.Ending)
			c.bad = c.bad || f.Ending == nil
			c.time(&f.Until)
		})
	})
}

// WithOnlySuccessor restores Gap.Successor in copies that a single process has held. A node that has never served a slot, like
// a replica of an unsharded cluster, knows no Cluster and so writes no format 7. Its taker would pass for the holder
// of the copies, and they would be judged by what that node's own ones had missed.
func (h History) WithOnlySuccessor() History {
	if (len(h.Terms) != 1) || !h.HasCopies() {
		return h
	}

	return h.HeldBy(h.Terms[0])
}

func (c *coder) cluster(k *Cluster) {
	number(c, &k.ID)
	c.bad = c.bad || k.ID == 0
	c.time(&k.Founded)
	number(c, &k.Dated)
	number(c, &k.Members)
	list(c, &k.Newcomers, maxNewcomers, c.newcomer)
	c.flag(&k.Private)
	c.flag(&k.Complete)
	c.flag(&k.Proven)
}

func (c *coder) newcomer(n *Newcomer) {
	number(c, &n.ID)
	c.time(&n.Met)
}

func (c *coder) admitted(h *History) {
	c.newcomer(&h.Brought.Newcomer)
	c.flag(&h.Brought.Several)
	list(c, &h.Voided, maxVoided, func(v *Voided) {
		number(c, &v.By)
		c.time(&v.At)
	})
}
