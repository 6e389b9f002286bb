package simulator

import "slices"

// addClass gives the cold keys of a full cluster a class, in every fifth seed. It draws nothing, so a
// seed has the same other acts without it.
func (d *author) addClass(seed uint64) {
	filled := slices.IndexFunc(d.script, func(a Act) bool { return a.Verb == "fill" })
	if filled >= 0 && seed%5 == 4 {
		d.script = slices.Insert(d.script, filled+1, actOf([]string{"class", "east", "3%"}))
	}
}

// class replaces the class of the cold keys by command, or takes that back. Every node then counts all
// its keys anew, during which the checked keys must keep their promise.
func (w *world) class(a Act) bool {
	order := []string{"CLASS", "SET", "cold high cold:* quota=" + a.Words[1]}
	if a.Words[1] == "remove" {
		order = []string{"CLASS", "REMOVE", "cold"}
	}

	w.mu.Lock()
	for _, m := range w.named(a.Words[:1]) {
		m.site.coldHasClass = a.Words[1] != "remove"
	}
	w.mu.Unlock()

	return w.order(a.Words[:1], func(*process) []string { return order })
}
