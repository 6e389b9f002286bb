package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/node"
	"github.com/ringcache/ringcache/internal/protocol/resp"
	"github.com/ringcache/ringcache/internal/protocol/ring"
)

// ledger knows what some keys must hold; "" is a key that was deleted.
type ledger struct {
	t      *testing.T
	s      *Sim
	values map[placedKey]string
}

type placedKey struct {
	slot uint16
	name string
}

// newLedger stores three keys in every sixteenth slot.
func newLedger(t *testing.T, s *Sim) *ledger {
	l := &ledger{t: t, s: s, values: map[placedKey]string{}}
	for _, name := range []string{"kept", "changed", "deleted"} {
		l.write(name, "old")
	}

	return l
}

// write goes past the import windows, as a write does whose key has not arrived in time.
func (l *ledger) write(name, value string) {
	l.t.Helper()

	for slot := uint16(0); slot < ring.Slots; slot += 16 {
		owner := l.s.Get(l.s.Servers(slot)[0])
		l.values[placedKey{slot, name}] = value
		if value != "" {
			put(l.t, owner, slot, name, value, 0)
		} else if _, err := owner.Node.Engine().Delete(slot, []byte(name)); err != nil {
			l.t.Fatal(err)
		}
	}
}

// check waits until no entry is on its way, and compares all keys.
func (l *ledger) check() {
	l.t.Helper()
	l.s.Settled(everySlot()...)
	l.s.quiet(l.t)

	wrong := map[string]int{}
	for key, want := range l.values {
		if got, _, _ := lookUp(l.t, l.s, key.slot, key.name); got.value != want {
			wrong[fmt.Sprintf("%s is %q", key.name, got.value)]++
		}
	}
	if len(wrong) > 0 {
		for _, n := range l.s.Nodes {
			l.t.Logf("%s has dropped %v", n.Name, n.Node.Transfer().Figures().Dropped)
		}
		l.t.Fatalf("of %d keys: %v", len(l.values), wrong)
	}
}

func wantNoFading(t *testing.T, s *Sim) {
	t.Helper()

	for _, n := range s.Nodes {
		if !n.dead && n.Node.Barrier().Counts().Fading > 0 {
			t.Errorf("%d slots fade at %s", n.Node.Barrier().Counts().Fading, n.Name)
		}
	}
}

// TestCrashDuringRefillLostKeys: a node crashes again and again, each time at another point of its refill,
// and with or without the others noticing.
func TestCrashDuringRefillLostKeys(t *testing.T) {
	for replicas, mode := range map[int]string{1: "fade", 2: "keep"} {
		t.Run(mode, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = func(o *node.Options) {
					o.AfterCrash = mode
					o.JoinSteps = 1
					o.WarmRate = 100
				}
				replicaCluster(t, s, replicas, "a", "b", "c")
				keys := newLedger(t, s)
				copied(t, s, replicas, "a", "b", "c")

				for round, life := range []time.Duration{0, 0, 0, 0, 0, 0, time.Second, time.Second, 20 * time.Second, time.Second} {
					if round%2 == 0 {
						die(s, "c")
						keys.check()
					} else {
						s.Kill("c")
						pass(300 * time.Millisecond)
					}

					openReplica(t, s, replicas, "c", "a")
					s.Settled(everySlot()...)
					if life > 0 {
						keys.write("changed", fmt.Sprint(round))
						pass(life / 2)
						keys.write("deleted", "")
						pass(life / 2)
					}
				}

				die(s, "c")
				keys.check()
				if mode == "keep" {
					wantNoFading(t, s)
				}
			})
		})
	}
}

