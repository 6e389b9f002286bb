package clustertest

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/ring"
	"github.com/ringcache/ringcache/internal/storage/engine"
)

// openWarm opens a node that keeps its entries in dir, and starts it.
func openWarm(t *testing.T, s *Sim, name, dir string, seeds ...string) *SimNode {
	t.Helper()
	for i := range seeds {
		seeds[i] += ":7001"
	}
	n := s.Open(name, func(o *node.Options) { o.WarmDir = dir }, seeds...)
	if err := n.Node.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	return n
}

// keysOf counts the keys of a node in slots that were a member's in a View.
func keysOf(n *SimNode, owned map[uint16]bool) (keys int) {
	for slot := range owned {
		keys += int(n.Node.Engine().SlotStats(slot).Keys)
	}
	return keys
}

func slotsOf(n *SimNode, owner string) map[uint16]bool {
	owned := map[uint16]bool{}
	for slot := range uint16(ring.Slots) {
		if m := n.Node.View().OwnerMember(slot); m != nil && m.Host == owner {
			owned[slot] = true
		}
	}
	return owned
}

// warmThree starts a, b and c, of which b keeps its entries, with a key in every
// slot.
func warmThree(t *testing.T, s *Sim, dir string) (a, c *SimNode, ofB map[uint16]bool) {
	a = s.Add("a", "a")
	b := openWarm(t, s, "b", dir, "a")
	c = s.Add("c", "a")
	s.Settled(everySlot()...) // else what is filled in is dropped where a slot is still on its way
	fill(t, s, a, b, c)
	return a, c, slotsOf(a, "b")
}

// TestWarmRestart: b ends and is back before anybody gave its slots away. All its
// entries are there again.
func TestWarmRestart(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		a, _, ofB := warmThree(t, s, dir)
		for range 3 { // each process proves what the one before left
			s.Kill("b")
			pass(300 * time.Millisecond)
			b := openWarm(t, s, "b", dir, "a")
			s.Settled(everySlot()...)
			if keys := keysOf(b, ofB); keys != len(ofB) {
				t.Fatalf("%d of %d keys are back", keys, len(ofB))
			}
			if keys := b.Node.Engine().Stats().ServedKeys; keys != int64(len(ofB)) {
				t.Fatalf("b has %d keys", keys)
			}
			if owned := slotsOf(a, "b"); len(owned) != len(ofB) {
				t.Fatalf("b owns %d slots, %d before", len(owned), len(ofB))
			}
		}
	})
}

// TestWarmRestartAfterSuccessor: the others took the slots over and took writes.
// Their values replace those of the file; its other entries stay.
func TestWarmRestartAfterSuccessor(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		a, _, ofB := warmThree(t, s, dir)
		s.Kill("b")
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		s.Rumours.Bury(s.ID("c"), s.ID("b"))
		s.Settled(everySlot()...)
		for slot := range ofB {
			if slot%2 == 0 {
				continue
			}
			owner := s.Get(a.Node.View().OwnerMember(slot).Host)
			if err := owner.Node.Engine().Set(slot, []byte("k"+string(rune('a'+slot%26))), []byte("new"), 0); err != nil {
				t.Fatal(err)
			}
		}
		b := openWarm(t, s, "b", dir, "a")
		s.Settled(watched()...)
		s.quiet(t)
		for slot := range ofB {
			v, _, err := b.Node.Engine().Get(slot, []byte("k"+string(rune('a'+slot%26))), nil)
			if err != nil || string(v) == "new" != (slot%2 == 1) {
				t.Fatalf("slot %d has %q, %v", slot, v, err)
			}
		}
	})
}

// TestWarmRestartOneTookOver: only a, of two others, gave the slots away, and was
// not allowed to open them. Nothing was changed, so everything comes back.
func TestWarmRestartOneTookOver(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		_, _, ofB := warmThree(t, s, dir)
		s.Kill("b")
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		pass(time.Second)
		b := openWarm(t, s, "b", dir, "a")
		s.Settled(everySlot()...)
		if keys := keysOf(b, ofB); keys != len(ofB) {
			t.Errorf("%d keys came back", keys)
		}
	})
}

// TestWarmRestartWitnessRestarted: c has restarted since, so it knows nothing of
// the time between; a does.
func TestWarmRestartWitnessRestarted(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		_, _, ofB := warmThree(t, s, dir)
		s.Kill("b")
		s.Kill("c")
		pass(100 * time.Millisecond)
		s.Add("c", "a")
		b := openWarm(t, s, "b", dir, "a")
		s.Settled(everySlot()...)
		if keys := keysOf(b, ofB); keys != len(ofB) || b.Node.Barrier().Counts().Fading > 0 {
			t.Errorf("%d keys came back", keys)
		}
	})
}

