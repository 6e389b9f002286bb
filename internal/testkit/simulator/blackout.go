package simulator

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// A stop of a whole site in which one node, the victim, has an accident. The act has keys of its own, because the
// others are excused when a node is lost. Half of them are deleted, one after the other, until the last node has gone.

const (
	blackoutKeys = 3000
	// blackoutPace lets the deletes last through a stop that has to wait for a silent node.
	blackoutPace = 20 * time.Millisecond
	// noticedAfter is when the members have seen that a process refuses connections.
	noticedAfter = 2500 * time.Millisecond
)

// What happens to the victim. after is the act's option.
const (
	accidentKill    = "kill"    // it crashes, and the others stop after that
	accidentCutOff  = "cut"     // likewise, but it is only cut off, and saves when they have gone
	accidentSilent  = "silent"  // likewise, but its machine dies
	accidentRespawn = "respawn" // it crashes and starts again, and all stop after that
	accidentAway    = "away"    // it stops with the others, and returns late
	accidentUnsaved = "unsaved" // it is told to stop with the others, and is killed after that
)

// blackout is what the act knows of one such stop.
type blackout struct {
	w        *world
	victim   *process
	accident string
	after    time.Duration
	apart    time.Duration // between the stops of two nodes
	saves    bool          // the nodes run SHUTDOWN SAVE instead of getting SIGTERM
	nodes    []string

	keys []*blackoutKey
}

type blackoutKey struct {
	name string
	slot uint16

	victims   bool  // the victim has served its slot, or was about to
	deleted   *call // nil: no client has tried
	confirmed bool  // by WAIT
}

func (w *world) blackOut(a Act) bool {
	b := &blackout{w: w, victim: w.entry(a.Words[:1]), accident: cmp.Or(a.Options["by"], accidentKill),
		after: w.duration(a.Options["after"], 0), apart: w.duration(a.Options["apart"], time.Millisecond), saves: a.Options["save"] == "yes"}
	if b.victim == nil || !b.isPossible() || !b.write() {
		return false
	}

	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	clients.Go(func() { b.watchVictim(ctx) })            // ends with ctx
	clients.Go(func() { b.deleteInTurn(ctx, &clients) }) // likewise
	pass(time.Second)
	b.stop()
	cancel()
	clients.Wait()

	b.startWithoutVictim(a.Options["empty"] == "yes")
	b.check(b.accident == accidentRespawn)

	if b.accident == accidentAway || b.accident == accidentCutOff {
		w.start(Act{Words: []string{b.victim.machine.name}})
		b.check(true)
	}

	return true
}

// isPossible wants a calm site of nodes that all save. A script must see to it that nothing is withheld there.
func (b *blackout) isPossible() bool {
	w := b.w
	w.mu.Lock()
	defer w.mu.Unlock()

	s := b.victim.machine.site
	for _, p := range s.running() {
		if p.dir == "" || p.diskFull || p.machine.seeds != seedsAll {
			return false
		}
		b.nodes = append(b.nodes, p.machine.name)
	}

	return len(b.nodes) > 1 && w.atRest(s) && !s.awaitsFiles() && len(w.link.added) == 0
}

func (b *blackout) write() bool {
	prefix := "blackout" + b.w.stamp(time.Now()) + ":"

	var writes []*call
	for i := range blackoutKeys {
		name := prefix + strconv.Itoa(i)
		b.keys = append(b.keys, &blackoutKey{name: name, slot: ring.SlotString(name)})
		writes = append(writes, &call{args: []string{"SET", name, "before"}})
	}
	b.w.route(b.victim, writes)
	pass(calmAfter)

	return !slices.ContainsFunc(writes, func(c *call) bool { return !c.ok() })
}

// watchVictim marks the keys in the slots that the victim's own Views give it.
func (b *blackout) watchVictim(ctx context.Context) {
	var hash uint64
	for goOn := true; goOn; goOn = await.Sleep(ctx, time.Millisecond) {
		v := b.victim.node.View()
		if v.Hash() == hash {
			continue
		}

		hash = v.Hash()
		for _, k := range b.keys {
			owner := v.OwnerMember(k.slot)
			k.victims = k.victims || (owner != nil && owner.ID == b.victim.node.ID())
		}
	}
}

