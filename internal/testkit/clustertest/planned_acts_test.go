package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringcache/ringcache/internal/cluster/handoff"
	"github.com/ringcache/ringcache/internal/node"
)

// unevicting starts two nodes of 16 MiB under a policy.
func unevicting(s *Sim, policy string, change func(*node.Options)) {
	s.Change = func(o *node.Options) {
		o.MaxMemory = 16 << 20
		o.Policy = policy
		o.OnShutdown = func(string) {}
		change(o)
	}
	s.Add("a", "a")
	s.Add("b", "a")
	s.Settled(watched()...)
}

// storeKilobytes writes keys of 4 KB each.
func storeKilobytes(t *testing.T, s *Sim, keys int, options ...string) {
	t.Helper()

	for i := range keys {
		v, _ := s.Follow(2, "a", append([]string{"SET", fmt.Sprint("key", i), strings.Repeat("v", 4000)}, options...)...)
		wantText(t, v, "OK")
	}
}

func servedKeys(s *Sim, names ...string) (keys int) {
	for _, name := range names {
		keys += int(s.Get(name).Node.Engine().Stats().ServedKeys)
	}

	return keys
}

// tooManyForOne are keys of storeKilobytes that two nodes of unevicting hold, and one does not.
const tooManyForOne = 4400

func TestOrdersThatWouldDropUnevictableKeysAreRefused(t *testing.T) {
	for _, policy := range []string{"noeviction", "volatile-lru"} {
		t.Run(policy, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *Sim) {
				unevicting(s, policy, func(*node.Options) {})
				storeKilobytes(t, s, tooManyForOne)

				for _, order := range []string{"RING DRAIN b:7001", "RING WEIGHT b:7001 0", "RING WEIGHT a:7001 100", "RING PIN 0-16383 a:7001",
					"CONFIG SET maxmemory 4mb"} {
					got := s.Do("b", strings.Fields(order)...).Text()
					if !strings.Contains(got, "has room for") || !strings.Contains(got, "set a policy that evicts") {
						t.Errorf("%s gave %q, want a refusal with figures and advice", order, got)
					}
				}

				wantText(t, s.Do("b", "RING", "PIN", "0-999", "a:7001"), "OK")
				pass(time.Minute)
				if got := servedKeys(s, "a", "b"); got != tooManyForOne {
					t.Errorf("%d keys are left, want all %d", got, tooManyForOne)
				}
			})
		})
	}
}

func TestADrainThatFitsInPlaceOfReplicasKeepsAllKeys(t *testing.T) {
	const keys = 3200

	simulate(t, func(t *testing.T, s *Sim) {
		unevicting(s, "noeviction", func(*node.Options) {})
		storeKilobytes(t, s, keys)

		wantText(t, s.Do("a", "RING", "DRAIN", "b:7001"), "OK")
		if err := s.Get("b").Node.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}

		pass(time.Second)
		if got := servedKeys(s, "a"); got != keys {
			t.Errorf("%d keys are left, want all %d", got, keys)
		}
	})
}

func TestKeysWithATTLHoldNoDrainUpUnderAVolatilePolicy(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		unevicting(s, "volatile-lru", func(*node.Options) {})
		storeKilobytes(t, s, tooManyForOne, "EX", "3600")

		wantText(t, s.Do("a", "RING", "DRAIN", "b:7001"), "OK")
	})
}

func TestAStopKeepsInItsFileWhatTheOthersHaveNoRoomFor(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir()}
		unevicting(s, "noeviction", func(o *node.Options) { o.DataDir = dirs[o.Host] })
		storeKilobytes(t, s, tooManyForOne)

		for _, names := range [][2]string{{"b", "a"}, {"a", "b"}} {
			if err := s.Get(names[0]).Node.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.Stop(names[0])
			s.Add(names[0], names[1])
			pass(2 * time.Minute)

			if got := servedKeys(s, "a", "b"); got != tooManyForOne {
				t.Fatalf("after the restart of %s, %d keys are left, want all %d", names[0], got, tooManyForOne)
			}
		}
	})
}

func TestALongPauseResumesBeforeKeysAreDropped(t *testing.T) {
	simulate(t, func(t *testing.T, s *Sim) {
		a := s.Add("a", "a")
		b := s.Add("b", "a")
		s.Settled(watched()...)
		keys := len(fill(t, s, a, b))

		wantText(t, s.Do("a", "RING", "MIGRATE", "PAUSE"), "OK")
		pass(handoff.KeepFor) // nothing waits yet
		wantText(t, s.Do("a", "RING", "PIN", "0-16383", "a:7001"), "OK")

		pass(handoff.KeepFor / 2)
		wantText(t, s.Do("a", "RING", "MIGRATE", "PAUSE"), "OK") // gains no time
		if !a.Node.Transfer().Open() {
			t.Error("the keys have moved within five minutes, want them held back")
		}

		pass(handoff.KeepFor/2 + time.Minute)
		if got := servedKeys(s, "a"); got != keys {
			t.Errorf("%d keys are left, want all %d", got, keys)
		}
	})
}

func TestValuesAboveLoweredLimitsMoveWithTheirSlots(t *testing.T) {
	large := strings.Repeat("v", 200_000)

	simulate(t, func(t *testing.T, s *Sim) {
		dir := t.TempDir()
		s.Add("a", "a")
		wantText(t, s.Do("a", "SET", "{t}string", large), "OK")
		for i := range 10 {
			s.Do("a", "HSET", "{t}hash", fmt.Sprint(i), large)
		}

		wantAll := func(at, after string) {
			t.Helper()

			for _, read := range []string{"GET {t}string", "HGET {t}hash 9"} {
				if v, _ := s.Follow(3, at, strings.Fields(read)...); v.Text() != large {
					t.Fatalf("after %s, %s gives %.40q, want the whole value", after, read, v.Text())
				}
			}
		}
		s.Change = func(o *node.Options) {
			o.MaxValue = 1 << 10
			o.MaxCollection = 64 << 10
			if o.Host == "c" {
				o.DataDir = dir
			}
		}

		s.Add("b", "a")
		if err := s.Get("a").Node.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Stop("a")
		wantAll("b", "a drain")

		s.Add("c", "b")
		pass(time.Minute)
		wantText(t, s.Do("b", "RING", "PIN", "0-16383", "b:7001"), "OK")
		pass(time.Minute)
		s.Kill("b")
		s.Rumours.Bury(s.ID("c"), s.ID("b"))
		s.Rumours.Forget(s.ID("b"))
		pass(time.Minute)
		wantAll("c", "a takeover")

		s.Get("c").Node.Stay()
		s.Stop("c")
		s.Add("c")
		pass(time.Minute)
		wantAll("c", "a restart")
	})
}
