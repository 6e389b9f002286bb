package replacement

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/membership"
	"github.com/ringcache/ringcache/internal/cluster/timing"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

const (
	alive   = membership.Alive
	suspect = membership.Suspect
	dead    = membership.Dead
)

// What a witness does, if it gives no testimony. A refusal is placeUnknown.
const (
	silence    = stoodIn + 1 + iota
	acceptance // by its machine, while the process does not answer
)

func member(i int) topology.Member {
	return topology.Member{ID: topology.NodeID{byte(i)}, Boot: 1, State: topology.Active, Weight: 1, Host: "host", Port: uint16(7000 + i)}
}

// clusterOf returns the View and the peers of member 1, for the health of the members from 2 on.
func clusterOf(others ...membership.Health) (members []topology.Member, peers []membership.Peer) {
	for i, health := range slices.Concat([]membership.Health{alive}, others) {
		peers = append(peers, membership.Peer{Member: member(i + 1), Health: health})
		if health != dead {
			members = append(members, member(i+1))
		}
	}

	return members, peers
}

// world plays the Watch, the witnesses and the barrier for the machine of member 1. It checks the invariants at every step.
type world struct {
	t     *testing.T
	m     machine
	now   time.Time
	facts facts

	clients     bool // commands on keys keep coming
	peersAnswer bool
	replies     [12]testimony // by member
	barrier     reading
	barrierBusy bool

	jobs  map[job]effect
	asked map[job]bool // the jobs that have reported evBarrierAsked
	done  [doLogApart + 1]int
}

// newWorld begins with members that are all alive. From then on, none answers.
func newWorld(t *testing.T, members int) *world {
	w := &world{t: t, now: time.Unix(1e9, 0), jobs: map[job]effect{}, asked: map[job]bool{}}
	w.m = machine{self: member(1).ID, holdDown: defaultHoldDown}
	w.barrier = reading{unconfirmed: true, doubted: true}
	w.replyAll(silence)
	w.see(slices.Repeat([]membership.Health{alive}, members-1)...)

	return w
}

// cutOff returns a world in which the node has heard nobody for a minute.
func cutOff(t *testing.T, members int, clients bool) *world {
	w := newWorld(t, members)
	w.clients = clients
	w.see(slices.Repeat([]membership.Health{suspect}, members-1)...)
	w.pass(time.Minute + 350*time.Millisecond)

	return w
}

func (w *world) replyAll(reply testimony) {
	for i := range w.replies {
		w.replies[i] = reply
	}
}

// see adopts a View.
func (w *world) see(others ...membership.Health) {
	members, peers := clusterOf(others...)
	w.send(event{kind: evNextView, next: members, peers: peers})

	w.facts.members = members
	w.facts.peers = peers
	w.facts.latest = peers
	w.send(event{kind: evTick})
}

func (w *world) command() { w.send(event{kind: evCommand}) }

func (w *world) probe(from int) { w.send(event{kind: evProbe, from: member(from).ID}) }

func (w *world) contact() {
	w.facts.heard = w.now
	w.send(event{kind: evTick})
}

func (w *world) freeze(d time.Duration) {
	w.now = w.now.Add(d)
	w.send(event{kind: evTick})
}

func (w *world) serves() bool { return w.m.state < secluded }

func (w *world) send(ev event) {
	before := w.m
	w.facts.used = w.clients && w.serves()

	for _, e := range w.m.step(w.now, w.facts, ev) {
		w.done[e.kind]++
		if e.kind == doCancel {
			delete(w.jobs, e.job)
		} else if e.job != noJob {
			w.jobs[e.job] = e
		}
	}

	if fault := w.fault(&before, ev); fault != "" {
		w.t.Fatalf("%s: event %+v in state %d has led to state %d", fault, ev, before.state, w.m.state)
	}
}

