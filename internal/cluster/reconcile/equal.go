package reconcile

import "slices"

// Equal compares every field. It uses no reflection, since requests wait while it runs for each slot that opens.
func (h *History) Equal(o *History) bool {
	return h.Born == o.Born && h.Restored == o.Restored && h.Saved == o.Saved && h.Private == o.Private && h.Brought == o.Brought &&
		slices.Equal(h.Terms, o.Terms) && slices.EqualFunc(h.Gaps, o.Gaps, Gap.equal) && slices.Equal(h.Handovers, o.Handovers) &&
		slices.Equal(h.Given, o.Given) && slices.Equal(h.Voided, o.Voided) && slices.Equal(h.After, o.After) &&
		h.Unverified.equal(o.Unverified) && h.Filed.equal(o.Filed) && slices.EqualFunc(h.FiledLater, o.FiledLater, Filed.equal)
}

func (g Gap) equal(o Gap) bool {
	x := g.Trail
	y := o.Trail
	if (x != nil) && (y != nil) && (x.Floor == y.Floor) && (x.Second == y.Second) && slices.Equal(x.Keys, y.Keys) {
		o.Trail = g.Trail
	}

	return g == o
}

func (u Unverified) equal(o Unverified) bool {
	return u.Before == o.Before && u.Due == o.Due && slices.Equal(u.Stops, o.Stops)
}

func (f Filed) equal(o Filed) bool {
	if f.Ending == nil || o.Ending == nil {
		return f == o
	}

	return f.Until == o.Until && f.Process == o.Process && slices.Equal(f.Members, o.Members)
}