// TestLostZoneDroppedSecondCopies: both nodes of a zone die at once, which the others notice one by one.
func TestLostZoneDroppedSecondCopies(t *testing.T) {
	for _, apart := range []time.Duration{0, 5 * time.Second} {
		t.Run(apart.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				s.Change = func(o *node.Options) {
					o.JoinSteps = 1
					o.Zone = fmt.Sprint(o.Host[0] % 3)
				}
				names := []string{"a", "b", "c", "d", "e", "f"}
				replicaCluster(t, s, 2, names...)
				keys := newLedger(t, s)
				keys.write("deleted", "")
				copied(t, s, 2, names...)

				s.Kill("f")
				die(s, "c")
				pass(apart)
				for _, name := range []string{"a", "b", "d", "e"} {
					s.Rumours.Bury(s.ID(name), s.ID("f"))
				}

				keys.check()
				wantNoFading(t, s)
			})
		})
	}
}

// TestEditSavedAnOldCopyFromFading: whatever is made of a copy fades with it, and whatever replaces it stays.
func TestEditSavedAnOldCopyFromFading(t *testing.T) {
	type command = []string
	text := command{"SET", "$", "1"}
	hash := command{"HSET", "$", "role", "admin"}
	large := command{"SADD", "$"}
	for i := range 2000 {
		large = append(large, fmt.Sprint("member", i))
	}

	cases := map[string]struct {
		before command
		after  []command
		stays  bool
	}{
		"field":         {hash, []command{{"HSET", "$", "seen", "1"}, {"HSET", "$", "seen", "2"}}, false},
		"large set":     {large, []command{{"SADD", "$", "more"}}, false},
		"counter":       {text, []command{{"INCR", "$"}}, false},
		"append":        {text, []command{{"APPEND", "$", "x"}}, false},
		"renamed":       {text, []command{{"RENAME", "$", "$2"}, {"RENAME", "$2", "$"}}, false},
		"expired field": {hash, []command{{"HSET", "$", "f", "1"}, {"HEXPIRE", "$", "1", "FIELDS", "1", "f"}}, false},
		"set if there":  {text, []command{{"SET", "$", "2", "XX", "KEEPTTL"}}, true},
		"set and edit":  {text, []command{{"GETSET", "$", "2"}, {"INCR", "$"}, {"EXPIRE", "$", "9999"}}, true},
		"made anew":     {hash, []command{{"DEL", "$"}, hash, {"HSET", "$", "seen", "1"}}, true},
	}

	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = fading
		replicaCluster(t, s, 1, "a", "b")
		tag := "{" + keyOf(ownedBy(t, s.Get("b"), "b", nil)) + "}"
		run := func(at, name string, c command) int64 {
			args := make(command, len(c))
			for i, arg := range c {
				args[i] = strings.Replace(arg, "$", tag+name, 1)
			}
			reply := s.Do(at, args...)
			if reply.Kind == resp.Error {
				t.Fatalf("%s: %s", name, reply.Text())
			}

			return reply.Int
		}

		for name, c := range cases {
			run("b", name, c.before)
		}
		copied(t, s, 1, "b")
		die(s, "b")
		pass(5 * time.Second)
		for name, c := range cases {
			for _, edit := range c.after {
				run("a", name, edit)
			}
		}

		// The slot moves back with its doubt.
		pass(5 * time.Second)
		openReplica(t, s, 1, "b", "a")
		pass(10 * time.Minute)
		for name, c := range cases {
			if stays := run("b", name, command{"EXISTS", "$"}) == 1; stays != c.stays {
				t.Errorf("%s: stays %t, want %t", name, stays, c.stays)
			}
		}
	})
}

// TestChangedKeysVanishedInACrashEarlyInARefill: the owner's stream has claimed the reserves, but has not sent
// the keys that were changed before. Their changes may be undone, and the keys must stay.
func TestChangedKeysVanishedInACrashEarlyInARefill(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		s.Change = func(o *node.Options) {
			o.JoinSteps = 1
			o.WarmRate = 100
		}
		replicaCluster(t, s, 1, "a")
		keys := newLedger(t, s)
		writeAll := func() {
			for i := range 20 { // more than a stream sends in a moment
				keys.write(fmt.Sprint(i), "the same before and after")
			}
		}
		writeAll()

		openReplica(t, s, 1, "b", "a")
		writeAll()
		pass(100 * time.Millisecond)

		die(s, "b")
		keys.check()
	})
}
