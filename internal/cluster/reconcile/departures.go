package reconcile

import "slices"

// A wall clock that was set back in a stop makes a warm file seem later than it is. Nodes that kept running know
// better: a process that did not suspect a member had stopped when that member saw it depart.

// maxDepartures bounds Roster.Departures.
const maxDepartures = 128

// Departure says when a process left the members of another.
type Departure struct {
	Process, SeenBy uint64
	At              int64
}

// WithDepartures returns r with further departures. If one process saw another depart twice, the later time counts.
func (r Roster) WithDepartures(more ...Departure) *Roster {
	all := slices.Clone(r.Departures)
	for _, d := range more {
		same := func(known Departure) bool { return known.Process == d.Process && known.SeenBy == d.SeenBy }
		switch i := slices.IndexFunc(all, same); {
		case i < 0:
			all = append(all, d)
		case d.At > all[i].At+clearlyLater: // less is the time that the news took
			all[i].At = d.At
		}
	}
	r.Departures = all[max(0, len(all)-maxDepartures):]
	return &r
}

// WithoutDepartures returns r without the departures of processes that are running after all.
func (r *Roster) WithoutDepartures(running func(process uint64) bool) *Roster {
	void := func(d Departure) bool { return running(d.Process) }
	if !slices.ContainsFunc(r.Departures, void) {
		return r
	}
	next := *r
	next.Departures = slices.DeleteFunc(slices.Clone(r.Departures), void)
	return &next
}

// CorrectTimes moves the times of a branch from a warm file back, if a roster proves that its stop was earlier than
// it seems. It tells whether it has.
func (b *Branch) CorrectTimes(r *Roster) bool {
	if b.stop() == nil && !b.servedAlone() {
		return false
	}
	end, late := b.Saved+1, int64(0)
	for _, d := range r.Departures {
		if d.Process == b.Roster.Last.Process && slices.Contains(b.Roster.Ending().Members, d.SeenBy) {
			late = max(late, end-d.At)
		}
	}
	if late <= clearlyLater { // one that leaves in good order saves a moment afterwards
		return false
	}
	b.moveTimes(func(at *int64) {
		if *at != 0 && *at <= end {
			*at = max(*at-late, 1)
		}
	})
	return true
}

// servedAlone tells whether b has come out of the warm file of its holder, and has met no other branch since.
func (b *Branch) servedAlone() bool {
	n := len(b.Terms)
	return b.Roster != nil && b.Restored != 0 && n >= 2 && b.Terms[n-2] == Final(b.Roster.Last.Process)
}

// moveTimes calls move for each time at which something has happened to b. It changes nothing that b shares.
func (b *Branch) moveTimes(move func(at *int64)) {
	b.moveChanges(move)
	b.Gaps, b.Voided = slices.Clone(b.Gaps), slices.Clone(b.Voided)
	b.Handovers, b.Given = slices.Clone(b.Handovers), slices.Clone(b.Given)
	for _, at := range []*int64{&b.Born, &b.Saved, &b.Unverified.Before, &b.Brought.Met} {
		move(at)
	}
	for i := range b.Changes.Keys {
		move(&b.Changes.Keys[i].Written)
	}
	for i := range b.Gaps {
		move(&b.Gaps[i].At)
		move(&b.Gaps[i].Since)
	}
	for i := range b.Voided {
		move(&b.Voided[i].At)
	}
	for i := range b.Handovers {
		move(&b.Handovers[i].At)
	}
	for i := range b.Given {
		move(&b.Given[i].At)
	}
}

// moveChanges is moveTimes for the times of changes, and those that say where they come from.
func (b *Branch) moveChanges(move func(at *int64)) {
	c := &b.Changes
	c.Keys, c.FlushedDBs, c.Purges = slices.Clone(c.Keys), slices.Clone(c.FlushedDBs), slices.Clone(c.Purges)
	b.FiledLater = slices.Clone(b.FiledLater)
	for _, at := range []*int64{&c.Unlisted, &c.Flushed, &b.Private, &b.Filed.Until} {
		move(at)
	}
	for i := range c.Keys {
		move(&c.Keys[i].At)
	}
	c.Renewals = slices.Clone(c.Renewals)
	for i := range c.Renewals {
		move(&c.Renewals[i].At)
	}
	b.Lags = slices.Clone(b.Lags)
	for i := range b.Lags {
		move(&b.Lags[i].Since)
	}
	for i := range c.FlushedDBs {
		move(&c.FlushedDBs[i].At)
	}
	for i := range c.Purges {
		move(&c.Purges[i].At)
	}
	for i := range b.FiledLater {
		move(&b.FiledLater[i].Until)
	}
}
