package ring

import (
	"strings"
	"testing"
)

// rule is a placement made of a function.
type rule func(nodes []Node, t *Table)

func (rule) Name() string                   { return "rule" }
func (r rule) Place(nodes []Node, t *Table) { r(nodes, t) }

var threeNodes = []Node{{ID: "a", Weight: 1}, {ID: "b", Weight: 1}, {ID: "c", Weight: 1}}

func TestAPanicGivesTheWholeTableOfTheDefaultRing(t *testing.T) {
	halfDone := rule(func(_ []Node, t *Table) {
		t[0] = 2
		panic("no such zone")
	})
	var want Table
	PlaceByDefault(threeNodes, &want)

	var got Table
	f := PlaceGuarded(halfDone, threeNodes, &got)
	if got != want || f.Panic != "no such zone" || !strings.Contains(f.Stack, "guard_test.go") {
		t.Errorf("the ring's table %t, and %+v; want that table, the panic and its stack", got == want, f)
	}
}

func TestSlotsWithoutAnOwnerFollowTheDefaultRing(t *testing.T) {
	const explicit, beyond, skipped = 10, 11, 12
	sloppy := rule(func(nodes []Node, t *Table) {
		for slot := range t {
			if slot != skipped {
				t[slot] = 1
			}
		}
		t[explicit] = NoOwner
		t[beyond] = uint16(len(nodes))
	})

	var want Table
	for slot := range want {
		want[slot] = 1
	}

	got := want
	got[skipped] = 2 // what a table had before must not count

	var standard Table
	PlaceByDefault(threeNodes, &standard)
	copy(want[explicit:], standard[explicit:skipped+1])
	if f := PlaceGuarded(sloppy, threeNodes, &got); got != want || f.Unowned != 3 {
		t.Errorf("got %v, %+v; want %v and three slots", got[explicit:skipped+1], f, want[explicit:skipped+1])
	}
}

func TestNoOwnerIsNoFaultWhileNoNodeHasWeight(t *testing.T) {
	var got Table
	if f := PlaceGuarded(rule(PlaceByDefault), []Node{{ID: "a"}}, &got); f != (Fault{}) || got[0] != NoOwner {
		t.Errorf("slot 0 has the owner %d, and the fault is %+v; want neither", got[0], f)
	}
}
