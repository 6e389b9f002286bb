package clustertest

import (
	"strconv"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/lib/await"
	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// busyRestart is a node b that restarts beside a full node a, so that its entries survive only in its warm file.
type busyRestart struct {
	*ledger
	dir     string
	lent    []uint16 // the slots of b
	deletes int
}

func newBusyRestart(t *testing.T, s *Sim, dir string, warmRate int) *busyRestart {
	s.Change = func(o *node.Options) {
		o.WarmRate = warmRate
		o.DrainTimeout = time.Hour
		o.MaxMemory = 4 << 20
		if o.Host == "a" {
			o.MaxMemory = 1 << 20
			o.Policy = "noeviction"
		}
	}
	a := s.Add("a", "a")
	b := openWarm(t, s, "b", dir, "a")
	s.Settled(everySlot()...)

	r := &busyRestart{ledger: &ledger{t: t, s: s, values: map[placedKey]string{}}, dir: dir}
	for slot := range uint16(ring.Slots) {
		if a.Node.Serving(slot) {
			_ = a.Node.Engine().Set(slot, []byte("filler"), make([]byte, 200), 0) // until there is no room
			continue
		}

		r.lent = append(r.lent, slot)
		for _, name := range []string{"kept", "deleted"} {
			put(t, b, slot, name, "old", 0)
			r.values[placedKey{slot, name}] = "old"
		}
	}

	return r
}

// invalidate deletes one cached key in each of the slots that a serves, and so many that were never cached.
func (r *busyRestart) invalidate(slots []uint16, each int) {
	store := r.s.Get("a").Node.Engine()
	for _, slot := range slots {
		if _, err := store.Delete(slot, []byte("deleted")); err != nil {
			continue
		}

		r.values[placedKey{slot, "deleted"}] = ""
		for range each {
			r.deletes++
			_, _ = store.Delete(slot, []byte(strconv.Itoa(r.deletes))) // the slot is served
		}
	}
}

func (r *busyRestart) stop() {
	if err := r.s.Get("b").Node.Drain(r.t.Context()); err != nil {
		r.t.Error(err)
	}
	r.s.Kill("b")
}

func (r *busyRestart) startAndCheck() {
	if _, capacity, _ := r.s.Get("a").Node.Engine().Listed(); int64(r.deletes) <= capacity {
		r.t.Fatalf("%d deletes fit into a log of %d", r.deletes, capacity)
	}

	openWarm(r.t, r.s, "b", r.dir, "a")
	r.check()
	wantNoFading(r.t, r.s)
}

func TestWritesDuringARestartVoidedTheWarmFile(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		r := newBusyRestart(t, s, dir, 0)
		r.stop()
		for range 4 {
			r.invalidate(everySlot(), 11)
		}
		r.startAndCheck()
	})
}

func TestWritesDuringALongDrainVoidedTheWarmFile(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		r := newBusyRestart(t, s, dir, 100)
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			r.stop()
		}()

		for {
			select {
			case <-stopped:
				r.startAndCheck()
				return
			case <-time.After(time.Second):
				r.invalidate(r.lent, 1)
			}
		}
	})
}

// TestWarmReturnBlockedAllItsSlots: more keys have changed than one answer can carry, so the file survives only in steps.
func TestWarmReturnBlockedAllItsSlots(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		r := newBusyRestart(t, s, dir, 0)
		a := s.Get("a").Node
		if err := a.Engine().SetMaxBytes(512 << 20); err != nil {
			t.Fatal(err)
		}
		s.Get("b").Node.Stay()
		die(s, "b")
		s.Settled(everySlot()...)
		pass(5 * time.Second)
		r.invalidate(r.lent, 70)

		b := s.Open("b", func(o *node.Options) {
			o.WarmDir = dir
			o.MaxMemory = 512 << 20
		}, "a:7001").Node
		started := make(chan error)
		go func() { started <- b.Start(t.Context()) }()

		most := 0
		for served := 0; served < len(r.lent); {
			changed := b.Barrier().Changed()
			givenUp := ring.Slots - a.Engine().Stats().ServedSlots
			served = b.Engine().Stats().ServedSlots
			most = max(most, givenUp-served)
			await.Within(t.Context(), time.Millisecond, changed)
		}
		if err := <-started; err != nil || most > 256 {
			t.Errorf("%d slots were unserved at once; %v", most, err)
		}

		r.check()
	})
}
