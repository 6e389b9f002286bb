package clustertest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

// deployment is nodes of 8 MiB with keys of 4 KB, which an orchestrator replaces.
type deployment struct {
	*Sim
	t    *testing.T
	keys int
}

func deploy(t *testing.T, s *Sim, keys int, change func(*node.Options)) deployment {
	s.Change = func(o *node.Options) {
		o.MaxMemory = 8 << 20
		change(o)
	}
	s.Add("a")
	s.Add("b", "a")
	s.Add("c", "a")
	s.Settled(everySlot()...)

	value := []byte(strings.Repeat("v", 4000))
	for i := range keys {
		if err := s.Get("a").Node.Set(t.Context(), fmt.Sprint("row:", i), value, time.Hour); err != nil {
			t.Fatal(err)
		}
	}

	return deployment{s, t, keys}
}

// drain gives some nodes ten seconds, and returns how long they took together.
func (d deployment) drain(names ...string) time.Duration {
	ctx, cancel := context.WithTimeout(d.t.Context(), 10*time.Second)
	defer cancel()

	began := time.Now()
	var wg sync.WaitGroup
	for _, name := range names {
		wg.Go(func() {
			if err := d.Get(name).Node.Drain(ctx); err != nil {
				d.t.Errorf("%s: %v", name, err)
			}
		})
	}
	wg.Wait()

	return time.Since(began)
}

func (d deployment) lost(at string) (lost int) {
	pass(30 * time.Second)
	for i := range d.keys {
		if _, err := d.Get(at).Node.Get(d.t.Context(), fmt.Sprint("row:", i)); err != nil {
			lost++
		}
	}

	return lost
}

func TestRollingDeployEvictedAlthoughThereWasRoom(t *testing.T) {
	for _, byBytes := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *Sim) {
			d := deploy(t, s, 4400, func(o *node.Options) {
				o.StepsByBytes = byBytes
				withoutReplicas(o) // or there would be no room
			})
			s.Add("d", "a")
			took := d.drain("b")

			lost := d.lost("a")
			t.Logf("steps by bytes %v: %d keys lost, drained in %v", byBytes, lost, took)
			if lost > d.keys/100 {
				t.Fail()
			}
		})
	}
}

func TestSmallNodesComeAndGoSideBySide(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		d := deploy(t, s, 600, func(o *node.Options) { o.StepsByBytes = true })
		for _, name := range []string{"d", "e", "f"} {
			if err := s.Add(name, "a").Node.Ready(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}

		took := d.drain("a", "b", "c")
		if lost := d.lost("d"); lost > 0 || took > 5*time.Second {
			t.Errorf("%d keys are lost, and the drains took %v", lost, took)
		}
	})
}
