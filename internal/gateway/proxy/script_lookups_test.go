package proxy

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// lookupSite puts the owner of {a} at a distance from the other nodes, and at half a millisecond from the proxy.
func (s *site) lookupSite(distance time.Duration) *Proxy {
	p := s.proxy("proxy", Options{})
	owner := ownerOf(p, "{a}")

	s.Net.Distance("proxy", owner, 500*time.Microsecond)
	for _, name := range []string{"a", "b", "c"} {
		if name != owner {
			s.Net.Distance(owner, name, distance)
		}
	}

	return p
}

// longestRead reads a key of the slot {a} until work has returned.
func (s *site) longestRead(p *Proxy, work func()) (longest time.Duration) {
	reader := s.dial(p.Addr())
	reader.want("SET {a}session v", "OK")

	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()

	for {
		select {
		case <-done:
			return longest
		case <-time.After(time.Millisecond):
		}

		began := time.Now()
		reader.want("GET {a}session", "v")
		longest = max(longest, time.Since(began))
	}
}

func TestAllCallersOfANewScriptAreServedAndHoldNobodyUp(t *testing.T) {
	const workers = 100

	for _, distance := range []time.Duration{500 * time.Microsecond, 5 * time.Millisecond, 100 * time.Millisecond} {
		withSite(t, nil, func(t *testing.T, s *site) {
			p := s.lookupSite(distance)

			var clients []*conn
			for range workers {
				clients = append(clients, s.dial(p.Addr()))
			}

			longest := s.longestRead(p, func() {
				var calling sync.WaitGroup
				for _, c := range clients {
					calling.Go(func() {
						if strings.HasPrefix(c.do("EVALSHA "+shaOf(counting)+" 1 {a}"), "-NOSCRIPT") {
							c.do("EVAL " + counting + " 1 {a}")
						}
					})
				}
				calling.Wait()
			})

			clients[0].want("GET {a}", fmt.Sprint(workers))
			if longest > 30*time.Millisecond {
				t.Errorf("at a distance of %v, another client of the slot has waited for %v, want little more than 20ms", distance, longest)
			}
		})
	}
}

func TestGeneratedScriptsBesideASlowNodeDelayOnlyTheirCallers(t *testing.T) {
	const workers = 8
	const calls = 5

	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.lookupSite(100 * time.Millisecond)

		var clients []*conn
		for range workers {
			clients = append(clients, s.dial(p.Addr()))
		}

		longest := s.longestRead(p, func() {
			var calling sync.WaitGroup
			for i, c := range clients {
				calling.Go(func() {
					for call := range calls {
						began := time.Now()
						c.want(fmt.Sprintf("EVALSHA %040d 1 {a}", i*calls+call), "-NOSCRIPT...")
						if took := time.Since(began); took > 250*time.Millisecond {
							t.Errorf("a caller has waited for %v, want one lookup of 200ms", took)
						}
					}
				})
			}
			calling.Wait()
		})

		if longest > 30*time.Millisecond {
			t.Errorf("another client of the slot has waited for %v, want little more than 20ms", longest)
		}
	})
}

func TestCommandsAroundAWaitingScriptKeepTheOrderOfTheirClient(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.lookupSite(50 * time.Millisecond)

		var clients sync.WaitGroup
		for i := range 40 { // more than there are further connections
			c := s.dial(p.Addr())
			key := fmt.Sprint("{a}", i)

			// Each script is new, and only a distant node has it.
			source := fmt.Sprintf("return(redis.call('append',KEYS[1],'s')+0*%d)", i)
			s.dial(p.Addr()).do("EVAL " + source + " 1 " + s.keyElsewhere(p))

			clients.Go(func() {
				c.send(fmt.Sprintf("APPEND %[1]s a; EVALSHA %[2]s 1 %[1]s; APPEND %[1]s b; MGET %[1]s other", key, shaOf(source)))
				<-time.After(30 * time.Millisecond)
				c.expect(4+c.send("APPEND "+key+" c; GET "+key), "1; 2; 3; [asb nil]; 4; asbc")
			})
		}
		clients.Wait()
	})
}

// keyElsewhere returns a key of a node that does not own {a}.
func (s *site) keyElsewhere(p *Proxy) string {
	if ownerOf(p, "{a}") == "a" {
		return keyAt(p, "b")
	}

	return keyAt(p, "a")
}

func TestConnectionsForWaitingScriptsCloseAfterwards(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		p := s.lookupSite(100 * time.Millisecond)
		c := s.dial(p.Addr())
		node := s.dial(ownerOf(p, "{a}") + ":7001")

		connections := func() int { return strings.Count(node.do("CLIENT LIST"), "cmd=evalsha") }

		c.want(fmt.Sprintf("EVALSHA %040d 1 {a}", 1), "-NOSCRIPT...")
		if now := connections(); now != 1 {
			t.Errorf("%d connections have run the command, want one", now)
		}

		<-time.After(3 * tidyEvery)
		if now := connections(); now != 0 {
			t.Errorf("%d of them are still open, want none", now)
		}
	})
}
