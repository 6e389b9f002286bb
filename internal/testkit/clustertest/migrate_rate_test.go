package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
)

func TestJoinerIgnoredAnEarlierMigrateRate(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		do := func(command string) {
			if reply := s.Do("a", strings.Fields(command)...).Text(); reply != "OK" {
				t.Fatalf("%s: %s", command, reply)
			}
		}
		limits := func(name string) string {
			get := func(key string) string { return s.Do(name, "CONFIG", "GET", key).Elems[1].Text() }
			return get("warm-rate") + " " + get("warm-bytes")
		}
		join := func(name, dir string, configured int, want string) {
			t.Helper()
			s.Change = func(o *node.Options) {
				o.WarmRate = configured
				o.DataDir = dir
			}
			s.Add(name, "a")
			if got := limits(name); got != want {
				t.Errorf("%s has the limits %s, want %s", name, got, want)
			}
			s.Settled(everySlot()...)
		}

		s.Add("a", "a")
		none := limits("a")
		dir := t.TempDir()

		do("RING MIGRATE RATE 900 70000")
		do("RING MIGRATE RATE 60")
		join("b", dir, 0, "60 70000")
		join("c", "", 20, "20 70000")

		// A restart still ends the order for that node.
		pass(time.Second)
		dieRefusing(s, "b")
		s.Settled(everySlot()...)
		join("b", dir, 0, none)

		do("RING MIGRATE RATE auto auto")
		join("d", "", 0, none)
	})
}
