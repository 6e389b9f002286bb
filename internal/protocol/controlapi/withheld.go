package controlapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Withheld are the entries from warm files that read as absent, because a missing node may have changed them.
type Withheld struct {
	Slots   int       `json:"slots"`
	Keys    int64     `json:"keys"`  // estimated
	Share   float64   `json:"share"` // of all keys
	Awaited []Awaited `json:"awaited"`
}

// Awaited is a node whose warm file would verify withheld entries.
type Awaited struct {
	ID   string `json:"id"`   // "" if no member remembers the node
	Addr string `json:"addr"` // likewise
	Back bool   `json:"back"` // it runs again without that file, so waiting for it cannot help
}

// Add counts in what one member withholds. SetShare follows the last.
func (w *Withheld) Add(member Withheld) {
	w.Slots += member.Slots
	w.Keys += member.Keys

	for _, a := range member.Awaited {
		if i := slices.IndexFunc(w.Awaited, func(known Awaited) bool { return known.ID == a.ID }); i >= 0 {
			w.Awaited[i].Back = w.Awaited[i].Back && a.Back
		} else {
			w.Awaited = append(w.Awaited, a)
		}
	}

	slices.SortFunc(w.Awaited, func(a, b Awaited) int { return cmp.Compare(a.Addr, b.Addr) })
}

// SetShare takes the number of all keys, the withheld ones included.
func (w *Withheld) SetShare(keys int64) {
	w.Share = float64(w.Keys) / float64(max(keys, w.Keys, 1))
}

// InVain tells whether every awaited node is back, so that waiting cannot help.
func (w *Withheld) InVain() bool {
	return len(w.Awaited) > 0 && !slices.ContainsFunc(w.Awaited, func(a Awaited) bool { return !a.Back })
}

// maxAwaitedNames bounds the nodes that Names lists.
const maxAwaitedNames = 8

// Names lists the addresses of the awaited nodes that are back, or of those that are not; "" if none is known.
func (w *Withheld) Names(back bool) string {
	var names []string
	for _, a := range w.Awaited {
		if name := cmp.Or(a.Addr, a.ID); a.Back == back && name != "" {
			names = append(names, name)
		}
	}
	if len(names) > maxAwaitedNames {
		names = append(names[:maxAwaitedNames], "…")
	}

	return strings.Join(names, ", ")
}

// String says how much is withheld, for whom, and whether waiting can help.
func (w *Withheld) String() string {
	text := fmt.Sprintf("%d slots: about %d saved keys (%.1f%% of all) read as absent; ", w.Slots, w.Keys, 100*w.Share)
	if w.InVain() {
		return text + "waiting cannot help, because " + w.Names(true) + " is back without its warm file"
	}

	text += "waiting helps if " + cmp.Or(w.Names(false), "a missing node") + " returns with its data directory"
	if back := w.Names(true); back != "" {
		text += "; " + back + " is back without its warm file"
	}

	return text
}
