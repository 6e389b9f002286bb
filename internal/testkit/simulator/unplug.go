package simulator

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	// unpluggedKeys is how many keys are changed in the slots of each node.
	unpluggedKeys = 8
	// backWithin is how long after its return an unplugged node may hold or refuse reads. Connections from before the
	// cut stay silent for longer.
	backWithin = 2 * time.Second
	// noticedWithin is how long after its return a node that has served on may still give its own clients old values.
	noticedWithin = 150 * time.Millisecond
)

// unplugAndRead cuts a node off from its members and all clients, and changes and deletes keys on the other side. From the
// moment at which it is plugged in again, nobody may read an old value, and there is no excuse. With local=yes a
// health check on its own machine keeps it serving. Until noticedWithin, only clients that go where the members send them are judged then.
// It has keys of its own, because the others may be old after a split.
func (w *world) unplugAndRead(a Act) bool {
	victim, others := w.amongCalm(a)
	local := a.Options["local"] == "yes"
	if len(others) == 0 || (local && len(others) == 1) {
		return false
	}

	keys := unpluggedKeysOf(append(others, victim))
	w.route(others[0], callsOn(keys, "SET", "old"))
	defer w.route(others[0], callsOn(keys, "DEL"))
	pass(time.Second) // the replicas get them

	endLocalClient := func() {}
	if local {
		endLocalClient = w.keepUsing(victim)
	}
	defer endLocalClient()

	end := time.Now().Add(w.duration(a.Options["for"], strandedFor))
	w.cut(Act{Words: []string{victim.machine.name, "from", "all"}})
	pass(time.Until(end) - 2*time.Second)
	changed := w.changeAtStandIns(victim, others, keys)
	pass(time.Until(end))

	if local { // the members' dials stay silent too, or they would tell the node at once
		for _, p := range others {
			w.net.LoseDials(p.host, victim.host)
		}
	}

	w.plugIn(victim, others)
	if local {
		noticed := time.Now().Add(noticedWithin)
		w.readAfterReturn(victim, others, changed, func() *process {
			if time.Now().After(noticed) {
				return victim
			}

			return firstChoice(victim, others[0])
		})
	} else {
		w.readAfterReturn(victim, others, changed, func() *process { return victim })
	}
	w.settle()

	return len(changed) > 0
}

func unpluggedKeysOf(all []*process) (keys []string) {
	for _, p := range all {
		found := 0
		for i := 0; i < ring.Slots && found < unpluggedKeys; i++ {
			key := "unplugged:" + strconv.Itoa(i)
			if p.node.Serving(ring.SlotString(key)) {
				keys = append(keys, key)
				found++
			}
		}
	}

	return keys
}

func callsOn(keys []string, name string, rest ...string) (calls []*call) {
	for _, key := range keys {
		calls = append(calls, &call{args: slices.Concat([]string{name, key}, rest)})
	}

	return calls
}

// keepUsing starts the client on the machine of a node, and returns what ends it.
func (w *world) keepUsing(p *process) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var client sync.WaitGroup
	client.Go(func() { // ends with ctx
		await.Every(ctx, time.Second, func() { w.ask(p, "EXISTS", "unplugged") })
	})

	return func() {
		cancel()
		client.Wait()
	}
}

// changeAtStandIns overwrites every second key and deletes the rest, if the node has been replaced. It returns the keys
// whose change was confirmed.
func (w *world) changeAtStandIns(victim *process, others []*process, keys []string) (changed []string) {
	if slices.ContainsFunc(others, func(p *process) bool { return p.sees(victim) }) {
		return nil
	}

	calls := callsOn(keys, "SET", "new")
	for i := 0; i < len(calls); i += 2 {
		calls[i].args = []string{"DEL", keys[i]}
	}
	w.route(others[0], calls)

	for _, c := range calls {
		if c.ok() {
			changed = append(changed, c.args[1])
		}
	}

	return changed
}

// plugIn heals the network as TCP does: what the node has begun before stays silent, and only new dials succeed.
func (w *world) plugIn(victim *process, others []*process) {
	for _, p := range others {
		w.net.LoseDials(victim.host, p.host)
		w.net.Drop(victim.host, p.host)
	}

	w.heal()
}

// firstChoice is where a client goes that follows the slot table of a member.
func firstChoice(victim, member *process) *process {
	if member.sees(victim) {
		return victim
	}

	return member
}

// readAfterReturn reads the keys, at first every millisecond.
func (w *world) readAfterReturn(victim *process, others []*process, keys []string, entry func() *process) {
	began := time.Now()
	for ; time.Since(began) < 2*backWithin && !w.failed(); pass(max(time.Millisecond, time.Since(began)/8)) {
		known := slices.DeleteFunc(slices.Clone(others), func(p *process) bool { return !victim.sees(p) })
		reads := callsOn(keys, "GET")
		asked := time.Now()
		w.route(entry(), reads)

		w.judgeReturn(victim, reads)
		troubled := time.Since(asked) >= time.Second || slices.ContainsFunc(reads, func(c *call) bool { return !c.ok() })
		if troubled && time.Since(began) > backWithin {
			w.reportUnanswered(victim, time.Since(began))
		}
		if slices.ContainsFunc(known, func(p *process) bool { return !victim.sees(p) }) {
			w.reportSick(victim, "takes a healthy member for dead after its own cut")
		}
	}
}

func (w *world) judgeReturn(victim *process, reads []*call) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, c := range reads {
		w.result.Counts["checked: values"]++
		if c.ok() && c.reply.Text() == "old" {
			w.report("old", "%s returns the value of %s from before %s was unplugged", c.by, c.args[1], victim)
		}
	}
}

func (w *world) reportUnanswered(victim *process, after time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.report("unsettled", "reads still wait or fail %v after %s was plugged in", after, victim)
}

// addUnplugging draws cuts that end before and after the node has dropped its members.
func (d *author) addUnplugging() {
	d.say("wait %v", calmAfter+time.Second)
	d.say("unplug a for=%v local=%s", pick(d, []time.Duration{strandedFor, 70 * time.Second}), yesNo(d.chance(30)))
	d.say("wait %v", 2*calmAfter)
}