// TestWarmRestartAlone: a node that has never had others gets everything back,
// also when it is not alone any more.
func TestWarmRestartAlone(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		a := openWarm(t, s, "a", dir)
		fill(t, s, a)
		for range 2 {
			if err := a.Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.Kill("a")
			a = openWarm(t, s, "a", dir)
			if keys := a.Node.Engine().Stats().ServedKeys; keys != ring.Slots {
				t.Fatalf("%d keys are back", keys)
			}
		}
		s.Kill("a")
		s.Rumours.Forget(s.ID("a"))
		s.Add("b", "b")
		openWarm(t, s, "a", dir, "b")
		s.Settled(watched()...)
		pass(time.Second)
		s.quiet(t)
		if keys := s.keys(); keys != ring.Slots {
			t.Errorf("%d keys came back", keys)
		}
	})
}

// keys counts what the nodes serve.
func (s *Sim) keys() (n int64) {
	for _, at := range s.Nodes {
		if !at.dead {
			n += at.Node.Engine().Stats().ServedKeys
		}
	}
	return n
}

// TestWarmStopOfWholeCluster: all nodes stop, and come back one by one while slots are still on
// their way. Everything is there but for a key that was deleted meanwhile.
func TestWarmStopOfWholeCluster(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		names := []string{"a", "b", "c", "d"}
		for _, name := range names {
			openWarm(t, s, name, dir, "a")
		}
		s.Settled(everySlot()...)
		fill(t, s, s.Nodes...)
		key := keyOf(placedAt(t, s, "a"))
		wantText(t, s.Do("a", "SET", key, "old"), "OK")
		for _, name := range names {
			s.Kill(name)
			s.Rumours.Forget(s.ID(name))
		}
		pass(24 * time.Hour)
		openWarm(t, s, "d", dir)
		s.Do("d", "DEL", key)
		for _, name := range []string{"b", "c", "a"} {
			openWarm(t, s, name, dir, "d")
			pass(510 * time.Millisecond)
		}
		pass(11 * time.Minute)
		if v := s.Do("a", "GET", key); !v.IsNull() || s.keys() != ring.Slots {
			t.Errorf("%d keys are back, the deleted one is %q", s.keys(), v.Text())
		}
	})
}

// TestNobodyKnowsWhatHappenedMeanwhile: the only other member has served the slots of a stopped
// node, and crashed. With serve-unverified, what the node brings back is served and fades.
func TestNobodyKnowsWhatHappenedMeanwhile(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) { o.ServeUnverified = true }
		a, b := openWarm(t, s, "a", dir), s.Add("b", "a")
		s.Settled(everySlot()...)
		fill(t, s, a, b)
		had := a.Node.Engine().Stats().Keys
		for _, name := range []string{"a", "b"} {
			s.Kill(name)
			s.Rumours.Forget(s.ID(name))
			pass(time.Second)
		}
		openWarm(t, s, "a", dir)
		pass(time.Second)
		wantText(t, s.Do("a", "SET", "fresh", "v"), "OK")
		s.Add("b", "a") // it cannot know either, and the slots that it takes fade too
		_ = s.Get("a").Node.Drain(t.Context())
		pass(440 * time.Second)
		if s.keys() < had/8 || s.keys() > had*7/8 {
			t.Errorf("half way, %d of %d keys are left", s.keys(), had)
		}
		pass(155 * time.Second)
		if s.keys() != 1 {
			t.Errorf("%d keys are left after ten minutes, want the one that was written since", s.keys())
		}
		events := s.Do("b", "RING", "EVENTS").Elems
		if text, _ := events[len(events)-1].Find("text"); !strings.Contains(text.Text(), "(faded)") {
			t.Error("no event tells of it")
		}
	})
}

// TestWarmFileOfFormat1: its note has no report. The node is back after the others have taken
// its slots over, and keeps all but what they deleted.
func TestWarmFileOfFormat1(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		warmThree(t, s, dir)
		key := keyOf(placedAt(t, s, "b"))
		wantText(t, s.Do("b", "SET", key, "old"), "OK")
		s.Kill("b")
		e, err := engine.New(engine.Options{File: filepath.Join(dir, "ringcache-"+s.ID("b").String()+".arena"),
			MaxBytes: 64 << 20, NoBackground: true, Now: func() int64 { return time.Now().UnixMilli() }})
		if err != nil {
			t.Fatal(err)
		}
		note, _, cut := strings.Cut(string(e.Attachment().Note), `,"Copies":`)
		if _, err := e.CloseWith(engine.CloseOptions{Note: []byte(note + "}"), Served: func(uint16) bool { return true }}); err != nil || !cut {
			t.Fatal(err, note)
		}
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		s.Rumours.Bury(s.ID("c"), s.ID("b"))
		pass(time.Second)
		s.Follow(2, "a", "DEL", key)
		openWarm(t, s, "b", dir, "a")
		wantKeys(t, s, ring.Slots)
	})
}
