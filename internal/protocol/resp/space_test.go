package resp

import (
	"reflect"
	"testing"
)

func TestSpaceCopiesWithoutGarbage(t *testing.T) {
	text := []byte("onetwo")
	v := Value{Kind: Array, Elems: []Value{
		{Kind: Bulk, Str: text[:3]},
		{Kind: Array, Elems: []Value{{Kind: Integer, Int: 7}, {Kind: Bulk, Str: text[3:]}, {}}},
	}}
	want := v.Clone()

	var space Space
	got := space.Clone(v)
	if allocations := testing.AllocsPerRun(10, func() { got = space.Clone(v) }); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}

	clear(text)
	clear(v.Elems[1].Elems)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
