package ring

import "testing"

func TestRememberedTablesAreTheComputedOnes(t *testing.T) {
	plain, err := New("", Params{})
	if err != nil {
		t.Fatal(err)
	}

	remembering := Remembering(plain)
	nodes := []Node{{ID: "a", Weight: 1}, {ID: "b"}}
	var got, want Table
	for _, weight := range []float64{1, 2, 1, 3, 4, 5, 6, 7, 2, 7} {
		nodes[1].Weight = weight
		plain.Place(nodes, &want)
		remembering.Place(nodes, &got)
		if got != want {
			t.Fatalf("another table at weight %g", weight)
		}
		got.Clear() // callers lay pins over it
	}

	if allocs := testing.AllocsPerRun(3, func() { remembering.Place(nodes, &got) }); allocs > 0 {
		t.Errorf("the latest table is computed again, with %g allocations", allocs)
	}
}
