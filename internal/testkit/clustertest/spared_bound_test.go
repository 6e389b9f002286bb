package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestNodeWarnsBeforeItEvictsATagIndex(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		a := s.Open("a", func(o *node.Options) {
			o.MaxMemory = 8 << 20
			o.SparedCollections = 0.1
		}, "a:7001").Node
		if err := a.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Settled(everySlot()...)

		value := strings.Repeat("v", 8000)
		rows := 0
		warnsAfter := func(writes int) bool {
			for range writes {
				rows++
				s.Do("a", "SET", fmt.Sprint("row:", rows), value)
			}
			pass(3 * time.Second)

			return strings.Contains(s.Do("a", "RING", "HISTORY", "PICTURE").Text(), `"rule":"spared_bound"`)
		}
		if warnsAfter(1100) {
			t.Fatal("a full node without collections warns")
		}

		tags := 0
		for !warnsAfter(20) {
			if tags > 1000 {
				t.Fatal("no warning")
			}
			for range 10 {
				tags++
				s.Do("a", "SADD", fmt.Sprint("tag:", tags), value[:2000])
			}
		}

		warnsAfter(1100)
		for i := range tags {
			if s.Do("a", "TYPE", fmt.Sprint("tag:", i+1)).Text() != "set" {
				t.Fatalf("the warning came too late for tag %d of %d", i+1, tags)
			}
		}

		s.Do("a", "CONFIG", "SET", "spared-collections", "30")
		pass(time.Minute)
		if warnsAfter(0) {
			t.Error("the warning outlasts its cure")
		}
	})
}
