package transfer

import (
	"fmt"
	"testing"
)

func TestLargeSlotSendsLittleMoreThanItsTakerLacks(t *testing.T) {
	const all = 2 * maxHave

	for name, c := range map[string]struct {
		lend        bool
		lacks, most int
	}{
		"a complete replica":           {true, 0, 0},
		"some keys lag":                {true, 2000, 4000},
		"they are given, and not lent": {false, 2000, 4000},
	} {
		t.Run(name, func(t *testing.T) {
			within(t, func(t *testing.T, p *pair) {
				var keys []string
				for i := range all {
					keys = append(keys, fmt.Sprint("k", i))
					p.set(keys[i], "v", 0)
				}
				p.lend = c.lend

				sent := p.moveOnto(keys[c.lacks:])
				if there := p.taker.Keys(p.slot); sent > c.most || there != all {
					t.Errorf("%d keys were sent and %d are there, want at most %d sent and all %d there", sent, there, c.most, all)
				}
			})
		})
	}
}

func TestSumsTellAKeyFromAnotherAndFromNone(t *testing.T) {
	sumsOf := func(names ...string) keySums {
		sums := make(keySums, 1)
		for _, name := range names {
			sums.add([]byte(name))
		}
		return sums
	}

	for name, giver := range map[string]keySums{
		"another key":                sumsOf("a", "k"),
		"one more":                   sumsOf("a", "b", "k"),
		"one more that is met twice": sumsOf("a", "b", "k", "k"),
	} {
		if !giver.differences(sumsOf("a", "b")).has([]byte("k")) {
			t.Errorf("%s: it is left out, want it sent", name)
		}
	}

	if !sumsOf("a", "b").differences(sumsOf("b", "a")).isEmpty() {
		t.Error("the same keys in another order differ, want nothing sent")
	}
}
