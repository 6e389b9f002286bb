package clustertest

import (
	"bytes"
	"strconv"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// largeBitmap is above max-value, and travels in eight parts or more.
const largeBitmap = 2 << 20

// setLowBits sets the lowest bit of every step-th byte, in the cluster and in want.
func setLowBits(t *testing.T, s *Sim, at, key string, want []byte, step int) {
	t.Helper()
	for i := len(want) - 1; i >= 0; i -= step {
		want[i] = 1
		if v, _ := s.Follow(3, at, "SETBIT", key, strconv.Itoa(8*i+7), "1"); v.Kind == resp.Error {
			t.Fatal(v.Text())
		}
	}
}

func TestABitOfAMovingBitmapDoesNotReadAsZero(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = withoutReplicas // or the bitmap would be at b before the move
		a := s.Add("a", "a")
		b := s.Add("b", "a")
		s.Settled(everySlot()...)
		slot := ownedBy(t, a, "a", nil)
		want := make([]byte, largeBitmap)
		setLowBits(t, s, "a", keyOf(slot), want, 100_000)

		b.Node.Transfer().SetRate(0, 256<<10)
		s.Net.Delay("a", "b", 20*time.Millisecond)
		if v := s.Do("a", "RING", "PIN", strconv.Itoa(int(slot)), b.Node.ID().String()); v.Kind == resp.Error {
			t.Fatal(v.Text())
		}
		s.Settled(slot)
		pass(time.Second)
		if b.Node.Engine().Stats().Keys != 0 {
			t.Fatal("the bitmap has arrived already")
		}

		if v := s.Do("b", "GETBIT", keyOf(slot), strconv.Itoa(8*largeBitmap-1)); v.Int != 1 {
			t.Errorf("GETBIT: %d %s", v.Int, v.Text())
		}
		for _, n := range []*SimNode{a, b} {
			if got, err := n.Node.Get(t.Context(), keyOf(slot)); !bytes.Equal(got, want) {
				t.Errorf("an embedded read gets %d other bytes: %v", len(got), err)
			}
		}
	})
}

func TestAReplicaTakesALargeBitmapOver(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b", "c")
		key := keyOf(ownedBy(t, s.Get("a"), "b", nil))
		want := make([]byte, largeBitmap)
		for i, size := range []int{5000, 20_000, largeBitmap - 10, largeBitmap, largeBitmap} {
			setLowBits(t, s, "b", key, want[:size], size/(20+i))
			copied(t, s, 1, "b")
		}

		die(s, "b")
		s.Settled(everySlot()...)
		if v, _ := s.Follow(3, "a", "GET", key); !bytes.Equal(v.Str, want) {
			t.Errorf("the bitmap has %d other bytes: %.80q", len(v.Str), v.Str)
		}
	})
}
