package absence

import "time"

// NoteSilent says that a member was taken for dead because it is silent. Nothing proves that its process has ended.
func (r *Record) NoteSilent(id string) {
	r.change(func(l *List) {
		if i := l.index(id); (i >= 0) && ((*l)[i].Reason == Crashed) {
			(*l)[i].Silent = true
		}
	})
}

// MayBeServing tells whether the member may be running on the other side of a cut. After KeptFor nobody expects that.
func (e Entry) MayBeServing(now time.Time) bool {
	return e.Silent && e.MayReturn() && (now.Sub(e.Since) < KeptFor)
}

// Outnumbers tells whether so many members that hear each other are no majority beside those that may be serving.
// Two nodes need none, or neither could stand in for the other.
func (l List) Outnumbers(present int, now time.Time) bool {
	var last time.Time
	silent := 0
	for _, e := range l {
		if !e.MayBeServing(now) {
			continue
		}

		silent++
		if e.Since.After(last) {
			last = e.Since
		}
	}

	// Whoever was seen to stop since then was on this side. Its restart must not make a minority of the rest.
	for _, e := range l {
		if !e.Silent && e.MayReturn() && e.Since.After(last) {
			present++
		}
	}

	return (silent >= present) && (silent+present > 2)
}
