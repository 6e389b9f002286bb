package primacy

import (
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/protocol/topology"
)

// terms are those of the members, by their numbers. A lower number has started earlier.
type terms map[byte]uint32

func viewOf(t *testing.T, members terms) *topology.View {
	var list []topology.Member
	for number, term := range members {
		list = append(list, topology.Member{ID: topology.NodeID{number}, Boot: uint64(number), State: topology.Active, Weight: 1, Term: term})
	}

	v, err := topology.NewView(topology.Params{Placement: ring.NameOneOwner}, nil, list, nil)
	if err != nil {
		t.Fatal(err)
	}

	return v
}

func TestOnlyANodeThatHasTakenOverRaisesItsTerm(t *testing.T) {
	serving := State{Serving: true}

	for name, c := range map[string]struct {
		views []terms // of node 2
		state State
		want  uint32
	}{
		"a replica":                          {[]terms{{1: 1, 2: 0}}, State{}, 0},
		"a former owner":                     {[]terms{{1: 5, 2: 4, 3: 0}}, State{}, 4},
		"the first owner":                    {[]terms{{2: 0, 3: 0}}, serving, 1},
		"an owner whose term is the highest": {[]terms{{1: 4, 2: 5}}, serving, 5},
		"an owner that has a rival":          {[]terms{{2: 5, 3: 5}}, serving, 6},
		"a successor":                        {[]terms{{1: 4, 2: 0, 3: 0}, {2: 0, 3: 0}}, serving, 5},
		"a successor that is not agreed to":  {[]terms{{1: 4, 2: 0, 3: 0}, {2: 0, 3: 0}}, State{}, 0},
		"the survivor of two":                {[]terms{{1: 4, 2: 0}, {2: 0}}, serving, 5},
		"the last survivor of three":         {[]terms{{1: 4, 2: 0, 3: 0}, {1: 4, 2: 0}, {2: 0}}, serving, 5},
		"one of two that is cut off":         {[]terms{{1: 4, 2: 0}, {2: 0}}, State{Serving: true, SilentTerm: 4}, 0},
		"the same, once a client writes":     {[]terms{{1: 4, 2: 0}, {2: 0}}, State{Serving: true, SilentTerm: 4, Written: true}, 5},
		"one of three that is cut off":       {[]terms{{1: 4, 2: 0, 3: 0}, {2: 0}}, State{Serving: true, InMinority: true, SilentTerm: 4, Written: true}, 0},
		"a node that has met nobody":         {[]terms{{2: 0}}, serving, 0},
	} {
		k := New(Parts{Self: topology.NodeID{2}})

		var got uint32
		for _, members := range c.views {
			v := viewOf(t, members)
			i, _ := v.Index(k.p.Self)
			got = k.term(v, v.Member(i), c.state)
		}

		if got != c.want {
			t.Errorf("%s: want the term %d, got %d", name, c.want, got)
		}
	}
}

func TestReturningOwnerIsTheReplicaOfItsSuccessor(t *testing.T) {
	v := viewOf(t, terms{1: 4, 2: 5, 3: 0})

	for _, slot := range []uint16{0, ring.Slots - 1} {
		owner := v.OwnerID(slot)
		successor := v.Member(v.Successor(slot)).ID
		if (owner != topology.NodeID{2}) || (successor != topology.NodeID{1}) {
			t.Errorf("slot %d: want node 2 and then node 1, got %s and %s", slot, owner, successor)
		}
	}

	_, members, _, err := topology.DecodeView(v.AppendBinary(nil))
	if (err != nil) || (members[1].Term != 5) {
		t.Errorf("want the terms in an encoded View: %+v, %v", members, err)
	}
}
