package reconcile

// format8 is Cluster.Ageless, Roster.Departures, and History.Saved of the parts that have been in a warm file.
func (c *coder) format8(r *Inventory) {
	saved := func(p Part) bool { return p.Saved != 0 }
	if !c.appendix(8, r.Roster.Cluster.Ageless || len(r.Roster.Departures) > 0 || r.Any(saved)) {
		return
	}
	c.flag(&r.Roster.Cluster.Ageless)
	list(c, &r.Roster.Departures, maxDepartures, func(d *Departure) {
		number(c, &d.Process)
		number(c, &d.SeenBy)
		c.time(&d.At)
	})
	for _, p := range c.eachPart(r) {
		if p.Restored != 0 {
			c.time(&p.Saved)
		}
	}
}
