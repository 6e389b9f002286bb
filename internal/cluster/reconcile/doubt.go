package reconcile

import (
	"math"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/changes"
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

// Span converts a duration to a difference of stamps.
func Span(d time.Duration) Stamp { return Stamp(d.Microseconds()) }

// DueOf returns when the entries must be gone that come into a doubt now.
func DueOf(hides bool, now Stamp) Stamp {
	if hides {
		return now + Span(HoldFor)
	}
	return now + Span(FadeFor)
}

// Fade says what the doubts of a slot ask for. The zero value says that none concerns an entry.
type Fade struct {
	// The entries from before Before go evenly between Start and Due.
	Before, Start, Due Stamp

	Withheld Stamp // those from before it are not served; 0: all are

	// SparesFrom is from when on the change log must know what clients write. The later doubts may be cleared.
	SparesFrom Stamp
}

// FadeOf returns what the doubts of a History ask for next. One that is due much later has its turn afterwards.
func FadeOf(h *changes.History, now Stamp) Fade {
	doubts := h.Doubts()
	f := Fade{Start: math.MaxInt64, Due: math.MaxInt64, SparesFrom: math.MaxInt64}
	for _, d := range doubts {
		if d.Due == 0 {
			continue
		}

		f.Due = min(f.Due, d.Due)
		f.SparesFrom = min(f.SparesFrom, d.Before())
		if d.Hides || (d.Due <= now) { // its fading should have ended while it lay in a file
			f.Withheld = max(f.Withheld, d.Before())
		}
	}
	if f.Due == math.MaxInt64 {
		return Fade{}
	}

	for _, d := range doubts {
		if (d.Due != 0) && (d.Due-f.Due <= Span(Grace)/2) {
			f.Before = max(f.Before, d.Before())
			f.Start = min(f.Start, startOf(d))
		}
	}
	return f
}

// startOf returns when the first entry goes. Withheld ones are missed by nobody, so they wait for longer and then go at once.
func startOf(d changes.Doubt) Stamp {
	switch {
	case d.Hides:
		return d.Due - 1
	case d.Cause == changes.Unlisted:
		return d.Due - Span(FadeFor)
	}
	return d.Due - Span(FadeFor-Grace)
}

// WithoutDoubts returns a History without the doubts that are cleared; h itself if none is.
func WithoutDoubts(h *changes.History, cleared func(changes.Doubt) bool) *changes.History {
	next := h
	for _, d := range h.Doubts() {
		if !cleared(d) {
			continue
		}
		if next == h {
			next = h.Clone()
		}
		next.Trust(d.At)
	}
	return next
}
