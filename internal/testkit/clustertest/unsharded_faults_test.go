package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

func TestNewPrimaryKeepsItsWritesWhenABusyOldOneComesBack(t *testing.T) {
	const (
		oldSideKeys = 70_000 // more than a drain would hand over
		newSideKeys = 300
	)

	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameUnsharded)
		s.Add("a")
		s.Add("b", "a")
		s.Settled()
		time.Sleep(2 * time.Minute)

		s.Net.Block("a", "b", true)
		s.Net.Cut("a", "b")
		s.Rumours.Bury(s.ID("a"), s.ID("b"))
		s.Rumours.Bury(s.ID("b"), s.ID("a"))
		time.Sleep(30 * time.Second)

		for batch := range oldSideKeys / 1000 {
			args := []string{"MSET"}
			for i := range 1000 {
				args = append(args, fmt.Sprint("a", batch, "-", i), "v")
			}
			wantText(t, s.Do("a", args...), "OK")
		}
		for i := range newSideKeys {
			wantText(t, s.Do("b", "SET", fmt.Sprint("b", i), "v"), "OK")
		}

		s.Net.Block("a", "b", false)
		s.Rumours.Tell(s.ID("a"), s.ID("b"))
		s.Rumours.Tell(s.ID("b"), s.ID("a"))
		time.Sleep(30 * time.Second)
		s.Settled()

		for i := range newSideKeys {
			reply, _ := s.Follow(3, "b", "GET", fmt.Sprint("b", i))
			wantText(t, reply, "v")
		}
	})
}

func TestTakeoverOfAnUnshardedClusterCountsAllSlots(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameUnsharded)
		s.Add("a")
		s.Add("b", "a")
		s.Settled()
		storeOfAllKinds(t, s, "a")
		time.Sleep(time.Minute)

		s.Kill("a")
		s.Rumours.Bury(s.ID("b"), s.ID("a"))
		time.Sleep(time.Minute)

		// The status tells what a crash has cost only once all slots of its node are accounted for.
		want := fmt.Sprint(ring.Slots, " slots of a process that is gone were taken over with ", reshardedKeys+1, " keys")
		if events := textsOf(s.Do("b", "RING", "EVENTS", "100")); !strings.Contains(events, want) {
			t.Errorf("no event says %q", want)
		}
	})
}

// textsOf joins all strings of a reply.
func textsOf(v resp.Value) string {
	text := string(v.Str)
	for _, e := range v.Elems {
		text += " " + textsOf(e)
	}

	return text
}

func TestFileOfAFormerPrimaryIsNotMergedIntoTheNextOne(t *testing.T) {
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *Sim) {
		withPlacement(s, dir, ring.NameUnsharded)
		s.Add("a")
		s.Add("b", "a")
		s.Settled()
		storeOfAllKinds(t, s, "a")
		time.Sleep(time.Minute)

		s.Stop("a")
		s.Settled()
		wantText(t, s.Do("b", "SET", "k0", "0"), "OK")
		before := s.Get("b").Node.Transfer().Figures().Moved

		s.Add("a", "b")
		s.Settled()
		time.Sleep(time.Minute)

		if moved := s.Get("b").Node.Transfer().Figures().Moved - before; moved != 0 {
			t.Errorf("the primary has fetched %d keys from the file, want none", moved)
		}
		wantAllKinds(t, s, "b", "after the return")
	})
}
