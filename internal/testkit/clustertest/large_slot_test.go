package clustertest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestStopHandsALargeSlotToItsReplicaWithoutSendingItAgain(t *testing.T) {
	const keys, lagging = 100_000, 3000

	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			o.Replicas = 1
			o.JoinSteps = 1
			o.MaxMemory = 64 << 20
		}
		owner := s.Add("a", "a")
		holder := s.Add("b", "a").Node
		pass(10 * time.Second)

		tag := "{" + keyOf(ownedBy(t, owner, "a", nil)) + "}"
		write := func(i int, value string) {
			if err := owner.Node.Set(t.Context(), fmt.Sprint(tag, i), []byte(value), 0); err != nil {
				t.Fatalf("the write of key %d: %v", i, err)
			}
		}
		for i := range keys {
			write(i, "old")
			if i%1000 == 0 {
				pass(10 * time.Millisecond)
			}
		}
		pass(2 * time.Second)

		var stopping sync.WaitGroup
		began := time.Now()
		stopping.Go(func() { s.Stop("a") })

		// Writes go on until the slot has left, so that thousands are not acknowledged then.
		written := 0
		for slot := ring.SlotString(tag); !holder.Serving(slot) && written < keys; pass(time.Millisecond) {
			for end := written + lagging; (written < end) && owner.Node.Serving(slot); {
				write(written, "new")
				written++
			}
		}
		stopping.Wait()

		if sent := int(holder.Transfer().Figures().Moved); sent > keys/4 {
			t.Errorf("%d of %d keys were sent in %v, want only the lagging ones and their groups", sent, keys, time.Since(began))
		}

		for i := range keys {
			want := "old"
			if i < written {
				want = "new"
			}
			if got, err := holder.Get(t.Context(), fmt.Sprint(tag, i)); string(got) != want {
				t.Fatalf("key %d is %q (%v), want %q", i, got, err, want)
			}
		}
	})
}
