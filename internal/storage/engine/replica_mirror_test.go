package engine

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/ringcache/ringcache/internal/protocol/ring"
)

const (
	mirrorLimit = 16 << 20
	mirrorValue = 1000
	// mirrorKeys is what an owner with the same limit holds.
	mirrorKeys = mirrorLimit / 100 * 98 / (mirrorValue + 32)
)

func newMirror(t *testing.T) *Engine {
	e, err := New(Options{MaxBytes: mirrorLimit, Sharding: ring.Unsharded, ReplicaShare: 0.25, NoBackground: true, Seed: 1,
		Now: func() int64 { return 1e12 }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })

	e.SetServing(0, false)
	e.SetReplica(0, true)

	return e
}

func TestMirrorKeepsAllThatItsOwnerKeeps(t *testing.T) {
	e := newMirror(t)
	random := rand.New(rand.NewPCG(1, 1))
	value := make([]byte, mirrorValue)

	// An owner that evicts has a segment that is still being filled, a 32nd of so small an engine.
	const owned = mirrorKeys - mirrorKeys/32

	// It evicts most keys when they are young, and lets every tenth push an old one out.
	var young, old []int
	for i := range 4 * owned {
		young = append(young, i)
		if len(young) > owned/10 {
			victim := young[0]
			young = young[1:]

			if (len(young)+len(old) < owned) || (random.IntN(10) == 0) {
				old = append(old, victim)
				victim = -1
			}
			if len(young)+len(old) > owned {
				victim = old[0]
				old = old[1:]
			}

			tx := e.LockAny(0)
			tx.Invalidate(keyFor(victim))
			tx.Unlock()
		}

		if err := storeReplica(e, 0, Replica{Key: keyFor(i), Value: value}); err != nil {
			t.Fatal(err)
		}
	}

	if got, want := e.SlotStats(0).Keys, int64(len(young)+len(old)); got != want {
		t.Errorf("the mirror has %d keys, want its owner's %d", got, want)
	}
	verifyAll(t, e)
}

func TestRefillFillsAMirrorAsFarAsItsOwnerIs(t *testing.T) {
	e := newMirror(t)
	value := make([]byte, mirrorValue)

	const idle = 100 // seconds, so that it does not count as a new write
	for i := range 2 * mirrorKeys {
		err := storeReplica(e, 0, Replica{Key: keyFor(i), Value: value, Heat: idle, Refill: true})
		if errors.Is(err, ErrColdReplica) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	if got := e.SlotStats(0).Keys; got < mirrorKeys {
		t.Errorf("the refill has ended at %d keys, want %d or more", got, mirrorKeys)
	}
}

func TestFormerPrimaryKeepsAllThatItsOwnerKeeps(t *testing.T) {
	const owned = mirrorKeys - mirrorKeys/16

	e := newMirror(t)
	random := rand.New(rand.NewPCG(1, 1))
	value := make([]byte, mirrorValue)

	keys := make([]int, owned)
	for i := range 3 * owned {
		if i == owned {
			e.SetServing(0, true)
			e.SetServing(0, false)
			e.SetReplica(0, true)
		}

		place := i
		if i >= owned {
			place = random.IntN(owned)
			tx := e.LockAny(0)
			tx.Invalidate(keyFor(keys[place]))
			tx.Unlock()
		}

		keys[place] = i
		if err := storeReplica(e, 0, Replica{Key: keyFor(i), Value: value}); err != nil {
			t.Fatal(err)
		}
	}

	if got := e.SlotStats(0).Keys; got != owned {
		t.Errorf("it has %d keys, want its owner's %d", got, owned)
	}
	verifyAll(t, e)
}
