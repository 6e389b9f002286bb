package compression_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func cartLine(cart, line int) string {
	return fmt.Sprint(cart*line, strings.Repeat(`{"currency":"NZD","warehouse":"Auckland","gift_wrap":false},`, 8))
}

// storeCarts writes hashes of 10 KB anew, with pauses for the background loop.
func (c *cluster) storeCarts(prefix string, carts int) {
	for cart := range carts {
		key := fmt.Sprint(prefix, cart)
		args := []string{"HSET", key}
		for line := range 20 {
			args = append(args, fmt.Sprint("line", line), cartLine(cart, line))
		}

		c.Do("a", "DEL", key)
		if err := c.Do("a", args...).Err(); err != nil {
			c.t.Fatal(err)
		}
		if cart%20 == 0 {
			<-time.After(100 * time.Millisecond)
		}
	}
}

func TestLongHashesStayUnderARuleAndArePlainBesideIt(t *testing.T) {
	const plain = 100

	carts := 6000
	if testing.Short() {
		carts = 2000 // still more than fit uncompressed
	}

	simulate(t, func(c *cluster) {
		c.expect("a", "RING COMPRESS SET cart:*", "OK")
		c.storeCarts("quick:", plain)

		for round := range 2 {
			c.storeCarts("cart:", carts)
			if kept := int(c.Do("a", "DBSIZE").Int); kept != carts+plain {
				c.t.Fatalf("round %d has left %d of %d hashes", round, kept, carts+plain)
			}
		}
		c.expect("a", "HGET cart:7 line3", cartLine(7, 3))

		// The others have all of their gain before them, and the trial names its price.
		if trial := ask[controlapi.CompressTrial](c, "TRY", "quick:*"); trial.MemoryNow < 9000*trial.Entries || !trial.Collections {
			c.t.Errorf("hashes without a rule: %+v", trial)
		}

		c.store("order:", order, 0.01)
		if trial := ask[controlapi.CompressTrial](c, "TRY", "order:*"); trial.Collections {
			c.t.Errorf("strings: %+v", trial)
		}
	})
}
