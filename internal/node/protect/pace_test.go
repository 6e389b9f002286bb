package protect

import "testing"

func TestOverloadWasMissedBehindAPoolWithoutOrder(t *testing.T) {
	for _, rowsExist := range []bool{true, false} {
		p := newPace(&Rule{collapse: 1000}, func() int { return 1 })
		began := func(id keyID) int64 { return 100_000 + 100*int64(id) }

		// Every second reload takes 200 ms, and overtakes one that takes 1.5 s or has no row.
		for id := keyID(0); id < 100 && !p.troubled(); id++ {
			p.admits(id, began(id))
			if id%2 == 0 && id >= 2 {
				p.stored(id-2, began(id-2), began(id))
			}
			if id%2 == 0 && id >= 15 && rowsExist {
				p.stored(id-15, began(id-15), began(id))
			}
		}

		if p.troubled() != rowsExist {
			t.Errorf("the rows exist: %v; trouble: %v", rowsExist, p.troubled())
		}
	}
}