// deleteInTurn sends each delete to whoever serves the key, the victim first. Every other one is followed by WAIT.
func (b *blackout) deleteInTurn(ctx context.Context, clients *sync.WaitGroup) {
	w := b.w
	for i := 0; i < len(b.keys)/2 && await.Sleep(ctx, blackoutPace); i++ {
		k := b.keys[i]

		w.mu.Lock()
		servers := slices.DeleteFunc(b.victim.machine.site.running(), func(p *process) bool { return p.closing || !p.node.Serving(k.slot) })
		w.mu.Unlock()
		if len(servers) == 0 {
			continue
		}

		p := servers[max(0, slices.Index(servers, b.victim))]
		copies := min(w.replicas, len(b.nodes)-1)
		clients.Go(func() { // ends within twice callWait
			k.deleted = w.ask(p, "DEL", k.name)
			if k.deleted.ok() && copies > 0 && i%2 == 0 {
				wait := w.ask(p, "WAIT", strconv.Itoa(copies), "500")
				k.confirmed = wait.ok() && wait.reply.Int >= int64(copies) && p.node.Serving(k.slot)
			}
		})
	}
}

// stop ends every process of the site.
func (b *blackout) stop() {
	w := b.w
	victim := Act{Words: []string{b.victim.machine.name}}
	stopping := slices.Clone(b.nodes)
	stop := func(names ...string) {
		for _, name := range names {
			if b.saves {
				w.tasks.Go(func() { w.save(Act{Words: []string{name}}) }) // ends within callWait
			} else {
				w.term(Act{Words: []string{name}})
			}
			pass(b.apart)
		}
	}

	switch b.accident {
	case accidentKill:
		w.crash(victim)
	case accidentSilent:
		w.crash(Act{Words: victim.Words, Options: map[string]string{"silent": "yes"}})
	case accidentRespawn:
		w.crash(victim)
		w.start(victim)
	case accidentCutOff:
		w.cut(Act{Words: []string{victim.Words[0], "from", "all"}})
		stopping = slices.DeleteFunc(stopping, func(name string) bool { return name == victim.Words[0] })
	}

	if b.accident == accidentUnsaved {
		stop(stopping...)
		pass(b.after)
		w.crash(victim)
	} else {
		pass(b.after)
		stop(stopping...)
	}
	w.awaitStops()

	if b.accident == accidentCutOff {
		pass(strandedFor)
		stop(victim.Words...)
		w.awaitStops()
		w.heal()
	}
}

func (b *blackout) startWithoutVictim(returnsEmpty bool) {
	w := b.w
	victim := b.victim.machine

	w.mu.Lock()
	if b.victim.ending == endCrash {
		w.excuse(lostBeforeTakeover, occasion{site: victim.site})
	}

	// It may have saved before it could be killed.
	if b.accident == accidentUnsaved && victim.file != nil {
		b.accident = accidentAway
	}
	starts := b.accident == accidentRespawn || (returnsEmpty && victim.file == nil)
	w.mu.Unlock()

	names := slices.DeleteFunc(slices.Clone(b.nodes), func(name string) bool { return name == victim.name && !starts })
	w.start(Act{Words: names, Options: map[string]string{"together": "yes"}})
}

// check reads all keys once the site has settled. allBack says that no warm file is missing.
func (b *blackout) check(allBack bool) {
	w := b.w
	w.settle()
	entry := w.entry([]string{b.victim.machine.site.name})
	if entry == nil || w.failed() {
		return
	}

	var reads []*call
	for _, k := range b.keys {
		reads = append(reads, &call{args: []string{"GET", k.name}})
	}
	w.route(entry, reads)
	status := w.ask(entry, "RING", "STATUS")

	w.mu.Lock()
	defer w.mu.Unlock()

	var lost []string
	for i, k := range b.keys {
		w.result.Counts["checked: values"]++
		switch found := !reads[i].reply.IsNull(); {
		case !reads[i].ok():
			w.report("unsettled", "GET %s fails after a blackout: %s", k.name, reads[i].reply.Text())
		case found && k.deleted != nil && k.deleted.ok() && !b.mayUndo(k, allBack):
			w.report("old", "%s returns %s, which %s has deleted before a blackout; confirmed: %v", reads[i].by, k.name, k.deleted.by, k.confirmed)
			return
		case !found && k.deleted == nil && !b.mayLose(k, allBack):
			lost = append(lost, k.name)
		}
	}
	if len(lost) > 0 {
		w.report("lost", "%d keys are gone after a blackout, such as %s", len(lost), lost[0])
	}

	fading, _ := status.reply.Find("fading")
	slots, _ := fading.Find("withheld_slots")
	withheld, _ := status.reply.Find("withheld")
	if slots.Int > 0 && !mentions(withheld, b.victim.addr()) {
		w.report("untrue", "keys are withheld, and the status does not name %s", b.victim)
	}
}

// mayUndo tells whether a delete is one that only the victim knew, and that is lost with it.
func (b *blackout) mayUndo(k *blackoutKey, allBack bool) bool {
	if k.deleted.by != b.victim || k.confirmed {
		return false
	}

	switch b.accident {
	case accidentAway:
		return false // nobody else has had its slots since
	case accidentCutOff:
		return !allBack && b.maySplit()
	}

	return b.w.replicas > 0
}

// maySplit tells whether the others may have replaced a silent victim before they stopped, as in any split. A node that
// is the last to get SIGTERM does that by itself.
func (b *blackout) maySplit() bool {
	return b.after >= noticedAfter || (!b.saves && (len(b.nodes) == 2 || b.apart > blackoutPace))
}

// mayLose tells whether a key that no client has touched may be gone.
func (b *blackout) mayLose(k *blackoutKey, allBack bool) bool {
	w := b.w
	copied := w.keep && w.replicas > 0

	switch {
	case b.victim.machine.site.filled > 0:
		return true
	case b.accident == accidentRespawn:
		return k.victims && (!copied || b.after < noticedAfter)
	case allBack:
		return b.accident == accidentCutOff && k.victims && b.maySplit()
	case b.accident == accidentCutOff, b.accident == accidentSilent, !w.keep:
		return true
	case len(b.nodes) == 2 && b.victim.machine.process == nil: // one of two is not most
		return true
	case b.saves && (b.accident != accidentKill || b.after < noticedAfter): // they have not seen it end
		return true
	}

	tookOver := copied && b.accident == accidentKill && b.after >= noticedAfter

	return k.victims && !tookOver
}

// drawBlackouts draws a cluster with directories that stops as a whole, once or twice.
func (d *author) drawBlackouts() {
	d.sites = []string{eastNames}
	d.say("cluster replicas=%d after-crash=%s", pick(d, []int{0, 1, 1, 1, 2}), pick(d, []string{"keep", "keep", "keep", "fade"}))
	d.say("machine east dir=yes memory=%s", d.memory())

	nodes := strings.Split(eastNames[:pick(d, []int{2, 3, 3, 3, 4, 5})], "")
	d.startNodes(nodes)
	d.say("wait settled")
	d.say("write east")

	// After these, nothing stays withheld, so another one may follow.
	mild := []string{accidentAway, accidentRespawn}
	accidents := []string{pick(d, slices.Concat(mild, []string{accidentKill, accidentKill, accidentUnsaved, accidentSilent, accidentCutOff}))}
	if d.chance(50) {
		accidents = slices.Insert(accidents, 0, pick(d, mild))
	}

	for _, accident := range accidents {
		d.say("wait %v", 2*calmAfter+d.around(time.Minute))
		d.say("blackout %s by=%s after=%v apart=%v save=%s empty=%s", pick(d, nodes), accident,
			d.around(5*time.Second), d.around(2*time.Second), yesNo(d.chance(20)), yesNo(d.chance(50)))
		d.say("start %s", strings.Join(nodes, " "))
		d.interlude()
	}
}
