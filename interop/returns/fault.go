package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringcache/ringcache/internal/testkit/machines"
)

// lengths are those of drawn faults: too short for a takeover, about as long as it takes, and on both sides of the short TTLs.
var lengths = []time.Duration{3 * time.Second, 6 * time.Second, 9 * time.Second, 14 * time.Second, 20 * time.Second, 35 * time.Second}

// respawn is the further length of a crash: a supervisor starts the process again at once.
const respawn = 100 * time.Millisecond

// delays are those from a move's first slot to a drawn fault. Small nodes have moved all within a few seconds.
var delays = []time.Duration{0, 10 * time.Millisecond, 30 * time.Millisecond, 100 * time.Millisecond, 300 * time.Millisecond, 600 * time.Millisecond, time.Second, 2 * time.Second}

// fault is one absence of one machine.
type fault struct {
	kind    machines.Fault
	machine int // from 0; people count from 1, as the addresses do
	length  time.Duration
	move    move // in which it is to begin

	number int  // in its run, from 1
	inMove bool // the move had not ended when the fault began
	twoOut bool // the move had another machine out then

	began    time.Duration // before this instant the machine was well
	struck   time.Duration // by this one the fault had taken effect
	replaced time.Duration // all other nodes showed it without slots; 0 if they did not before healed
	healed   time.Duration // the drill began to bring it back
	settled  time.Duration // "cluster wait --replicated" had returned
}

// String is the form that parseFaults reads.
func (f *fault) String() string {
	text := fmt.Sprintf("%s:%d:%v", f.kind, f.machine+1, f.length)
	if f.move.kind != atRest {
		text += "@" + f.move.String()
	}

	return text
}

// fences reports whether a failed call must not run after a later one that was answered. That is so once its
// node has been replaced. A call that lasted into the node's return may have reached it as a new one.
func (f *fault) fences(failed, later *call) bool {
	return f.replaced > 0 && failed.node == f.machine && failed.ended < f.healed && later.sent >= f.replaced
}

// drawFaults returns the faults of a seed for so many nodes. A larger count only adds to them.
func drawFaults(seed uint64, count, nodeCount int) []*fault {
	random := rand.New(rand.NewPCG(seed, 0))
	machine := random.IntN(nodeCount)

	var faults []*fault
	var deck []machines.Fault
	moves := moveDrawer{random: rand.New(rand.NewPCG(seed, 1)), spare: nodeCount}
	for i := range count {
		// Dealing from a deck gives even a short run all kinds.
		if len(deck) == 0 {
			deck = slices.Clone(machines.Faults)
			random.Shuffle(len(deck), func(a, b int) { deck[a], deck[b] = deck[b], deck[a] })
		}
		f := &fault{kind: deck[0], length: lengths[random.IntN(len(lengths))]}
		deck = deck[1:]

		if f.kind == machines.Crash && random.IntN(3) == 0 {
			f.length = respawn
		}

		// Two faults of three hit the same machine again.
		if random.IntN(2) == 0 {
			machine = random.IntN(nodeCount)
		}
		f.machine = machine

		if (uint64(i)+seed)%2 == 0 {
			moves.addTo(f)
		}

		faults = append(faults, f)
	}

	return faults
}

// moveDrawer deals the moves of a seed.
type moveDrawer struct {
	random *rand.Rand
	spare  int
	joined bool
	deck   []moveKind
}

// addTo gives a fault a move, and in most cases aims it at the machine that moves.
func (d *moveDrawer) addTo(f *fault) {
	if len(d.deck) == 0 {
		d.deck = slices.Clone(moveKinds)
		d.random.Shuffle(len(d.deck), func(a, b int) { d.deck[a], d.deck[b] = d.deck[b], d.deck[a] })
	}
	f.move = move{kind: d.deck[0], machine: f.machine, into: delays[d.random.IntN(len(delays))]}
	d.deck = d.deck[1:]
	hitsOther := d.random.IntN(3) == 0

	switch {
	case f.move.kind.isOfSpare():
		// The spare machine can only come and go in turn.
		f.move.kind = join
		if d.joined {
			f.move.kind = drain
		}
		d.joined = !d.joined

		f.move.machine = d.spare
		if !hitsOther {
			f.machine = d.spare
		}
	case hitsOther:
		f.move.machine = (f.machine + 1 + d.random.IntN(d.spare-1)) % d.spare
	}
}

// parseFaults reads a list such as "freeze:2:20s,drop:1:14s@return:1:30ms" for so many nodes.
func parseFaults(list string, nodeCount int) ([]*fault, error) {
	var faults []*fault
	for item := range strings.SplitSeq(list, ",") {
		faultText, moveText, hasMove := strings.Cut(item, "@")
		f := new(fault)

		if hasMove {
			kind, machine, into, ok := parseStep(moveText)
			f.move = move{kind: moveKind(kind), machine: machine, into: into}
			if !ok || !slices.Contains(moveKinds, f.move.kind) || (machine > nodeCount) || (f.move.kind.isOfSpare() != (machine == nodeCount)) {
				return nil, fmt.Errorf("%q is not MOVE:MACHINE:DELAY, with one of %v, the machine %d for the first two and a lower one for the others, and a delay such as 30ms",
					moveText, moveKinds, nodeCount+1)
			}
		}

		kind, machine, length, ok := parseStep(faultText)
		f.kind = machines.Fault(kind)
		f.machine = machine
		f.length = length
		if !ok || !slices.Contains(machines.Faults, f.kind) || ((machine >= nodeCount) && (machine != f.move.machine)) {
			return nil, fmt.Errorf("%q is not KIND:MACHINE:LENGTH, with one of %v, a machine from 1 to %d or that of its move, and a length such as 20s",
				faultText, machines.Faults, nodeCount)
		}

		faults = append(faults, f)
	}

	return faults, nil
}

// parseStep reads WORD:MACHINE:DURATION.
func parseStep(text string) (word string, machine int, d time.Duration, ok bool) {
	parts := strings.Split(text, ":")
	if len(parts) != 3 {
		return "", 0, 0, false
	}

	number, numberErr := strconv.Atoi(parts[1])
	d, err := time.ParseDuration(parts[2])

	return parts[0], number - 1, d, (numberErr == nil) && (err == nil) && (number >= 1) && (d >= 0)
}
