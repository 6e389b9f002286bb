package clustertest

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
)

// largeFields makes a hash of about 2 MB, which travels in eight parts or more.
const largeFields = 4000

func fieldValue(i int) string { return strconv.Itoa(i) + strings.Repeat("v", 500) }

// addFields gives a hash the fields between two numbers.
func addFields(t *testing.T, s *Sim, at, key string, from, to int) {
	t.Helper()
	args := []string{"HSET", key}
	for i := from; i < to; i++ {
		args = append(args, strconv.Itoa(i), fieldValue(i))
	}
	if v, _ := s.Follow(3, at, args...); v.Int != int64(to-from) {
		t.Fatalf("HSET of %d fields: %d %s", to-from, v.Int, v.Text())
	}
}

// wantFields fails unless the hash has exactly the first n fields.
func wantFields(t *testing.T, s *Sim, at, key string, n int) {
	t.Helper()
	v, _ := s.Follow(3, at, "HGETALL", key)
	if v.Kind == resp.Error || len(v.Elems) != 2*n {
		t.Fatalf("%d fields, want %d %s", len(v.Elems)/2, n, v.Text())
	}
	for e := v.Elems; len(e) > 0; e = e[2:] {
		if i, _ := strconv.Atoi(e[0].Text()); i >= n || e[1].Text() != fieldValue(i) {
			t.Fatalf("field %s is %.20q", e[0].Text(), e[1].Text())
		}
	}
}

// slowMove begins to move a large hash from a to b, at four parts a second.
func slowMove(t *testing.T, s *Sim) (key string, b *SimNode) {
	s.Change = withoutReplicas
	a := s.Add("a", "a")
	s.Add("b", "a")
	s.Settled(everySlot()...)
	slot := ownedBy(t, a, "a", nil)
	key, b = keyOf(slot), s.Get("b")
	addFields(t, s, "a", key, 0, largeFields)
	b.Node.Transfer().SetRate(0, 1<<20)
	if v := s.Do("a", "RING", "PIN", strconv.Itoa(int(slot)), b.Node.ID().String()); v.Kind == resp.Error {
		t.Fatal(v.Text())
	}
	s.Settled(slot)
	pass(time.Second)
	if st := b.Node.Engine().Stats(); st.Keys != 0 || st.ArenaBytes < 256<<10 {
		t.Fatalf("in mid-move b has %d keys and %d bytes", st.Keys, st.ArenaBytes)
	}
	return key, b
}

func TestALargeHashMovesWhole(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		key, b := slowMove(t, s)
		pass(10 * time.Second)
		if b.Node.Transfer().Open() || s.Get("a").Node.Engine().Stats().ArenaBytes != 0 {
			t.Error("the move has not ended")
		}
		wantFields(t, s, "b", key, largeFields)
	})
}

func TestAWriteInMidMoveWaitsForTheWholeHash(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		key, _ := slowMove(t, s)
		addFields(t, s, "b", key, largeFields, largeFields+1)
		pass(10 * time.Second)
		wantFields(t, s, "b", key, largeFields+1)
	})
}

func TestACrashInMidMoveLeavesNoPartOfAHash(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		key, b := slowMove(t, s)
		die(s, "a")
		s.Settled(everySlot()...)
		wantFields(t, s, "b", key, 0)
		pass(time.Minute)
		b.Node.Engine().Sweep()
		if used := b.Node.Engine().Stats().ArenaBytes; used != 0 {
			t.Errorf("%d bytes are left", used)
		}
	})
}

func TestAReplicaTakesALargeHashOver(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		replicaCluster(t, s, 1, "a", "b", "c")
		key := keyOf(ownedBy(t, s.Get("a"), "b", nil))
		addFields(t, s, "b", key, 0, largeFields)
		for i := range 20 {
			addFields(t, s, "b", key, largeFields+i, largeFields+i+1)
		}
		copied(t, s, 1, "b")
		die(s, "b")
		s.Settled(everySlot()...)
		wantFields(t, s, "a", key, largeFields+20)

		addFields(t, s, "a", key, largeFields+20, largeFields+30) // the new owner makes a copy in its turn
		copied(t, s, 1, "a", "c")
		_, path := s.Follow(3, "a", "HLEN", key)
		owner, other := path[len(path)-1], "a"
		if owner == "a" {
			other = "c"
		}
		die(s, owner)
		s.Settled(everySlot()...)
		wantFields(t, s, other, key, largeFields+30)
	})
}

func TestALargeHashSurvivesWarmRestarts(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		a := s.Add("a", "a")
		openWarm(t, s, "b", dir, "a")
		s.Settled(everySlot()...)
		key, fields := keyOf(ownedBy(t, a, "b", nil)), largeFields
		addFields(t, s, "b", key, 0, fields)
		for _, memory := range []int64{64 << 20, 16 << 20} {
			s.Kill("b")
			pass(300 * time.Millisecond)
			b := s.Open("b", func(o *node.Options) { o.WarmDir, o.MaxMemory = dir, memory }, "a:7001")
			if err := b.Node.Start(context.Background()); err != nil {
				t.Fatal(err)
			}
			s.Settled(everySlot()...)
			addFields(t, s, "a", key, fields, fields+100)
			fields += 100
			wantFields(t, s, "a", key, fields)
		}
	})
}
