package simulator

// forget is `cluster forget`, asked of a running node of the site. It is refused while the node is still a member.
func (w *world) forget(a Act) bool {
	m := w.named(a.Words)[0]

	w.mu.Lock()
	addr := m.addr()
	w.mu.Unlock()

	return w.order([]string{m.site.name}, func(*process) []string { return []string{"FORGET", addr} })
}

// addForgetting has one seed in twelve forget each node that ends, although most of them return. It draws nothing.
func (d *author) addForgetting(seed uint64) {
	if seed%12 != 5 {
		return
	}

	acts := d.script
	d.script = nil
	gone := ""

	for _, a := range acts {
		d.script = append(d.script, a)

		switch a.Verb {
		case "kill", "term", "save":
			gone = a.Words[0]
		case "start":
			gone = ""
		case "wait":
			if gone != "" {
				d.say("forget %s", gone)
			}
			gone = ""
		}
	}
}
