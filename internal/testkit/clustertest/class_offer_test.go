package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/ops/diagnose"
	"github.com/ringcache/ringcache/internal/protocol/controlapi"
)

func classOffers(t *testing.T, s *Sim) controlapi.Protection {
	var p controlapi.Protection
	if err := controlapi.Read(s.Do("a", "RING", "PROTECTION"), &p); err != nil {
		t.Fatal(err)
	}

	return controlapi.Protection{Classes: p.Classes}
}

// takeOffer expects one finding, and does what it says.
func takeOffer(t *testing.T, s *Sim, title string) {
	p := classOffers(t, s)
	found := diagnose.OfProtection(&p, "")
	if len(found) != 1 || found[0].Title.EN != title+": `ringcache protect` offers a class" {
		t.Fatalf("the offers are %+v, want: %s", p.Classes, title)
	}

	line := strings.Split(found[0].Steps[0].Command, "'")[1]
	if err := s.Do("a", "RING", "CLASS", "SET", line).Err(); err != nil {
		t.Fatal(err)
	}

	pass(6 * time.Second)
	if left := classOffers(t, s).Classes; len(left) > 0 {
		t.Errorf("after %s, the offers are %+v", line, left)
	}
}

func TestClassIsOfferedForKeysThatAreMissedAfterTheirEviction(t *testing.T) {
	for prefix, offered := range map[string]bool{"visit_session:": true, "cart:": true, "row:": false} {
		simulate(t, func(t *testing.T, s *Sim) {
			s.Change = func(o *node.Options) {
				o.MaxMemory = 8 << 20
				o.Policy = "lru"
			}
			s.Add("a", "a")
			s.Settled(everySlot()...)

			value := strings.Repeat("v", 8000)
			for i := range 30 {
				s.Do("a", "SET", fmt.Sprint(prefix, i), value)
			}
			for i := range 1600 {
				s.Do("a", "SET", fmt.Sprint("row:", 100+i), value)
			}

			pass(3 * time.Second)
			for i := range 30 {
				s.Do("a", "GET", fmt.Sprint(prefix, i))
				s.Do("a", "GET", fmt.Sprint("login:", i)) // never stored
			}
			pass(3 * time.Second)

			if offered {
				takeOffer(t, s, "Keys of "+prefix+"* are asked for soon after their eviction")
			} else if offers := classOffers(t, s).Classes; len(offers) > 0 {
				t.Errorf("for the rows themselves, the offers are %+v", offers)
			}
		})
	}
}

func TestClassIsOfferedForSessionsWithoutReplicas(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		h := newHeated(t, s, 0, func(o *node.Options) {
			o.MaxMemory = 8 << 20
			o.Policy = "lru"
			o.Replicas = 1
		})
		write := func(prefix string, keys int) {
			for i := range keys {
				key := fmt.Sprint(prefix, i)
				n, slot := h.owner(key)
				put(t, n, slot, key, strings.Repeat("v", 8000), time.Hour)
				pass(time.Millisecond)
			}
			pass(6 * time.Second)
		}

		write("old:", 2400)
		write("visit_session:", 60)
		if offers := classOffers(t, s).Classes; len(offers) > 0 {
			t.Errorf("new sessions have replicas, but the offers are %+v", offers)
		}

		write("row:", 1000)
		takeOffer(t, s, "Keys of visit_session:* look like sessions, and lack replicas")
	})
}
