package reconcile

import (
	"math"
	"slices"
	"time"

	"github.com/ringcache/ringcache/internal/storage/engine"
)

// Entries that may be out of date are in doubt, and go unless the doubt is cleared in time.
// After a crash or a split they are served meanwhile and fade, so that the database gets their
// misses gradually. Those from a warm file are withheld instead: an orderly stop must never
// yield an old value.

const (
	// FadeFor is how long an entry that may be out of date is served at most. It leaves a
	// margin to the ten minutes that users are promised.
	FadeFor = 10*time.Minute - 10*time.Second
	// Grace is how long fading waits for a process that may still bring the missing changes.
	Grace = 5 * time.Minute
	// HoldFor is how long entries are withheld at most: nearly as long as changes are listed.
	HoldFor = 59 * time.Minute
)

// Unverified marks the entries of warm files whose stops a Roster still awaits.
type Unverified struct {
	Stops  []uint64 // the processes that wrote them
	Before int64    // entries that were written from then on are not concerned
	Due    int64    // when the others must be gone; 0: there are none
}

func (u Unverified) join(o Unverified) Unverified {
	if u.Due == 0 || o.Due == 0 {
		return Unverified{slices.Concat(u.Stops, o.Stops), max(u.Before, o.Before), max(u.Due, o.Due)}
	}
	return Unverified{latest(u.Stops, math.MaxInt, o.Stops...), max(u.Before, o.Before), min(u.Due, o.Due)}
}

// Resumed returns the history with which a branch comes out of a warm file that was written at
// one time and is opened at another. Waiting begins anew, since nobody could come meanwhile.
func (h History) Resumed(stop uint64, written, now int64) History {
	h.Unverified = Unverified{latest(h.Unverified.Stops, math.MaxInt, stop), written + 1, now + HoldFor.Milliseconds()}
	h.Gaps = slices.Clone(h.Gaps)
	for i, g := range h.Gaps {
		if g.Withheld {
			h.Gaps[i].Due = now + FadeFor.Milliseconds()
		}
	}
	return h
}

// Verified returns h with its entries cleared, and true, if a roster awaits none of their stops.
func (h History) Verified(r *Roster, now int64) (History, bool) {
	if now >= h.Unverified.Due || slices.ContainsFunc(h.Unverified.Stops, r.Withholds) {
		return h, false
	}
	h.Unverified = Unverified{}
	return h, true
}

// Trusted returns h with nothing withheld, on an operator's word.
func (h History) Trusted() History {
	h.Unverified = Unverified{}
	return h.Without(func(g Gap) bool { return g.Withheld })
}

// clearDoubts follows the loss of all entries that were in doubt.
func (h *History) clearDoubts() {
	h.Unverified, h.Gaps = Unverified{}, slices.Clone(h.Gaps)
	for i, g := range h.Gaps {
		h.Gaps[i] = g.cleared()
	}
}

// Withheld returns the time before which entries are not served; 0: all are. That includes
// those whose fading should have ended while they lay in a file.
func (h *History) Withheld(now int64) (before int64) {
	if h.Unverified.Due != 0 {
		before = h.Unverified.Before
	}
	for _, g := range h.Gaps {
		if g.Due != 0 && (g.Withheld || g.Due <= now) {
			before = max(before, g.At)
		}
	}
	return before
}

// WroteAroundGap tells whether b has a write that is not known to be later than the end of a vanished holder.
func (b *Branch) WroteAroundGap() bool {
	var latest int64
	for _, g := range b.Gaps {
		if g.Holder.Process != 0 {
			latest = max(latest, g.At)
		}
	}

	return slices.ContainsFunc(b.Changes.Keys, func(c engine.Change) bool { return (c.Written != 0) && (c.Written < latest) })
}

// doubtedBefore returns the time before which entries fade or are withheld; 0: none are.
func (h *History) doubtedBefore() int64 { return h.Withheld(never) }

// SparesFrom returns the earliest time from which some doubt spares the writes of clients; 0 if there is no doubt.
// They must stay in the log, since the later doubts may be cleared.
func (h *History) SparesFrom() (first int64) {
	if h.Unverified.Due != 0 {
		first = h.Unverified.Before
	}
	for _, g := range h.Gaps {
		if g.Due != 0 && (first == 0 || g.At < first) {
			first = g.At
		}
	}
	return first
}

// Fade says that the entries written before a time go, evenly between Start and Due.
type Fade struct{ Before, Start, Due int64 }

// fade is what one gap with a Due asks for. Withheld entries are missed by nobody, so they wait
// for longer and then go at once.
func (g *Gap) fade() Fade {
	start := g.Due - FadeFor.Milliseconds()
	switch {
	case g.Withheld:
		due := start + HoldFor.Milliseconds()
		return Fade{g.At, due - 1, due}
	case g.Holder.Process != 0 || g.Since != 0:
		start += Grace.Milliseconds()
	}
	return Fade{g.At, start, g.Due}
}

// Fade returns what the doubts ask for next; false if there are none. One that is due much
// later has its turn afterwards.
func (h *History) Fade() (Fade, bool) {
	var room [maxGaps + 1]Fade
	all := room[:0]
	for i := range h.Gaps {
		if h.Gaps[i].Due != 0 {
			all = append(all, h.Gaps[i].fade())
		}
	}
	if u := h.Unverified; u.Due != 0 {
		all = append(all, Fade{u.Before, u.Due - 1, u.Due})
	}
	next := Fade{Start: math.MaxInt64, Due: math.MaxInt64}
	for _, f := range all {
		next.Due = min(next.Due, f.Due)
	}
	for _, f := range all {
		if f.Due-next.Due <= Grace.Milliseconds()/2 {
			next.Before, next.Start = max(next.Before, f.Before), min(next.Start, f.Start)
		}
	}
	return next, len(all) > 0
}

// Faded returns h as it is when its Fade is complete. Holders stay on record: a branch that
// is met later may have entries from before they vanished.
func (h History) Faded() History {
	f, _ := h.Fade()
	gaps := h.Gaps
	h.Born, h.Gaps, h.Handovers = max(h.Born, f.Before), nil, nil
	for _, g := range gaps {
		if g.At > f.Before {
			h.Gaps = append(h.Gaps, g)
		} else if g.Holder.Process != 0 {
			h.Gaps = append(h.Gaps, Gap{Holder: g.Holder, At: g.At, Successor: g.Successor})
		}
	}
	if h.Unverified.Before <= f.Before {
		h.Unverified = Unverified{}
	}
	return h
}
