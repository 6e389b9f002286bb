package respclient

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestAWholeBatchReachesTheSuccessorOfAnOwnerThatHasEnded(t *testing.T) {
	bubble(t, 2, nil, func(t *testing.T, c *fakeCluster, r *Router) {
		successor := c.nodes[1]
		c.nodes[0].stop()
		successor.set(func() { successor.owners = func(uint16) string { return successor.addr } })
		time.Sleep(time.Second)

		requests := make([]Request, 20*retryBurst)
		for i := range requests {
			key := fmt.Sprint("k", i)
			requests[i] = Request{Slot: int(ring.SlotString(key)), Bytes: encode("SET", key, "v")}
		}

		for i, result := range r.CallAll(t.Context(), requests) {
			if (result.Err != nil) || (result.Addr != successor.addr) {
				t.Fatalf("part %d has ended at %s with %v, want it done by the successor", i, result.Addr, result.Err)
			}
		}
	})
}
