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

// fault is one absence of one machine.
type fault struct {
	kind    machines.Fault
	machine int // from 0; people count from 1, as the addresses do
	length  time.Duration

	number int // in its run, from 1

	began    time.Duration // before this instant the machine was well
	struck   time.Duration // by this one the fault had taken effect
	replaced time.Duration // both other nodes showed it without slots; 0 if they did not before healed
	healed   time.Duration // the drill began to bring it back
	settled  time.Duration // "cluster wait --replicated" had returned
}

// String is the form that parseFaults reads.
func (f *fault) String() string { return fmt.Sprintf("%s:%d:%v", f.kind, f.machine+1, f.length) }

// fences reports whether a failed call must not run after a later one that was answered. That is so once its
// node has been replaced. A call that lasted into the node's return may have reached it as a new one.
func (f *fault) fences(failed, later *call) bool {
	return f.replaced > 0 && failed.node == f.machine && failed.ended < f.healed && later.sent >= f.replaced
}

// drawFaults returns the faults of a seed. A larger count only adds to them.
func drawFaults(seed uint64, count int) []*fault {
	random := rand.New(rand.NewPCG(seed, 0))
	machine := random.IntN(nodeCount)

	var faults []*fault
	var deck []machines.Fault
	for range count {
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

		faults = append(faults, f)
	}

	return faults
}

// parseFaults reads a list such as "freeze:2:20s,crash:1:100ms".
func parseFaults(list string) ([]*fault, error) {
	var faults []*fault
	for item := range strings.SplitSeq(list, ",") {
		wrong := fmt.Errorf("%q is not KIND:MACHINE:LENGTH, with one of %v, a machine from 1 to %d, and a length such as 20s", item, machines.Faults, nodeCount)

		parts := strings.Split(item, ":")
		if len(parts) != 3 || !slices.Contains(machines.Faults, machines.Fault(parts[0])) {
			return nil, wrong
		}

		machine, err := strconv.Atoi(parts[1])
		if err != nil || machine < 1 || machine > nodeCount {
			return nil, wrong
		}

		length, err := time.ParseDuration(parts[2])
		if err != nil || length < 0 {
			return nil, wrong
		}

		faults = append(faults, &fault{kind: machines.Fault(parts[0]), machine: machine - 1, length: length})
	}

	return faults, nil
}
