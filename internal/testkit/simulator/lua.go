package simulator

import (
	"slices"
	"strconv"
	"time"
)

// addLua lets every twentieth seed end with a script. It draws nothing, so a seed has the same other acts without it.
func (d *author) addLua(seed uint64) {
	if seed%20 == 7 {
		d.say("wait settled")
		d.say("lua a by=%s", []string{"term", "kill", "flush"}[seed/20%3])
	}
}

// lua sends a script to one node of a calm site, which then ends or is flushed. All others must run the
// script by its digest, and after the flush none may.
func (w *world) lua(a Act) bool {
	sender := w.entry(a.Words[:1])
	if sender == nil {
		return false
	}

	w.mu.Lock()
	calm := w.calm(sender.machine.site) && len(w.faults.cuts) == 0
	others := slices.DeleteFunc(sender.machine.site.running(), func(p *process) bool { return p == sender })
	w.mu.Unlock()
	if !calm || len(others) == 0 {
		return false
	}

	source := "return redis.sha1hex(ARGV[1]) -- " + strconv.FormatInt(time.Now().UnixNano(), 10)
	sent := w.ask(sender, "EVAL", source, "0", source)
	if !sent.ok() {
		return false
	}
	pass(time.Second)

	flushed := a.Options["by"] == "flush"
	only := Act{Words: []string{sender.machine.name}}
	switch {
	case flushed:
		w.ask(sender, "SCRIPT", "FLUSH")
	case a.Options["by"] == "kill":
		w.crash(only)
	default:
		w.term(only)
		w.wait(Act{Words: []string{"stopped"}})
	}

	for _, p := range others {
		called := w.ask(p, "EVALSHA", sent.reply.Text(), "0", source)

		w.mu.Lock()
		switch {
		case flushed && called.ok():
			w.report("old", "%s runs a script that was flushed", p.machine.name)
		case !flushed && called.refusedWith("NOSCRIPT"):
			w.report("lost", "%s lacks the script that %s had", p.machine.name, sender.machine.name)
		}
		w.mu.Unlock()
	}
	return true
}
