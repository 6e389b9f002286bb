package striped

import (
	"sync"
	"testing"
)

func TestNoAddIsLost(t *testing.T) {
	var c Counter
	var wg sync.WaitGroup
	for range 100 {
		wg.Go(func() {
			for range 1000 {
				c.Add(2)
			}
		})
	}
	wg.Wait()

	if got := c.Load(); got != 200_000 {
		t.Errorf("the count is %d", got)
	}
}

func TestAddAllocatesNothing(t *testing.T) {
	c := new(Counter)
	if n := testing.AllocsPerRun(100, func() { c.Add(1) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
