package reconcile

// usualSize is enough bytes for most encodings of the inventory. A buffer that had to grow would hold
// megabytes twice.
func (r *Inventory) usualSize() int {
	size := 1024 + 24*len(r.Lost) + 32*len(r.Absent)
	for _, p := range r.All() {
		size += 76 + 6*len(p.Handovers) + 20*len(p.Terms) + 60*len(p.Gaps) + 13*len(p.Changes.Keys) + 16*len(p.Voided)
		size += 14*len(p.Changes.Renewals) + 30*len(p.Lags)
		for _, rest := range p.Remainders {
			size += 24 + 4*(len(rest.Changed)+len(rest.Only))
		}
		for _, u := range p.Unfetched {
			size += 40 + 4*u.Len()
		}
	}
	return size
}
