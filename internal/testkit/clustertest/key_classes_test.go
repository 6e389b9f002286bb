package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// The logins are never read, look like the rows, and fill most of the quotas of two nodes.
func TestFullClusterLostIdleKeysOfAClass(t *testing.T) {
	const memory, size, logins, rows = 4 << 20, 2000, 480, 6000

	simulate(t, func(t *testing.T, s *Sim) {
		h := newHeated(t, s, 0, func(o *node.Options) {
			o.MaxMemory = memory
			o.Replicas = 1
			o.KeyClasses = []string{"logins high key:1*"}
		})
		pass(4 * time.Second)

		value := strings.Repeat("v", size)
		store := func(number, reads int) {
			key := fmt.Sprint("key:", number)
			n, slot := h.owner(key)
			put(t, n, slot, key, value, time.Hour)
			for range reads {
				h.read(key)
			}
			if number%200 == 0 {
				pass(500 * time.Millisecond)
			}
		}
		for i := range logins {
			store(100_000+i, 0)
		}

		row := 200_000
		check := func(after string) {
			s.Settled(everySlot()...)
			for range rows {
				row++
				store(row, 2)
			}

			lost := 0
			for i := range logins {
				if !h.has(fmt.Sprint("key:", 100_000+i)) {
					lost++
				}
			}
			if lost > 0 {
				t.Fatalf("%d of %d logins are lost after %s", lost, logins, after)
			}
		}

		check("a flood")
		dieRefusing(s, "c")
		check("a crash")
		h.join("d", "a")
		check("a join")
		dieRefusing(s, "b")
		check("a second crash")
		h.join("e", "a")
		check("a second join")
		h.drain("d")
		check("a drain")

		if info := s.Do("a", "INFO", "memory").Text(); !strings.Contains(info, "name=logins,quota=") {
			t.Errorf("INFO lacks the class:\n%s", info)
		}
	})
}