// fault returns the invariant that a step has broken.
func (w *world) fault(before *machine, ev event) string {
	m := &w.m
	inCheck := (m.state == checking) || (m.state == outdated)
	read := (ev.kind == evBarrierRead) && (ev.job == before.barrier.job)
	settled := read && (ev.barrier.suspended || (!ev.barrier.unconfirmed && !ev.barrier.owesSlots))
	stood := before.armed && (w.now.Sub(before.now) > m.holdDown)

	switch {
	case !m.wakeAt.IsZero() && !m.wakeAt.After(w.now):
		return "it wants a step at once"
	case inCheck && m.wakeAt.IsZero():
		return "it holds commands without a deadline"
	case (m.state == checking) && (w.now.Sub(m.entered) >= slowWait), inCheck && (w.now.Sub(m.entered) >= catchUpLimit):
		return "a check outlasts its limit"
	case (m.state == secluded) && (ev.kind == evCommand) && (before.state == secluded):
		return "a command waits, and no check begins"
	case (before.state == outdated) && w.serves() && !settled && (w.now.Sub(before.entered) < rejoinLimit):
		return "an outdated node serves before the barrier has settled"
	case (before.state == secluded) && w.serves() && (m.checks == before.checks):
		return "a secluded node serves without a check"
	case stood && (m.state != woken):
		return "a standstill goes unnoticed"
	case (before.state == woken) && (m.state != woken) && !read:
		return "it serves after a standstill without a reading of the barrier"
	case (m.state == woken) && read && !stood && (w.now.Sub(m.barrier.due) >= slowWait):
		return "it waits for the members beyond the limit"
	case (m.state == woken) && ((len(w.jobs) != 1) || (w.jobs[m.barrier.job].absence.Stood == 0)):
		return "nothing will end the wait after a standstill"
	case !inCheck && (m.state != woken) && (m.state != isolated) && (len(w.jobs) > 0):
		return "a job is left over"
	case (len(w.jobs) > 2*maxWitnesses+1) || ((m.state == isolated) && (len(w.jobs) > lookoutWidth)):
		return "too many jobs run"
	case w.serves() && ((m.state == isolated) != (m.isolation != nil)):
		return "the state and the isolation disagree"
	}

	return ""
}

// pass lets time go by. The machine gets only the steps that it asks for, and those of its jobs.
func (w *world) pass(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		next := end
		sooner := func(wanted bool, at time.Time) {
			if wanted && at.Before(next) {
				next = at
			}
		}
		sooner(w.m.needsTicks() || w.peersAnswer, w.now.Truncate(tick).Add(tick))
		sooner(!w.m.wakeAt.IsZero(), w.m.wakeAt)
		sooner(len(w.jobs) > 0, w.now.Add(timing.Tick))

		w.now = next
		if w.peersAnswer {
			w.facts.heard = w.now
			w.facts.probeAnswered = w.now
		}
		w.send(event{kind: evTick})

		for _, j := range slices.Sorted(maps.Keys(w.jobs)) {
			w.work(w.jobs[j])
		}
	}
}

// work lets a job report.
func (w *world) work(e effect) {
	switch reply := w.replies[e.member.ID[0]]; {
	case e.job == noJob: // an earlier report has cancelled it
	case (e.kind == doAskWitness) && (reply == acceptance):
		w.send(event{kind: evAccepted, job: e.job})
	case (e.kind == doAskWitness) && (reply != silence):
		w.send(event{kind: evTestimony, job: e.job, says: reply})
	case (e.kind != doAskWitness) && !w.barrierBusy:
		w.barrierAsks(e.job)
		w.send(event{kind: evBarrierRead, job: e.job, barrier: w.barrier})
	}
}

func (w *world) barrierAsks(j job) {
	if (w.jobs[j].kind == doRecheck) && !w.asked[j] {
		w.asked[j] = true
		w.send(event{kind: evBarrierAsked, job: j})
	}
}

// wantHeld demands that commands wait from now on for about so long.
func (w *world) wantHeld(want time.Duration) {
	w.t.Helper()

	var held time.Duration
	for ; !w.serves() && (held < time.Minute); held += timing.Tick {
		w.pass(timing.Tick)
	}

	if (held - want).Abs() > timing.Tick {
		w.t.Errorf("commands have waited for %v, want %v", held, want)
	}
}

func (w *world) want(s state, checks uint64) {
	w.t.Helper()

	if (w.m.state != s) || (w.m.checks != checks) {
		w.t.Fatalf("the state is %d after %d checks, want %d after %d", w.m.state, w.m.checks, s, checks)
	}
}
