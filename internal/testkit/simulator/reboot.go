package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/replycode"
)

// An orderly stop of a whole site, whose nodes then start one after the other with await-members. Visitors read and renew
// their sessions all the while, and some log out. The act has keys of its own, since it forbids what the others may do: to miss.

const (
	awaitMembersFor = 20 * time.Second
	rebootSessions  = 240
	// A round of visits is for so many sessions, and is followed by a pause that is shorter than a handover.
	visitsAtOnce = 12
	visitPause   = 200 * time.Microsecond
	// idlePause replaces that while no node starts and no slot moves.
	idlePause = 100 * time.Millisecond
)

// rebootSession is one visitor's key.
type rebootSession struct {
	name   string
	logout *call // nil: the visitor has not tried
}

// classifyRebootSessions gives their class to a node that starts in a reboot, or after one. w.mu is held.
func (w *world) classifyRebootSessions(o *node.Options) {
	if w.awaits {
		o.KeyClasses = []string{"sessions high reboot:*"}
	}
}

func (w *world) reboot(a Act) bool {
	entry := w.entry(a.Words[:1])
	if entry == nil {
		return false
	}

	// It asks of the site what a blackout does. Under classes every checked key would be refused too, and a full cache may evict.
	all := &blackout{w: w, victim: entry}
	if !all.isPossible() || w.classes || entry.machine.site.filled > 0 {
		return false
	}

	var held *holdings
	if a.Options["locks"] == "yes" {
		held = w.takeHoldings(entry)
	}

	sessions := w.logIn(entry)
	if sessions == nil || !w.stopForReboot(a, all.nodes) {
		return false
	}

	w.mu.Lock()
	w.awaits = true
	w.mu.Unlock()

	w.startUnderVisits(entry.machine.site, all.nodes, w.duration(a.Options["gap"], 0), sessions, held)
	w.settle()
	w.checkAfterReboot(entry.machine.site, sessions)

	return true
}

// logIn returns nil if a session could not be stored.
func (w *world) logIn(entry *process) (sessions []*rebootSession) {
	prefix := "reboot:" + w.stamp(time.Now()) + ":"

	var writes []*call
	for i := range rebootSessions {
		name := prefix + strconv.Itoa(i)
		sessions = append(sessions, &rebootSession{name: name})
		writes = append(writes, &call{args: []string{"SET", name, "in", "EX", "3600"}})
	}
	w.route(entry, writes)
	pass(calmAfter)

	if slices.ContainsFunc(writes, func(c *call) bool { return !c.ok() }) {
		return nil
	}

	return sessions
}

func (w *world) stopForReboot(a Act, nodes []string) bool {
	if a.Options["by"] == "keep" {
		return w.stopCluster(Act{Words: nodes})
	}

	w.term(Act{Words: nodes, Options: a.Options})
	w.awaitStops()

	return true
}

// startUnderVisits returns when the site has been calm for a second, or shortly before await-members is over.
// From then on a miss is allowed, and a renewal that misses would end its session.
func (w *world) startUnderVisits(s *site, nodes []string, gap time.Duration, sessions []*rebootSession, held *holdings) {
	began := time.Now()
	restless := began
	visitsEnd := began.Add(awaitMembersFor - callWait)

	for round, started := 0, 0; time.Now().Before(visitsEnd) && !w.failed(); round++ {
		for ; started < len(nodes) && time.Since(began) >= time.Duration(started)*gap; started++ {
			w.start(Act{Words: nodes[started : started+1], Options: map[string]string{"together": "yes"}})
		}

		if entry := w.entry([]string{s.name}); entry != nil {
			from := round * visitsAtOnce % len(sessions)
			w.visit(entry, sessions[from:from+visitsAtOnce], round)
			if held != nil {
				w.contend(entry, held, from)
			}
		}

		w.mu.Lock()
		calm := w.calm(s)
		w.mu.Unlock()

		switch {
		case !calm:
			restless = time.Now()
			pass(visitPause)
		case started == len(nodes) && time.Since(restless) > time.Second:
			return
		default:
			pass(idlePause)
		}
	}

	w.start(Act{Words: nodes})
}

// visit reads some sessions, and renews them whatever that has found, as a pipeline does. Now and then one logs out first.
func (w *world) visit(entry *process, sessions []*rebootSession, round int) {
	if first := sessions[0]; round%7 == 0 && first.logout == nil {
		first.logout = &call{args: []string{"DEL", first.name}}
		w.route(entry, []*call{first.logout})
	}

	var reads, renewals []*call
	for _, s := range sessions {
		reads = append(reads, &call{args: []string{"GET", s.name}})
		renewals = append(renewals, &call{args: []string{"EXPIRE", s.name, "3600"}})
	}
	w.route(entry, reads)
	w.route(entry, renewals)

	w.mu.Lock()
	defer w.mu.Unlock()

	for i, s := range sessions {
		w.judgeVisit(s, reads[i])
		if s.logout == nil && renewals[i].ok() && renewals[i].reply.Int == 0 {
			w.report("lost", "%s does not find the session %s to renew it while all nodes start", renewals[i].by, s.name)
		}
	}
}

// judgeVisit looks at a read of a session. w.mu is held.
func (w *world) judgeVisit(s *rebootSession, read *call) {
	loggedOut := s.logout != nil && s.logout.ok()
	w.result.Counts["checked: values"]++

	switch {
	case read.refusedWith(replycode.Starting) && loggedOut:
		w.report("untrue", "%s refuses to read %s, which %s has deleted", read.by, s.name, s.logout.by)
	case !read.ok():
	case read.reply.IsNull() && s.logout == nil:
		w.report("lost", "%s does not find the session %s after a stop of all", read.by, s.name)
	case !read.reply.IsNull() && loggedOut:
		w.report("old", "%s returns the session %s, which %s has deleted", read.by, s.name, s.logout.by)
	}
}

// checkAfterReboot wants an answer for each session, and for as many that have never existed.
func (w *world) checkAfterReboot(s *site, sessions []*rebootSession) {
	entry := w.entry([]string{s.name})
	if entry == nil || w.failed() {
		return
	}

	var reads []*call
	for _, session := range sessions {
		reads = append(reads, &call{args: []string{"GET", session.name}}, &call{args: []string{"GET", session.name + ":never"}})
	}
	w.route(entry, reads)

	w.mu.Lock()
	defer w.mu.Unlock()

	for i, session := range sessions {
		w.judgeVisit(session, reads[2*i])
	}
	if i := slices.IndexFunc(reads, func(c *call) bool { return !c.ok() }); i >= 0 {
		w.report("untrue", "GET %s fails although all nodes are back: %s", reads[i].args[1], reads[i].reply.Text())
	}
}

// addReboot puts one before the blackouts of every second seed that has some. It comes last, so that it changes
// nothing else that a seed draws.
func (d *author) addReboot(seed uint64) {
	if seed%36 != 34 {
		return
	}

	at := slices.IndexFunc(d.script, func(a Act) bool { return a.Verb == "write" })
	rest := slices.Clone(d.script[at+1:])
	d.script = d.script[:at+1]

	d.say("wait %v", 2*calmAfter)
	d.say("reboot east by=%s apart=%v gap=%v locks=%s", pick(d, []string{"term", "term", "keep"}), d.around(2*time.Second),
		d.around(3*time.Second), yesNo(d.chance(50)))
	d.script = append(d.script, rest...)
}
