package main

import (
	"fmt"
	"strings"
	"time"
)

// entrance is what the clients connect to.
type entrance string

const (
	singleNode    entrance = "single node"
	builtInProxy  entrance = "built-in proxy"
	separateProxy entrance = "separate proxy"
)

// hashTag is that of an application which keeps all its keys in one slot.
const hashTag = "{shop}"

// place is where a case happens. All builds get the same one, as far as one Valkey can.
type place struct {
	entrance entrance
	loops    int
	timeout  time.Duration // of a proxy: the default, or that of the production files
	protocol int
	tagged   bool // all keys have hashTag
	// unsharded is the placement behind a proxy.
	unsharded bool

	roundTrip time.Duration
	megabits  int // of each machine's link; 0 is no limit

	full   bool
	evicts bool
	stall  time.Duration // a node that has none of the quiet clients' keys stands still for so long, again and again
}

func drawPlace(d dice) place {
	p := place{
		entrance: oneOf(d, singleNode, builtInProxy, separateProxy),
		loops:    oneOf(d, 1, 8),
		timeout:  oneOf(d, time.Second, time.Second, 2500*time.Millisecond),
		protocol: oneOf(d, 2, 3),
		tagged:   d.oneIn(3),
		full:     d.oneIn(2),
		evicts:   d.oneIn(2),
	}

	switch d.IntN(3) {
	case 0:
		p.roundTrip = time.Duration(d.between(1000, 2000)) * time.Microsecond
	case 1:
		p.megabits = d.between(50, 400)
	}

	if p.entrance != singleNode && d.oneIn(4) {
		p.stall = time.Duration(d.between(20, 300)) * time.Millisecond
	}

	return p
}

// key returns the name of a key, such as "sess:{shop}7".
func (p place) key(prefix string, id any) string {
	if p.tagged {
		return fmt.Sprint(prefix, ":", hashTag, id)
	}

	return fmt.Sprint(prefix, ":", id)
}

// losesKeys reports whether a key may be evicted during the case.
func (p place) losesKeys() bool { return p.full && p.evicts }

// carries returns how many bytes a neighbour may move: what one link takes in a few seconds, and a node has room for.
func (p place) carries() int {
	const most = 48 << 20
	const seconds = 4

	if p.megabits == 0 {
		return most
	}

	return min(most, seconds*p.megabits*1_000_000/8)
}

func (p place) String() string {
	words := []string{string(p.entrance), fmt.Sprint("loops: ", p.loops), fmt.Sprint("RESP", p.protocol)}
	add := func(applies bool, text ...any) {
		if applies {
			words = append(words, fmt.Sprint(text...))
		}
	}

	add(p.entrance != singleNode, "timeout ", p.timeout)
	add(p.unsharded, "unsharded")
	add(p.tagged, "one hash tag")
	add(p.roundTrip > 0, "round trip ", p.roundTrip)
	add(p.megabits > 0, p.megabits, " Mbit/s")
	add(p.full, "full")
	add(!p.evicts, "noeviction")
	add(p.stall > 0, "a node stalls for ", p.stall)

	return strings.Join(words, ", ")
}
