package proxy

import (
	"fmt"
	"testing"
	"time"
)

func TestProxyThatReachesBothSidesOfAPartitionUsesOnlyTheLarger(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.proxy("proxy", Options{})
		c := s.dial(p.Addr())
		keys := []string{keyAt(p, "a"), keyAt(p, "b"), keyAt(p, "c")}

		// The proxy has its table from its first seed, which is now alone.
		for _, other := range []string{"b", "c"} {
			s.Net.Block("a", other, true)
			s.bury("a", other)
			s.bury(other, "a")
		}

		// That node has a client, and so goes on serving.
		alone := s.dial("a:7001")
		for range 30 {
			alone.do("GET " + keys[0])
			time.Sleep(time.Second)
		}
		alone.want("GET "+keys[1], "nil")

		for count := 1; count <= 10; count++ {
			for _, key := range keys {
				c.want("INCR "+key, fmt.Sprint(count))
				s.dial(ownerOf(p, key)+":7001").want("GET "+key, fmt.Sprint(count))
				alone.want("GET "+key, "nil")
			}
			time.Sleep(refreshEvery)
		}
	})
}
