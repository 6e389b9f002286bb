package simulator

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	// bounceRows are written before the restart, and never again.
	bounceRows = 3000
	// droppedField is the figure of INFO by which a node tells its operator what a return has cost.
	droppedField = "ringcache_dropped_keys_changed_elsewhere:"
)

// bounce restarts a node by SIGTERM, while an application changes one key in each of the checker's slots. The node
// may drop no more keys than those. Other nodes can make up for what it drops, so reads alone would not show that.
func (w *world) bounce(a Act) bool {
	victim, others := w.amongCalm(a)
	if (len(others) == 0) || (victim.dir == "") || w.linkable {
		return false
	}

	w.versions++
	var rows []string
	for i := range sharedTags + bounceRows {
		rows = append(rows, fmt.Sprintf("row:%d:%d{%d}", w.versions, i, i%sharedTags))
	}
	w.route(victim, callsOn(rows, "SET", "old"))
	pass(calmAfter)

	changing := rows[:sharedTags]
	name := victim.machine.name
	x := &absence{w: w}
	x.startApp(func() { w.route(others[0], callsOn(changing, "SET", "new")) })
	x.end(byTerm, name)
	pass(callWait)
	w.start(Act{Words: []string{name}})
	w.settle()
	x.stopApp()

	if back := w.entry([]string{name}); back != nil {
		w.checkDropped(back, len(changing))
	}

	return true
}

func (w *world) checkDropped(p *process, changed int) {
	info := w.ask(p, "INFO", "everything")
	_, rest, _ := strings.Cut(info.reply.Text(), droppedField)
	figure, _, _ := strings.Cut(rest, "\r\n")
	dropped, err := strconv.Atoi(figure)

	w.mu.Lock()
	defer w.mu.Unlock()

	switch {
	case err != nil:
		w.report("untrue", "INFO of %s does not say how many keys it has dropped", p)
	case dropped > changed:
		w.report("lost", "%s has dropped %d keys as changed elsewhere, and clients have changed %d", p, dropped, changed)
	}
}
