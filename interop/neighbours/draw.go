package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
)

// neighbour is what one client of the cache does beside the quiet ones. Its work is fixed by its fields, so that the
// counts of a quick build and a slow one can be compared.
type neighbour interface {
	fmt.Stringer

	// prepare stores what it needs, past any proxy.
	prepare(ctx context.Context, s *site) error
	// work notes each of its calls in o, and returns when it has made all.
	work(ctx context.Context, s *site, o *outcome)
}

// kinds are drawn equally often.
var kinds = []struct {
	name string
	draw func(dice, place) neighbour
}{
	{"slow-commands", drawSlowCommands},
	{"pipelines", drawPipelines},
	{"slow-readers", drawSlowReaders},
	{"new-script", drawNewScript},
	{"generated-scripts", drawGeneratedScripts},
	{"hot-key", drawHotKey},
	{"subscribers", drawSubscribers},
	{"keys-and-flushes", drawKeysAndFlushes},
	{"connections", drawConnections},
	{"transactions", drawTransactions},
}

func kindNames() (names []string) {
	for _, kind := range kinds {
		names = append(names, kind.name)
	}

	return names
}

// drawnCase is all that a seed decides.
type drawnCase struct {
	seed      uint64
	place     place
	kind      string
	neighbour neighbour
}

func drawCase(seed uint64) drawnCase {
	d := newDice(seed)
	where := drawPlace(d)
	where.unsharded = (where.entrance != singleNode) && newDice(^seed).oneIn(3) // by other dice, so that a seed keeps its neighbour
	kind := kinds[d.IntN(len(kinds))]

	return drawnCase{seed: seed, place: where, kind: kind.name, neighbour: kind.draw(d, where)}
}

func (c drawnCase) String() string { return fmt.Sprint(c.neighbour, "; ", c.place) }

type dice struct{ *rand.Rand }

func newDice(seed uint64) dice { return dice{rand.New(rand.NewPCG(seed, 0))} }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// between draws from a whole range, since harm hides just below the product's thresholds. Half of the draws are even,
// and so mostly large. The others make each order of magnitude equally likely.
func (d dice) between(low, high int) int {
	if d.oneIn(2) {
		return low + d.IntN(high-low+1)
	}

	return int(math.Round(float64(low) * math.Pow(float64(high)/float64(low), d.Float64())))
}

func oneOf[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }
