package proxy

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/node/setting"
)

// Node d has joined and still imports, from owners that are too slow for a proxy's command to wait for them.
func TestRulesHoldWhileASlotIsImportedFromASlowNode(t *testing.T) {
	const keys = 10

	for _, mode := range []string{setting.AfterCrashFade, setting.AfterCrashKeep} {
		change := func(o *node.Options) {
			o.Replicas = 1
			o.AfterCrash = mode
			o.JoinSteps = 1
			o.ProtectRules = []string{"page:* collapse=500ms", "row:* holdoff=2s"}
		}

		withSite(t, change, func(t *testing.T, s *site) {
			p := s.proxy("app", Options{})
			c := s.dial(p.Addr())
			for i := range 100 {
				c.do(fmt.Sprintf("SET row:%d v; SET {page:%d}other v", i, i))
			}

			d := s.Open("d", nil, "a:7001")
			d.Node.Transfer().SetPaused(true)
			check(t, d.Node.Start(t.Context()))
			s.settle()
			time.Sleep(3 * time.Second) // a new slot begins under holdoff
			for _, name := range []string{"a", "b", "c"} {
				s.Net.Delay(name, "d", 60*time.Millisecond)
			}

			for _, page := range keysOwnedBy(p, "d", "page:", keys) {
				if loads := s.stampede(p, page); loads != 1 {
					t.Errorf("%s: %s is loaded %d times, want once", mode, page, loads)
				}
			}

			for _, row := range keysOwnedBy(p, "d", "row:", keys) {
				c.do("DEL " + row)
				c.do("SET " + row + " old")
				if left, _ := strconv.Atoi(c.do("PTTL " + row)); left <= 0 {
					t.Errorf("%s: %s has a PTTL of %d after its delete, want that of holdoff", mode, row, left)
				}
			}
		})
	}
}

func keysOwnedBy(p *Proxy, owner, prefix string, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprint(prefix, i); ownerOf(p, key) == owner {
			keys = append(keys, key)
		}
	}

	return keys
}

// stampede has 20 clients read a missing key, and returns how many of them load it.
func (s *site) stampede(p *Proxy, key string) int64 {
	var loads atomic.Int64
	var readers sync.WaitGroup

	for range 20 {
		c := s.dial(p.Addr())
		readers.Go(func() {
			if c.do("GET "+key) == "nil" {
				loads.Add(1)
				time.Sleep(20 * time.Millisecond)
				c.do("SET " + key + " v")
			}
		})
	}
	readers.Wait()

	return loads.Load()
}
